#pragma once

#include "actors/http/message.hpp"
#include "runtime/base/error.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace tutti::http {

class reply_token;
class stream_handle;

/// A server-sent-event stream to one client. Copies share it; dropping all closes it. Any
/// thread may use it, also after the client or the server has gone.
class stream {
public:
  explicit stream(std::shared_ptr<stream_handle> to) : to_(std::move(to)) {}

  /// Sends one event; `name` may be empty, line breaks in `data` are kept. False if the
  /// client is gone. A client that reads so slowly that its buffer is full is dropped.
  bool send_event(std::string_view name, std::string_view data, std::string_view id = {}) const;

  /// The same for events that are in their wire format already.
  bool send_encoded(std::string events) const;

  /// Ends the stream in order. Further events are not sent.
  void close() const;

  bool client_gone() const;

private:
  std::shared_ptr<stream_handle> to_;
};

/// Answers one request, once, from any thread; a second answer is ignored, and so is one to
/// a client that has gone. Copies share the request; dropping all of them unanswered
/// answers 500.
class responder {
public:
  explicit responder(std::shared_ptr<reply_token> to) : to_(std::move(to)) {}

  void operator()(response answer) const;

  /// The same, with something that is done to the answer first, on the thread that answers.
  responder adding(std::function<void(response&)> what) const;

  /// The same, but its answer goes to `detour`, which hands it to this responder when it sees fit.
  responder by_way_of(std::function<void(response)> detour) const;

  /// Whether `begin_wait` would succeed.
  bool can_wait() const;

  /// Says that the answer may be long in coming. False if there is no room to wait: the request is
  /// answered then. `on_gone` is called at most once, on any thread, as soon as `client_gone`; it
  /// must neither wait nor own the responder.
  bool begin_wait(std::function<void()> on_gone = {}) const;

  /// Answers with an endless stream of events instead; with 503 if there is no room to wait.
  stream open_stream() const;

  /// The connection broke, or the client closed its side. A hint: an answer may be dropped.
  bool client_gone() const;

private:
  std::shared_ptr<reply_token> to_;
  std::shared_ptr<const std::function<void(response)>> detour_;
};

/// Called on a thread of the server, so it must not wait. Requests of one connection come
/// one after another, each after the answer to the one before.
using handler = std::function<void(request, responder)>;

struct server_options {
  /// A name or an address of this host.
  std::string address = "127.0.0.1";
  /// 0: any free port.
  std::uint16_t port = 8080;
  /// If set, the server listens on this Unix socket instead, which only its own user may open.
  std::string unix_socket{};
  /// Whether to look up `peer_facts::uid` for TCP connections, once for each.
  bool identifies_accounts = false;
  /// PEM files, read again when they change. With the first two the server speaks TLS only; with
  /// the third it asks clients for certificates of these authorities.
  std::string tls_cert{};
  std::string tls_key{};
  std::string tls_client_ca{};
  /// Headers to keep in `request::headers`, in lower case. `*` keeps all.
  std::vector<std::string> kept_headers{};
  /// Removed from the paths that have it: `/tutti`, or empty.
  std::string path_prefix{};
  /// Names by which clients reach it; see `site_guard`.
  std::vector<std::string> allowed_hosts;
  unsigned threads = 1;
  std::size_t body_max = std::size_t{1} << 20U;
  std::size_t header_max = std::size_t{16} << 10U;
  /// Bytes of all large bodies together, from their arrival to their answer.
  std::size_t bodies_max = std::size_t{512} << 20U;
  /// Connections that may stay, and wait.
  std::size_t connections_max = 1000;
  /// Connections beyond those. Each serves one request that does not wait; a quarter of them only
  /// health checks. Further clients stay in the kernel's backlog.
  std::size_t spare_connections_max = 100;
  /// Null: all requests are ordinary.
  request_class (*classify)(const request&) = nullptr;
  /// Ordinary requests given to the handler and not answered yet.
  std::size_t in_flight_max = 10'000;
  /// Bytes of events that wait for one client.
  std::size_t stream_buffer_max = std::size_t{1} << 20U;
  /// From the first byte of a header, or from the start of a connection, to its end.
  std::chrono::milliseconds header_timeout{10'000};
  /// The longest silence in a body, and the time that each 256 KB of it may take.
  std::chrono::milliseconds body_timeout{30'000};
  /// Between two requests.
  std::chrono::milliseconds idle_timeout{60'000};
  /// Without any byte taken by the client.
  std::chrono::milliseconds write_timeout{30'000};
};

/// Counts since the start, except the first three, which are of now.
struct server_stats {
  std::uint64_t connections = 0;
  std::uint64_t in_flight = 0;
  std::uint64_t streams = 0;
  std::uint64_t connections_total = 0;
  std::uint64_t requests_total = 0;
  /// Connections and requests for which there was no room.
  std::uint64_t refused_total = 0;
  /// Connections ended by a timeout, idle ones not counted.
  std::uint64_t timeouts_total = 0;
  /// Requests that were not HTTP, or over a limit.
  std::uint64_t broken_total = 0;
  /// Streams dropped because their client read too slowly.
  std::uint64_t slow_streams_total = 0;
  /// Handlers that threw, and requests whose responder was dropped.
  std::uint64_t unanswered_total = 0;
};

/// Whether only this machine reaches the address that a server with these options listens on.
result<bool> listens_on_loopback(const server_options& options);

/// An HTTP/1.1 server with its own threads. Refuses what is over a limit in the shape of
/// the API's errors.
class server {
public:
  /// Binds and starts. `ec::unavailable` if the port is taken.
  static result<std::unique_ptr<server>> start(server_options options, handler on_request);

  server(const server&) = delete;
  server& operator=(const server&) = delete;

  /// Stops at once: open connections are cut. Not from a handler.
  ~server();

  std::uint16_t port() const;

  /// Stops listening, ends streams and idle connections, waits until running requests are
  /// answered, and cuts what is left after the patience. Not from a handler.
  void drain(std::chrono::milliseconds patience);

  server_stats stats() const;

private:
  class impl;

  explicit server(std::unique_ptr<impl> content);

  std::unique_ptr<impl> impl_;
};

} // namespace tutti::http
