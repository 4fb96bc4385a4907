#pragma once

#include "tools/ctl/definition_file.hpp"

/// Which warnings `tutti validate --strict` turns into errors.
namespace tutti::ctl {

/// The `warnings` and `notes` of a validation on the server.
std::vector<diagnostic> server_warnings(const json_value& response);

/// What counts for a file, which can have several definitions.
class strict_rule {
public:
  void add(const definition_file& definition);

  /// Moves all warnings but the notes to `errors`, and adds those that the Python SDK has printed.
  void apply(std::vector<diagnostic>& warnings, std::vector<diagnostic>& errors) const;

private:
  std::vector<std::string> python_warnings_;
};

} // namespace tutti::ctl
