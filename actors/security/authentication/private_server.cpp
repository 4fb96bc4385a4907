#include "actors/security/authentication/private_server.hpp"

#include "actors/executors/scheduler/account_key.hpp"
#include "actors/http/errors.hpp"
#include "actors/http/request_cost.hpp"
#include "actors/security/authentication/crypto.hpp"
#include "actors/security/authentication/names.hpp"
#include "actors/transport/peer/durable_file.hpp"
#include "actors/transport/peer/local_account.hpp"
#include "runtime/base/error_reasons.hpp"
#include "runtime/base/log.hpp"
#include "runtime/base/reason.hpp"

#include <fmt/core.h>

namespace tutti::auth {

namespace {

bool has_valid_account_key(const http::request& request, const std::string& secret) {
  return request.peer.uid && !request.account_key.empty()
         && same_secret(request.account_key, actors::account_key(secret, *request.peer.uid));
}

error private_server_denial(const std::string& owner, std::optional<std::uint32_t> uid) {
  const auto client = uid ? fmt::format("this request is from user ID {}", *uid)
                          : std::string{"the account of this request is unknown"};
  return with_reason(
    {ec::forbidden,
     fmt::format("this server has no authentication, so it serves only the account '{}' and root, "
                 "but {}. Use one of those accounts, as with sudo. To share the server, start it "
                 "with '--login required' and create tokens. '--login none' (TUTTI_LOGIN=none) "
                 "lets every account run code as '{}'",
                 owner, client, owner)},
    error_reason::server_private);
}

} // namespace

std::string load_account_secret(const std::string& file) {
  constexpr std::size_t secret_bytes = 32;
  if (auto stored = read_secret_file(file); stored && stored->size() == 2 * secret_bytes)
    return std::move(*stored);
  auto secret = random_hex(secret_bytes);
  // A node must also start on a full disk.
  if (const auto saved = actors::write_durable_file(file, secret + "\n"); !saved)
    log::warning("account-secret-not-saved", {{"why", saved.error().message}});
  return secret;
}

http::handler only_for_own_account(http::handler api, std::string account_secret,
                                   std::function<bool()> login_required) {
  return [api = std::move(api), secret = std::move(account_secret),
          login_required = std::move(login_required),
          owner = link::own_account_name()](http::request&& request, http::responder respond) {
    if (link::is_own_account_or_root(request.peer.uid) || login_required()
        || http::class_of(request) == http::request_class::health
        || has_valid_account_key(request, secret))
      return api(std::move(request), std::move(respond));
    respond(http::to_response(private_server_denial(owner, request.peer.uid)));
  };
}

} // namespace tutti::auth
