#pragma once

#include "actors/transport/peer/service_words.hpp"
#include "actors/transport/peer/trust.hpp"
#include "actors/transport/peer/words.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <thread>

namespace tutti::link {

using link_no = std::uint64_t;

/// The side that dials pings. Each side closes a link that has been silent for `silence_max`.
struct keepalive {
  std::chrono::milliseconds ping_every{1'000};
  std::chrono::milliseconds silence_max{5'000};
};

/// Links between services and nodes, for either side: a node listens, a service dials. Frames go
/// both ways on one connection. It has a thread of its own; any thread may call it.
class service_hub {
public:
  /// Called on the thread of the hub: they must not wait.
  struct handlers {
    /// `service` is what the peer's certificate names; empty for a node.
    std::function<void(link_no, const std::string& service, const std::string& address)> on_up;
    std::function<void(link_no, service_word, std::string_view payload)> on_frame;
    /// Also for a link that never came up.
    std::function<void(link_no, const std::string& why)> on_down;
    std::function<void(link_no, const join_request&)> on_join{};
  };

  explicit service_hub(handlers tell, keepalive timing = {});
  service_hub(const service_hub&) = delete;
  service_hub& operator=(const service_hub&) = delete;

  ~service_hub();

  /// Cuts all links and ends the thread; later calls do nothing. May be called from a handler.
  void stop();

  /// Binds. Connections wait for the first `set_identity`, which must come after this.
  status listen(const std::string& host, std::uint16_t port, std::size_t links_max);

  /// Whether key and certificates can be used together.
  static status check(const node_identity& own);

  /// Sets the key and certificates for new links. Existing links are not affected.
  status set_identity(const node_identity& own);

  /// The certificate of the other end, as PEM. Only from `on_up`.
  std::string peer_certificate(link_no which) const;

  /// @pre there is an identity
  link_no dial(const std::string& address);

  /// Queues a frame. If the peer reads too slowly and the queue is full, the link is closed.
  void send(link_no to, service_word kind, std::string payload);

  void answer_join(link_no to, const join_answer& answer);

  /// Ends a link once what was sent is written.
  void close(link_no which, std::string why);

  /// Calls a function on the thread of the hub.
  void post(std::function<void()> call);
  void after(std::chrono::milliseconds pause, std::function<void()> call);

private:
  struct impl;

  std::shared_ptr<impl> impl_;
  std::thread thread_;
};

} // namespace tutti::link
