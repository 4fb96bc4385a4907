#pragma once

#include "tools/ctl/invocation.hpp"

/// What the commands for authentication share.
namespace tutti::ctl {

/// Leads the user through OpenID Connect in a browser, and gives the token of the session.
result<std::string> log_in_by_browser(const invocation& call, const server_link& link);

/// The groups of a caller or token, separated by commas.
std::string login_groups_text(const json_value& who);

/// A line of standard input; a terminal does not show it.
std::string ask_for_secret(const invocation& call, std::string_view prompt);

/// The response of `/api/v3/whoami` as text.
std::string whoami_page(const invocation& call, const json_value& who);

} // namespace tutti::ctl
