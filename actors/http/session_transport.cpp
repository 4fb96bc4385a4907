#include "actors/http/errors.hpp"
#include "actors/http/session.hpp"
#include "actors/transport/peer/local_account.hpp"

#include <boost/asio/buffer.hpp>

#include <sys/socket.h>

#include <utility>

// The part of an HTTP session that deals with the connection itself: who the peer is, and TLS. The
// peer is a local user on a Unix socket, or an address with an optional client certificate.
// Encryption happens in memory between the socket and the session's buffers, in bounded pieces. A
// plain request to a TLS port gets a readable error instead of a broken handshake.
namespace tutti::http {

void session::meet_peer() {
  if (!host_.options->unix_socket.empty()) {
    peer_.address = "local";
    ucred process{};
    socklen_t size = sizeof process;
    if (::getsockopt(socket_.native_handle(), SOL_SOCKET, SO_PEERCRED, &process, &size) == 0)
      peer_.uid = process.uid;
    return;
  }
  boost::system::error_code failure;
  if (const auto from = socket_.remote_endpoint(failure); !failure)
    peer_.address = from.address().to_string();
  if (host_.options->identifies_accounts)
    peer_.uid = link::loopback_peer_uid(socket_.native_handle());
  if (host_.certificates)
    tls_ = std::make_unique<net::tls_channel>(host_.certificates->current().get());
}

const peer_facts& session::peer() {
  if (tls_ && !std::exchange(peer_.tls, true)) {
    auto subject = tls_->client();
    peer_.certificate_user = std::move(subject.common_name);
    peer_.certificate_groups = std::move(subject.organizations);
    peer_.certificate_end = subject.end_ms;
  }
  return peer_;
}

/// Decrypts in place: the encrypted `bytes` are at the start of `room`, and the plain ones replace
/// them.
void session::decrypt(std::span<char> room, std::size_t bytes) {
  if (phase_ == phase::closed || phase_ == phase::lingering)
    return read_on();
  constexpr char handshake_record = 0x16;
  if (!tls_->has_begun() && room.front() != handshake_record) {
    tls_.reset();
    ++host_.count->broken_total;
    reject(to_response(bad_request("this port requires TLS; use https://")));
    return settle();
  }
  tls_->receive({room.data(), bytes});
  const auto got = tls_->read(room);
  on_read(got.bytes, got.failed, got.ended);
}

/// Encrypts and writes the output, piece by piece. The plain bytes of a piece count as sent only
/// when all of its ciphertext is written.
void session::flush_encrypted() {
  constexpr std::size_t piece_max = std::size_t{32} << 10U;
  auto& wire = tls_->output();
  while (!waits_writable_ && phase_ != phase::closed) {
    if (wire.empty()) {
      taken_by_client(std::exchange(out_encrypted_, 0));
      const auto piece = std::string_view{out_}.substr(out_written_, piece_max);
      if (piece.empty())
        return;
      out_encrypted_ = piece.size();
      if (!tls_->write(piece))
        return close();
    }
    boost::system::error_code failure;
    wire.erase(0, socket_.write_some(boost::asio::buffer(wire), failure));
    if (failure == boost::asio::error::would_block)
      return wait_writable();
    if (failure && failure != boost::asio::error::interrupted)
      return close();
  }
}

/// Sends the notice of the end, or the alert of a failed handshake, if the socket takes it at once.
void session::finish_tls() {
  if (!tls_)
    return;
  tls_->finish();
  boost::system::error_code ignored;
  socket_.write_some(boost::asio::buffer(tls_->output()), ignored);
  tls_->output().clear();
}

} // namespace tutti::http
