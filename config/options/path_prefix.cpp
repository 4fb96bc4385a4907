#include "config/options/path_prefix.hpp"

#include <algorithm>
#include <array>
#include <string_view>

namespace tutti::config {

status check_path_prefix(const std::string& prefix) {
  // Paths are accepted with and without the prefix, so it must not look like one of them.
  constexpr auto own_roots = std::to_array<std::string_view>(
    {"actuator", "admin", "api", "assets", "auth", "catalog", "cluster", "connections", "docs",
     "edit", "livez", "metrics", "move", "new", "readyz", "runs", "s", "secrets", "w"});
  if (prefix.empty())
    return unit{};
  const auto is_allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-'
           || c == '_' || c == '/';
  };
  if (!prefix.starts_with('/') || prefix.ends_with('/') || prefix.find("//") != std::string::npos
      || !std::ranges::all_of(prefix, is_allowed))
    return bad_request("http-path-prefix is '" + prefix
                       + "'; expected a path such as /tutti, of letters, digits, '-' and '_', "
                         "without a trailing slash");
  if (const auto root = prefix.substr(1, prefix.find('/', 1) - 1);
      std::ranges::count(own_roots, root) > 0)
    return bad_request(
      "http-path-prefix starts with /" + root
      + ", which is a path of the server itself; choose another one, such as /tutti");
  return unit{};
}

} // namespace tutti::config
