#pragma once

#include "actors/api/api.hpp"
#include "actors/node/security/login_guard.hpp"
#include "actors/node/threads/call_pool.hpp"

#include <memory>

namespace tutti::auth {

class gate;

} // namespace tutti::auth

namespace tutti::actors {

/// Wires login and TLS into the API of a node. Its functions are called in this order.
class login_part {
public:
  /// Before the node starts, so that a refused start changes nothing.
  status settle(config::node_options& options);

  /// Adds the routes of login. `pool` lives until `stop`. @pre the rest of `deps` is set
  void wire_up(const config::node_options& options, http::api_deps& deps, call_pool& pool);

  void wire_up(http::server_options& server) const;

  http::handler in_front_of(http::handler api) const;

  /// For the HTTP port: denies other accounts if the server is private.
  http::handler guard_port(http::handler api, const std::string& account_secret) const;

  /// When the API listens.
  status record(config::node_options options) const;

  void stop();

  /// Whether the server has no authentication, and serves only its own account and root.
  bool is_private() const;

private:
  bool loopback_ = false;
  login_history history_ = login_history::loopback;
  std::shared_ptr<auth::gate> gate_;
};

} // namespace tutti::actors
