#include "actors/security/authentication/cookies.hpp"

#include "runtime/base/list_text.hpp"

namespace tutti::auth {

namespace {

/// Browsers let no other host of the domain set a cookie with this prefix.
std::string cookie_start(std::string_view origin, std::string_view name) {
  return (origin.starts_with("https") ? "__Host-" : "") + std::string{name} + "=";
}

} // namespace

std::string origin_of(const http::request& asked) {
  const auto* forwarded = http::find_value(asked.headers, scheme_header);
  const auto secure = asked.peer.tls || (forwarded && forwarded->starts_with("https"));
  auto origin = (secure ? "https://" : "http://") + asked.host;
  if (origin.ends_with(secure ? ":443" : ":80"))
    origin.erase(origin.rfind(':'));
  return origin;
}

std::string cookie_value(const http::request& asked, std::string_view name) {
  const auto start = cookie_start(origin_of(asked), name);
  for (const auto& one : split_list(asked.cookie, ';'))
    if (one.starts_with(start))
      return one.substr(start.size());
  return {};
}

void set_cookie(http::response& answer, std::string_view origin, std::string_view name,
                std::string_view value, std::int64_t lifetime_ms) {
  // Browsers would not bring a strict cookie back from the issuer's site.
  answer.headers.emplace_back(
    "Set-Cookie", cookie_start(origin, name) + std::string{value}
                    + "; Path=/; HttpOnly; Max-Age=" + std::to_string(lifetime_ms / 1000)
                    + (name == login_cookie ? "; SameSite=Lax" : "; SameSite=Strict")
                    + (origin.starts_with("https") ? "; Secure" : ""));
}

} // namespace tutti::auth
