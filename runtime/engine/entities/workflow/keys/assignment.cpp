#include "runtime/cron/data_interval.hpp"
#include "runtime/engine/bookkeeping/keys/expected_times.hpp"
#include "runtime/engine/bookkeeping/keys/inputs.hpp"
#include "runtime/engine/bookkeeping/keys/intervals.hpp"
#include "runtime/engine/bookkeeping/keys/merged_events.hpp"
#include "runtime/engine/entities/workflow/keys/tracker.hpp"
#include "runtime/engine/state/backfill.hpp"

#include <algorithm>

// Gives each new or restarted run its key and its data interval. The *key* names the run's work,
// such as `2026-01-05, region=eu` (see `state/keys.hpp`). The *data interval* is the period that a
// scheduled run processes, and `run_ts` is the run's logical time.
//
// `prepare` computes both before the params are evaluated, because params can read the interval.
// `assign` runs when the run is admitted. It opens the key's record, stores the request that a
// rerun will repeat, and adds the key to its *chain*: the keys with the same values (`series`) in
// time order, along which `depends_on_past` looks back.
//
// A restart keeps the key of its instance, unless it changes the date or a value of the key. The
// instance then moves to the other key, and the old key no longer shows its failure. Intervals
// continue from the previous run and include what a failed run has left undone, so a changed
// schedule leaves no data out.
namespace tutti::engine {

namespace {

/// Whether a restart has changed the run's logical date. With `start_on`, the previous run may have
/// its day from a date in its key and not from `run_ts`. A different day then counts only if the
/// restart has requested a date.
bool has_moved_dates(const run_spec& spec, const run_summary& summary, const run_summary& previous,
                     const model::workflow& definition) {
  if (summary.run_ts != previous.run_ts)
    return summary.day != previous.day || spec.run_params.contains("RUN_TS");
  return summary.day != previous.day
         && (!uses_start_on(definition) || has_requested_date(spec.run_params)
             || (spec.restart && spec.restart->restart_params
                 && has_requested_date(*spec.restart->restart_params)));
}

bool has_one_time_trigger(const model::workflow& definition) {
  return definition.time_triggers && definition.time_triggers->size() == 1;
}

std::optional<model::run_interval> derived_interval(const model::time_trigger& trigger,
                                                    time_ms run_ts) {
  const auto found = cron::interval_of_run(cron::trigger_of(trigger), run_ts);
  if (!found)
    return std::nullopt;
  return model::run_interval{.run_ts = run_ts, .start = found->start, .end = found->end};
}

/// A new run of a day that has only failed also covers what the failed run has left undone, even if
/// the schedule has changed since.
model::run_interval with_failed_interval(model::run_interval own, const key_record& record,
                                         const run_spec& spec) {
  const auto& failed = record.interval;
  if (!failed || failed->run_ts == 0 || record.success || !record.last || record.active_count > 0)
    return own;
  // A scheduled run extends its interval back over the failed one. A manual run for that date
  // repeats the failed interval.
  if (spec.initiator.type == model::initiator_type::time && failed->end == own.start)
    own.start = failed->start;
  else if (spec.initiator.type == model::initiator_type::manual
           && spec.run_params.contains("RUN_TS"))
    return {.run_ts = own.run_ts, .start = failed->start, .end = failed->end};
  return own;
}

/// The period that the key covers after this start. Its `run_ts` is 0 if no run has had it.
std::optional<model::run_interval> interval_of_key(const key_record& record, const run_spec& spec,
                                                   const model::workflow& definition) {
  auto own = spec.interval;
  const auto& known = record.interval;
  if (!own || !record.is_scheduled || record.key.kind != key_kind::day)
    return own;
  if (spec.initiator.type == model::initiator_type::time) {
    // The schedule has moved to a later time of a day on which it had fired already.
    if (known && known->run_ts != 0 && known->end == own->start)
      own->start = known->start;
    return own;
  }
  if ((known && known->end == own->end) || !has_one_time_trigger(definition))
    return own;
  // A run that does not use its interval may have that of another day.
  const auto of_day = key_rule{definition}.interval_of_day(record.key.time / 86'400'000, 0);
  return !of_day || of_day->end == own->end ? own : known ? known : of_day;
}

} // namespace

std::optional<keyed_start> key_tracker::prepare(run_spec& spec, const model::workflow& definition,
                                                const key_record* starting, bool is_daily) {
  if (!keeps_records())
    return std::nullopt;
  const key_rule rule{definition};
  auto start = starting ? keyed_start{.key = starting->key, .is_scheduled = starting->is_scheduled}
                        : rule.key_of(spec, is_daily, ctx_.now);
  spec.has_past_key = has_past_step(definition);
  const auto* trigger = spec.is_child ? nullptr : schedule_of(spec, definition);
  if (!trigger)
    return start;
  const auto run_ts
    = requested_run_ts(spec.run_params).value_or(spec.run_ts != 0 ? spec.run_ts : ctx_.now);
  if (starting && starting->interval && starting->interval->run_ts == run_ts)
    spec.interval = starting->interval;
  else if (is_daily)
    spec.interval = rule.interval_of_day(run_ts / 86'400'000, run_ts);
  if (!spec.interval)
    spec.interval = derived_interval(*trigger, run_ts);
  if (spec.interval && start && spec.initiator.type == model::initiator_type::time)
    spec.interval = continued_interval(index_, definition, *trigger, start->key.series,
                                       *spec.interval);
  if (spec.interval && start && start->is_scheduled && has_one_time_trigger(definition))
    if (const auto* record = records_.find(start->key.id()))
      spec.interval = with_failed_interval(*spec.interval, *record, spec);
  return start;
}

status key_tracker::assign(run_spec& spec, run_summary& summary, const model::workflow& definition,
                           const std::optional<keyed_start>& start, key_events events) {
  if (!keeps_records())
    return unit{};
  summary.is_partial = spec.partial;
  if (spec.run_id > 1)
    return assign_restart_key(spec, summary, definition);
  if (start && spec.interval && spec.initiator.type == model::initiator_type::time) {
    report_skipped_day(start->key, spec);
    pass_interval(index_, definition, *schedule_of(spec, definition), start->key.series,
                  *spec.interval, ctx_.now);
  }
  open_records(start, spec, summary, definition, events);
  return unit{};
}

/// A daily schedule east of UTC skips a date when its keys move from UTC to its time zone: after an
/// upgrade from 0.6.0, or when an interval gets a zone. The previous run then has the key of the
/// day before its own. Its own day gets a record without runs, so a backfill takes it, and a gap,
/// so `tutti status` reports it.
void key_tracker::report_skipped_day(const work_key& key, const run_spec& spec) {
  constexpr time_ms day_ms = 86'400'000;
  if (key.kind != key_kind::day || !spec.initiator.timezone)
    return;
  const auto zone = cron::find_zone(*spec.initiator.timezone);
  const auto previous_time = spec.interval->start;
  const auto utc_day = previous_time / day_ms;
  if (!zone || day_in_zone(*zone, previous_time) <= utc_day)
    return;
  auto recorded = key;
  recorded.time = utc_day * day_ms;
  const auto* record = records_.find(recorded.id());
  const auto interval = record ? record->interval : std::nullopt;
  auto skipped = key;
  skipped.time = (utc_day + 1) * day_ms;
  if (!interval || interval->end != previous_time || day_in_zone(*zone, interval->start) != utc_day
      || skipped.time == key.time || records_.find(skipped.id()))
    return;
  auto& missing = records_.find_or_add(skipped);
  missing.day = utc_day + 1;
  missing.is_scheduled = true;
  missing.update_time = ctx_.now;
  index_.gaps.push_back(
    {.series = key.series, .start = interval->start, .end = interval->end, .found_time = ctx_.now});
}

void key_tracker::open_records(const std::optional<keyed_start>& start, const run_spec& spec,
                               run_summary& summary, const model::workflow& definition,
                               key_events events) {
  if (start) {
    auto& record = records_.find_or_add(start->key);
    summary.key = start->key.id();
    record.day = record.day == 0 ? summary.day : record.day;
    record.is_scheduled = record.is_scheduled || start->is_scheduled;
    record.may_follow_gap = record.may_follow_gap || !has_requested_date(spec.run_params)
                            || spec.initiator.type == model::initiator_type::time
                            || spec.initiator.type == model::initiator_type::signal;
    // Only the newest instance sets the request. The migration after an upgrade enters older
    // instances later.
    if (const auto* other = record.current_run(); !other || other->instance_id < spec.instance_id)
      keep_request(record, spec, summary, definition, events);
    store_inputs(spec.instance_id, summary, {.all = trigger_inputs(definition, spec, summary.day)});
  }
  if (!has_past_step(definition))
    return;
  // A run that its key cannot order gets a second record, which is ordered by instance number.
  if (!start || !start->key.is_dated() || key_rule{definition}.has_unkeyed_events(spec)) {
    const work_key own{.kind = key_kind::sequence, .time = spec.instance_id};
    records_.find_or_add(own);
    summary.past_key = own.id();
  }
  join_chain(summary, definition);
}

status key_tracker::assign_restart_key(run_spec& spec, run_summary& summary,
                                       const model::workflow& definition) {
  const auto previous = TUTTI_TRY(runs_.summary_of({spec.instance_id, spec.run_id - 1}));
  if (!previous)
    return unit{};
  summary.past_key = records_.find(previous->past_key) ? previous->past_key : std::string{};
  summary.has_inputs = previous->has_inputs;
  if (auto* before = records_.find(previous->key)) {
    // An instance that has never left the queue has no steps to keep.
    if (summary.is_partial && !previous->is_partial
        && inputs_of(spec.instance_id, summary).is_unread())
      summary.is_partial = false;
    const auto has_moved = has_moved_dates(spec, summary, *previous, definition);
    const auto key = key_rule{definition}.restarted_key(before->key, spec.run_params,
                                                        has_moved ? summary.day : 0);
    summary.key = key.id();
    if (key.kind == key_kind::day && key.time != before->key.time)
      summary.day = key.time / 86'400'000;
    else if (!has_moved)
      summary.day = previous->day;
    if (key != before->key)
      move_instance(*before, records_.find_or_add(key), spec, summary, definition);
  }
  join_chain(summary, definition);
  return unit{};
}

/// Moves an instance to another key, after a restart has changed its date or a value of its key.
void key_tracker::move_instance(key_record& from, key_record& to, run_spec& spec,
                                run_summary& summary, const model::workflow& definition) {
  // The old key falls back to its last success, since no restart can fix its failure any more.
  if (from.last && from.last->instance_id == spec.instance_id)
    from.last = from.success;
  if (to.day == 0) {
    to.day = to.key.kind == key_kind::day ? to.key.time / 86'400'000 : summary.day;
    to.is_scheduled = from.is_scheduled && from.key.series == to.key.series;
  }
  // The old key's events stay unprocessed. No instance has the number -1, so no success closes
  // them, and the key's next run inherits them.
  if (from.open_events_instance == spec.instance_id)
    from.open_events_instance = -1;
  const run_inputs inputs{.all = trigger_inputs(definition, spec, summary.day)};
  if (spec.signals)
    drop_events_of_changed_inputs(*spec.signals, inputs_of(spec.instance_id, summary).all,
                                  inputs.all);
  // A rerun of the new key needs the params of the first start as well as those of the restart.
  auto merged = spec;
  const auto first = records_.read<key_request>(row_of(key_row::request, from));
  for (const auto& [name, param] : first ? first->run_params : model::param_map{})
    if (!merged.run_params.contains(name))
      merged.run_params.set(name, param);
  keep_request(to, merged, summary, definition, key_events::kept);
  keep_announced_inputs(from, {spec.instance_id, spec.run_id},
                        inputs_of(spec.instance_id, summary));
  store_inputs(spec.instance_id, summary, inputs);
}

/// Stores what a rerun of the key starts with: its interval, logical time, params, events and tags.
void key_tracker::keep_request(key_record& record, const run_spec& spec, const run_summary& summary,
                               const model::workflow& definition, key_events events) {
  record.interval = interval_of_key(record, spec, definition);
  // A rerun always has RUN_TS, so it does not show whether the original start had one.
  if (!record.pending || !record.pending->is_rerun)
    record.is_dated_by_inputs = record.key.kind != key_kind::values
                                && !spec.run_params.contains("RUN_TS");
  record.run_ts = summary.run_ts;
  record.timezone = spec.initiator.timezone.value_or("");
  key_request request{.run_params = spec.run_params,
                      .signals = spec.signals,
                      .runtime_tags = spec.runtime_tags};
  request.run_params.erase("RUN_TS");
  if (!record.offered.empty() && events == key_events::kept)
    request.signals = kept_request(record).signals;
  const auto has_request = !request.run_params.empty() || request.signals || request.runtime_tags;
  if (has_request || record.has_request)
    records_.put(row_of(key_row::request, record),
                 has_request ? std::optional{model::encode(request)} : std::nullopt);
  record.has_request = has_request;
}

/// Enters the run's key into its chain, and lists the steps with `depends_on_past` in its record.
void key_tracker::join_chain(const run_summary& summary, const model::workflow& definition) {
  auto* record = records_.find(past_key_of(summary));
  if (!record || !has_past_step(definition)
      || (!record->key.is_dated() && summary.past_key.empty()))
    return;
  for (const auto& step : definition.steps)
    if (step.depends_on_past == true && !record->steps.contains(std::string{step.id}))
      record->steps.append(step.id);
  if (record->past_position != 0)
    return;
  // Keys of whole days and keys of times share a chain. A day is sorted at 11:00 UTC, which is on
  // the same day in nearly every time zone.
  constexpr time_ms day_position_ms = time_ms{11} * 3'600'000;
  record->past_position = record->key.time
                          + (record->key.kind == key_kind::day ? day_position_ms : 0);
  records_.put(rows::key_chain(state_.workflow_id, *record), record->key.id());
}

} // namespace tutti::engine
