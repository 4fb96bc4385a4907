#pragma once

#include "actors/api/services/client_registry.hpp"
#include "actors/http/mailbox.hpp"
#include "actors/http/server.hpp"
#include "actors/transport/peer/service_words.hpp"

#include <functional>
#include <memory>
#include <string>

namespace tutti::actors {

/// One connection of a port. Any thread may call its functions, also after the port has closed.
struct port_link {
  std::uint64_t number = 0;
  std::string client_id{};
  std::string address{};
  std::function<void(link::service_word, std::string payload)> send{};
  std::function<void(std::string why)> close{};
  std::shared_ptr<http::mailbox> box{}; ///< leads to the thread of the port
};

/// Gets the connections of a port for executors, on the thread of the port.
class executor_receiver {
public:
  virtual ~executor_receiver() = default;

  virtual void on_up(port_link opened) = 0;
  virtual void on_frame(std::uint64_t number, link::service_word kind, std::string_view payload)
    = 0;
  virtual void on_down(std::uint64_t number) = 0;
};

struct service_port_deps {
  std::string listen; ///< `IP:PORT`
  std::uint64_t node = 0;
  std::size_t links_max = 0;
  std::size_t body_max = 0;
  client_registry clients;
  /// Must lead to a handler made by `identify_services`.
  http::handler serve;
  /// Calls a function on a thread that may wait.
  std::function<void(std::function<void()>)> in_background;
  std::function<std::int64_t()> now;
  /// Set for the port of executors, which serves no routes.
  std::shared_ptr<executor_receiver> executors{};
};

/// Where services connect. Their frames become requests to the route table.
class service_port {
public:
  static result<std::unique_ptr<service_port>> start(service_port_deps deps);

  /// Cuts all links; their services go on at another node.
  virtual ~service_port() = default;
};

/// Completes the caller of a request from the port, or answers 401. May wait in a cluster.
http::handler identify_services(client_registry clients, http::handler serve);

using credential_check = std::function<bool(const access::identity&)>;

/// Extends a check of credentials, which may be null, to the certificates of services.
credential_check also_for_services(client_registry clients, credential_check others);

} // namespace tutti::actors
