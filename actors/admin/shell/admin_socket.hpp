#pragma once

#include "actors/http/server.hpp"

namespace tutti::shell {

/// In the data folder.
inline constexpr const char* admin_socket_name = "admin.sock";

/// Serves `api` on the socket to the server's own user and to root, as administrators. Null, with a
/// warning in the log, if the file system has no sockets.
std::unique_ptr<http::server> open_admin_socket(const std::string& data, std::size_t body_max,
                                                const http::handler& api);

} // namespace tutti::shell
