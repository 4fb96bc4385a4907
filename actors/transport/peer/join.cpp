#include "actors/transport/peer/join.hpp"

#include "actors/transport/peer/address.hpp"
#include "actors/transport/peer/frame.hpp"
#include "actors/transport/peer/openssl.hpp"
#include "actors/transport/peer/tls.hpp"
#include "runtime/model/stored.hpp"

#include <boost/asio/connect.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/asio/write.hpp>

#include <array>
#include <optional>

namespace tutti::link {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;
using clock = std::chrono::steady_clock;

namespace {

constexpr std::size_t answer_max = 1024 * 1024;

/// A connection whose every step ends in time.
class caller {
public:
  /// Without `tls` in the clear.
  caller(std::string address, std::string listen_option, tls_context tls, clock::time_point until)
    : address_(std::move(address)),
      listen_option_(std::move(listen_option)),
      clear_(!tls),
      tls_(tls ? std::move(tls) : curious_tls()),
      stream_(context_, *tls_),
      until_(until) {}

  status connect() {
    const auto place = split_address(address_);
    if (place.second.empty())
      return error{ec::bad_request, "'" + address_ + "' is no address, expected HOST:PORT"};
    tcp::resolver resolver{context_};
    tcp::resolver::results_type found;
    if (auto ok = wait("find",
                       [&](auto done) {
                         resolver.async_resolve(place.first, place.second,
                                                [&found, done](error_code x,
                                                               tcp::resolver::results_type all) {
                                                  found = std::move(all);
                                                  done(x);
                                                });
                       });
        !ok)
      return ok;
    if (auto ok = wait("reach",
                       [&](auto done) {
                         asio::async_connect(stream_.lowest_layer(), found,
                                             [done](error_code x, const tcp::endpoint&) {
                                               done(x);
                                             });
                       });
        !ok)
      return ok;
    connected_ = true;
    if (clear_)
      return unit{};
    return wait("make a safe connection to",
                [&](auto done) { stream_.async_handshake(asio::ssl::stream_base::client, done); });
  }

  SSL* handle() { return stream_.native_handle(); }

  status write(const std::string& frame) {
    return wait("write to", [&](auto done) {
      auto end = [done](error_code x, std::size_t) { done(x); };
      if (clear_)
        asio::async_write(stream_.next_layer(), asio::buffer(frame), end);
      else
        asio::async_write(stream_, asio::buffer(frame), end);
    });
  }

  /// The next frame.
  result<std::pair<frame_kind, std::string>> read() {
    std::optional<std::pair<frame_kind, std::string>> found;
    while (!found) {
      std::size_t size = 0;
      auto ok = wait("read from", [&](auto done) {
        auto end = [&size, done](error_code x, std::size_t n) {
          size = n;
          done(x);
        };
        if (clear_)
          stream_.next_layer().async_read_some(asio::buffer(in_), end);
        else
          stream_.async_read_some(asio::buffer(in_), end);
      });
      if (!ok)
        return ok.error();
      auto cut = splitter_.feed({in_.data(), size}, [&](frame_kind kind, std::string_view bytes) {
        if (!found)
          found.emplace(kind, std::string{bytes});
      });
      if (!cut)
        return cut.error();
    }
    return std::move(*found);
  }

private:
  error failed(const std::string& what, const error_code& why) const {
    auto text = "cannot " + what + " " + address_ + ": " + why.message();
    // Somebody is there who speaks otherwise.
    if (connected_)
      text += "; is that the address it gives as '" + listen_option_
              + (clear_ ? "', and are the links of its cluster in the clear, too?"
                        : "', and not that of its API or of a cluster with --insecure?");
    return {ec::unavailable, std::move(text)};
  }

  template <class Begin>
  status wait(const std::string& what, Begin begin) {
    std::optional<error_code> end;
    begin([&end](error_code why) { end = why; });
    context_.restart();
    while (!end && context_.run_one_until(until_) > 0) {
    }
    if (!end) {
      // The step has to end before its locals do.
      error_code ignored;
      stream_.lowest_layer().close(ignored);
      context_.restart();
      context_.run();
      return error{ec::unavailable, "cannot " + what + " " + address_ + " in time"};
    }
    ERR_clear_error();
    if (*end)
      return failed(what, *end);
    return unit{};
  }

