#pragma once

#include <string>
#include <utility>

namespace tutti::link {

/// `host:port`, the host in brackets if it is an IPv6 address.
inline std::pair<std::string, std::string> split_address(const std::string& address) {
  const auto colon = address.rfind(':');
  if (colon == std::string::npos)
    return {address, ""};
  auto host = address.substr(0, colon);
  if (host.size() > 2 && host.front() == '[' && host.back() == ']')
    host = host.substr(1, host.size() - 2);
  return {host, address.substr(colon + 1)};
}

} // namespace tutti::link
