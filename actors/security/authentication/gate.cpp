#include "actors/security/authentication/gate.hpp"

#include "actors/http/errors.hpp"
#include "actors/http/request_cost.hpp"
#include "actors/security/authentication/cookies.hpp"
#include "actors/security/authentication/names.hpp"
#include "actors/security/authorization/checks.hpp"
#include "runtime/base/list_text.hpp"
#include "runtime/base/log.hpp"
#include "runtime/base/text.hpp"

#include <algorithm>
#include <array>
#include <fstream>
#include <utility>

// The entry point of this directory, which establishes who sends an HTTP request. What they may do
// is decided later, by the route table. The first credential that is present decides, in this
// order: the user header of a trusted proxy, a bearer token (an API token, a step token or one of
// the OIDC issuer), a session cookie, and a client certificate. A bad credential does not fall back
// to the next. The request continues without a caller, so that public routes work and others can
// explain their 401.
//
// The header `user` names another user only for a caller who may impersonate, and never passes on
// admin rights.
namespace tutti::auth {

using access::identity;
using access::login_method;

namespace {

constexpr std::string_view address_header = "x-forwarded-for";

/// The client's address according to a trusted proxy. Only the last one in the header counts: the
/// proxy has seen that one itself, and the client can have made up the earlier ones.
std::string forwarded_address(const http::request& req) {
  std::string_view last;
  for (const auto& [name, value] : req.headers)
    if (name == address_header)
      last = trimmed(std::string_view{value}.substr(value.rfind(',') + 1));
  return std::string{last};
}

/// Empty for other schemes, which may be meant for a proxy.
std::string_view bearer_of(const http::request& req) {
  constexpr std::string_view scheme = "bearer ";
  const std::string_view header = req.authorization;
  return lower(header.substr(0, scheme.size())) == scheme ? trimmed(header.substr(scheme.size()))
                                                          : std::string_view{};
}

/// Whether the request only diagnoses the cluster, and so must work without a quorum. The web UI
/// needs `whoami` before it shows any page. The token may have been revoked, so these are only the
/// commands of the admin shell that show nothing of workflows. A GET never runs an action.
bool is_diagnosis(const http::request& req) {
  static constexpr auto paths = std::to_array<std::string_view>(
    {"/metrics", "/api/v3/node", "/api/v3/cluster", "/api/v3/cluster/doctor", "/api/v3/executors",
     "/api/v3/attention", "/api/v3/whoami"});
  static constexpr auto commands = std::to_array<std::string_view>(
    {"help", "members", "problems", "queues", "report", "shards", "stat", "status", "storage"});
  const auto is_shell = req.path.starts_with("/api/v3/shell/") && req.segments.size() == 4
                        && std::ranges::count(commands, req.segments.back()) > 0;
  return req.method == "GET" && (is_shell || std::ranges::count(paths, req.path) > 0);
}

void add_challenge(http::response& x) {
  if (x.status == 401)
    x.headers.emplace_back("WWW-Authenticate", R"(Bearer realm="tutti")");
}

} // namespace

status gate::check(const config::login_options& options) {
  const auto proxies = TUTTI_TRY(proxy_list::parse(options.trusted_proxies));
  if (proxies.names_certificates() && options.tls_client_ca.empty())
    return bad_request(
      "trusted-proxies names a certificate, so tls-client-ca must name its certificate authority");
  if (options.oidc_issuer.empty())
    return unit{};
  TUTTI_TRY(parse_required_claims(options.oidc_required_claims));
  if (!options.oidc_client_secret_file.empty())
    if (const auto secret = read_secret_file(options.oidc_client_secret_file); !secret)
      return bad_request("oidc-client-secret-file " + secret.error().message);
  if (!options.oidc_ca_file.empty() && !std::ifstream{options.oidc_ca_file})
    return bad_request("oidc-ca-file " + options.oidc_ca_file + " cannot be read");
  return check_issuer_url("oidc-issuer", options.oidc_issuer);
}

gate::gate(config::login_options options, gate_deps deps)
  : options_(std::move(options)),
    deps_(std::move(deps)),
    tokens_(deps_.records),
    proxies_(*proxy_list::parse(options_.trusted_proxies)),
    user_header_(lower(options_.proxy_user_header)),
    groups_header_(lower(options_.proxy_groups_header)),
    speakers_(split_list(options_.speak_for_others)) {
  if (!options_.oidc_issuer.empty())
    oidc_ = std::make_shared<oidc_client>(options_, deps_.run, deps_.now, deps_.proxy);
  if (proxies_.has_address("127.0.0.1") || proxies_.has_address("::1"))
    log::warning("proxy-on-loopback",
                 {{"why", "each process of this machine, steps included, can name any user; trust "
                          "the proxy by cert:NAME instead"}});
}

void gate::stop() {
  if (oidc_)
    oidc_->stop();
}

std::vector<std::string> gate::headers() const {
  if (options_.trusted_proxies.empty())
    return {std::string{scheme_header}};
  return {std::string{scheme_header}, std::string{address_header}, user_header_, groups_header_};
}

bool gate::still_valid(const identity& caller) const {
  return !has_stored_token(caller) || tokens_.find(caller.credential, now()).has_value();
}

http::handler gate::in_front_of(http::handler api) {
  return [self = shared_from_this(), next = std::make_shared<const http::handler>(std::move(api))](
           http::request&& req, http::responder answer) {
    // Skip authentication for health checks. On a node without authentication, skip it too, unless
    // a token is all that could name the user.
    if ((!self->login_required() && (req.has_user || req.authorization.empty()))
        || http::class_of(req) == http::request_class::health)
      return (*next)(std::move(req), std::move(answer));
    const actors::record_store::diagnosis_scope scope{is_diagnosis(req)};
    if (auto known = self->identify(req))
      return self->pass(*next, std::move(req), std::move(answer), std::move(*known));
    const auto held = std::make_shared<http::request>(std::move(req));
    self->oidc_->verify(std::string{bearer_of(*held)},
                        [self, next, held, answer](result<identity> who) {
                          self->pass(*next, std::move(*held), answer, std::move(who));
                        });
  };
}

/// Passes the request on with its caller, or with the reason why there is none.
void gate::pass(const http::handler& api, http::request req, http::responder answer,
                result<identity> who) const {
  // A token of the issuer is verified on another thread.
  const actors::record_store::diagnosis_scope scope{is_diagnosis(req)};
  if (is_proxy(req.peer))
    req.peer.forwarded_for = forwarded_address(req);
  if (!who)
    req.login_failure = who.error();
  if (!who || who->method == login_method::none)
    return api(std::move(req), answer.adding(add_challenge));
  req.caller = std::move(*who);
  const auto applied = apply_user_header(req);
  if (applied)
    return api(std::move(req), std::move(answer));
  audit(req, req.caller, http::to_response(applied.error()), "impersonate other users", answer);
}

void gate::audit(http::request req, const identity& who, http::response answer,
                 const std::string& right, const std::function<void(http::response)>& send) const {
  req.caller = who;
  req.user = who.user;
  // Keep the query and body out of the audit log: they may hold the code of a login.
  req.query.clear();
  req.body.clear();
  if (const auto end = deps_.rights.audit ? deps_.rights.audit(req, nullptr) : nullptr)
    end(std::move(answer), right, send);
  else
    send(std::move(answer));
}

bool gate::is_proxy(const http::peer_facts& peer) const {
  return !options_.trusted_proxies.empty()
         && (proxies_.has_address(peer.address) || proxies_.has_certificate(peer.certificate_user));
}

/// Sets `req.user`. If the header `user` names somebody else, and the caller may impersonate, that
/// user becomes the caller, and `via` records who really sent the request.
status gate::apply_user_header(http::request& req) const {
  auto& caller = req.caller;
  // `speakers_` are the users who may impersonate. A step runs under its owner's name, but does not
  // get that permission.
  if (!caller.step && std::count(speakers_.begin(), speakers_.end(), caller.user) != 0)
    caller.speaks_for_others = true;
  if (!req.user.empty() && req.user != caller.user) {
    if (!caller.speaks_for_others)
      return error{
        ec::forbidden,
        caller.user + " may not impersonate other users, and the header 'user' names " + req.user
          + "; remove the header, or ask a cluster admin for a token with --speaks-for-others"};
    TUTTI_TRY(check_name("the header 'user'", req.user));
    auto named = TUTTI_TRY(http::absent_user(*deps_.records, req.user));
    caller.via = std::exchange(caller.user, req.user);
    caller.groups = std::move(named.groups);
    caller.groups_unknown = false;
    caller.admin = false;
    caller.speaks_for_others = false;
  }
  req.user = caller.user;
  req.has_user = true;
  return unit{};
}

/// Returns the caller, an error for a bad credential, or an empty identity if there is no
/// credential. `nullopt` means a token of the OIDC issuer, which must be verified asynchronously.
std::optional<result<identity>> gate::identify(const http::request& req) const {
  const auto& peer = req.peer;
  if (const auto* named = http::find_value(req.headers, user_header_);
      named && !named->empty() && is_proxy(peer))
    return by_proxy(req);
  if (const auto token = bearer_of(req); !token.empty())
    return by_bearer(token);
  if (const auto token = cookie_value(req, session_cookie); !token.empty())
    return tokens_.verify(token, now());
  if (!peer.certificate_user.empty() && !proxies_.has_certificate(peer.certificate_user))
    return by_certificate(peer);
  return identity{};
}

std::optional<result<identity>> gate::by_bearer(std::string_view token) const {
  if (token.starts_with(token_prefix))
    return tokens_.verify(token, now());
  const auto said = peek_jwt(token);
  if (!said)
    return error{ec::unauthorized, said.error().message + ", and is not one of 'tutti token'"};
  if (said->issuer == "tutti" && deps_.verify_step_token)
    return deps_.verify_step_token(token);
  if (!oidc_ || trimmed(said->issuer, "/") != trimmed(options_.oidc_issuer, "/"))
    return error{ec::unauthorized, "the token is from an issuer that this server does not trust"};
  return std::nullopt;
}

result<identity> gate::by_proxy(const http::request& req) const {
  // The proxy's own certificate must still be valid.
  if (!req.peer.certificate_user.empty())
    TUTTI_TRY(by_certificate(req.peer));
  identity who{.method = login_method::proxy,
               .groups_unknown = options_.missing_groups == "keep"
                                 && !http::find_value(req.headers, groups_header_)};
  for (const auto& [name, value] : req.headers) {
    // Reject a repeated header: a proxy that appends instead of replacing would pass on what its
    // client claims.
    if ((name == user_header_ || name == groups_header_)
        && &value != http::find_value(req.headers, name))
      return error{ec::unauthorized, "the proxy has sent the header " + name + " twice"};
    if (name == user_header_)
      who.user = value;
    else if (name == groups_header_)
      who.groups = split_list(value);
  }
  if (auto ok = check_name("the header " + user_header_, who.user); !ok)
    return error{ec::unauthorized, ok.error().message};
  return who;
}

result<identity> gate::by_certificate(const http::peer_facts& peer) const {
  if (peer.certificate_end <= now())
    return error{ec::unauthorized, "the client certificate has expired"};
  if (auto ok = check_name("the common name of the certificate", peer.certificate_user); !ok)
    return error{ec::unauthorized, ok.error().message};
  return identity{.user = peer.certificate_user,
                  .groups = peer.certificate_groups,
                  .method = login_method::certificate,
                  .expires_at = peer.certificate_end};
}

} // namespace tutti::auth
