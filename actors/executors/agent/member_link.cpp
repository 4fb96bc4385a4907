#include "actors/executors/agent/member_link.hpp"

#include "runtime/base/log.hpp"
#include "runtime/model/stored.hpp"

#include <algorithm>
#include <random>

// The one connection of an executor node to its cluster. Any member will do, because members
// forward frames to each other. A connection counts only after the member's welcome. When it
// breaks, the next address is tried, forever; only a rejected certificate ends that. Each executor
// shuffles the addresses, and adds jitter after repeated timeouts, so that hundreds of executors do
// not overwhelm one member.
//
// If the member reports itself unhealthy, a second connection searches for a healthy one, and the
// executor moves only once it has found one. Other threads make blocking calls to the blob store
// over this link; a broken connection fails them all.
namespace tutti::actors {

namespace {

/// Steps stall until the executor has left a silent member. The limit must exceed the interval of
/// `link::keepalive`, at which a member responds while it receives a long frame.
constexpr link::keepalive member_keepalive{std::chrono::seconds{2}, std::chrono::seconds{5}};
constexpr std::chrono::milliseconds member_search_backoff_max{20'000};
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
         member_keepalive) {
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
  if (is_candidate(from))
    return drop_candidate();
  if (from != dialed_ || from == 0)
    return;
  end_search();
  // Hundreds of executors that retry together would keep each other's handshakes from finishing.
  // A single timeout more likely means that this member is down.
  const auto timed_out = !is_connected()
                         && std::chrono::steady_clock::now() - dial_time_ > slow_handshake;
  const auto is_overloaded = timed_out && std::exchange(has_timed_out_, true);
  const std::chrono::milliseconds jitter(is_overloaded ? random_index(overload_jitter_ms) : 0);
  const auto was_connected = is_connected();
  hub_.close(std::exchange(dialed_, 0), why);
  set_accepted(0);
  if (was_connected)
    on_.on_disconnected();
  // Warn of a lost connection and of the first failed reconnection, but not of each further one.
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
  if (is_candidate(from))
    return on_candidate_welcome(payload);
  // A link that was given up before its handshake could not be closed then. Close it now.
  if (from != dialed_)
    return hub_.close(from, "it is no longer needed");
  if (kind == link::service_word::executor_frame)
    return on_.on_frame(payload);
  if (kind == link::service_word::api_reply)
    return on_.on_api_reply(payload);
  auto reply = model::decode<store_reply>(payload);
  if (kind != link::service_word::store_reply || !reply)
    return reconnect("it sent a frame that cannot be read");
  // Calls are numbered from 1, so a reply with number 0 is the welcome.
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
  has_timed_out_ = false;
  member_ = welcome.member;
  set_accepted(dialed_);
  on_.on_connected();
}

void member_link::set_member_healthy(bool is_healthy) {
  if (is_healthy && search_)
    log::info("member-healthy", {{"member", address()}});
  if (is_healthy)
    return end_search();
  if (search_)
    return;
  log::warning("member-unhealthy", {{"member", address()}});
  search_ = member_search{.number = ++last_search_, .address_index = current_};
  dial_candidate();
}

void member_link::dial_candidate() {
  search_->address_index = (search_->address_index + 1) % addresses_.size();
  search_->candidate = hub_.dial(addresses_[search_->address_index]);
  hub_.after(welcome_timeout, [this, candidate = search_->candidate] {
    if (is_candidate(candidate))
      drop_candidate();
  });
}

bool member_link::is_candidate(link::link_no which) const {
  return search_ && which != 0 && which == search_->candidate;
}

void member_link::on_candidate_welcome(std::string_view payload) {
  const auto welcome = model::decode<store_reply>(payload);
  if (!welcome || welcome->code != ec::ok || welcome->is_member_unhealthy)
    return drop_candidate();
  // The address has led to the current member, which has recovered.
  if (welcome->member == member_)
    return set_member_healthy(true);
  hub_.close(std::exchange(dialed_, search_->candidate), "another member is healthy");
  current_ = search_->address_index;
  search_.reset();
  set_accepted(0);
  on_.on_disconnected();
  on_welcome(*welcome);
}

void member_link::drop_candidate() {
  hub_.close(std::exchange(search_->candidate, 0), "it is not healthy");
  auto& backoff = search_->backoff;
  backoff = std::clamp(2 * backoff, reconnect_backoff_min, member_search_backoff_max);
  hub_.after(backoff, [this, number = search_->number] {
    if (search_ && search_->number == number)
      dial_candidate();
  });
}

void member_link::end_search() {
  if (const auto search = std::exchange(search_, std::nullopt))
    hub_.close(search->candidate, "it is no longer needed");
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
