#include "config/options/login_options.hpp"

namespace tutti::config {

bool asks_for_login(const login_options& options) {
  return options.login == "required" || !options.oidc_issuer.empty()
         || !options.tls_client_ca.empty() || !options.trusted_proxies.empty();
}

status validate_login(const login_options& options) {
  if (options.tls_cert.empty() != options.tls_key.empty())
    return bad_request("TLS needs both tls-cert and tls-key");
  if (!options.tls_client_ca.empty() && options.tls_cert.empty())
    return bad_request("tls-client-ca requires TLS: set tls-cert and tls-key");
  if (!options.tls_ca.empty() && options.tls_cert.empty())
    return bad_request("tls-ca requires TLS: set tls-cert and tls-key");
  if (!options.oidc_required_claims.empty() && options.oidc_issuer.empty())
    return bad_request("oidc-required-claims requires oidc-issuer");
  if (options.oidc_issuer.empty() != options.oidc_client_id.empty())
    return bad_request("OpenID Connect needs both oidc-issuer and oidc-client-id");
  if (options.oidc_user_claim.empty() || options.proxy_user_header.empty())
    return bad_request("oidc-user-claim and proxy-user-header must not be empty");
  if (options.login == "none" && asks_for_login(options))
    return bad_request("login is 'none', but oidc-issuer, tls-client-ca or trusted-proxies enables "
                       "authentication; remove one of these settings");
  return unit{};
}

} // namespace tutti::config
