#include "actors/admin/shell/admin_socket.hpp"

#include "actors/http/errors.hpp"
#include "actors/http/request_cost.hpp"
#include "actors/transport/peer/local_account.hpp"
#include "runtime/base/log.hpp"

#include <algorithm>

namespace tutti::shell {

std::unique_ptr<http::server> open_admin_socket(const std::string& data, std::size_t body_max,
                                                const http::handler& api) {
  http::server_options options;
  options.unix_socket = data + "/" + admin_socket_name;
  options.body_max = body_max;
  options.bodies_max = std::max(options.bodies_max, 2 * body_max);
  options.connections_max = 16;
  options.spare_connections_max = 4;
  options.classify = http::class_of;
  auto server = http::server::start(options, [api, account = link::own_account_name()](
                                               http::request asked, const http::responder& to) {
    if (!link::is_own_account_or_root(asked.peer.uid))
      return to(
        http::to_response({ec::forbidden, "this socket is restricted to root and " + account}));
    asked.caller = {.user = asked.peer.uid == 0U ? "root" : account,
                    .method = access::login_method::local_socket,
                    .admin = true};
    if (!std::exchange(asked.has_user, true))
      asked.user = asked.caller.user;
    api(std::move(asked), to);
  });
  if (server)
    return std::move(*server);
  log::warning("no-admin-socket", {{"why", server.error().message}});
  return nullptr;
}

} // namespace tutti::shell
