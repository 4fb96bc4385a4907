#pragma once

#include "runtime/base/error.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace tutti::remote {

/// A forward proxy for requests to other servers.
struct outbound_proxy {
  std::string url{}; ///< empty: there is none
  /// Holds `USER:PASSWORD`, and is read for each request. May be empty.
  std::string credentials_file{};
  /// Hosts that are reached directly: names, addresses and `*.example.com`.
  std::vector<std::string> bypass{};

  /// Loopback hosts are always reached directly. @pre `host` is as `host_of` returns it
  bool applies_to(std::string_view host) const;

  /// Empty without a file.
  result<std::string> credentials() const;

  /// Finds the faults of the options. No error repeats the URL, which may hold a password.
  status validate() const;
};

} // namespace tutti::remote
