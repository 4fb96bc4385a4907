#pragma once

#include "runtime/base/error.hpp"

#include <string>

/// Unix sockets at paths of any length. The caller owns the descriptors.
namespace tutti::net {

/// Replaces a socket that is left at the path. Only the user of this process may connect.
result<int> listen_unix(const std::string& path);

result<int> connect_unix(const std::string& path);

} // namespace tutti::net