  std::string address_;
  std::string listen_option_;
  bool clear_;
  bool connected_ = false;
  asio::io_context context_{1};
  tls_context tls_;
  asio::ssl::stream<tcp::socket> stream_;
  clock::time_point until_;
  frame_splitter splitter_{answer_max};
  std::array<char, 16 * 1024> in_{};
};

/// The authority that the other end shows, if it is the one that is wanted.
result<std::string> look_for_authority(const std::string& address, const std::string& fingerprint,
                                       const newcomer& self, clock::time_point until) {
  caller there{address, self.listen_option, curious_tls(), until};
  if (auto ok = there.connect(); !ok)
    return ok.error();
  auto* chain = SSL_get_peer_cert_chain(there.handle());
  for (auto i = 0; i < sk_X509_num(chain); ++i) {
    auto* one = sk_X509_value(chain, i);
    if (auto found = fingerprint_of(one); found && *found == fingerprint)
      return pem_of(one);
  }
  return error{ec::bad_request, "the node at " + address
                                  + " does not belong to the cluster of this token; look at the "
                                    "address, or ask for a new token with 'tutti node token'"};
}

join_request request_of(const newcomer& self, const std::string& secret) {
  return {secret,       self.key.request,  self.address,
          self.version, self.protocol_min, self.protocol_max};
}

result<join_answer> ask(caller& there, const std::string& address, const join_request& asked) {
  if (auto ok = there.write(make_frame(lane::urgent, static_cast<frame_kind>(word::join_request),
                                       model::encode(asked)));
      !ok)
    return ok.error();
  auto frame = there.read();
  if (!frame)
    return frame.error();
  if (frame->first != static_cast<frame_kind>(word::join_answer))
    return error{ec::bad_request, "the node at " + address + " refused: " + frame->second};
  auto answer = model::decode<join_answer>(frame->second);
  if (answer && answer->try_later)
    return error{ec::unavailable, "the node at " + address + " cannot say now: " + answer->refused};
  if (answer && !answer->refused.empty())
    return error{ec::bad_request, "the node at " + address + " refused: " + answer->refused};
  return answer;
}

} // namespace

status check_listen(const std::string& host, std::uint16_t port, bool in_clear) {
  error_code why;
  const tcp::endpoint place{asio::ip::make_address(host, why), port};
  if (!why && in_clear && !place.address().is_loopback())
    return error{ec::bad_request, "links without certificates are for one machine only: '" + host
                                    + "' can be reached by others"};
  asio::io_context context{1};
  tcp::acceptor probe{context};
  if (!why)
    probe.open(place.protocol(), why);
  if (!why)
    probe.set_option(tcp::acceptor::reuse_address{true}, why);
  if (!why)
    probe.bind(place, why);
  if (why)
    return error{
      ec::unavailable,
      "cannot listen for links on " + host + ":" + std::to_string(port) + ": " + why.message()
        + "; stop the program that listens there, or choose another address with --listen"};
  return unit{};
}

bool is_listening(const std::string& address, std::chrono::milliseconds timeout) {
  return static_cast<bool>(caller{address, "listen", nullptr, clock::now() + timeout}.connect());
}

result<hello> exchange_hello(const std::string& address, const hello& own,
                             const std::optional<node_identity>& identity,
                             std::chrono::milliseconds timeout) {
  auto tls = TUTTI_TRY(identity ? member_tls(*identity) : result<tls_context>{tls_context{}});
  caller peer{address, "listen", std::move(tls), clock::now() + timeout};
  constexpr auto kind = static_cast<frame_kind>(word::hello);
  TUTTI_TRY(peer.connect());
  TUTTI_TRY(peer.write(make_frame(lane::urgent, kind, model::encode(own))));
  const auto frame = TUTTI_TRY(peer.read());
  if (frame.first != kind)
    return error{ec::bad_request, "the node at " + address + " refused: " + frame.second};
  return model::decode<hello>(frame.second);
}

result<joined> join_in_clear(const std::string& address, const newcomer& self,
                             std::chrono::milliseconds patience) {
  caller there{address, self.listen_option, nullptr, clock::now() + patience};
  if (auto ok = there.connect(); !ok)
    return ok.error();
  auto answer = ask(there, address, request_of(self, {}));
  if (!answer)
    return answer.error();
  return joined{{}, std::move(*answer)};
}

result<joined> join_cluster(const std::string& address, const join_token& token,
                            const newcomer& self, std::chrono::milliseconds patience) {
  const auto until = clock::now() + patience;
  auto authority = look_for_authority(address, token.fingerprint, self, until);
  if (!authority)
    return authority.error();
  auto tls = newcomer_tls(*authority);
  if (!tls)
    return tls.error();
  caller there{address, self.listen_option, *tls, until};
  if (auto ok = there.connect(); !ok)
    return ok.error();
  auto answer = ask(there, address, request_of(self, token.secret));
  if (!answer)
    return answer.error();
  // The token may name a former authority.
  node_identity identity{{answer->certificate, self.key.key},
                         answer->authority.empty() ? *authority : answer->authority,
                         answer->cross_chain,
                         answer->pinned};
  return joined{std::move(identity), std::move(*answer)};
}

} // namespace tutti::link
