#pragma once

#include "tools/ctl/definition_file.hpp"
#include "tools/ctl/invocation.hpp"

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

/// Workflows that are written in Python. The SDK traces them: `python -m tutti export`.
namespace tutti::ctl {

/// The file of an argument `FILE.py` or `FILE.py:NAME`; nothing for any other argument.
std::optional<std::string> python_file_of(const std::string& argument);

/// The interpreter for a project file: TUTTI_PYTHON, the active virtual environment, `.venv` beside
/// the file or above it, the virtual environment that `tutti` is installed in, or `python3`.
std::string python_interpreter(const surroundings& around, const std::filesystem::path& file);

/// Runs a module of the SDK with the interpreter for the current directory, and with the standard
/// streams of this process. @returns its exit code
result<int> run_sdk_module(const surroundings& around, const std::string& module,
                           const std::vector<std::string>& arguments);

/// Runs the user's file. If that fails, the SDK has printed why, and the error has the reason
/// `invalid_definition`.
result<definition_set> export_python_workflows(const surroundings& around,
                                               const std::string& argument);

} // namespace tutti::ctl
