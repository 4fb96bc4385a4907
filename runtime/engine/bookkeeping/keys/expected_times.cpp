#include "runtime/engine/bookkeeping/keys/expected_times.hpp"

#include "runtime/base/invariant.hpp"
#include "runtime/cron/data_interval.hpp"
#include "runtime/cron/periods.hpp"
#include "runtime/cron/wall_time.hpp"
#include "runtime/engine/state/run_date.hpp"
#include "runtime/model/calendars/workflow_calendar.hpp"
#include "runtime/model/ids.hpp"

#include <fmt/format.h>

#include <algorithm>

// Lists and counts the times at which a workflow's schedule fires in a range, or one time a day for
// a daily selection. Each distinct time trigger is a `source`, and `upcoming_` merges their next
// times in order.
//
// The times must equal those that the schedule entity fires, including jitter and the hours that
// repeat when clocks change. They then have the same request IDs, so a backfill and the schedule
// never both start a time. Counting does not visit each time: it divides for an interval, and for a
// cron expression reuses the times of one day on all days without a clock change.
namespace tutti::engine {

namespace {

constexpr time_ms expected_day_ms = 86'400'000;
/// Three hours, which is more than clocks usually change by.
constexpr time_ms clock_change_margin_ms = expected_day_ms / 8;

std::string local_minute_label(const cron::zone& zone, time_ms time) {
  const auto minute = cron::wall_time_at(zone, time / 1000).local_s / 60;
  return fmt::format("{}T{:02}:{:02}", day_text(minute / 1440), minute / 60 % 24, minute % 60);
}

/// The RUN_TS for a daily run. RUN_DATE is derived in UTC and TARGET_RUN_DATE in the zone, so this
/// is the first moment at which both give that day.
time_ms run_ts_of_whole_day(const cron::zone& zone, std::int64_t day) {
  return std::max(midnight_in_zone(zone, day), day * expected_day_ms);
}

/// The highest RUN_TS that belongs to the dates before `bound`.
time_ms last_run_before(time_ms bound, bool by_interval_start, const cron::schedule& times) {
  const auto last = bound + times.delay_s() * 1000 - 1;
  // The interval of a run starts at the time before it.
  return by_interval_start ? times.unbounded().next(last).value_or(last) : last;
}

/// Around an hour that repeats, the next time of a cron expression depends on where the search
/// starts. This follows the times from well before that hour, as the schedule does.
/// @param is_own_time `after` is a result of this function
std::optional<time_ms> next_in_sequence(const cron::schedule& times, const cron::zone& zone,
                                        time_ms after, bool is_own_time) {
  auto next = times.next(after);
  const auto delay = times.delay_s() * 1000;
  // Looks for a clock change near the start of the search, or near its result.
  for (const auto time : {after, next.value_or(after)}) {
    const auto change_s = zone.span_at((time - delay - clock_change_margin_ms) / 1000).end_s;
    if (change_s > (time - delay + clock_change_margin_ms) / 1000)
      continue;
    const auto before = change_s * 1000 + delay - clock_change_margin_ms;
    if (is_own_time && after >= before)
      break;
    // Restarts the search at a time before the change. If the schedule has none in the hours
    // before, eight days are enough to include one of a weekly schedule.
    next = times.next(before - clock_change_margin_ms);
    if (!next || *next >= before)
      next = times.next(before - 8 * expected_day_ms);
    while (next && *next <= after)
      next = times.next(*next);
    break;
  }
  return next;
}

} // namespace

std::int64_t day_in_zone(const cron::zone& zone, time_ms time) {
  return cron::wall_time_at(zone, time / 1000).local_s * 1000 / expected_day_ms;
}

time_ms midnight_in_zone(const cron::zone& zone, std::int64_t day) {
  return cron::period_calendar{model::period_unit::day, zone}.start_of_day(day) * 1000;
}

std::string interval_start_label(const cron::trigger& trigger, time_ms run_ts,
                                 const cron::zone& zone) {
  const auto interval = cron::interval_of_run(trigger, run_ts);
  return interval ? local_minute_label(zone, interval->start) : std::string{};
}

result<expected_times> expected_times::make(const model::workflow& definition,
                                            const key_selection& selection, time_ms subscribed) {
  expected_times out;
  out.workflow_id_ = definition.id;
  out.selection_ = selection;
  out.zone_ = TUTTI_TRY(cron::find_zone(selection.timezone));
  if (const auto* days = model::working_days_of(definition); days && selection.daily)
    out.working_days_ = *days;
  if (selection.daily || !definition.time_triggers)
    return out;
  std::set<std::string> seen;
  for (std::int64_t position = 0; const auto& trigger : *definition.time_triggers) {
    ++position;
    if (seen.insert(cron::trigger_text(cron::trigger_of(trigger))).second)
      TUTTI_TRY(out.add_source(trigger, position, subscribed));
  }
  return out;
}

status expected_times::add_source(const model::time_trigger& written, std::int64_t position,
                                  time_ms subscribed) {
  source added{.position = position,
               .trigger = cron::trigger_of(written),
               .has_interval_dates = written.backfill_by_interval_start.value_or(false)};
  added.zone = TUTTI_TRY(cron::find_zone(written.timezone.value_or("")));
  added.times = TUTTI_TRY(cron::make_schedule(added.trigger, workflow_id_, 0));
  added.period = added.times.interval_ms();
  if (added.is_floating())
    added.times
      = TUTTI_TRY(cron::make_schedule(added.trigger, workflow_id_, subscribed)).extended_to_past();
  sources_.push_back(std::move(added));
  return unit{};
}

void expected_times::seek(time_ms begin, time_ms end, key_cursor after) {
  selection_.begin = begin;
  selection_.end = end;
  if (selection_.daily) {
    next_day_ = first_day_after(after.run_ts);
    end_day_ = begin < end ? day_in_zone(zone_, end - 1) + 1 : 0;
  }
  upcoming_.clear();
  for (std::size_t index = 0; auto& from : sources_) {
    const auto by_start = from.has_interval_dates && selection_.by_interval_start;
    from.after = last_run_before(begin, by_start, from.times);
    from.last = last_run_before(end, by_start, from.times);
    // Triggers that fire together are listed by position. One after the cursor's trigger has not
    // been listed at the cursor's time yet, so its search starts a millisecond earlier.
    enqueue(index++, std::max(from.after, after.run_ts - (from.position > after.trigger ? 1 : 0)),
            false);
  }
}

void expected_times::enqueue(std::size_t index, time_ms after, bool is_own_time) {
  const auto& from = sources_[index];
  if (const auto time = next_in_sequence(from.times, from.zone, after, is_own_time);
      time && *time <= from.last)
    upcoming_.emplace(*time, index);
}

std::int64_t expected_times::first_day_after(time_ms run_ts) const {
  const auto day = day_in_zone(
    zone_, std::max(selection_.begin, std::min(run_ts, selection_.end + 2 * expected_day_ms)));
  return run_ts_of_whole_day(zone_, day) > run_ts ? day : day + 1;
}

std::optional<expected_key> expected_times::next() {
  // Moves to the first working day at or after `next_day_`.
  if (working_days_)
    next_day_ = working_days_->offset(next_day_ - 1, 1);
  if (next_day_ < end_day_)
    return time_of_day(next_day_++);
  if (upcoming_.empty())
    return std::nullopt;
  const auto [run_ts, index] = *upcoming_.begin();
  upcoming_.erase(upcoming_.begin());
  enqueue(index, run_ts, true);
  return time_of(sources_[index], run_ts);
}

expected_key expected_times::at(key_cursor time) const {
  const auto from = std::ranges::find(sources_, time.trigger, &source::position);
  invariant(from != sources_.end(), "the time belongs to a trigger of the selection");
  return time_of(*from, time.run_ts);
}

void expected_times::drop_trigger(std::int64_t position) {
  std::erase_if(upcoming_,
                [&](const auto& one) { return sources_[one.second].position == position; });
}

expected_key expected_times::time_of_day(std::int64_t day) const {
  const auto run_ts = run_ts_of_whole_day(zone_, day);
  return {.time = {.key = day * expected_day_ms,
                   .run_ts = run_ts,
                   .label = day_text(day),
                   .timezone = selection_.timezone,
                   .request_id = model::name_uuid(workflow_id_ + ":backfill:" + day_text(day))},
          .cursor = {.run_ts = run_ts},
          .day = day};
}

/// The request ID is that of the schedule, so the two never both start a time. The key outlasts a
/// change of the trigger's text, jitter or phase.
expected_key expected_times::time_of(const source& from, time_ms run_ts) const {
  const auto planned = run_ts - from.delay();
  expected_key out{.time = {.key = planned,
                            .run_ts = run_ts,
                            .label = local_minute_label(zone_, planned),
                            .timezone = from.trigger.timezone.value_or(""),
                            .request_id = cron::request_id(workflow_id_, from.trigger, run_ts),
                            .time_trigger = from.position,
                            .delay_ms = from.delay()},
                   .cursor = {.run_ts = run_ts, .trigger = from.position},
                   .day = day_in_zone(zone_, planned)};
  if (from.is_floating()) {
    // Keeps the keys of periods apart from those of cron times, which are whole seconds.
    constexpr std::int64_t period_key_offset = 500;
    out.time.key = from.times.period_start(planned) + period_key_offset;
  }
  if (from.has_interval_dates)
    out.interval_start = interval_start_label(from.trigger, planned, zone_);
  return out;
}

time_ms expected_times::key_margin() const {
  auto margin = selection_.daily ? 2 * expected_day_ms : time_ms{1000};
  for (const auto& from : sources_)
    margin = std::max(margin, from.last - selection_.end
                                + (from.is_floating() ? from.period + expected_day_ms : 1000));
  return margin;
}

std::int64_t expected_times::count(time_ms after, time_ms until) {
  if (selection_.daily) {
    const auto first = first_day_after(after);
    const auto end = std::max(first, std::min(first_day_after(until), end_day_));
    return working_days_ ? working_days_->count(first, end - 1) : end - first;
  }
  std::int64_t total = 0;
  for (auto& from : sources_)
    total += from.count(std::max(after, from.after), std::min(until, from.last));
  return total;
}

/// Counts the times in (`from`, `until`], one local day in each round of the loop.
std::int64_t expected_times::source::count(time_ms from, time_ms until) {
  if (trigger.not_after_ms && *trigger.not_after_ms < until - delay())
    until = *trigger.not_after_ms + delay();
  std::int64_t total = 0;
  while (from < until) {
    const auto first = next_in_sequence(times, zone, from, false);
    if (!first || *first > until)
      break;
    if (period != 0) {
      // A clock change can move the last times across `until`, so they are counted one by one.
      total = (until - *first) / period;
      for (auto time = times.next(*first + total * period - period / 2 - 1); time && *time <= until;
           time = times.next(*time))
        ++total;
      return total;
    }
    const auto day = day_in_zone(zone, *first - delay());
    from = std::clamp(midnight_in_zone(zone, day + 1) + delay() - 1, *first, until);
    total += count_on_day(midnight_in_zone(zone, day), *first, from);
  }
  return total;
}

/// Counts the times in [`first`, `until`] of the day that starts at `midnight`. A cron expression
/// has the same times on each day that it fires, unless the clocks change.
std::int64_t expected_times::source::count_on_day(time_ms midnight, time_ms first, time_ms until) {
  const auto start = midnight + delay();
  const auto list = [&](time_ms from, time_ms to) {
    const auto all = times.unbounded();
    std::vector<time_ms> found;
    for (auto time = next_in_sequence(all, zone, from - 1, false); time && *time <= to;
         time = next_in_sequence(all, zone, *time, true))
      found.push_back(*time - start);
    return found;
  };
  if (zone.span_at((midnight - clock_change_margin_ms) / 1000).end_s
      <= (midnight + expected_day_ms + clock_change_margin_ms) / 1000)
    return std::ssize(list(first, until));
  if (times_of_day.empty())
    times_of_day = list(start, start + expected_day_ms - 1);
  return std::ranges::upper_bound(times_of_day, until - start)
         - std::ranges::lower_bound(times_of_day, first - start);
}

} // namespace tutti::engine
