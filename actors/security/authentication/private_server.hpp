#pragma once

#include "actors/http/server.hpp"

#include <functional>
#include <string>

/// A *private* server has no authentication, and serves only the account that runs it, and root.
namespace tutti::auth {

/// The secret for the account keys of steps (account_key.hpp). The first call creates `file`, so
/// that the keys of running steps survive a restart.
std::string load_account_secret(const std::string& file);

/// Denies the requests of other accounts, except health checks, until `login_required` is true. The
/// server needs `server_options::identifies_accounts`. An empty secret makes no key valid.
http::handler only_for_own_account(http::handler api, std::string account_secret,
                                   std::function<bool()> login_required);

} // namespace tutti::auth
