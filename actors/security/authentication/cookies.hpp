#pragma once

#include "actors/http/message.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace tutti::auth {

inline constexpr std::string_view session_cookie = "tutti_session";
/// Lives while a browser is at the issuer.
inline constexpr std::string_view login_cookie = "tutti_login";
/// By it a proxy that ends TLS says `https`. Whoever lies in it only spoils their own login.
inline constexpr std::string_view scheme_header = "x-forwarded-proto";

/// `https://host[:port][/prefix]`, as the client sees the server.
std::string base_url_of(const http::request& asked);

/// Empty when absent.
std::string cookie_value(const http::request& asked, std::string_view name);

/// Scripts cannot read it. A lifetime of 0 removes it.
void set_cookie(http::response& answer, std::string_view base_url, std::string_view name,
                std::string_view value, std::int64_t lifetime_ms);

} // namespace tutti::auth
