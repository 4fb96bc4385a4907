#pragma once

#include "tools/ctl/definition_file.hpp"
#include "tools/ctl/invocation.hpp"

#include <filesystem>

/// Reads and compiles the definitions of a directory.
namespace tutti::ctl {

/// By the name of the file.
using file_errors = std::map<std::string, std::vector<diagnostic>>;

struct local_project {
  std::filesystem::path directory;
  definition_file project_file;
  std::string name{};
  std::vector<definition_file> files{};
  std::vector<std::string> ignored{};
  /// If there are any, `files` is incomplete and must not be deployed.
  file_errors errors{};
};

/// Names the ignored files on standard error. Fails if a file or a Python package is missing.
result<local_project> load_project(const invocation& call, const std::filesystem::path& directory);

/// For a directory without a project file: its Airflow DAGs, unless it has YAML or JSON
/// definitions. Names the Python files that are ignored on standard error.
result<std::vector<definition_file>> load_dag_directory(const invocation& call,
                                                        const std::string& directory);

} // namespace tutti::ctl
