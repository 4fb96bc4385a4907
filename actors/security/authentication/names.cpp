#include "actors/security/authentication/names.hpp"

#include "runtime/base/text.hpp"

#include <algorithm>
#include <fstream>

namespace tutti::auth {

status check_name(std::string_view what, std::string_view name) {
  const auto is_control = [](unsigned char c) { return c < 0x20 || c == 0x7f; };
  if (name.empty() || name.size() > 255 || name != trimmed(name)
      || std::any_of(name.begin(), name.end(), is_control))
    return bad_request(
      std::string{what}
      + " must be a string of 1 to 255 bytes, without control characters or surrounding spaces");
  return unit{};
}

result<std::string> read_secret_file(const std::string& path) {
  std::ifstream in{path, std::ios::binary};
  std::string content(std::size_t{16} << 10U, '\0');
  in.read(content.data(), std::ssize(content));
  if (!in.eof())
    return bad_request(path + (in ? " is too long" : " cannot be read"));
  content.resize(static_cast<std::size_t>(in.gcount()));
  if (constexpr std::string_view bom = "\xEF\xBB\xBF"; content.starts_with(bom))
    content.erase(0, bom.size());
  // UTF-16, as PowerShell writes it. These secrets are ASCII.
  if (content.starts_with("\xFF\xFE") || content.starts_with("\xFE\xFF"))
    std::erase(content.erase(0, 2), '\0');
  if (trimmed(content).empty())
    return bad_request(path + " is empty");
  return std::string{trimmed(content)};
}

} // namespace tutti::auth
