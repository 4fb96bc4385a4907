#pragma once

#include "runtime/engine/rules/job/credentials.hpp"

#include <cstdint>
#include <string>
#include <string_view>

/// A private server admits only its own account, but a step can run under another one. Such a step
/// gets an *account key* in the path of `$TUTTI_SERVER`, so that `curl` needs no header. The key is
/// valid only for connections of that account, because a URL can appear in the process list.
namespace tutti::actors {

/// The path starts with this, and continues with the key.
inline constexpr std::string_view account_key_path = "/account-";

/// Carries the server's user ID and secret to the node that knows the account of a job. No job
/// gets this variable.
inline constexpr std::string_view account_secret_variable = "TUTTI_ACCOUNT_SECRET";

/// Empty if the secret is empty.
std::string account_key(const std::string& secret, std::uint32_t uid);

void add_account_secret(engine::default_environment& variables, const std::string& secret);

/// Removes the secret. Adds the key to `TUTTI_SERVER` if the account `uid` needs one.
void apply_account_secret(engine::default_environment& variables, std::uint32_t uid);

} // namespace tutti::actors
