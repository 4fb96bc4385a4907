#pragma once

#include "tools/ctl/api/locate.hpp"
#include "tools/ctl/definition_file.hpp"

namespace tutti::ctl {

/// Sends a definition. If the server rejects it because its release does not know the file's
/// format, the error says so.
result<json_value> send_definition(const server_link& link, const std::string& method,
                                   const std::string& target, const definition_file& file,
                                   const std::string& body);

} // namespace tutti::ctl
