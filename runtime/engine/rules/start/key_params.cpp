#include "runtime/engine/rules/start/key_params.hpp"

#include "runtime/access/run_params.hpp"
#include "runtime/cron/wall_time.hpp"
#include "runtime/engine/state/run_date.hpp"
#include "runtime/model/access/param_origin.hpp"
#include "runtime/model/signals/input_mapping.hpp"
#include "runtime/model/signals/signal_keys.hpp"
#include "runtime/model/signals/windows.hpp"
#include "runtime/params/interpolate.hpp"
#include "runtime/params/spelling.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

// Connects the key of a `start_on` trigger with the params of a run. The key values of a match
// become run params, with their origin and with `$` escaped, so an event cannot inject a reference.
//
// A date can be given as a key param, such as `day`, or as `RUN_TS`. `align_run_date` derives the
// missing one, in the format of the param's default. An event, a backfill and a manual start for
// one date then have the same params and the same key. The warnings cover a key without a value,
// and an event value that the run ignores.
namespace tutti::engine {

namespace {

constexpr std::int64_t key_day_s = 86'400;

model::param key_param(const model::signal_value& value) {
  const auto* text = std::get_if<std::string>(&value.v);
  auto param = model::make_param(text ? model::value{params::escape_dollars(*text)}
                                      : model::value{std::get<std::int64_t>(value.v)});
  param.origin = value.origin | model::origin::supplied;
  return param;
}

cron::zone zone_or_utc(const std::string& name) {
  const auto zone = cron::find_zone(name);
  return zone ? *zone : cron::zone{};
}

time_ms start_of_date(std::int64_t day, const cron::zone& zone) {
  const auto midnight = day * key_day_s;
  return std::max(midnight, cron::find_wall_time(zone, midnight, 0).epoch_s()) * 1000;
}

/// The time zone of a start whose params are not evaluated yet.
cron::zone zone_of_start(const run_spec& spec, const model::workflow& definition) {
  constexpr std::string_view name = "WORKFLOW_CRON_TIMEZONE";
  const auto* param = spec.run_params.find(name);
  const auto own = literal_key(param || !definition.params ? param : definition.params->find(name));
  return zone_or_utc(own.empty() ? default_timezone_of(spec, definition) : own);
}

std::int64_t day_of_time(const cron::zone& zone, time_ms time) {
  const auto epoch_s = std::clamp<std::int64_t>(time / 1000, -key_day_s, cron::end_of_time_s);
  return cron::wall_time_at(zone, epoch_s).local_s / key_day_s;
}

/// Gives the start the date of the run that has sent its events. A workflow without a schedule has
/// no time zone of its own, and takes that too. The date is inherited like that of a child and is
/// not requested, so it does not become part of the start's key.
void take_date_from_producer(run_spec& spec, const model::workflow& definition) {
  // In Airflow, a run that assets have triggered has the time at which it starts.
  const auto is_dag = definition.params && definition.params->contains("airflow_dag");
  if (!spec.signals || !spec.signals->date || spec.signals->date->day == 0 || is_dag)
    return;
  const auto& date = *spec.signals->date;
  // The rerun of a key repeats the inherited time as a param, and needs the zone again.
  if (const auto* requested = spec.run_params.find("RUN_TS");
      requested && literal_key(requested) != std::to_string(date.run_ts))
    return;
  if (!definition.time_triggers || definition.time_triggers->empty())
    spec.first_timezone = date.timezone;
  const auto zone = zone_of_start(spec, definition);
  spec.run_ts = day_of_time(zone, date.run_ts) == date.day ? date.run_ts
                                                           : start_of_date(date.day, zone);
}

/// The day of `2026-01-05T00:00:00`, with any offset. Databases and data frames write days so.
std::optional<std::int64_t> day_of_midnight(std::string_view value) {
  constexpr std::size_t date_length = 10;
  return value.find("T00:00:00") == date_length ? model::leading_day(value) : std::nullopt;
}

/// Moves the run to the date of a key param that the start has set.
void take_date_from_key(run_spec& spec, const model::workflow& definition, const std::string& key) {
  auto& param = *spec.run_params.find(key);
  const auto supplied = literal_key(&param);
  const auto midnight = model::is_built_in_date_key(key) ? std::nullopt : day_of_midnight(supplied);
  const auto day = midnight ? midnight : model::day_of_key(supplied);
  if (!day)
    return;
  // A built-in date is derived from RUN_TS, so it need not be passed as well. Any other key that an
  // event has set is rewritten in the format of the param's default.
  if (model::is_built_in_date_key(key)) {
    if (!spec.run_params.contains("RUN_TS"))
      spec.run_params.erase(key);
  } else if (!midnight && (spec.initiator.type == model::initiator_type::signal || spec.signals)) {
    param.type = model::param_type::text;
    param.literal
      = format_date_key(*day, definition.params ? definition.params->find(key) : nullptr, supplied);
  }
  if (!spec.run_params.contains("RUN_TS"))
    spec.run_params.set("RUN_TS",
                        model::make_param(model::value{run_ts_of_key_day(*day, definition)}));
}

/// Sets a key param to the period of the run's date. An undeclared param is always set. A declared
/// one is set only if the start has a date and the default is fixed, since a default such as
/// `$TARGET_RUN_DATE` follows the date by itself.
void take_key_from_date(run_spec& spec, const model::workflow& definition, const std::string& key,
                        model::period_unit period, time_ms now) {
  const auto* declared = definition.params ? definition.params->find(key) : nullptr;
  const auto* run_ts = spec.run_params.find("RUN_TS");
  const auto* time = run_ts && run_ts->literal ? run_ts->literal->as<std::int64_t>() : nullptr;
  if (!time && spec.run_ts != 0)
    time = &spec.run_ts;
  const auto has_fixed_default = declared && declared->literal
                                 && declared->mode < model::param_mode::immutable
                                 && literal_key(declared).find('$') == std::string::npos;
  auto date = model::day_of_key(literal_key(spec.run_params.find("TARGET_RUN_DATE")));
  if (!date)
    date = model::day_of_key(literal_key(spec.run_params.find("RUN_DATE")));
  if (declared && !((time || date) && has_fixed_default))
    return;
  // Days since 1970; the end of the year 2199.
  constexpr std::int64_t last_day = 84'000;
  const auto day = date && !time ? *date
                                 : day_of_time(zone_of_start(spec, definition), time ? *time : now);
  if (day >= 0 && day <= last_day)
    spec.run_params.set(key, model::make_param(period == model::period_unit::day
                                                 ? format_date_key(day, declared, {})
                                                 : model::value{model::window_key(period, day)}));
}

bool is_key_of_signal(const model::workflow& definition, const std::string& signal,
                      const std::string& name) {
  return definition.signal_triggers
         && std::ranges::any_of(*definition.signal_triggers, [&](const auto& trigger) {
              const auto* entry = trigger.key_params ? trigger.definitions->find(signal) : nullptr;
              return entry && entry->join_keys && std::ranges::count(*entry->join_keys, name) > 0;
            });
}

/// Whether the param's default differs from the event's value. An expression may read the event, so
/// only a literal counts.
bool has_other_default(const model::param* declared, const model::signal_value& value) {
  const auto sent = key_param(value);
  return declared && declared->literal && !declared->expression
         && literal_key(declared) != literal_key(&sent);
}

/// Whether the run has the event's value anyway, as with the default `$TARGET_RUN_DATE` for `day`.
bool has_value_of_event(const model::param* evaluated, const model::signal_value& value) {
  return evaluated && evaluated->evaluated_result
         && model::key_text(model::signal_value{params::spelled_text(*evaluated)})
              == model::key_text(value);
}

} // namespace

std::string literal_key(const model::param* param) {
  if (!param || !param->literal)
    return {};
  if (const auto* number = param->literal->as<std::int64_t>())
    return std::to_string(*number);
  const auto* text = param->literal->as<std::string>();
  return text ? *text : std::string{};
}

model::value format_date_key(std::int64_t day, const model::param* declared,
                             const std::string& supplied) {
  const auto by_default = literal_key(declared);
  const auto has_format = model::day_of_key(by_default)
                          || by_default.find('$') != std::string::npos;
  const auto& example = has_format ? by_default : supplied;
  const auto is_iso = example.find('-') != std::string::npos
                      || example.find("_ISO") != std::string::npos;
  const auto is_number = declared && declared->type == model::param_type::integer;
  return model::value{is_iso && !is_number ? model::iso_date_of(day) : model::compact_date_of(day)};
}

model::param_map key_params_of(const model::signal_trigger& trigger, const trigger_match& match,
                               const std::vector<std::string>& key) {
  model::param_map values;
  for (const auto& [signal, event] : match) {
    const model::input_mapping mapping{trigger, *trigger.definitions->find(signal)};
    // Each key is taken from the first signal that has it. The key of a window is its period, not
    // the date of the event.
    for (auto i = values.size(); i < mapping.params().size(); ++i) {
      auto value = *event.second.find(mapping.params()[i]);
      if (mapping.params()[i] == mapping.window_param())
        value.v = key.at(i);
      values.append(trigger.key_params->at(i), key_param(value));
    }
  }
  return values;
}

void restrict_announced_params(run_spec& spec, const model::workflow& definition) {
  const auto& lists = spec.properties.param_access;
  if (spec.initiator.type != model::initiator_type::signal || !lists || !lists->allowed_params)
    return;
  for (auto& [name, param] : spec.run_params)
    if ((param.origin & model::origin::announced) != 0) {
      model::param_map marked{{name, param}};
      access::mark_restricted(definition, *lists, marked);
      param.origin |= marked.begin()->second.origin;
    }
}

ordered_map<model::period_unit> long_window_keys(const model::workflow& definition) {
  ordered_map<model::period_unit> keys;
  if (!definition.signal_triggers)
    return keys;
  for (const auto& trigger : *definition.signal_triggers) {
    if (!trigger.key_params)
      continue;
    for (const auto& [signal, entry] : *trigger.definitions)
      if (const model::input_mapping mapping{trigger, entry};
          mapping.key_unit() > model::period_unit::day)
        keys.set(trigger.key_params->at(mapping.time_key().value_or(0)), mapping.key_unit());
  }
  return keys;
}

std::optional<std::string> unset_keys_warning(const model::workflow& definition,
                                              const model::param_map& run_params) {
  if (!definition.signal_triggers)
    return std::nullopt;
  const auto windows = long_window_keys(definition);
  std::optional<std::string> warning;
  for (const auto& trigger : *definition.signal_triggers) {
    const auto* date_key = model::date_key_of(trigger);
    auto unset = trigger.key_params.value_or(std::vector<std::string>{});
    std::erase_if(unset, [&](const std::string& name) {
      return (date_key && name == *date_key) || windows.contains(name) || run_params.contains(name)
             || (definition.params && definition.params->contains(name));
    });
    if (unset.empty())
      return std::nullopt;
    warning = fmt::format("no value for [{}], which start_on takes from an event; set it with -p "
                          "{}=VALUE, or declare a default",
                          fmt::join(unset, ", "), unset.front());
  }
  return warning;
}

std::optional<std::string> ignored_event_params_warning(const model::workflow& definition,
                                                        const run_spec& spec) {
  if (!spec.signals || spec.is_child || !definition.params)
    return std::nullopt;
  std::set<std::string> names;
  for (const auto& [signal, values] : spec.signals->by_name)
    for (const auto& [name, value] : values)
      if (!spec.run_params.contains(name) && !spec.signals->params.contains(name)
          && has_other_default(definition.params->find(name), value)
          && !has_value_of_event(spec.params.find(name), value)
          && !is_key_of_signal(definition, signal, name))
        names.insert(name);
  if (names.empty())
    return std::nullopt;
  return fmt::format(
    "The run would use the default of [{0}], not the value in its event: only keys become "
    "parameters. "
    "For one run per value, add {1}: ${1} to start_on. Otherwise remove or rename the parameter, "
    "and read the event with tutti.events() or params.getFromSignal().",
    fmt::join(names, ", "), *names.begin());
}

time_ms run_ts_of_key_day(std::int64_t day, const model::workflow& definition) {
  return start_of_date(day, zone_or_utc(first_timezone_of(definition)));
}

void align_run_date(run_spec& spec, const model::workflow& definition, time_ms now) {
  if (spec.is_child || !definition.signal_triggers)
    return;
  std::vector<std::string> keys;
  for (const auto& trigger : *definition.signal_triggers)
    if (const auto* key = model::date_key_of(trigger))
      keys.push_back(*key);
  for (const auto& key : keys)
    if (spec.run_params.contains(key))
      take_date_from_key(spec, definition, key);
  if (keys.empty() || !spec.run_params.contains("RUN_TS"))
    take_date_from_producer(spec, definition);
  for (const auto& key : keys)
    if (!spec.run_params.contains(key) && !model::is_built_in_date_key(key))
      take_key_from_date(spec, definition, key, model::period_unit::day, now);
  for (const auto& [key, period] : long_window_keys(definition))
    if (!spec.run_params.contains(key))
      take_key_from_date(spec, definition, key, period, now);
}

} // namespace tutti::engine
