#include "runtime/model/flow_control.hpp"

#include "runtime/model/durations.hpp"
#include "runtime/model/signals/input_mapping.hpp"
#include "runtime/model/signals/signal_keys.hpp"

#include <algorithm>
#include <cctype>
#include <map>

// The push checks of the settings that delay starts: `limits` of steps, `run_limit`,
// `quiet_period` and `hold_triggers`. Besides ranges and names, they reject a setting that would
// have no effect with the workflow's triggers, and two declarations of one limit that disagree.
namespace tutti::model {

namespace {

constexpr std::int64_t quiet_period_max_ms = 7LL * 86'400'000;

/// Returns 0 for a value that is no duration, or is not between one second and seven days.
std::int64_t quiet_period_ms(const parsable_long& value) {
  const auto* text = std::get_if<std::string>(&value.v);
  const auto ms = whole_duration_ms(text != nullptr ? *text : written(value)).value_or(0);
  return ms >= 1000 && ms <= quiet_period_max_ms ? ms : 0;
}

bool is_limit_name(std::string_view name) {
  return !name.empty() && name.size() <= 128 && std::ranges::all_of(name, [](unsigned char byte) {
    return std::isalnum(byte) != 0 || byte == '_' || byte == '-' || byte == '.';
  });
}

std::optional<std::string> step_limit_violation(const step_limit& limit) {
  if (!is_limit_name(limit.name))
    return "each limit needs a name of up to 128 letters, digits, '_', '-' and '.'; for one limit "
           "per value of a parameter, add key: PARAMETER";
  const auto subject = "the limit [" + limit.name + "] ";
  if (limit.key
      && (limit.key->size() > 1024
          || !std::ranges::all_of(limit_key_params(*limit.key), is_limit_name)))
    return subject
           + "needs names of parameters as its key, such as customer or [customer, region]; to use "
             "an output, define a parameter of the step";
  if (!limit.concurrency && !limit.per_minute)
    return subject + "needs concurrency, per_minute or both";
  for (const auto number : {limit.concurrency.value_or(1), limit.per_minute.value_or(1)})
    if (number < 1 || number > 1'000'000)
      return subject + "needs numbers from 1 to 1000000";
  return std::nullopt;
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the definition
void collect_step_limits(const std::vector<step>& steps, std::vector<step_limit>& all) {
  for (const auto& one : steps) {
    if (one.limits)
      all.insert(all.end(), one.limits->begin(), one.limits->end());
    if (one.steps)
      collect_step_limits(*one.steps, all);
  }
}

/// Whether the runs of the workflow have this param, by a default or from a signal trigger.
bool has_workflow_param(const workflow& definition, const std::string& name) {
  const auto binds_param = [&](const signal_trigger& trigger) {
    return std::ranges::count(bound_params_of(trigger), name) > 0;
  };
  return (definition.params && definition.params->contains(name))
         || (definition.signal_triggers
             && std::ranges::any_of(*definition.signal_triggers, binds_param));
}

} // namespace

std::int64_t quiet_period::duration_ms() const {
  return duration ? quiet_period_ms(*duration) : 0;
}

std::int64_t quiet_period::max_wait_ms() const {
  return max_wait ? quiet_period_ms(*max_wait) : std::min(10 * duration_ms(), quiet_period_max_ms);
}

std::vector<std::string> limit_key_params(std::string_view key) {
  std::vector<std::string> names(1);
  for (const auto byte : key)
    if (byte == ',')
      names.emplace_back();
    else
      names.back() += byte;
  return names;
}

std::optional<std::string> limits_violation(const step& definition) {
  if (!definition.limits)
    return std::nullopt;
  const auto& limits = *definition.limits;
  if (limits.size() > 8)
    return "a step may have at most 8 limits";
  for (const auto& limit : limits) {
    if (auto violation = step_limit_violation(limit))
      return violation;
    if (std::ranges::count(limits, limit.name, &step_limit::name) > 1)
      return "the limit [" + limit.name + "] is listed twice; rename one of them";
  }
  return std::nullopt;
}

std::optional<std::string> limits_conflict(const workflow& definition) {
  std::vector<step_limit> all;
  collect_step_limits(definition.steps, all);
  std::map<std::string, step_limit> first;
  for (auto& limit : all) {
    if (limit.key)
      // Steps may name different params as the key. Only whether there is a key must agree.
      limit.key->clear();
    if (first.try_emplace(limit.name, limit).first->second != limit)
      return "steps declare the limit [" + limit.name
             + "] differently; give them the same numbers and all or none a key, or use two names";
  }
  return std::nullopt;
}

std::optional<std::string> run_limit_violation(const workflow_create_request& request) {
  const auto& definition = request.workflow;
  const auto& limit = definition.run_limit;
  if (!limit)
    return std::nullopt;
  const auto names = limit_key_params(limit->key);
  if (limit->key.empty() || names.size() > 8)
    return "needs a key with 1 to 8 parameters of the workflow, such as key: customer";
  for (const auto& name : names)
    if (!has_workflow_param(definition, name))
      return "has the key [" + name
             + "], but the workflow does not declare that parameter; add it to params";
  if (const auto concurrency = limit->concurrency.value_or(1);
      concurrency < 1 || concurrency > 1'000'000)
    return "needs a concurrency from 1 to 1000000";
  if (const auto& properties = request.properties;
      properties && properties->run_strategy.value_or(run_strategy{}).rule != run_rule::parallel)
    return "needs run_strategy: parallel, because the other run strategies apply to all keys "
           "together";
  if (definition.hold_triggers.value_or(false))
    return "cannot be combined with hold_triggers, which holds a start before its key is known";
  if (std::ranges::any_of(definition.steps,
                          [](const step& one) { return one.depends_on_past == true; }))
    return "cannot be combined with depends_on_past, because a run could wait for an earlier one "
           "that needs its key";
  return std::nullopt;
}

std::optional<std::string> quiet_period_violation(const workflow& definition) {
  const auto& period = definition.quiet_period;
  if (!period)
    return std::nullopt;
  if (period->duration_ms() == 0)
    return "needs a duration from 1 second to 7 days, such as 5m";
  if (period->max_wait_ms() < period->duration_ms())
    return "needs a max_wait between its duration and 7 days";
  const auto& triggers = definition.signal_triggers;
  if (!triggers || triggers->empty()
      || (!batches_events(definition) && !std::ranges::all_of(*triggers, has_keys)))
    return "requires that each signal trigger merges its events; write start_on: {SIGNAL: {day: "
           "$day}} for one run per key, or start_on: {SIGNAL: all}, or set hold_triggers";
  return std::nullopt;
}

bool can_hold_events(const signal_trigger& trigger) {
  // `key_params` is present in every trigger that comes from `start_on`, and absent in those of
  // `signal_triggers`. It lists the params that form the key, such as `day`. `has_keys` is false if
  // that list is empty and the trigger does not wait for a whole table.
  return trigger.definitions && trigger.key_params && !has_keys(trigger) && !trigger.params
         && !trigger.condition && !trigger.dedup_expr;
}

bool batches_events(const workflow& definition) {
  return definition.hold_triggers.value_or(false) && definition.batch_events.value_or(true);
}

std::optional<std::string> hold_triggers_violation(const workflow& definition) {
  if (!definition.hold_triggers.value_or(false)) {
    if (definition.start_on_resume.has_value())
      return "must be true if start_on_resume is set";
    if (definition.batch_events.has_value())
      return "must be true if batch_events is set";
    return std::nullopt;
  }
  const auto triggers = definition.signal_triggers.value_or(std::vector<signal_trigger>{});
  const auto held = std::ranges::count_if(triggers, can_hold_events);
  // Each trigger must either hold its events, or merge them by key.
  if (held + std::ranges::count_if(triggers, has_keys) < std::ssize(triggers))
    return "does not apply to signal_triggers, which start one run for each match; use start_on";
  if (held == 0 && definition.start_on_resume.has_value())
    return "needs a start_on without keys if start_on_resume is set";
  if (held == 0 && definition.batch_events.has_value())
    return "needs a start_on without keys if batch_events is set";
  const auto is_scheduled = definition.time_triggers && !definition.time_triggers->empty();
  if (!batches_events(definition) && (!is_scheduled || definition.start_on_resume.has_value()))
    return "holds only times with batch_events: false, so it needs a schedule and no "
           "start_on_resume";
  if (held == 0 && !is_scheduled)
    return "needs a schedule, or a start_on without keys; the events of a key or of a whole "
           "table are always merged";
  return std::nullopt;
}

std::optional<std::string> drop_events_violation(const workflow& definition) {
  if (!definition.drop_events_while_paused.value_or(false))
    return std::nullopt;
  // A pause drops starts, so each start must stand for exactly one event.
  const auto starts_per_event = [&](const signal_trigger& trigger) {
    return can_hold_events(trigger)
           && (batches_events(definition) || trigger.definitions->size() == 1);
  };
  const auto triggers = definition.signal_triggers.value_or(std::vector<signal_trigger>{});
  if (triggers.empty() || !std::ranges::all_of(triggers, starts_per_event))
    return "needs a start_on without keys, and hold_triggers if an entry has several signals";
  return std::nullopt;
}

} // namespace tutti::model
