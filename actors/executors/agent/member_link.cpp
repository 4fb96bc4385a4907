#include "actors/executors/agent/member_link.hpp"

#include "runtime/base/log.hpp"
#include "runtime/model/stored.hpp"

#include <algorithm>
#include <random>

namespace tutti::actors {

namespace {

constexpr std::chrono::milliseconds reconnect_backoff_min{50};
constexpr std::chrono::milliseconds reconnect_backoff_max{1000};
/// A handshake that fails later than this has timed out, so the members may be overloaded.
constexpr std::chrono::seconds slow_handshake{4};
constexpr std::size_t overload_jitter_ms = 8000;
constexpr std::chrono::seconds welcome_timeout{15};
/// The last piece of an upload waits until the whole blob is in the object store.
constexpr std::chrono::minutes store_call_timeout{10};

std::size_t random_index(std::size_t count) {
  return std::random_device{}() % count;
}

} // namespace

member_link::member_link(std::vector<std::string> addresses, handlers on)
  : addresses_(std::move(addresses)),
    on_(std::move(on)),
    hub_({.on_up = [](link::link_no, const std::string&, const std::string&) {},
          .on_frame = std::bind_front(&member_link::on_frame, this),
          .on_down = std::bind_front(&member_link::on_down, this)},
         link::executor_keepalive) {
  // Each executor has its own order, so that those of a lost member spread over the others.
  for (auto count = addresses_.size(); count > 1; --count)
    std::swap(addresses_[count - 1], addresses_[random_index(count)]);
}

status member_link::open(const link::node_identity& identity) {
  auto usable = hub_.set_identity(identity);
  if (usable)
    hub_.post([this] { dial(); });
  return usable;
}

void member_link::stop() {
  hub_.stop();
  set_accepted(0);
}

bool member_link::is_connected() const {
  const std::scoped_lock guard{mutex_};
  return accepted_ != 0;
}

void member_link::dial() {
  dialed_ = hub_.dial(address());
  dial_time_ = std::chrono::steady_clock::now();
  hub_.after(welcome_timeout, [this, dialed = dialed_] {
    if (!is_connected())
      on_down(dialed, "it did not respond");
  });
}

void member_link::send(link::service_word kind, std::string payload) {
  if (is_connected())
    hub_.send(dialed_, kind, std::move(payload));
}

void member_link::reconnect(const std::string& why) {
  on_down(dialed_, why);
}

void member_link::on_down(link::link_no from, const std::string& why) {
  if (from != dialed_ || from == 0)
    return;
  // Hundreds of executors that retry together would keep each other's handshakes from finishing.
  const auto timed_out = !is_connected()
                         && std::chrono::steady_clock::now() - dial_time_ > slow_handshake;
  const std::chrono::milliseconds jitter(timed_out ? random_index(overload_jitter_ms) : 0);
  const auto was_connected = is_connected();
  hub_.close(std::exchange(dialed_, 0), why);
  set_accepted(0);
  if (was_connected)
    on_.on_disconnected();
  const auto is_repeated = backoff_.count() > 0 && std::exchange(failure_logged_, true);
  log::write(is_repeated ? log::level::debug : log::level::warning, "member-disconnected",
             {{"member", address()}, {"why", why}});
  failure_logged_ = failure_logged_ && backoff_.count() > 0;
  current_ = (current_ + 1) % addresses_.size();
  hub_.after(backoff_ + jitter, [this] { dial(); });
  backoff_ = std::clamp(2 * backoff_, reconnect_backoff_min, reconnect_backoff_max);
}

void member_link::set_accepted(link::link_no accepted) {
  const std::scoped_lock guard{mutex_};
  accepted_ = accepted;
  for (auto& [number, promise] : std::exchange(calls_, {}))
    promise.set_value({.code = ec::unavailable, .message = "the connection to the member broke"});
}

void member_link::on_frame(link::link_no from, link::service_word kind, std::string_view payload) {
  if (from != dialed_)
    return;
  if (kind == link::service_word::executor_frame)
    return on_.on_frame(payload);
  if (kind == link::service_word::api_reply)
    return on_.on_api_reply(payload);
  auto reply = model::decode<store_reply>(payload);
  if (kind != link::service_word::store_reply || !reply)
    return reconnect("it sent a frame that cannot be read");
  if (reply->number == 0)
    return on_welcome(*reply);
  const std::scoped_lock guard{mutex_};
  if (auto open = calls_.extract(reply->number))
    open.mapped().set_value(std::move(*reply));
}

void member_link::on_welcome(const store_reply& welcome) {
  if (welcome.code == ec::unauthorized) {
    dialed_ = 0;
    return on_.on_rejected({welcome.code, welcome.message});
  }
  if (welcome.code != ec::ok)
    return reconnect(welcome.message);
  set_accepted(dialed_);
  on_.on_connected();
}

result<store_reply> member_link::call(store_call request) {
  std::unique_lock guard{mutex_};
  if (accepted_ == 0)
    return error{ec::unavailable, "the executor is not connected to a member"};
  request.number = ++last_call_;
  auto future = calls_[request.number].get_future();
  const auto to = accepted_;
  guard.unlock();
  hub_.send(to, link::service_word::store_call, model::encode(request));
  if (future.wait_for(store_call_timeout) != std::future_status::ready) {
    guard.lock();
    calls_.erase(request.number);
    return error{ec::timeout, "the member did not respond"};
  }
  auto reply = future.get();
  if (reply.code != ec::ok)
    return error{reply.code, std::move(reply.message)};
  return reply;
}

} // namespace tutti::actors
