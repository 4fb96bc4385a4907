#include "actors/shard/journal/keeper_actor.hpp"
#include "runtime/base/log.hpp"

#include <algorithm>
#include <chrono>

namespace tutti::actors::keeper {

void shard_keeper::on_tick(const wire::tick& x) {
  if (!serving_ || (x.generation != 0 && x.generation != tick_generation_))
    return;
  tick_due_ = 0;
  if (first_held_trigger_ && !deps_.resources->disk_shortage())
    clock_.rewind(*std::exchange(first_held_trigger_, std::nullopt));
  admit_due();
}

/// Returns false if no timer is due, or if the next ones cannot be read.
bool shard_keeper::fire_next_timer(engine::time_ms now) {
  refill_timers();
  const auto is_row = clock_.next_is_settled();
  auto due = clock_.pop(now);
  if (!due)
    return false;
  if (due->second.timer.kind == engine::timer_kind::time_trigger) {
    // New runs must not take the space that deletion needs. The row stays, and fires later.
    if (is_row && deps_.resources && deps_.resources->disk_shortage()) {
      if (!first_held_trigger_ || due->first < *first_held_trigger_)
        first_held_trigger_ = due->first;
      return true;
    }
    ++deps_.counters->time_triggers_fired;
  }
  ++deps_.counters->timers_fired;
  deliver({std::move(due->second.entity), engine::make_message(due->second.timer)}, origin::timer,
          0, std::move(due->first));
  return true;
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
  constexpr engine::time_ms disk_recheck_ms = 1000;
  auto next = due_work_waits_ ? deps_.entity.now() + trickle_ms : clock_.next_due();
  if (first_held_trigger_)
    if (const auto recheck = deps_.entity.now() + disk_recheck_ms; next == 0 || recheck < next)
      next = recheck;
  if (next == 0 || (tick_due_ != 0 && tick_due_ <= next))
    return;
  tick_due_ = next;
  auto wait = std::max<engine::time_ms>(retry_pause_after(timer_failures_).count(),
                                        next - deps_.entity.now());
  delayed_send(this, std::chrono::milliseconds{wait}, wire::tick{++tick_generation_});
}

void shard_keeper::on_sweep() {
  sweep_planned_ = false;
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
  if (slots_.empty())
    return;
  sweep_planned_ = true;
  delayed_send(this, std::chrono::milliseconds{deps_.limits.passivate_after_ms},
               wire::sweep{epoch_});
}

} // namespace tutti::actors::keeper
