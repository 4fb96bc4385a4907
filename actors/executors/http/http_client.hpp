#pragma once

#include "actors/executors/http/outbound_proxy.hpp"
#include "runtime/base/error.hpp"
#include "runtime/base/ordered_map.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

/// Servers outside the cluster: those that HTTP steps call, and the API of Kubernetes.
namespace tutti::remote {

/// One exchange. Redirects are not followed, and proxies of the environment are not used.
struct http_request {
  std::string method = "GET";
  std::string url; ///< `http://` or `https://`
  ordered_map<std::string> headers;
  std::string body;
  /// PEM files; empty: the system's authorities, and no certificate of our own.
  std::string ca_file;
  std::string client_cert_file;
  std::string client_key_file;
  /// Its text goes along as `Authorization: Bearer`. Read for each request, since tokens expire.
  std::string bearer_token_file;
  std::int64_t connect_timeout_ms = 30'000;
  /// Of the whole exchange, counted from its begin; 0 = none, for streams.
  std::int64_t timeout_ms = 60'000;
  std::size_t body_max = std::size_t{1} << 20U; ///< bytes of the answer; not of a stream
  /// The host may turn out to be this machine (loopback, or an address of its own) or what only its
  /// link reaches (link-local addresses, where clouds tell machines their keys).
  bool may_be_near = true;
  /// It does no harm if the server gets it twice. GET and HEAD always count as such.
  bool is_repeatable = false;
  /// For whom it is made. Owners share the slots of a host fairly.
  std::string owner;
  /// Null: none.
  std::shared_ptr<const outbound_proxy> proxy{};
};

/// An answer of any status.
struct http_response {
  long status = 0;
  std::string body;
};

/// How many requests run and wait; `request_queue` shares both among hosts.
struct http_limits {
  std::size_t in_flight_max = 512;
  std::size_t per_host_max = 64; ///< in flight to one host and port
  std::size_t queued_max = 20'000;
  std::size_t queued_bytes_max = std::size_t{128} << 20U;
  std::size_t streams_max = 64; ///< do not count as in flight
};

/// Why a request has not begun.
enum class http_wait : std::uint8_t {
  host_limit,
  total_limit,
};

/// For a request that finds no free slot. Called on the client's thread; either may be empty.
struct http_wait_handlers {
  /// At most once, when it has waited for more than a moment.
  std::function<void(http_wait)> on_waiting;
  /// Its turn has come. False: it is dropped, and nothing more is told of it, not even its end.
  std::function<bool()> may_begin;
};

/// Many exchanges on one thread, which sleeps while nothing comes. All functions may be called from
/// any thread, also by what this client calls.
///
/// The error of an exchange says why there is no answer: `bad_request` (the request cannot be
/// sent), `precondition_failed` (a file with a certificate or token is no good, or the host is near
/// and must not be), `timeout`, `too_large`, and `unavailable` (not reached, the connection broke,
/// its certificate is not trusted, it was cancelled, or this client ends).
class http_client {
public:
  using call_id = std::uint64_t;
  using on_end = std::function<void(result<http_response>)>;
  using on_bytes = std::function<void(std::string_view)>;

  explicit http_client(http_limits limits = {});
  http_client(const http_client&) = delete;
  http_client& operator=(const http_client&) = delete;

  /// Ends what is under way: each `done` has been called after it.
  ~http_client();

  /// `done` is called once, on the client's thread, maybe before this returns; it must not wait or
  /// throw. An error here (`overloaded`): no room, and `done` is not called.
  result<call_id> send(http_request what, on_end done, http_wait_handlers waits = {});

  /// For long answers: `take` gets the bytes of one with a status of 2xx as they come, `done` the
  /// end, without a body then. Other answers are taken as by `send`.
  result<call_id> stream(http_request what, on_bytes take, on_end done);

  /// `done` comes soon, unless it has come.
  void cancel(call_id id);

private:
  class impl;

  std::unique_ptr<impl> impl_;
};

/// The host of a URL as the client reads it: lower case, IPv4 addresses as four numbers, IPv6 ones
/// without brackets. `bad_request` where the client would not send it, or the host is not ASCII. No
/// error repeats the URL, which may hold a password.
result<std::string> host_of(const std::string& url);

} // namespace tutti::remote
