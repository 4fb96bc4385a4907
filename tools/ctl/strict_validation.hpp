#pragma once

#include "tools/ctl/definition_file.hpp"

/// Which warnings `tutti validate --strict` turns into errors.
namespace tutti::ctl {

/// The `warnings` of a validation on the server, with their scopes.
std::vector<diagnostic> server_warnings(const json_value& response);

/// What counts for a file, which can have several definitions. The oldest edition applies.
class strict_rule {
public:
  void add(const definition_file& definition);

  /// Moves the warnings that count to `errors`, and adds those that the Python SDK has printed.
  void apply(std::vector<diagnostic>& warnings, std::vector<diagnostic>& errors) const;

private:
  std::optional<dsl::warning_scope> last_scope_;
  std::vector<std::string> python_warnings_;
};

} // namespace tutti::ctl
