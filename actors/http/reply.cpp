#include "actors/http/reply.hpp"

#include "actors/http/errors.hpp"
#include "actors/http/server.hpp"

namespace tutti::http {

response no_room_for_connection() {
  return to_response(
    {ec::unavailable,
     "the server has reached its connection limit (option http-connections-max); try again later"});
}

// -- reply_token ----

reply_token::reply_token(std::shared_ptr<mailbox> box, std::shared_ptr<counters> count,
                         std::weak_ptr<connection> to, std::uint64_t request_number,
                         std::size_t stream_buffer_max, admission held)
  : box_(std::move(box)),
    count_(std::move(count)),
    to_(std::move(to)),
    request_number_(request_number),
    stream_buffer_max_(stream_buffer_max),
    held_(held) {}

reply_token::~reply_token() {
  if (answered_)
    return;
  ++count_->unanswered_total;
  answer(to_response({ec::internal, "the request was dropped before it was answered"}));
}

bool reply_token::take_duty() {
  if (answered_.exchange(true))
    return false;
  --(held_.in_flight ? count_->in_flight : count_->waiting);
  if (held_.spare)
    --count_->spare_requests;
  if (held_.body_bytes > 0)
    count_->body_bytes -= held_.body_bytes;
  return true;
}

bool reply_token::begin_wait(std::function<void()> on_gone) {
  if (held_.spare) {
    ++count_->refused_total;
    answer(no_room_for_connection());
    return false;
  }
  {
    const std::lock_guard guard{on_gone_lock_};
    on_gone_ = std::move(on_gone);
  }
  if (gone_)
    set_gone();
  return true;
}

void reply_token::set_gone() {
  gone_ = true;
  std::function<void()> tell;
  {
    const std::lock_guard guard{on_gone_lock_};
    tell.swap(on_gone_);
  }
  if (tell && !answered_)
    tell();
}

void reply_token::answer(response with) {
  if (!take_duty())
    return;
  if (box_->in_its_thread() && in_handler_) {
    if (auto peer = to_.lock())
      peer->answer(request_number_, std::move(with));
    return;
  }
  box_->post([to = to_, number = request_number_, with = std::move(with)]() mutable {
    if (auto peer = to.lock())
      peer->answer(number, std::move(with));
  });
}

std::shared_ptr<stream_handle> reply_token::open_stream() {
  auto state = std::make_shared<stream_state>(stream_buffer_max_);
  if (begin_wait({}) && take_duty()) {
    // Always by mail, also from the connection's own thread: events must not overtake.
    box_->post([to = to_, number = request_number_, state] {
      if (auto peer = to.lock())
        peer->start_stream(number, state);
      else
        state->gone = true;
    });
  } else {
    state->gone = true;
  }
  return std::make_shared<stream_handle>(box_, count_, to_, std::move(state));
}

// -- stream_handle ----

stream_handle::stream_handle(std::shared_ptr<mailbox> box, std::shared_ptr<counters> count,
                             std::weak_ptr<connection> to, std::shared_ptr<stream_state> state)
  : box_(std::move(box)),
    count_(std::move(count)),
    to_(std::move(to)),
    state_(std::move(state)) {}

stream_handle::~stream_handle() {
  close();
}

bool stream_handle::send_event(std::string_view name, std::string_view data, std::string_view id) {
  auto events = encode_event(name, data);
  if (!id.empty())
    events.insert(0, "id: " + std::string{id} + "\n");
  return send_encoded(std::move(events));
}

bool stream_handle::send_encoded(std::string events) {
  if (closed_ || state_->gone)
    return false;
  if (state_->buffered.fetch_add(events.size()) + events.size() > state_->buffer_max) {
    if (!state_->gone.exchange(true)) {
      ++count_->slow_streams_total;
      box_->post([to = to_] {
        if (auto peer = to.lock())
          peer->drop_slow_stream();
      });
    }
    return false;
  }
  const bool posted = box_->post([to = to_, events = std::move(events)] {
    if (auto peer = to.lock())
      peer->send_events(events);
  });
  if (!posted)
    state_->gone = true;
  return posted;
}

void stream_handle::close() {
  if (closed_.exchange(true) || state_->gone)
    return;
  box_->post([to = to_] {
    if (auto peer = to.lock())
      peer->finish_stream();
  });
}

std::string encode_event(std::string_view name, std::string_view data) {
  std::string bytes;
  bytes.reserve(name.size() + data.size() + 24);
  if (!name.empty()) {
    bytes += "event: ";
    for (const char c : name)
      bytes += c == '\n' || c == '\r' ? ' ' : c;
    bytes += '\n';
  }
  for (;;) {
    const auto end = data.find_first_of("\r\n");
    bytes += "data: ";
    bytes += data.substr(0, end);
    bytes += '\n';
    if (end == std::string_view::npos)
      break;
    const bool pair = data.substr(end, 2) == "\r\n";
    data.remove_prefix(end + (pair ? 2 : 1));
  }
  bytes += '\n';
  return bytes;
}

// -- the public ends ----

void responder::operator()(response answer) const {
  if (detour_)
    (*detour_)(std::move(answer));
  else
    to_->answer(std::move(answer));
}

responder responder::adding(std::function<void(response&)> what) const {
  return by_way_of([what = std::move(what), next = *this](response x) {
    what(x);
    next(std::move(x));
  });
}

responder responder::by_way_of(std::function<void(response)> detour) const {
  responder out{to_};
  out.detour_ = std::make_shared<const std::function<void(response)>>(std::move(detour));
  return out;
}

bool responder::can_wait() const {
  return to_->can_wait();
}

bool responder::begin_wait(std::function<void()> on_gone) const {
  return to_->begin_wait(std::move(on_gone));
}

stream responder::open_stream() const {
  return stream{to_->open_stream()};
}

bool responder::client_gone() const {
  return to_->gone();
}

bool stream::send_event(std::string_view name, std::string_view data, std::string_view id) const {
  return to_->send_event(name, data, id);
}

bool stream::send_encoded(std::string events) const {
  return to_->send_encoded(std::move(events));
}

void stream::close() const {
  to_->close();
}

bool stream::client_gone() const {
  return to_->gone();
}

} // namespace tutti::http
