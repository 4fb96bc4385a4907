#pragma once

#include "runtime/base/error.hpp"

#include <bitset>
#include <string>
#include <string_view>
#include <vector>

namespace tutti::auth {

/// The option `trusted-proxies`.
class proxy_list {
public:
  static result<proxy_list> parse(std::string_view text);

  bool has_address(const std::string& address) const;
  bool has_certificate(const std::string& common_name) const;

  bool names_certificates() const { return !names_.empty(); }

private:
  /// IPv4 is mapped into IPv6.
  struct network {
    std::bitset<128> address{};
    std::size_t host_bits = 0;
  };

  std::vector<network> networks_;
  std::vector<std::string> names_;
};

} // namespace tutti::auth
