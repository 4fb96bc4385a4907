#include "runtime/access/identity.hpp"

#include <array>

namespace tutti::access {

std::string_view to_string(login_method x) {
  constexpr std::array<std::string_view, 8> names{"none",  "token",   "oidc",       "certificate",
                                                  "proxy", "service", "step_token", "local_socket"};
  const auto at = static_cast<std::size_t>(x);
  return at < names.size() ? names[at] : "unknown";
}

} // namespace tutti::access
