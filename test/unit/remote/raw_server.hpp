#pragma once

#include "actors/transport/peer/trust.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl/context.hpp>

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace tutti::test {

/// A certificate for the address 127.0.0.1 that vouches for itself, and its key; both PEM.
link::credential make_own_certificate();

/// Answers each request with the bytes that a function makes of its bytes, and hangs up. One
/// connection at a time.
class raw_server {
public:
  using answer_fn = std::function<std::string(const std::string& request)>;

  /// With a credential it speaks TLS, and asks clients for a certificate that the same one signed.
  explicit raw_server(answer_fn answer, std::optional<link::credential> tls = std::nullopt);
  ~raw_server();
  raw_server(const raw_server&) = delete;
  raw_server& operator=(const raw_server&) = delete;

  /// With the scheme, without a slash at the end.
  std::string url() const;

  /// The bytes of all requests so far.
  std::vector<std::string> asked() const;

private:
  void run();

  template <class Stream>
  void serve(Stream& client);

  answer_fn answer_;
  boost::asio::io_context context_{1};
  std::optional<boost::asio::ssl::context> tls_;
  boost::asio::ip::tcp::acceptor acceptor_;
  std::atomic<bool> stopping_{false};
  mutable std::mutex lock_;
  std::vector<std::string> asked_;
  std::thread thread_;
};

} // namespace tutti::test
