#include "config/options/sections.hpp"

// Declares the server options for the data directory, logging, the HTTP server, authentication and
// secrets. Each row has an option's scope (see scope.hpp), its name, its member of `node_options`,
// its bounds and its help. Flags, the configuration file, `--help`, cluster settings and the
// reference page are all derived from these rows, so they cannot disagree. Options that decide whom
// the cluster trusts, such as the OIDC issuer, have the scope `flag_only`, so that the API cannot
// change them.
namespace tutti::config::sections {

lines top_lines() {
  auto config = path("config", &self::config, "TOML configuration file to read.");
  config.in_file = false;
  return {
    {scope::machine,
     path("data", &self::data, "Data directory, which holds all persistent state. Required.")},
    {scope::machine,
     endpoint_at("http", &self::http,
                 "Address of the HTTP API and the web UI. Port 0 selects a free port.")},
    {scope::machine, std::move(config)},
  };
}

lines log_lines() {
  return {
    {scope::machine, choice("log-level", &self::log_level, {"error", "warning", "info", "debug"},
                            "Minimum severity of log messages.")},
    {scope::machine,
     path("log-file", &self::log_file, "File to write the server log to. Empty: standard error.")},
  };
}

lines server_lines() {
  return {
    {scope::node, text("http-allowed-hosts", &self::http_allowed_hosts, 10'000,
                       "Comma-separated host names that clients and browsers may use to reach the "
                       "API. '*.example.com' matches all subdomains, '*' any host. IP addresses "
                       "and 'localhost' are always allowed.")},
    {scope::node, text("http-path-prefix", &self::http_path_prefix, 200,
                       "Path under which a reverse proxy serves the web UI and the API, such as "
                       "/tutti. The proxy may keep or remove it.")},
    {scope::machine, integer("http-threads", &self::http_threads, {1, 64},
                             "Number of threads for API connections. Four times as many threads, "
                             "and at least 8, handle requests.")},
    {scope::node,
     integer("http-connections-max", &self::http_connections_max, {1, 1'000'000},
             "Maximum number of idle or waiting connections, lowered if the open file limit "
             "requires it. Above the limit, only health checks and short requests are served.")},
    {scope::cluster, bytes("request-body-max", &self::request_body_max, {64 * kb, gb},
                           "Maximum size of a request body.")},
    {scope::node,
     integer("in-flight-requests-max", &self::in_flight_requests_max, {1, 1'000'000},
             "Maximum number of concurrent requests, excluding health checks and waiting clients. "
             "Further requests are rejected with a retryable error.")},
    {scope::node,
     duration("drain-timeout", &self::drain_timeout_ms, {0, hour * 24 * 7},
              "Time allowed for requests to finish during shutdown. The step processes of a member "
              "keep running. An executor waits this long for its steps; see drain-stops-steps.")},
    {scope::node,
     text("outbound-proxy", &self::outbound_proxy, 1000,
          "URL of an HTTP proxy for the OpenID Connect issuer, HTTP steps and webhooks. Empty: no "
          "proxy. The variables http_proxy and https_proxy are ignored.")},
    {scope::node, path("outbound-proxy-auth-file", &self::outbound_proxy_auth_file,
                       "File that contains USER:PASSWORD for 'outbound-proxy'.")},
    {scope::node, text("outbound-no-proxy", &self::outbound_no_proxy, 10'000,
                       "Comma-separated hosts that bypass 'outbound-proxy': names, IP addresses or "
                       "'*.example.com'. Loopback addresses always bypass it.")},
  };
}

// NOLINTNEXTLINE(readability-function-size): a table without logic
lines login_lines() {
  return {
    {scope::node,
     choice<self>(
       "login", &self::login, {"auto", "required", "none"},
       "Authentication mode. 'required': callers must log in. 'none': anyone who can "
       "reach the API has full access. 'auto': required if an authentication method is "
       "configured, authentication was enabled before, or a cluster serves other machines. "
       "Otherwise, only this account and root have access. See docs/operate/login.md.")},
    {scope::flag_only,
     text<self>("speak-for-others", &self::speak_for_others, 10'000,
                "Comma-separated users who may name another user in the 'user' header.")},
    {scope::cluster,
     duration<self>(
       "session-lifetime", &self::session_lifetime_ms, {second, 90 * day},
       "Lifetime of a browser session, and of a 'tutti login' through OpenID Connect.")},
    {scope::cluster,
     choice<self>(
       "missing-groups", &self::missing_groups, {"keep", "clear"},
       "Whether a login without the groups claim or header keeps or clears the groups that the "
       "user's workflows run with. Use 'clear' if the issuer or proxy omits an empty list.")},
    {scope::node, path<self>("tls-cert", &self::tls_cert,
                             "PEM file with the certificate chain of the API. If set, the API "
                             "accepts only HTTPS. The file is reloaded when it changes.")},
    {scope::node,
     path<self>("tls-key", &self::tls_key, "PEM file with the private key for 'tls-cert'.")},
    {scope::node,
     path<self>("tls-ca", &self::tls_ca,
                "PEM file with the CA that issues 'tls-cert', if the chain omits it. Steps trust "
                "this CA, so they keep working after a certificate renewal.")},
    {scope::node, path<self>("tls-client-ca", &self::tls_client_ca,
                             "PEM file with the CAs that are trusted for client certificate "
                             "authentication. The CN is the user name, and each O is a group.")},
    {scope::flag_only,
     text<self>("oidc-issuer", &self::oidc_issuer, 1000, "URL of the OpenID Connect issuer.")},
    {scope::flag_only, text<self>("oidc-client-id", &self::oidc_client_id, 1000,
                                  "Client ID registered for Tutti at the issuer.")},
    {scope::node,
     path<self>("oidc-client-secret-file", &self::oidc_client_secret_file,
                "File that contains the client secret. Leave empty for a public client.")},
    {scope::flag_only,
     text<self>("oidc-audience", &self::oidc_audience, 2000,
                "Comma-separated token audiences to accept in addition to the client ID.")},
    {scope::flag_only, text<self>("oidc-scopes", &self::oidc_scopes, 1000,
                                  "Space-separated scopes to request at login.")},
    {scope::flag_only,
     text<self>("oidc-user-claim", &self::oidc_user_claim, 200,
                "Claim that contains the user name. Choose a claim that users cannot edit.")},
    {scope::flag_only,
     text<self>("oidc-groups-claim", &self::oidc_groups_claim, 200,
                "Claim that contains the user's groups. Write 'a.b' for a nested claim.")},
    {scope::flag_only,
     text<self>("oidc-required-claims", &self::oidc_required_claims, 10'000,
                "Comma-separated claims that a token must have, such as 'hd=example.com, "
                "groups=data|ops'. Empty: any account at the issuer can log in.")},
    {scope::flag_only,
     boolean<self>("oidc-require-verified-email", &self::oidc_require_verified_email,
                   "Require 'email_verified' when the 'email' claim is used as the user name or as "
                   "a required claim.")},
    {scope::node,
     path<self>("oidc-ca-file", &self::oidc_ca_file,
                "PEM file with the CA of the issuer's certificate. Empty: the system CAs.")},
    {scope::flag_only, duration<self>("oidc-clock-skew", &self::oidc_clock_skew_ms, {0, hour},
                                      "Allowed clock skew between the issuer and this node.")},
    {scope::node,
     text<self>(
       "trusted-proxies", &self::trusted_proxies, 10'000,
       "Comma-separated reverse proxies that are trusted to authenticate users: IP addresses, "
       "networks such as 10.1.0.0/24, or 'cert:NAME' for a client certificate.")},
    {scope::node, text<self>("proxy-user-header", &self::proxy_user_header, 100,
                             "Header in which a trusted proxy sends the user name.")},
    {scope::node, text<self>("proxy-groups-header", &self::proxy_groups_header, 100,
                             "Header in which a trusted proxy sends the user's groups. Empty: "
                             "groups from proxies are ignored.")},
  };
}

lines security_lines() {
  return {
    {scope::node, path("secret-key-file", &self::secret_key_file,
                       "File with the encryption keys for secrets. Empty: the systemd credential "
                       "'secret-key'. See docs/reference/secrets.md.")},
    {scope::cluster,
     text("restricted-step-types", &self::restricted_step_types, 10'000,
          "Comma-separated worker types that a workflow may use only if its owner has the 'view' "
          "role on step-type:NAME. A name may end in '*'. Applies with authentication enabled.")},
    {scope::cluster, duration("step-token-lifetime", &self::step_token_lifetime_ms, {second, day},
                              "Validity of a step token for other systems. Tutti itself accepts "
                              "the token for as long as the step runs.")},
    {scope::live,
     text(
       "public-url", &self::public_url, 1000,
       "URL under which users reach the web UI, for links in alerts. Empty: this node's address.")},
    {scope::node,
     text("step-server", &self::step_server, 1000,
          "API URL that steps receive as $TUTTI_SERVER. Empty: the member that starts the step.")},
    {scope::flag_only, text("identity-issuer", &self::identity_issuer, 1000,
                            "URL under which other systems reach this server's /.well-known/ "
                            "documents. Enables OpenID Connect tokens for steps.")},
    {scope::cluster,
     duration("identity-token-max-lifetime", &self::identity_token_max_lifetime_ms,
              {second, 120 * day},
              "Longest validity of an identity token. A step's timeout shortens it.")},
    {scope::cluster,
     duration("identity-key-rotation", &self::identity_key_rotation_ms, {second, 365 * day},
              "How long a node signs identity tokens with one key.")},
    {scope::live,
     choice<self>("audit", &self::audit, {"auto", "all", "off"},
                  "What the audit log records. 'auto': all changes and denied requests with "
                  "authentication enabled, otherwise only administration and secrets.")},
    {scope::retention, duration("audit-retention", &self::audit_retention_ms, {0, 3650 * day},
                                "Retention period of audit log entries. 0s: unlimited.")},
    {scope::minimum, bytes("audit-max-bytes", &self::audit_max_bytes, {64 * kb, 1024 * gb},
                           "Maximum size of the audit log. The oldest entries are deleted first.")},
  };
}

} // namespace tutti::config::sections
