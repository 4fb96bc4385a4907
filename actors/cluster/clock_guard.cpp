#include "actors/cluster/clock_guard.hpp"

#include "actors/cluster/node_links.hpp"
#include "runtime/base/log.hpp"
#include "runtime/model/stored.hpp"

#include <cstdlib>
#include <utility>

namespace tutti::actors {

namespace {

constexpr std::chrono::milliseconds clock_tick_interval{1000};
constexpr std::int64_t clock_poll_interval_ms = 5000;
/// A sample is off by at most half of its round trip.
constexpr std::int64_t clock_round_trip_max_ms = 1000;
constexpr std::int64_t clock_save_interval_ms = 600'000;
/// Less than anybody notices of a timer.
constexpr std::int64_t timer_error_max_ms = 250;
/// A poll is sent as a survey. Other surveys have lower numbers.
constexpr std::uint64_t clock_poll_number_min = std::uint64_t{1} << 62U;

void log_clock_status(const cluster::clock_status& before, const cluster::clock_status& after,
                      std::uint64_t node) {
  if (const auto warning = cluster::clock_warning(node, after); !warning.empty())
    log::warning("clock-not-trusted",
                 {{"what", warning + ": " + cluster::clock_remedy(after.state)}});
  else if (!cluster::clock_warning(node, before).empty())
    log::info("clock-trusted", {});
}

} // namespace

clock_guard::clock_guard(std::shared_ptr<clock_host> host, bool is_member)
  : host_(std::move(host)),
    start_uptime_ms_(host_->read().uptime_ms),
    record_(cluster::resume_clock(host_->load(), host_->read(), is_member)),
    poll_number_(clock_poll_number_min) {
  host_->set_base(record_.base_ms);
  steady_base_ms_ = node_time_of(record_.base_ms, host_->read()) - host_->steady_ms();
}

void clock_guard::start(std::shared_ptr<node_links> links, std::function<void()> on_change) {
  {
    const std::lock_guard guard{lock_};
    links_ = std::move(links);
    on_change_ = std::move(on_change);
  }
  poll();
  tick_after({});
}

void clock_guard::stop() {
  const std::lock_guard guard{lock_};
  links_ = nullptr;
  on_change_ = nullptr;
  poll_.reset();
}

cluster::clock_status clock_guard::status() const {
  const std::lock_guard guard{lock_};
  return status_;
}

cluster::clock_sample clock_guard::sample() const {
  const std::lock_guard guard{lock_};
  return cluster::sample_of(record_, host_->read());
}

void clock_guard::poll() {
  std::unique_lock guard{lock_};
  const auto links = links_;
  guard.unlock();
  const auto peers = links ? links->peers() : std::vector<link::peer_state>{};
  guard.lock();
  if (!on_change_ || links != links_)
    return;
  const auto number = ++poll_number_;
  poll_uptime_ms_ = host_->read().uptime_ms;
  poll_ = open_poll{.member_count = links ? links->member_count() : 1};
  for (const auto& peer : peers)
    if (peer.up)
      poll_->awaited.insert(peer.node);
  const auto receivers = poll_->awaited;
  if (receivers.empty())
    finish_poll();
  guard.unlock();
  for (const auto node : receivers)
    links->send(node, link::lane::urgent, kind_of(shard_word::survey),
                model::encode(survey_wanted{number, true}));
}

void clock_guard::on_response(std::uint64_t from, std::uint64_t number,
                              const std::optional<cluster::clock_sample>& sample) {
  const std::lock_guard guard{lock_};
  if (!poll_ || number != poll_number_ || poll_->awaited.erase(from) == 0)
    return;
  const auto round_trip_ms = host_->read().uptime_ms - poll_uptime_ms_;
  if (!sample) {
    ++poll_->untimed_count;
  } else if (round_trip_ms <= clock_round_trip_max_ms) {
    auto& base = poll_->bases.emplace_back(*sample);
    base.system_ms -= poll_uptime_ms_ + round_trip_ms / 2;
    base.time_ms -= poll_uptime_ms_ + round_trip_ms / 2;
  }
  if (poll_->awaited.empty())
    finish_poll();
}

void clock_guard::tick_after(std::chrono::milliseconds pause) {
  host_->call_after(pause, [self = weak_from_this()] {
    if (const auto alive = self.lock())
      alive->tick();
  });
}

void clock_guard::tick() {
  if (const std::lock_guard guard{lock_}; !on_change_)
    return;
  if (is_poll_due())
    poll();
  save_record();
  tick_after(clock_tick_interval);
}

/// Also ends a poll that has waited long enough.
bool clock_guard::is_poll_due() {
  const std::lock_guard guard{lock_};
  const auto now = host_->read();
  const auto age_ms = now.uptime_ms - poll_uptime_ms_;
  if (poll_ && age_ms >= clock_round_trip_max_ms)
    finish_poll();
  return !poll_
         && (!links_ || age_ms >= clock_poll_interval_ms || !status_.allows_retention()
             || has_clock_jumped(record_.base_ms, now));
}

/// @pre `lock_` is held, and a poll is under way
void clock_guard::finish_poll() {
  const auto now = host_->read();
  cluster::clock_poll responses{poll_->member_count, std::move(poll_->bases), poll_->untimed_count,
                                now.uptime_ms - start_uptime_ms_};
  poll_.reset();
  for (auto& peer : responses.peers) {
    peer.system_ms += now.uptime_ms;
    peer.time_ms += now.uptime_ms;
  }
  // The status comes first: whoever sees the new time must also see its hold on retention.
  const auto before = std::exchange(status_, cluster::judge_clock(record_, now, responses));
  host_->set_base(record_.base_ms);
  const auto has_changed = before.state != status_.state
                           || before.allows_retention() != status_.allows_retention()
                           || (before.wait_ms > 0) != (status_.wait_ms > 0);
  if (has_changed)
    log_clock_status(before, status_, links_ ? links_->self() : 1);
  const auto steady_base_ms = node_time_of(record_.base_ms, now) - host_->steady_ms();
  const auto has_moved = std::abs(steady_base_ms - steady_base_ms_) > timer_error_max_ms;
  if (has_moved) {
    log::info("clock-set", {{"ms", std::to_string(steady_base_ms - steady_base_ms_)}});
    steady_base_ms_ = steady_base_ms;
  }
  if (has_changed || has_moved)
    on_change_();
}

/// Waits for the disk, so it holds no lock meanwhile.
void clock_guard::save_record() {
  // An operator confirms a jump by deleting the record.
  const auto is_deleted = saved_ && saved_->hold_ms > 0 && host_->is_erased();
  std::unique_lock guard{lock_};
  if (is_deleted)
    record_.jump_ms = record_.hold_ms = 0;
  const auto record = record_;
  guard.unlock();
  const auto is_current
    = saved_ && saved_->base_ms == record.base_ms && saved_->is_confirmed == record.is_confirmed
      && saved_->jump_ms == record.jump_ms
      && record.checked_uptime_ms - saved_->checked_uptime_ms < clock_save_interval_ms;
  if (!is_current)
    saved_ = host_->save(record) ? std::optional{record} : std::nullopt;
}

} // namespace tutti::actors
