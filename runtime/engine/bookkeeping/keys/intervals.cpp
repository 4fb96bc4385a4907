#include "runtime/engine/bookkeeping/keys/intervals.hpp"

#include "runtime/cron/schedule.hpp"

#include <algorithm>

// Keeps the data intervals of scheduled runs contiguous. The workflow remembers where the last
// interval of each trigger has ended. After a change of the schedule, the first new interval starts
// there, so no data is skipped or read twice. A period that is skipped anyway is recorded as a
// *gap*, until successful runs have covered it.
namespace tutti::engine {

namespace {

/// Identifies a trigger by its schedule. Its params do not count, because the series has them and
/// `run_spec::schedule` does not.
std::uint64_t interval_trigger_hash(model::time_trigger trigger) {
  trigger.params.reset();
  return stable_hash(cron::trigger_text(cron::trigger_of(trigger)));
}

/// The progress of the trigger itself, or else of one that it has replaced. Null if there is none.
const interval_progress* progress_before(const key_index& index, const model::workflow& definition,
                                         const model::time_trigger& trigger,
                                         const std::string& series) {
  const auto own = interval_trigger_hash(trigger);
  const interval_progress* replaced = nullptr;
  for (const auto& progress : index.intervals) {
    if (progress.series != series)
      continue;
    if (progress.trigger == own)
      return &progress;
    const auto is_current = [&](const model::time_trigger& other) {
      return interval_trigger_hash(other) == progress.trigger;
    };
    if (std::ranges::none_of(*definition.time_triggers, is_current)
        && (!replaced || progress.end > replaced->end))
      replaced = &progress;
  }
  return replaced;
}

} // namespace

model::run_interval continued_interval(const key_index& index, const model::workflow& definition,
                                       const model::time_trigger& trigger,
                                       const std::string& series, model::run_interval derived) {
  const auto* before = progress_before(index, definition, trigger, series);
  // A clock change can move the time of an interval trigger, see `cron::schedule`.
  const auto may_have_moved = trigger.type == model::time_trigger_type::interval
                              && trigger.timezone;
  if (before && (may_have_moved || before->trigger != interval_trigger_hash(trigger))
      && before->end < derived.end && derived.start - before->end < before->end - before->start)
    derived.start = before->end;
  return derived;
}

void pass_interval(key_index& index, const model::workflow& definition,
                   const model::time_trigger& trigger, const std::string& series,
                   const model::run_interval& interval, time_ms now) {
  constexpr std::size_t triggers_max = 64;
  // The jitter and the phase of an interval trigger can move a start by a moment.
  constexpr time_ms gap_min_ms = 1000;
  if (const auto* before = progress_before(index, definition, trigger, series)) {
    if (before->end >= interval.end)
      return;
    if (interval.start - before->end >= gap_min_ms)
      index.gaps.push_back(
        {.series = series, .start = before->end, .end = interval.start, .found_time = now});
    index.intervals.erase(index.intervals.begin() + (before - index.intervals.data()));
  }
  index.intervals.push_back({.series = series,
                             .trigger = interval_trigger_hash(trigger),
                             .start = interval.start,
                             .end = interval.end});
  if (index.intervals.size() > triggers_max)
    index.intervals.erase(index.intervals.begin());
  if (index.gaps.size() > interval_gaps_max)
    index.gaps.erase(index.gaps.begin());
}

void fill_gaps(key_index& index, const std::string& series, const model::run_interval& interval) {
  std::vector<interval_gap> left;
  for (const auto& gap : index.gaps) {
    if (gap.series != series || gap.end <= interval.start || gap.start >= interval.end) {
      left.push_back(gap);
      continue;
    }
    if (gap.start < interval.start)
      left.emplace_back(gap).end = interval.start;
    if (gap.end > interval.end)
      left.emplace_back(gap).start = interval.end;
  }
  if (left.size() > interval_gaps_max)
    left.erase(left.begin());
  index.gaps = std::move(left);
}

} // namespace tutti::engine
