#include "actors/http/session.hpp"

#include "actors/http/answer_text.hpp"
#include "actors/http/errors.hpp"
#include "actors/http/routes.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/post.hpp>

#include <algorithm>
#include <exception>
#include <utility>

namespace tutti::http {

namespace asio = boost::asio;
using boost::system::error_code;

namespace {

constexpr std::size_t read_ahead_max = std::size_t{64} << 10U;
/// With more output than this waiting, no further request is begun.
constexpr std::size_t output_mark = std::size_t{256} << 10U;
constexpr std::int64_t bytes_per_body_timeout = std::int64_t{256} << 10U;
/// Bodies up to this size are bounded by the number of connections alone.
constexpr std::size_t uncounted_body_max = std::size_t{64} << 10U;
/// While clients wait to be accepted, a spare connection has so long for its header, and for
/// sending its body and reading its answer.
constexpr std::chrono::milliseconds spare_header_time{50};
constexpr std::chrono::milliseconds spare_transfer_time{250};
constexpr std::chrono::milliseconds linger_time{2000};
/// A comment is sent to a silent stream this often, so that a broken one is noticed.
constexpr std::chrono::seconds stream_beat{15};

} // namespace

// -- life ----

session::session(asio::ip::tcp::socket socket, session_host& host, bool spare)
  : socket_(std::move(socket)),
    host_(host),
    parser_(host.options->header_max, host.options->body_max, host.options->kept_headers,
            host.options->path_prefix),
    in_(host.options->header_max + read_ahead_max),
    deadline_(clock::now() + host.options->header_timeout),
    spare_(spare) {}

void session::start() {
  meet_peer();
  read_on();
}

void session::give_way(clock::time_point now) {
  const auto transfers = phase_ == phase::body || phase_ == phase::leaving
                         || phase_ == phase::sending;
  if (!spare_ || phase_ == phase::running
      || now - spare_since_ < (transfers ? spare_transfer_time : spare_header_time))
    return;
  if (between_answers()) {
    // With unread input it is the server that is slow.
    if (error_code ignored; socket_.available(ignored) > 0)
      return;
    ++host_.count->refused_total;
    reject(no_room_for_connection());
    flush();
  }
  close();
}

void session::close() {
  if (phase_ == phase::closed)
    return;
  const auto self = shared_from_this();
  phase_ = phase::closed;
  finish_tls();
  error_code ignored;
  socket_.close(ignored);
  if (auto token = token_.lock())
    token->set_gone();
  host_.count->body_bytes -= std::exchange(body_counted_, 0);
  leave_stream();
  host_.ended(*this);
}

void session::drain() {
  error_code ignored;
  if (phase_ == phase::streaming)
    finish_stream();
  else if (phase_ == phase::idle && in_.empty() && out_.empty()
           && socket_.available(ignored) == 0) {
    enter(phase::leaving);
    settle();
  }
  // Else a request is on its way: its answer will be the last.
}

void session::tick(clock::time_point now) {
  if (waits_writable_ && now >= write_deadline_) {
    ++host_.count->timeouts_total;
    close();
    return;
  }
  if (now < deadline_)
    return;
  switch (phase_) {
    case phase::header:
    case phase::body: {
      ++host_.count->timeouts_total;
      const bool header = phase_ == phase::header;
      reject(to_response(
        {ec::timeout,
         std::string{"the request "} + (header ? "header" : "body") + " was not complete after "
           + std::to_string((header
                               ? host_.options->header_timeout
                               : std::chrono::duration_cast<std::chrono::milliseconds>(body_time_))
                              .count())
           + " ms"}));
      return settle();
    }
    case phase::idle:
    case phase::lingering:
      return close();
    case phase::streaming:
      append_events(":\n\n");
      return process();
    case phase::running:
    case phase::sending:
    case phase::leaving:
    case phase::closed:
      return;
  }
}

bool session::between_answers() const {
  return phase_ == phase::idle || phase_ == phase::header || phase_ == phase::body;
}

void session::enter(phase next) {
  phase_ = next;
  if (spare_)
    spare_since_ = clock::now();
  const auto until = [&]() -> clock::duration {
    switch (next) {
      case phase::idle:
        return host_.options->idle_timeout;
      case phase::header:
        return host_.options->header_timeout;
      case phase::body:
        return host_.options->body_timeout;
      case phase::streaming:
        return stream_beat;
      case phase::lingering:
        return linger_time;
      case phase::running:
      case phase::sending:
      case phase::leaving:
      case phase::closed:
        break;
    }
    return clock::duration::max();
  }();
  deadline_ = until == clock::duration::max() ? clock::time_point::max() : clock::now() + until;
}

// -- requests ----

/// Takes requests out of the input for as long as their answers come at once.
void session::process() {
  if (processing_)
    return;
  processing_ = true;
  for (;;) {
    while (out_.size() < output_mark && read_request()) {
    }
    const bool stalled = out_.size() >= output_mark;
    flush();
    if (!stalled || !out_.empty())
      break;
  }
  processing_ = false;
  settle();
}

/// True if a request was begun.
bool session::read_request() {
  if (!between_answers())
    return false;
  if (phase_ == phase::idle) {
    const auto text = in_.bytes();
    in_.consume(std::min(text.find_first_not_of("\r\n"), text.size()));
  }
  if (in_.empty())
    return false;
  if (phase_ == phase::idle)
    enter(phase::header);
  std::size_t used = 0;
  const auto body_before = parser_.body_size();
  const auto state = parser_.feed(in_.bytes(), used);
  in_.consume(used);
  if (!count_body()) {
    ++host_.count->refused_total;
    reject(to_response({ec::unavailable, "the server is buffering "
                                           + std::to_string(host_.options->bodies_max)
                                           + " bytes of request bodies, try again later"}));
    return false;
  }
  if (state == request_parser::state::done) {
    run_request();
    return true;
  }
  const bool stuck = in_.full();
  if (state == request_parser::state::failed || stuck) {
    ++host_.count->broken_total;
    reject(stuck ? to_response({ec::bad_request, "the request is not HTTP/1.1: bad chunk"})
                 : parser_.refusal());
    return false;
  }
  if (phase_ == phase::body)
    extend_body_time(parser_.body_size() - body_before);
  if (state == request_parser::state::in_body && phase_ == phase::header) {
    enter(phase::body);
    body_time_ = host_.options->body_timeout;
    if (parser_.wants_continue())
      out_ += "HTTP/1.1 100 Continue\r\n\r\n";
  }
  return false;
}

/// A large body on a slow line arrives; one that trickles does not hold its connection for ever.
void session::extend_body_time(std::size_t bytes) {
  const clock::duration timeout = host_.options->body_timeout;
  const auto earned = std::min(timeout / bytes_per_body_timeout * static_cast<std::int64_t>(bytes),
                               clock::now() + timeout - deadline_);
  deadline_ += earned;
  body_time_ += earned;
}

void session::run_request() {
  enter(phase::running);
  keep_alive_ = parser_.keep_alive() && !spare_;
  is_http_1_0_ = parser_.is_http_1_0();
  choose_error_shape();
  auto message = parser_.take();
  message.peer = peer();
  parser_.restart();
  is_head_ = message.method == "HEAD";
  ++request_number_;
  ++host_.count->requests_total;
  const auto classify = host_.options->classify;
  const auto kind = classify ? classify(message) : request_class::ordinary;
  const admission wanted{kind == request_class::ordinary, spare_, std::exchange(body_counted_, 0)};
  auto refused = site_refusal(host_.sites, message);
  if (!refused)
    refused = admit(kind, wanted);
  if (!refused)
    return call_handler(std::move(message), wanted);
  host_.count->body_bytes -= wanted.body_bytes;
  answer(request_number_, std::move(*refused));
}

/// False if the body that is being read has no room among those of all connections.
bool session::count_body() {
  const auto size = parser_.body_size();
  if (size <= uncounted_body_max)
    return true;
  const auto more = size - std::exchange(body_counted_, size);
  return (host_.count->body_bytes += more) <= host_.options->bodies_max;
}

/// Counts a request, or gives its refusal.
std::optional<response> session::admit(request_class kind, const admission& wanted) {
  const auto& limits = *host_.options;
  auto& count = *host_.count;
  auto& running = wanted.in_flight ? count.in_flight : count.waiting;
  // A waiting request can outlive its connection, until the handler gets to it.
  const auto running_max = wanted.in_flight ? limits.in_flight_max
                                            : limits.connections_max + limits.spare_connections_max;
  const auto busy = ++running > running_max;
  const auto full = wanted.spare && ++count.spare_requests > limits.spare_connections_max * 3 / 4;
  if (kind == request_class::health || !(busy || full))
    return std::nullopt;
  --running;
  if (wanted.spare)
    --count.spare_requests;
  ++count.refused_total;
  if (full)
    return no_room_for_connection();
  return to_response({ec::unavailable, "the server is busy with " + std::to_string(running_max)
                                         + " requests, try again later"});
}

void session::call_handler(request&& message, const admission& held) {
  auto token = std::make_shared<reply_token>(host_.box, host_.count, weak_from_this(),
                                             request_number_, host_.options->stream_buffer_max,
                                             held);
  token_ = token;
  if (peer_ended_)
    token->set_gone();
  token->set_in_handler(true);
  // A handler that throws is a bug in it; its client gets to know, the server goes on.
  try {
    (*host_.on_request)(std::move(message), responder{token});
  } catch (const std::exception& why) {
    ++host_.count->unanswered_total;
    token->answer(to_response({ec::internal, std::string{"the handler failed: "} + why.what()}));
  } catch (...) {
    ++host_.count->unanswered_total;
    token->answer(to_response({ec::internal, "the handler failed"}));
  }
  token->set_in_handler(false);
}

// -- answers ----

void session::answer(std::uint64_t request_number, response with) {
  if (phase_ != phase::running || request_number != request_number_)
    return;
  append_response(with);
  if (with.remainder.size == 0 || is_head_)
    return end_answer();
  remainder_ = std::move(with.remainder);
  enter(phase::sending);
  process();
}

/// The response ends only when its last piece is written, so the idle timeout cannot cut it.
void session::request_piece() {
  if (remainder_.size == 0) {
    remainder_ = {};
    return end_answer();
  }
  if (std::exchange(awaits_piece_, true))
    return;
  remainder_.read_next([box = host_.box, weak = weak_from_this()](result<std::string> piece) {
    box->post([weak, piece = std::move(piece)]() mutable {
      if (const auto self = weak.lock())
        self->on_piece(std::move(piece));
    });
  });
}

/// The status line is long gone, so only a short body can tell the client of a failure.
void session::on_piece(result<std::string> piece) {
  awaits_piece_ = false;
  if (phase_ != phase::sending)
    return;
  if (!piece || piece->empty() || piece->size() > remainder_.size)
    return close();
  remainder_.size -= piece->size();
  out_ = std::move(*piece);
  process();
}

void session::choose_error_shape() {
  problem_instance_.reset();
  if (const auto& asked = parser_.so_far(); asks_for_problems(asked.accept))
    problem_instance_ = asked.path;
}

void session::end_answer() {
  enter(keep_alive_ && !host_.draining ? phase::idle : phase::leaving);
  process();
}

void session::reject(const response& with) {
  keep_alive_ = false;
  is_head_ = false;
  is_http_1_0_ = false;
  refused_ = true;
  choose_error_shape();
  parser_.restart();
  host_.count->body_bytes -= std::exchange(body_counted_, 0);
  append_response(with);
  enter(phase::leaving);
}

void session::append_response(const response& with) {
  const bool goes_on = keep_alive_ && !host_.draining;
  const auto then = !goes_on       ? after_answer::close
                    : is_http_1_0_ ? after_answer::keep_alive
                                   : after_answer::goes_on;
  if (with.status >= 400 && problem_instance_)
    append_answer(out_, as_problem(with, *problem_instance_), then, is_head_);
  else
    append_answer(out_, with, then, is_head_);
}

// -- streams ----

void session::start_stream(std::uint64_t request_number, std::shared_ptr<stream_state> state) {
  if (phase_ != phase::running || request_number != request_number_ || peer_ended_) {
    state->gone = true;
    if (phase_ == phase::running && request_number == request_number_)
      close();
    return;
  }
  chunked_ = !is_http_1_0_;
  response head;
  head.content_type = "text/event-stream";
  head.headers = {{"Cache-Control", "no-cache"}};
  append_stream_head(out_, head, chunked_);
  stream_ = std::move(state);
  ++host_.count->streams;
  enter(phase::streaming);
  if (is_head_ || host_.draining)
    return finish_stream();
  process();
}

void session::send_events(std::string_view events) {
  if (phase_ != phase::streaming)
    return;
  append_events(events);
  stream_pending_ += events.size();
  process();
}

void session::append_events(std::string_view events) {
  if (chunked_)
    append_chunk(out_, events);
  else
    out_ += events;
  // The beat is for silent streams.
  enter(phase::streaming);
}

void session::finish_stream() {
  if (phase_ != phase::streaming)
    return;
  if (chunked_ && !is_head_)
    out_ += last_chunk;
  leave_stream();
  enter(phase::leaving);
  process();
}

void session::drop_slow_stream() {
  if (phase_ != phase::streaming)
    return;
  // A reset throws away what the kernel still holds for this client.
  error_code ignored;
  socket_.set_option(asio::socket_base::linger{true, 0}, ignored);
  close();
}

void session::leave_stream() {
  if (!stream_)
    return;
  --host_.count->streams;
  stream_->gone = true;
  stream_.reset();
  stream_pending_ = 0;
}

// -- output ----

/// Writes what the socket takes now; the rest goes when it is writable again.
void session::flush() {
  if (tls_)
    return flush_encrypted();
  while (out_written_ < out_.size() && !waits_writable_ && phase_ != phase::closed) {
    error_code ec;
    const auto n = socket_.write_some(
      asio::buffer(out_.data() + out_written_, out_.size() - out_written_), ec);
    if (ec == asio::error::would_block || ec == asio::error::try_again)
      return wait_writable();
    if (ec && ec != asio::error::interrupted)
      return close();
    taken_by_client(n);
  }
}

void session::taken_by_client(std::size_t bytes) {
  out_written_ += bytes;
  if (stream_) {
    const auto events = std::min(bytes, stream_pending_);
    stream_pending_ -= events;
    stream_->buffered -= events;
  }
  if (out_written_ < out_.size()) {
    // A stream may never catch up wholly; what is written must still be given back.
    if (out_written_ > output_mark && phase_ != phase::sending) {
      out_.erase(0, out_written_);
      out_written_ = 0;
    }
    return;
  }
  out_written_ = 0;
  out_.clear();
  if (out_.capacity() > output_mark)
    out_.shrink_to_fit();
}

void session::wait_writable() {
  waits_writable_ = true;
  write_deadline_ = clock::now() + host_.options->write_timeout;
  socket_.async_wait(asio::ip::tcp::socket::wait_write, [self = shared_from_this()](error_code ec) {
    self->waits_writable_ = false;
    if (ec)
      return self->close();
    self->flush();
    self->process();
  });
}

// -- after every change ----

void session::settle() {
  flush();
  if (phase_ == phase::closed)
    return;
  if (out_.empty()) {
    if (phase_ == phase::leaving)
      linger();
    else if (phase_ == phase::sending)
      request_piece();
    else if (peer_ended_ && between_answers())
      close();
  }
  read_on();
}

void session::linger() {
  error_code ec;
  // Unread input would make the end a reset, which may overtake the answer. Without any, and
  // none to come, there is nothing to wait for.
  if (peer_ended_ || (!refused_ && in_.empty() && socket_.available(ec) == 0))
    return close();
  enter(phase::lingering);
  finish_tls();
  socket_.shutdown(asio::ip::tcp::socket::shutdown_send, ec);
  if (ec)
    close();
}

// -- input ----

void session::read_on() {
  if (reading_ || peer_ended_ || phase_ == phase::closed)
    return;
  // Nothing is read any more, but unread bytes would turn the end into a reset.
  if (phase_ == phase::leaving || phase_ == phase::lingering || phase_ == phase::streaming)
    in_.consume(in_.bytes().size());
  if (in_.full())
    return;
  reading_ = true;
  const auto room = in_.prepare();
  if (tls_ && tls_->has_more() && phase_ != phase::lingering)
    return asio::post(socket_.get_executor(), [self = shared_from_this(), room] {
      self->reading_ = false;
      self->decrypt(room, 0);
    });
  socket_.async_read_some(asio::buffer(room.data(), room.size()),
                          [self = shared_from_this(), room](error_code ec, std::size_t n) {
                            self->reading_ = false;
                            if (self->tls_ && !ec)
                              return self->decrypt(room, n);
                            self->on_read(n, ec && ec != asio::error::eof, ec == asio::error::eof);
                          });
}

void session::on_read(std::size_t bytes, bool failed, bool ended) {
  if (phase_ == phase::closed)
    return;
  if (failed)
    return close();
  if (ended) {
    peer_ended_ = true;
    if (auto token = token_.lock())
      token->set_gone();
    if (phase_ == phase::streaming || phase_ == phase::lingering)
      return close();
    return settle();
  }
  in_.commit(bytes);
  process();
}

} // namespace tutti::http
