#pragma once

#include "tools/ctl/dev/dev_directory.hpp"
#include "tools/ctl/invocation.hpp"

namespace tutti::ctl {

struct dev_python {
  std::string interpreter;
  std::string sdk{}; ///< a directory with this program's copy; empty if the interpreter has its own
  std::shared_ptr<const void> sdk_owner{}; ///< removes `sdk` if that is a temporary directory
};

/// The interpreter, with this program's copy of the SDK if it lacks one.
result<dev_python> python_with_sdk(const invocation& call, std::string interpreter);

/// Finds the interpreter for the files in `directory`, and activates its environment in this
/// process. Installs the packages of a uv project in `root`, unless steps run in place.
result<dev_python> prepare_dev_python(const invocation& call, const std::filesystem::path& root,
                                      const std::filesystem::path& directory);

/// Makes this process load workflow files with it, unless TUTTI_PYTHON names another.
void use_dev_python(surroundings& around, const dev_python& python);

/// Changes a variable of this process, and so of the programs that it starts. An empty value
/// removes it.
void export_variable(const char* name, const std::string& value);

} // namespace tutti::ctl
