#include "actors/journal/keeper_actor.hpp"
#include "runtime/base/log.hpp"

#include <malloc.h>

#include <algorithm>
#include <chrono>

namespace tutti::actors::keeper {

void shard_keeper::on_tick(const wire::tick& x) {
  if (!serving_ || (x.generation != 0 && x.generation != tick_generation_))
    return;
  tick_due_ = 0;
  auto now = deps_.entity.now();
  refill_timers();
  while (auto due = clock_.pop(now)) {
    ++deps_.counters->timers_fired;
    if (due->second.timer.kind == engine::timer_kind::time_trigger)
      ++deps_.counters->time_triggers_fired;
    deliver({due->second.entity, engine::make_message(due->second.timer)}, origin::timer, 0,
            std::move(due->first));
  }
  if (timer_failures_ == 0)
    refill_timers();
  plan_tick();
}

void shard_keeper::refill_timers() {
  const auto ok = clock_.refill(*deps_.entity.rows);
  timer_failures_ = ok ? 0 : timer_failures_ + 1;
  if (!ok)
    resign_if_lasting(ok.error(), timer_failures_);
  if (!ok && is_worth_logging(timer_failures_))
    log::error("timers-not-readable",
               {{"shard", std::to_string(deps_.shard)}, {"why", ok.error().message}});
}

void shard_keeper::plan_tick() {
  auto next = clock_.next_due();
  if (next == 0 || (tick_due_ != 0 && tick_due_ <= next))
    return;
  tick_due_ = next;
  auto wait = std::max<engine::time_ms>(retry_pause_after(timer_failures_).count(),
                                        next - deps_.entity.now());
  delayed_send(this, std::chrono::milliseconds{wait}, wire::tick{++tick_generation_});
}

/// The C library keeps what was freed, for ever if much was needed at once: after a midnight with
/// thousands of runs that is most of the memory of the process.
void shard_keeper::give_back_memory(std::uint64_t dropped) {
  constexpr std::uint64_t worth_it = 2'000;
  const auto before = deps_.counters->idle_dropped.fetch_add(dropped);
  if (before / worth_it == (before + dropped) / worth_it || !deps_.entity.slow
      || deps_.counters->trim_queued.exchange(true))
    return;
  // It can take hundreds of milliseconds, which a thread of the scheduler does not have.
  deps_.entity.slow->run({[counters = deps_.counters](const params::hourglass&) {
                            counters->trim_queued = false;
                            malloc_trim(0);
                            return true;
                          },
                          [] {}});
}

void shard_keeper::on_sweep() {
  sweep_planned_ = false;
  const auto before = slots_.size();
  auto limit = deps_.entity.now() - deps_.limits.passivate_after_ms;
  for (auto behind = recent_.end(); behind != recent_.begin();) {
    const auto number = *std::prev(behind);
    const auto& s = slots_[number];
    if (s.used > limit)
      break;
    if (may_leave(s))
      drop_slot(number);
    else
      --behind;
  }
  give_back_memory(before - slots_.size());
  if (slots_.empty())
    return;
  sweep_planned_ = true;
  delayed_send(this, std::chrono::milliseconds{deps_.limits.passivate_after_ms},
               wire::sweep{epoch_});
}

} // namespace tutti::actors::keeper
