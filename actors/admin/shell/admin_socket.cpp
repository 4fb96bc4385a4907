#include "actors/admin/shell/admin_socket.hpp"

#include "actors/http/errors.hpp"
#include "actors/http/request_cost.hpp"
#include "runtime/base/log.hpp"

#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <array>

namespace tutti::shell {

namespace {

std::string own_account() {
  std::array<char, 4096> buffer{};
  passwd entry{};
  passwd* found = nullptr;
  ::getpwuid_r(::geteuid(), &entry, buffer.data(), buffer.size(), &found);
  return found ? found->pw_name : "uid-" + std::to_string(::geteuid());
}

} // namespace

std::unique_ptr<http::server> open_admin_socket(const std::string& data, std::size_t body_max,
                                                const http::handler& api) {
  http::server_options options;
  options.unix_socket = data + "/" + admin_socket_name;
  options.body_max = body_max;
  options.bodies_max = std::max(options.bodies_max, 2 * body_max);
  options.connections_max = 16;
  options.spare_connections_max = 4;
  options.classify = http::class_of;
  auto server = http::server::start(
    options, [api, account = own_account()](http::request asked, const http::responder& to) {
      if (asked.peer.uid != 0U && asked.peer.uid != ::geteuid())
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
