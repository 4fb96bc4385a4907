#pragma once

#include "runtime/base/error.hpp"
#include "runtime/model/definition.hpp"
#include "runtime/model/environments/classes.hpp"

#include <string>
#include <string_view>
#include <vector>

/// The file that makes a directory a project, and the kinds of files in that directory.
namespace tutti::dsl {

inline constexpr std::string_view project_file_name = "tutti.yaml";

struct project_file {
  std::string name{};
  /// Patterns as in `.gitignore`: files that define nothing, and Python files with Airflow DAGs.
  std::vector<std::string> exclude{};
  std::vector<std::string> airflow{};
  std::string source_url{}; ///< with `{commit}` and `{path}`; may be empty
  /// The directory with the connections of environments, ending in a slash; may be empty.
  std::string environment_connections{};
  std::vector<model::environment_class> environments{};
  /// The params whose defaults no environment may use: those that the classes set.
  std::vector<std::string> required_params{};
  bool in_place = true; ///< only for the local server of `tutti dev` and `tutti run FILE`
  std::vector<model::step> alerts{}; ///< hooks for all its workflows
  std::vector<model::business_calendar> calendars{};
};

/// Fails like `read_workflow`, with all mistakes and their positions. A file that `is_stored`
/// in a deployment may have the keys of the release that accepted it.
result<project_file> read_project_file(std::string_view text, bool is_stored = false);

/// What a YAML or JSON document defines, going by its root keys: `workflow`, `template`, `source`,
/// `signal`, `connection`, `sink` or `project`. Empty for any other document. Fails on bad syntax.
result<std::string_view> document_kind_in(std::string_view text);

} // namespace tutti::dsl
