/// A run whose step waits for a repair keeps its slot, so that a failure does not let the whole
/// queue start. It lends that slot to the queued runs of earlier keys, one at a time.
///
/// A *slot* is one of the runs that may run at a time. For example, with one slot, Tuesday's run
/// waits for Monday, and a restart of Monday is queued behind it. Monday then launches beyond the
/// limit, which makes the number of free slots negative until it finishes.

#include "runtime/engine/entities/workflow/keys/past.hpp"

#include <algorithm>

namespace tutti::engine {

namespace {

/// A longer chain of queued keys takes one more slot for each such stretch.
constexpr int borrowing_keys_max = 1000;

const key_run* running_run_of(const key_record& record) {
  const auto at = std::ranges::find(record.active, time_state::running, &key_run::state);
  return at == record.active.end() ? nullptr : &*at;
}

} // namespace

/// Launches the earliest queued key that the step waits for, unless a slot is already lent. Returns
/// the earlier key whose run has the slot and must finish first, or null if there is none.
result<key_record*> past_dependencies::lend_slot(const key_record& own,
                                                 const std::string& step_id) {
  key_record* earliest = nullptr;
  auto* previous = records_.previous_in_chain(own);
  for (auto count = 0; previous && count < borrowing_keys_max;
       previous = records_.previous_in_chain(*previous), ++count) {
    // A running key lends its own slot to the keys before it, so the search ends here.
    if (const auto* running = running_run_of(*previous)) {
      const auto left = TUTTI_TRY(slots_left_for(*running));
      return left < 0 ? previous : nullptr;
    }
    const auto* step = previous->steps.find(step_id);
    if (!previous->active.empty())
      earliest = previous;
    else if (step && step->state == past_state::complete)
      break;
  }
  if (!earliest)
    return earliest;
  has_lent_slot_ = TUTTI_TRY(launch_in_lent_slot(earliest->active.front()));
  return has_lent_slot_ ? earliest : nullptr;
}

/// Launches the run beyond the limit. Returns false if it has a free slot anyway, or if more than
/// the lack of a slot keeps it from starting.
result<bool> past_dependencies::launch_in_lent_slot(const key_run& queued) {
  const run_ref run{queued.instance_id, queued.run_id};
  auto summary = TUTTI_TRY(runs_.summary_of(run));
  const auto backfill = TUTTI_TRY(backfill_of(queued));
  const auto left = TUTTI_TRY(slots_left_for(queued));
  if (!summary || !summary->queued || left > 0 || queue_.is_blocked() || state_.stops
      || (backfill && backfill->stopping))
    return false;
  queue_.launch(run, std::move(*summary));
  return true;
}

result<backfill_record*> past_dependencies::backfill_of(const key_run& run) {
  const auto summary = TUTTI_TRY(runs_.summary_of({run.instance_id, run.run_id}));
  return summary && summary->backfill_key != 0 ? backfill_rows_.find(summary->backfill_id)
                                               : result<backfill_record*>{nullptr};
}

/// The free slots under the limits of the workflow and of the run's backfill. Negative while a slot
/// is lent.
result<std::int64_t> past_dependencies::slots_left_for(const key_run& run) {
  const auto left = runs_at_a_time(queue_.strategy()) - state_.active_count;
  const auto backfill = TUTTI_TRY(backfill_of(run));
  return backfill && backfill->spec.concurrency > 0
           ? std::min(left, backfill->spec.concurrency - backfill->running)
           : left;
}

} // namespace tutti::engine
