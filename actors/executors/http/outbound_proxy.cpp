#include "actors/executors/http/outbound_proxy.hpp"

#include "actors/executors/http/http_caller.hpp"
#include "runtime/base/text.hpp"

#include <array>
#include <fstream>

namespace tutti::remote {

bool outbound_proxy::applies_to(std::string_view host) const {
  const auto is_loopback_address
    = host == "::1"
      || (host.starts_with("127.")
          && host.find_first_not_of("0123456789.") == std::string_view::npos);
  return !url.empty() && host != "localhost" && !is_loopback_address
         && find_host(bypass, host) == host_match::none;
}

result<std::string> outbound_proxy::credentials() const {
  if (credentials_file.empty())
    return std::string{};
  std::ifstream file{credentials_file};
  std::array<char, 4096> line{};
  file.getline(line.data(), line.size());
  const auto text = trimmed(line.data());
  if (!file || text.find(':') == std::string_view::npos)
    return error{ec::precondition_failed, "outbound-proxy-auth-file " + credentials_file
                                            + " cannot be read, or does not hold USER:PASSWORD"};
  return std::string{text};
}

status outbound_proxy::validate() const {
  if (url.empty() && !(credentials_file.empty() && bypass.empty()))
    return bad_request("outbound-proxy-auth-file and outbound-no-proxy need outbound-proxy");
  if (url.find('@') != std::string::npos)
    return bad_request(
      "outbound-proxy must not contain a user or password; put them into outbound-proxy-auth-file");
  if (!url.empty() && !host_of(url))
    return bad_request("outbound-proxy must be a URL such as http://proxy.example.com:3128");
  const auto login = credentials();
  return login ? status{unit{}} : bad_request(login.error().message);
}

} // namespace tutti::remote
