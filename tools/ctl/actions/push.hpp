#pragma once

#include "tools/ctl/definition_file.hpp"
#include "tools/ctl/invocation.hpp"

/// Pushing a definition, and reporting what is wrong with it.
namespace tutti::ctl {

/// Stores a definition; with `if_changed`, unless it repeats the active version. Prints the
/// server's warnings. @returns the server's response
result<json_value> push_definition(const invocation& call, const server_link& link,
                                   const definition_file& file, bool if_changed);

/// Prints each diagnostic as a line on standard error.
void print_diagnostics(const invocation& call, const std::string& file, std::string_view severity,
                       const std::vector<diagnostic>& all);

/// Prints what is valid in the definition but probably unintended.
void print_definition_warnings(const invocation& call, const definition_file& file);

/// Like `report`, but prints the errors in the definition with their positions.
exit_code report_definition_error(const invocation& call, const definition_file& file,
                                  const error& why);

} // namespace tutti::ctl
