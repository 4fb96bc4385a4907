#include "actors/node/security/login_part.hpp"

#include "actors/api/airflow/routes.hpp"
#include "actors/api/security/routes.hpp"
#include "actors/node/proxy_settings.hpp"
#include "actors/security/authentication/private_server.hpp"
#include "actors/security/secrets/step_tokens.hpp"
#include "actors/transport/sockets/tls_certificates.hpp"
#include "runtime/base/log.hpp"

#include <exception>

// Connects authentication to a node's API, in the order of startup. `settle` checks the options and
// certificates before anything is changed. `wire_up` creates the gate that identifies each caller,
// and adds the routes for tokens, sessions and OpenID Connect. `record` notes how the API is served
// once it listens.
namespace tutti::actors {

status login_part::settle(config::node_options& options) {
  TUTTI_TRY(auth::gate::check(options));
  if (!options.tls_cert.empty())
    TUTTI_TRY(
      net::tls_certificates{options.tls_cert, options.tls_key, options.tls_client_ca}.refresh());
  http::server_options where;
  where.address = options.http.host;
  const auto loopback = TUTTI_TRY(http::listens_on_loopback(where));
  const auto history = TUTTI_TRY(settle_login(options, loopback));
  loopback_ = loopback;
  history_ = history;
  return unit{};
}

void login_part::wire_up(const config::node_options& options, http::api_deps& deps,
                         call_pool& pool) {
  auth::gate_deps with{.records = deps.records, .now = deps.now, .rights = deps.rights};
  with.proxy = proxy_of(options);
  with.run = [&pool](std::function<void()> task) {
    pool([task = std::move(task)] {
      try {
        task();
      } catch (const std::exception& why) {
        log::error("handler-failed", {{"why", why.what()}});
      }
    });
  };
  with.verify_step_token = [steps = deps.step_tokens](std::string_view token) {
    return steps->verify(token);
  };
  gate_ = std::make_shared<auth::gate>(options, std::move(with));
  deps.rights.credential_valid = [door = gate_,
                                  steps = deps.step_tokens](const access::identity& caller) {
    return caller.step ? steps->is_running(caller) : door->still_valid(caller);
  };
  deps.more_routes.emplace_back([door = gate_](http::route_table& table) {
    auth::add_token_routes(table, door);
    auth::add_session_routes(table, door);
    auth::add_oidc_routes(table, door);
  });
}

void login_part::wire_up(http::server_options& server) const {
  const auto& options = gate_->options();
  server.tls_cert = options.tls_cert;
  server.tls_key = options.tls_key;
  server.tls_client_ca = options.tls_client_ca;
  server.kept_headers = gate_->headers();
  server.identifies_accounts = is_private();
}

http::handler login_part::in_front_of(http::handler api) const {
  return [next = gate_->in_front_of(std::move(api))](http::request&& req, http::responder respond) {
    http::airflow::adopt_password(req);
    next(std::move(req), std::move(respond));
  };
}

http::handler login_part::guard_port(http::handler api, const std::string& account_secret) const {
  if (!is_private())
    return api;
  return auth::only_for_own_account(std::move(api), account_secret,
                                    [door = gate_] { return door->login_required(); });
}

bool login_part::is_private() const {
  return gate_->options().login != "none" && !gate_->login_required();
}

status login_part::record(config::node_options options) const {
  // The cluster may require login even if this node's options do not.
  if (gate_->login_required())
    options.login = "required";
  return record_login(options, loopback_, history_);
}

void login_part::stop() {
  if (gate_)
    gate_->stop();
}

} // namespace tutti::actors
