#pragma once

#include "actors/security/identity/identity_keys.hpp"
#include "actors/security/secrets/step_tokens.hpp"

namespace tutti::actors {

/// Issues the OpenID Connect tokens of steps, which Tutti itself does not accept. A private key
/// never leaves its node. For threads that may wait.
class identity_issuer {
public:
  /// `deps.lifetime_ms` is the longest lifetime of a token.
  identity_issuer(step_token_deps deps, std::string url, std::int64_t rotation_ms)
    : deps_(std::move(deps)),
      url_(std::move(url)),
      rotation_ms_(rotation_ms) {}

  const std::string& url() const { return url_; }

  std::int64_t max_lifetime_ms() const { return deps_.lifetime_ms; }

  /// `reference` is `oidc:AUDIENCE`, as the step names the token.
  result<std::string> issue(const engine::credential_request& request, std::string_view reference);

  /// The key to sign with now. It is stored and published, also if it was rotated for this call.
  result<auth::jwt_key> signing_key();

  /// The public keys of all members.
  result<std::string> jwks();

private:
  status publish(const identity_keys& keys);

  step_token_deps deps_;
  std::string url_;
  std::int64_t rotation_ms_;
  std::mutex mutex_;
  identity_keys keys_;
  std::optional<auth::jwt_key> signing_key_; ///< set while `keys_` is stored and published
};

} // namespace tutti::actors
