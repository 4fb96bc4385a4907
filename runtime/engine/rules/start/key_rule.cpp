#include "runtime/engine/rules/start/key_rule.hpp"

#include "runtime/cron/data_interval.hpp"
#include "runtime/cron/periods.hpp"
#include "runtime/cron/wall_time.hpp"
#include "runtime/engine/definition/date_uses.hpp"
#include "runtime/engine/rules/start/build.hpp"
#include "runtime/engine/rules/start/key_params.hpp"
#include "runtime/engine/state/backfill.hpp"
#include "runtime/engine/state/run_context.hpp"
#include "runtime/engine/state/run_date.hpp"
#include "runtime/model/ids.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/signals/input_mapping.hpp"
#include "runtime/model/signals/signal_keys.hpp"
#include "runtime/model/signals/windows.hpp"

#include <algorithm>
#include <set>

// Computes the *key* of a start, which says whether two runs do the same work (decision 65). A
// scheduled run, a backfill, an event and a manual start for the same date must get the same key,
// or the date would run twice or appear as missing.
//
// A key has a kind, a time, and *values*: the params that differ from their defaults, and the key
// params. Keys with equal values form a *series*. A key is *scheduled* if a time trigger starts a
// run with exactly that time and those values. For January 5:
//
// | Schedule       | Start                                        | Key
// | -------------- | -------------------------------------------- | --------------------------
// | daily at 06:00 | the trigger, or a backfill                   | `day` Jan 5, scheduled
// | daily at 06:00 | manual, with that date or a RUN_TS on it     | the same (*)
// | daily at 06:00 | manual on Jan 5, without a date              | the same (*)
// | daily at 06:00 | manual, with that date and `region=eu`       | `day` Jan 5, region=eu (*)
// | hourly         | the trigger, a backfill or RUN_TS for 07:00  | `time` 07:00, scheduled
// | every 6 hours  | any with a RUN_TS from 06:00 to 11:59        | `time` 06:00, scheduled
// | every 2 days   | any with a RUN_TS                            | first `day` of its period
// | none that day  | manual, with that date                       | `day` Jan 5 (*)
// | none that day  | manual, with RUN_TS at the start of the day  | `day` Jan 5 (*)
// | none that day  | manual, with any other RUN_TS                | `time` RUN_TS
// | any            | a backfill with one run a day                | `day` Jan 5
// | any            | an event whose date key is Jan 5             | `day` Jan 5
// | none           | an event with only the key param `region`    | `values` region=eu
// | none           | without a date, if the workflow uses signals | `undated`
// | none           | without a date, in any other workflow        | no key
//
// (*) Only if the run sees the same built-in dates as that day's run: stage 4 of `key_of`.
//
// Different work must not share a key either. A start whose built-in dates differ from those of the
// day's scheduled run, or that only its start day identifies, gets an extra value whose name starts
// with `#`.
//
// `start_on` is a signal trigger that groups events by some of their params, its *key params*. A
// key param that gives the run its date is a *date key*. RUN_TS is the logical time of a run, from
// which *built-in dates* such as RUN_DATE are derived. `delay` is the jitter of a time trigger,
// which RUN_TS and keys leave out. The two intervals in the table are *floating*: they have no
// start time. Days are counted from 1970-01-01.
namespace tutti::engine {

namespace {

constexpr time_ms key_day_ms = 86'400'000;
/// The extra values that keep different work apart. No param has these names.
/// - `#date`: the default of a date key is computed, so it may differ from the run's date.
/// - `#started`: the day on which an undated run started.
/// - `#mixed`: the run has the key's date in some places and another date in others, so it does not
///   count as that day's run. A manual start can set only some of the dates that the definition
///   uses (`key_of`), and so can a restart, by a date param or by a date key (`restarted_key`). The
///   fixed default of a date key sets none of them (`take_date_value`).
constexpr std::string_view derived_date_value = "#date";
constexpr std::string_view start_day_value = "#started";
constexpr std::string_view mixed_dates_value = "#mixed";

/// A param as a string for comparisons. An expression is not evaluated: it gives `=` and its
/// source.
std::string key_value_of(const model::param& param) {
  if (!param.literal)
    return "=" + param.expression.value_or("");
  if (const auto* text = param.literal->as<std::string>())
    return model::key_text({*text});
  const auto* number = param.literal->as<std::int64_t>();
  return number ? std::to_string(*number) : model::json_text(*param.literal);
}

bool is_date_param(std::string_view name) {
  return name == "RUN_TS" || name == "WORKFLOW_CRON_TIMEZONE" || model::is_built_in_date_key(name);
}

/// `$RUN_DATE`, `${RUN_DATE_ISO}` and so on.
bool is_run_date_reference(std::string text) {
  if (!text.starts_with('$'))
    return false;
  std::erase_if(text, [](char c) { return c == '$' || c == '{' || c == '}'; });
  return model::is_built_in_date_key(text);
}

std::optional<std::int64_t> requested_day(const model::param_map& params, std::string_view name) {
  const auto* param = params.find(name);
  return param ? model::day_of_key(key_value_of(*param)) : std::nullopt;
}

keyed_start day_key(std::int64_t day, bool is_scheduled) {
  return {.key = {.kind = key_kind::day, .time = day * key_day_ms}, .is_scheduled = is_scheduled};
}

std::int64_t local_day_of(const cron::zone& zone, time_ms time) {
  return cron::wall_time_at(zone, time / 1000).local_s * 1000 / key_day_ms;
}

time_ms local_start_of(const cron::zone& zone, std::int64_t day) {
  return cron::period_calendar{model::period_unit::day, zone}.start_of_day(day) * 1000;
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the definition
bool uses_signals(const model::step& step) {
  const auto type = to_string(step.type);
  const auto announces_tables = type == "Copy" || type == "Sql" || type == "Dbt";
  return step.signal_dependencies || step.signal_outputs || announces_tables
         || (step.steps && std::ranges::any_of(*step.steps, uses_signals));
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the definition
bool may_use_signals_in_child(const model::step& step) {
  return step.type == model::step_type::subworkflow
         || (step.steps && std::ranges::any_of(*step.steps, may_use_signals_in_child));
}

/// Sets the values of a key, its series, and the time of an undated key. A long value is cut at a
/// UTF-8 boundary and gets a digest, so that values stay distinct.
void store_key_values(work_key& key, ordered_map<std::string> values) {
  constexpr std::size_t value_bytes_max = 200;
  values.sort_by_key();
  std::string whole;
  for (auto& [name, value] : values) {
    if (value.size() > value_bytes_max) {
      auto end = value_bytes_max / 2;
      while (end > 0 && (static_cast<unsigned char>(value[end]) & 0xC0U) == 0x80U)
        --end;
      value = value.substr(0, end) + "..." + model::name_uuid(value);
    }
    whole.append(name).append(1, '\0').append(value).append(1, '\0');
  }
  key.series = whole.empty() ? std::string{} : model::name_uuid(whole);
  key.values = std::move(values);
  if (key.is_dated())
    return;
  key.time = 0;
  for (const auto& entry : key.values)
    if (const auto day = model::first_day_of_value(entry.second); day && key.time == 0)
      key.time = *day * key_day_ms;
}

/// Adds each param of each event as `SIGNAL.PARAM`. Without key params, only the events tell one
/// start of a signal trigger from the next.
void add_event_values(ordered_map<std::string>& values, const run_signals& signals) {
  for (const auto& [signal, params] : signals.by_name)
    for (const auto& [name, value] : params)
      values.set(std::string{signal}.append(".").append(name), model::key_text(value));
}

/// The present day in the time zone of the workflow.
std::int64_t today_of(const model::workflow& definition, time_ms now) {
  const auto zone = cron::find_zone(first_timezone_of(definition));
  return local_day_of(zone ? *zone : cron::zone{}, now);
}

/// Handles the date key `name`. If its value is a date and the start is dated, the value is removed
/// from `values`, since the key's time already says it. If the start does not set the param, its
/// fixed default becomes the date in `found`.
void take_date_value(const std::string& name, const model::workflow& definition,
                     const run_spec& spec, time_ms now, ordered_map<std::string>& values,
                     std::optional<keyed_start>& found) {
  const auto* value = values.find(name);
  const auto day = value ? model::day_of_key(*value) : std::nullopt;
  if (day && !spec.run_params.contains(name)) {
    found = day_key(*day, false); // Its fixed default, which moves no built-in date.
    if (*day != today_of(definition, now) && !date_uses{definition}.is_empty())
      values.set(std::string{mixed_dates_value}, "dates");
  }
  if (day && found)
    values.erase(name);
}

/// Whether the start does the work of a trigger whose inputs are all *whole*, that is, not divided
/// by key params. Such a trigger has one key without values. A start without events counts too, if
/// it names no date and that trigger is the workflow's only one.
bool reads_whole_inputs(const model::workflow& definition, const run_spec& spec) {
  const auto is_its_trigger = [&](const model::signal_trigger& trigger) {
    if (!model::has_keys(trigger) || !trigger.key_params->empty())
      return false;
    if (!spec.signals)
      return definition.signal_triggers->size() == 1 && !definition.time_triggers
             && !has_requested_date(spec.run_params);
    return std::ranges::all_of(spec.signals->by_name, [&](const auto& event) {
      return trigger.definitions->contains(event.first);
    });
  };
  return definition.signal_triggers
         && std::ranges::any_of(*definition.signal_triggers, is_its_trigger);
}

} // namespace

key_rule::key_rule(const model::workflow& definition) : definition_(definition) {
  if (definition.signal_triggers)
    for (const auto& trigger : *definition.signal_triggers) {
      if (trigger.key_params)
        key_params_.insert(key_params_.end(), trigger.key_params->begin(),
                           trigger.key_params->end());
      if (const auto* name = model::date_key_of(trigger))
        date_keys_.push_back(*name);
    }
  if (!definition.time_triggers)
    return;
  for (const auto& written : *definition.time_triggers) {
    const auto trigger = cron::trigger_of(written);
    auto times = cron::make_schedule(trigger, definition.id, 0);
    const auto zone = cron::find_zone(trigger.timezone.value_or(""));
    if (!times || !zone)
      continue;
    // A *floating* interval has no start time, so its times depend on when it was activated. Only
    // its period is known here.
    const auto period = trigger.start_ms ? 0 : times->interval_ms();
    triggers_.push_back(
      {.definition = &written, .times = std::move(*times), .zone = *zone, .period = period});
  }
}

/// The values of a start's key: the params that differ from their defaults, and all key params. The
/// params that set the run's date are left out, because they go into the key's time.
ordered_map<std::string> key_rule::values_of(const model::param_map& params) const {
  ordered_map<std::string> values;
  const auto declared = [&](const std::string& name) {
    return definition_.params ? definition_.params->find(name) : nullptr;
  };
  for (const auto& [name, param] : params) {
    auto value = key_value_of(param);
    const auto* by_default = declared(name);
    if (!is_date_param(name)
        && (!by_default || key_value_of(*by_default) != value
            || std::ranges::count(key_params_, name) > 0))
      values.set(name, std::move(value));
  }
  // A key param that the start does not set has its default. For a date key, a default such as
  // `$RUN_DATE` adds nothing to the key's time, and any other computed default is marked.
  for (const auto& name : key_params_) {
    const auto* by_default = declared(name);
    if (!by_default || is_date_param(name) || values.contains(name))
      continue;
    auto value = key_value_of(*by_default);
    if (std::ranges::count(date_keys_, name) == 0
        || (by_default->literal && !value.starts_with('$')))
      values.set(name, std::move(value));
    else if (!is_run_date_reference(value))
      values.set(std::string{derived_date_value}, name);
  }
  return values;
}

/// The triggers that start runs with these values.
key_rule::trigger_list key_rule::triggers_for(const ordered_map<std::string>& values) const {
  const auto without_dates = [&](ordered_map<std::string> all) {
    for (const auto& name : date_keys_)
      all.erase(name);
    all.sort_by_key();
    return all;
  };
  trigger_list found;
  const auto own = triggers_.empty() ? ordered_map<std::string>{} : without_dates(values);
  for (const auto& trigger : triggers_)
    if (without_dates(values_of(trigger.definition->params.value_or(model::param_map{}))) == own)
      found.push_back(&trigger);
  return found;
}

/// The key of a logical time, without values. Nothing if the time is outside the supported range.
/// `zone` applies if none of the triggers fires at that time.
std::optional<keyed_start> key_rule::key_of_time(time_ms run_ts, const cron::zone& zone,
                                                 const trigger_list& triggers) const {
  if (run_ts < key_day_ms || run_ts >= (cron::end_of_time_s - 1'000'000) * 1000)
    return std::nullopt;
  auto planned = run_ts;
  auto fired = std::ranges::find_if(triggers, [&](const trigger_times* trigger) {
    return trigger->period != 0 || trigger->times.is_scheduled_time(run_ts);
  });
  // In the runs and backfills of releases up to 0.6.0, RUN_TS includes the jitter.
  if (fired == triggers.end()) {
    fired = std::ranges::find_if(triggers, [&](const trigger_times* trigger) {
      return trigger->times.next(run_ts - 1) == run_ts;
    });
    planned -= fired != triggers.end() ? (*fired)->times.delay_s() * 1000 : 0;
  }
  const auto* trigger = fired != triggers.end() ? *fired : nullptr;
  // A floating interval has no fixed times, so the key is the start of the period that contains the
  // time. With `every 6h`, runs at 07:10 and at 11:50 both get the key 06:00.
  if (trigger && trigger->period != 0) {
    const auto start = trigger->times.period_start(planned);
    if (trigger->period >= key_day_ms && triggers.size() == 1)
      return day_key(start / key_day_ms, true);
    return keyed_start{.key = {.kind = key_kind::time, .time = std::max<time_ms>(start, 1)},
                       .is_scheduled = true};
  }
  const auto& where = trigger ? trigger->zone : zone;
  const auto day = local_day_of(where, planned);
  const auto start = local_start_of(where, day);
  const auto end = local_start_of(where, day + 1);
  // Finds out whether the schedule fires never, once or more often on that day.
  std::set<time_ms> times;
  for (const auto* one : triggers) {
    const auto delay = one->times.delay_s() * 1000;
    for (auto at = one->times.next(start + delay - 1); at && *at - delay < end && times.size() < 2;
         at = one->times.next(*at))
      times.insert(*at - delay);
  }
  // The key is the day if the schedule fires once on it, or never and the time is the day's start.
  if (times.size() == 1 || (times.empty() && planned == std::max(start, day * key_day_ms)))
    return day_key(day, times.size() == 1);
  return keyed_start{.key = {.kind = key_kind::time, .time = std::max<time_ms>(planned, 1)},
                     .is_scheduled = trigger != nullptr};
}

/// The key of a start that has a logical time, without values. The day comes from a date key,
/// TARGET_RUN_DATE or RUN_DATE, in this order, and otherwise from RUN_TS. `is_daily` means that the
/// start belongs to a backfill with one run a day, which gets a `day` key whatever the schedule is.
std::optional<keyed_start> key_rule::dated_key(const run_spec& spec, bool is_daily, time_ms now,
                                               const trigger_list& triggers) const {
  const auto& params = spec.run_params;
  const auto* zone_param = params.find("WORKFLOW_CRON_TIMEZONE");
  const auto named_zone = cron::find_zone(zone_param ? key_value_of(*zone_param)
                                                     : first_timezone_of(definition_));
  const auto zone = named_zone ? *named_zone : cron::zone{};
  // Noon stands for any time of the day, to find out whether the day is scheduled.
  const auto whole_day = [&](std::int64_t day) {
    const auto noon = key_of_time(local_start_of(zone, day) + key_day_ms / 2, zone, triggers);
    return day_key(day, noon && noon->key.kind == key_kind::day && noon->is_scheduled);
  };
  std::optional<std::int64_t> day;
  for (const auto& name : date_keys_)
    day = day ? day : requested_day(params, name);
  const auto is_date_key = day.has_value();
  for (const auto* name : {"TARGET_RUN_DATE", "RUN_DATE"})
    day = day ? day : requested_day(params, name);
  const auto run_ts = requested_run_ts(params);
  if (!run_ts && day)
    return whole_day(*day);
  if (!run_ts) {
    // A start without a date does the work of today if the schedule fires once today.
    const auto today = triggers.empty() || spec.signals || has_requested_date(params)
                         ? std::nullopt
                         : key_of_time(now, zone, triggers);
    return today && today->key.kind == key_kind::day && today->is_scheduled ? today : std::nullopt;
  }
  const auto is_by_event = spec.initiator.type == model::initiator_type::signal;
  if (is_daily || (is_by_event && !date_keys_.empty()))
    return whole_day(day.value_or(*run_ts / key_day_ms));
  auto found = key_of_time(*run_ts, zone, triggers);
  // With both RUN_TS and a date, the date wins unless RUN_TS names one of several times of a day. A
  // date key also wins over such a time if no trigger fires at it.
  if (found && day && (found->key.kind == key_kind::day || (is_date_key && !found->is_scheduled)))
    return whole_day(*day);
  return found;
}

/// Whether a start has the same dates as the scheduled run of that day, as far as the definition
/// uses them.
bool key_rule::has_dates_of_day(const model::param_map& params, std::int64_t day, time_ms now,
                                const trigger_list& triggers) const {
  std::optional<time_ms> planned;
  for (const auto* trigger : triggers) {
    const auto delay = trigger->times.delay_s() * 1000;
    const auto next = trigger->times.next(local_start_of(trigger->zone, day) + delay - 1);
    if (!planned && trigger->period == 0 && next
        && local_day_of(trigger->zone, *next - delay) == day)
      planned = *next - delay;
  }
  const auto run_ts = requested_run_ts(params);
  // With `backfill_by_interval_start`, a scheduled run stands for the start of its interval, and
  // any other run for its own time. Only a start at exactly a scheduled time then has the same
  // dates.
  if (planned && std::ranges::any_of(triggers, [](const trigger_times* trigger) {
        return trigger->definition->backfill_by_interval_start.value_or(false);
      }))
    return run_ts && std::ranges::any_of(triggers, [&](const trigger_times* trigger) {
             return trigger->times.is_scheduled_time(*run_ts);
           });
  // Before the scheduled time, the latest data interval is that of the day before.
  if (run_ts || !has_requested_date(params))
    return !planned || run_ts.value_or(now) >= *planned || !date_uses{definition_}.has_interval();
  // The start names a date but no RUN_TS. RUN_DATE is in UTC, so it must be the UTC day of the
  // scheduled time. `follow` checks that the params determine every date that the definition uses:
  // the others would be today's.
  const auto utc_day = requested_day(params, "RUN_DATE");
  return (!planned || !utc_day || *utc_day == *planned / key_day_ms)
         && date_uses{definition_}.follow(params);
}

/// The key of a start without a logical time. Nothing if the workflow cannot read or announce
/// signals, because nothing would use the key. May add `#started` to `values`.
std::optional<work_key> key_rule::undated_key(ordered_map<std::string>& values, bool has_events,
                                              time_ms now) const {
  const auto has_key = [&](const std::string& name) { return values.contains(name); };
  if (std::ranges::any_of(key_params_, has_key))
    return work_key{.kind = key_kind::values};
  const auto is_date = [](const auto& value) {
    return model::first_day_of_value(value.second).has_value();
  };
  if (!definition_.signal_triggers && std::ranges::none_of(definition_.steps, uses_signals)
      && (std::ranges::none_of(values, is_date)
          || std::ranges::none_of(definition_.steps, may_use_signals_in_child)))
    return std::nullopt;
  // Without events or a date among its values, only the built-in dates tell this start from others.
  // They follow from the day on which it starts.
  if (values.empty()
      || (!has_events && std::ranges::none_of(values, is_date)
          && !date_uses{definition_}.is_empty()))
    values.set(std::string{start_day_value}, model::compact_date_of(today_of(definition_, now)));
  return work_key{.kind = key_kind::undated};
}

/// Builds the key's time in `found` and its values in `values`, in these stages:
///
/// 1. Collect the values from the params. A child run has no key, and a trigger with whole inputs
///    has only one, so both return early.
/// 2. Choose the triggers that say whether a day has one key or several: those with the same
///    values, or else all. This needs the values as the params give them, before any `#mixed` or
///    event.
/// 3. Find the day or time that the start names (`dated_key`). There may be none.
/// 4. Keep a start off the day's key if it would see other built-in dates than the scheduled run.
///    For example, it sets TARGET_RUN_DATE, but a script also reads RUN_DATE, which stays today's.
/// 5. Remove the date keys from the values, so that an event for a date and the scheduled run of
///    that date agree. A date key with a fixed default can still supply the day here.
/// 6. Add the params of events that no key param describes.
/// 7. If there is still no date, fall back to a `values` or `undated` key, or to none. Which one
///    depends on the values that stages 5 and 6 have left.
std::optional<keyed_start> key_rule::key_of(const run_spec& spec, bool is_daily,
                                            time_ms now) const {
  if (spec.is_child)
    return std::nullopt;
  auto values = values_of(spec.run_params);
  if (values.empty() && reads_whole_inputs(definition_, spec))
    return keyed_start{.key = {.kind = key_kind::values}};
  auto triggers = triggers_for(values);
  // Whether the schedule starts runs with these values. Only then can the key be a scheduled one.
  const auto is_own_series = !triggers.empty();
  // Other params do not change how the schedule divides a day.
  if (!is_own_series)
    for (const auto& trigger : triggers_)
      triggers.push_back(&trigger);
  // A *long window* is a trigger's key param for a week or a month. A start that sets one gets no
  // day, since all days of that period do the same work.
  const auto is_window
    = triggers_.empty() && date_keys_.empty()
      && std::ranges::any_of(long_window_keys(definition_),
                             [&](const auto& key) { return spec.run_params.contains(key.first); });
  auto found = is_window ? std::nullopt : dated_key(spec, is_daily, now, triggers);
  // A manual start shares the key of a day only if it sees the same built-in dates as the scheduled
  // run. Otherwise it gets a `#mixed` key if it names a date, and no dated key if it does not.
  if (found && found->key.kind == key_kind::day && !is_daily && date_keys_.empty()
      && spec.initiator.type != model::initiator_type::time
      && !has_dates_of_day(spec.run_params, found->key.time / key_day_ms, now, triggers)) {
    found->is_scheduled = false;
    if (has_requested_date(spec.run_params))
      values.set(std::string{mixed_dates_value}, "dates");
    else
      found.reset();
  }
  for (const auto& name : date_keys_)
    take_date_value(name, definition_, spec, now, values, found);
  if (has_unkeyed_events(spec))
    add_event_values(values, *spec.signals);
  if (!found)
    if (auto key = undated_key(values, spec.signals.has_value(), now))
      found = keyed_start{.key = std::move(*key)};
  if (!found)
    return std::nullopt;
  found->is_scheduled = found->is_scheduled && is_own_series && !has_unkeyed_events(spec);
  store_key_values(found->key, std::move(values));
  return found;
}

std::optional<keyed_start> key_rule::key_of(const backfill_time& time,
                                            const model::param_map& params, bool is_daily) const {
  start_run common;
  common.request.run_params = params;
  run_spec spec;
  spec.run_params = *backfill_run_request(std::move(common), time).request.run_params;
  add_trigger_params(spec, definition_, time.time_trigger, time.run_ts);
  return key_of(spec, is_daily, time.run_ts);
}

/// Finds a gap for `depends_on_past`: the first scheduled key of the same series after `key` and
/// before `until`, without its values. `past_position` is the time by which `until` is ordered
/// among the keys of its series.
std::optional<work_key> key_rule::scheduled_between(const work_key& key,
                                                    const key_record& until) const {
  const auto triggers = triggers_for(key.values);
  std::optional<work_key> first;
  for (const auto* trigger : triggers) {
    const auto delay = trigger->times.delay_s() * 1000;
    const auto end = key.kind == key_kind::day
                       ? local_start_of(trigger->zone, key.time / key_day_ms + 1) - 1
                       : key.time;
    // The phase of an interval without a start is not fixed, so it has no particular times.
    const auto next = trigger->period == 0 ? trigger->times.next(end + delay) : std::nullopt;
    const auto found = next && *next - delay < until.past_position
                         ? key_of_time(*next, trigger->zone, triggers)
                         : std::nullopt;
    if (!found || (found->key.kind == until.key.kind && found->key.time == until.key.time))
      continue;
    if (!first || found->key.time < first->time)
      first = found->key;
  }
  return first;
}

/// Rejects the rerun of an old key if a key param that the rerun does not set has a default that
/// the key lacks. The run would then do the work of another key. Date keys are exempt, since the
/// key's time stands for them.
status key_rule::check_rerun(const work_key& key, const run_spec& spec) const {
  work_key current;
  store_key_values(current, values_of(spec.run_params));
  for (const auto& name : key_params_) {
    const auto* value = current.values.find(name);
    const auto* own = key.values.find(name);
    if (value && !spec.run_params.contains(name) && (!own || *own != *value)
        && std::ranges::count(date_keys_, name) == 0)
      return bad_request(
        "the start of [" + key.text() + "] has no value for [" + name
        + "], which is now a key of start_on; send its events again, or start it manually");
  }
  return unit{};
}

/// Whether events have started the run without being grouped by key params. Only `start_on` fills
/// `chain`, so an empty one means that a plain signal trigger has started the run.
bool key_rule::has_unkeyed_events(const run_spec& spec) const {
  return spec.signals && (spec.signals->chain.empty() || key_params_.empty());
}

/// The data interval of one run that stands for a whole day: the intervals of all of that day's
/// firings of the first trigger, joined. Nothing if that trigger is floating or does not fire then.
std::optional<model::run_interval> key_rule::interval_of_day(std::int64_t day,
                                                             time_ms run_ts) const {
  if (triggers_.empty() || triggers_.front().period != 0)
    return std::nullopt;
  const auto& first = triggers_.front();
  const auto trigger = cron::trigger_of(*first.definition);
  const auto before = cron::interval_of_run(trigger, local_start_of(first.zone, day) - 1);
  const auto last = cron::interval_of_run(trigger, local_start_of(first.zone, day + 1) - 1);
  if (!before || !last || before->end >= last->end)
    return std::nullopt;
  return model::run_interval{.run_ts = run_ts, .start = before->end, .end = last->end};
}

/// The key of an instance after a restart with the params `changes`. It updates the values that the
/// key already has, and adds no param. The key moves to `day` unless that is 0, and a `day` key
/// also moves to the date of a changed date key. A move that leaves some of the used built-in dates
/// behind adds `#mixed`.
work_key key_rule::restarted_key(work_key key, const model::param_map& changes,
                                 std::int64_t day) const {
  const auto changed = values_of(changes);
  ordered_map<std::string> values;
  // A value that the restart sets back to its default is missing in `changed`, and leaves the key.
  for (const auto& [name, value] : key.values)
    if (const auto* current = changes.contains(name) ? changed.find(name) : &value)
      values.set(name, *current);
  if (day != 0 && key.is_dated()) {
    const auto run_ts = requested_run_ts(changes);
    if (!run_ts && !date_uses{definition_}.follow(changes))
      values.set(std::string{mixed_dates_value}, "dates");
    if (key.kind != key_kind::time || !run_ts)
      key.kind = key_kind::day;
    key.time = key.kind == key_kind::day ? day * key_day_ms : *run_ts;
  }
  for (const auto& name : date_keys_)
    if (const auto requested = requested_day(changes, name);
        requested && key.kind == key_kind::day && key.time != *requested * key_day_ms) {
      key.time = *requested * key_day_ms;
      if (!date_uses{definition_}.follow(changes))
        values.set(std::string{mixed_dates_value}, "dates");
    }
  store_key_values(key, std::move(values));
  return key;
}

std::optional<time_ms> requested_run_ts(const model::param_map& params) {
  const auto* param = params.find("RUN_TS");
  const auto* time = param && param->literal ? param->literal->as<std::int64_t>() : nullptr;
  return time && *time > 0 && *time < cron::end_of_time_s * 1000 ? std::optional{*time}
                                                                 : std::nullopt;
}

bool has_requested_date(const model::param_map& params) {
  return params.contains("RUN_TS") || params.contains("RUN_DATE")
         || params.contains("TARGET_RUN_DATE");
}

bool uses_start_on(const model::workflow& definition) {
  return definition.signal_triggers
         && std::ranges::any_of(*definition.signal_triggers,
                                [](const auto& trigger) { return trigger.key_params.has_value(); });
}

bool has_past_step(const model::workflow& definition) {
  return std::ranges::any_of(definition.steps,
                             [](const model::step& step) { return step.depends_on_past == true; });
}

} // namespace tutti::engine
