#include "runtime/views/partitions/producer_keys.hpp"

#include "runtime/engine/messages/run_spec.hpp"
#include "runtime/engine/rules/start/key_params.hpp"
#include "runtime/model/signals/signal_keys.hpp"

#include <algorithm>

// Finds the key of a producing workflow that should announce a partition, so that a partition
// without an event can be shown as running, failed or missing, and can be rerun.
//
// The definition only maps a run to its events, and this needs the inverse. There are two ways. If
// an announced param plainly refers to a param of the workflow, as in `day: $day`, the key is built
// from the partition's values. Otherwise `announce` is evaluated for each unfinished key near the
// partition's date, and the results are compared.
//
// A *key* names the work of a run, such as `2026-01-05, region=eu`. `add_referenced` is the first
// way, and `add_dated` the second.
namespace tutti::engine::views::survey {

namespace {

constexpr std::string_view run_date_reference = "RUN_DATE";
constexpr std::size_t keys_per_day_max = 2000;

/// `day` for `$day`, `${day}` and the expression `day`; empty for anything else.
std::string plain_reference(const model::param* param) {
  const auto* literal = param && param->literal ? param->literal->as<std::string>() : nullptr;
  auto name = param ? param->expression.value_or("") : std::string{};
  if (literal && literal->starts_with('$'))
    name = literal->starts_with("${") && literal->ends_with('}')
             ? literal->substr(2, literal->size() - 3)
             : literal->substr(1);
  return name.find_first_of("${}()'\"+ -/.") == std::string::npos ? name : std::string{};
}

/// Returns `RUN_DATE` if the workflow's param `name` stands for the date of the run, else `name`.
std::string resolved_reference(const model::workflow& definition, const std::string& name) {
  const auto* declared = definition.params ? definition.params->find(name) : nullptr;
  const auto is_date_key = [&](const model::signal_trigger& trigger) {
    const auto* key = model::date_key_of(trigger);
    return key && *key == name;
  };
  const auto is_date = model::is_built_in_date_key(name)
                       || (definition.signal_triggers
                           && std::ranges::any_of(*definition.signal_triggers, is_date_key))
                       || model::is_built_in_date_key(plain_reference(declared));
  return is_date ? std::string{run_date_reference} : name;
}

/// The param of the workflow that an output refers to, also through a param of its step.
std::string workflow_reference(const model::step& step, const model::param& output) {
  auto name = plain_reference(&output);
  const auto* own = step.params ? step.params->find(name) : nullptr;
  return own ? plain_reference(own) : name;
}

/// Whether the default of the workflow's param `name` has the `key_text` `key`.
bool has_default_key(const model::workflow& definition, const std::string& name,
                     const std::string& key) {
  const auto* declared = definition.params ? definition.params->find(name) : nullptr;
  if (!declared || !declared->literal)
    return false;
  const auto* string = declared->literal->as<std::string>();
  const auto* number = declared->literal->as<std::int64_t>();
  return (string && model::key_text({*string}) == key)
         || (number && std::to_string(*number) == key);
}

/// The params that the key would announce through the plain references of `output`.
partition_params announced_params(const ordered_map<std::string>& output,
                                  const key_record& record) {
  partition_params params;
  for (const auto& [param, name] : output) {
    if (const auto* value = record.key.values.find(name))
      params.append(param, *value);
    else if (name == run_date_reference && record.key.is_dated())
      params.append(param, partition_of(record.key, record.day));
  }
  return params;
}

/// The params of a predicted event that name its partition: those in `required`, and those that
/// come from the key if a trigger has made it. Nothing if the event contradicts `required`.
std::optional<partition_params> predicted_partition(const model::signal_values& event,
                                                    const key_record& record,
                                                    const partition_params& required) {
  partition_params params;
  for (const auto& [name, predicted] : event) {
    const auto value = model::key_text(predicted);
    const auto* own = required.find(name);
    if (own && *own != value)
      return std::nullopt;
    if (own
        || ((record.is_scheduled || record.has_offers())
            && comes_from_key(record.key, name, value)))
      params.append(name, value);
  }
  return params;
}

/// Adds a key, but keeps only one for each partition of a workflow. A busy key is preferred, and
/// then one that has had a run or a pending start.
void add_unannounced(std::vector<producer_keys::unannounced>& found,
                     producer_keys::unannounced key) {
  const auto rank = [](const auto& one) {
    return std::pair{one.record.is_busy(),
                     !one.is_missing && (one.record.last || one.record.pending)};
  };
  const auto same = std::ranges::find_if(found, [&](const auto& other) {
    return other.workflow_id == key.workflow_id
           && (other.record.key == key.record.key || other.params == key.params);
  });
  if (same == found.end()) {
    found.push_back(std::move(key));
  } else if (same->record.key == key.record.key || rank(key) > rank(*same)) {
    same->record = std::move(key.record);
    same->is_missing = key.is_missing;
  }
}

} // namespace

producer_keys::producer::producer(const producer_keys& owner, workflow_state stored,
                                  model::workflow workflow)
  : state(std::move(stored)),
    definition(std::move(workflow)),
    rule(definition),
    announcements(owner.read_,
                  {.now = owner.now_,
                   .make_uuid = {},
                   .options = owner.read_.from.options,
                   .language = owner.read_.from.language},
                  state.workflow_id, owner.signal_, owner.events_.scheme(owner.signal_)),
    unfinished(owner.read_, owner.events_,
               {.rows = owner.read_.from.of(workflow_entity(state.workflow_id)),
                .workflow = state,
                .definition = definition,
                .now = owner.now_}) {}

producer_keys::producer_keys(reader& read, event_finder& events, const std::string& signal,
                             const std::vector<std::string>& workflow_ids, time_ms now)
  : read_(read),
    events_(events),
    signal_(signal),
    now_(now) {
  for (const auto& id : workflow_ids) {
    const auto state = read.workflow(id);
    auto definition = state ? read.definition(*state) : std::nullopt;
    if (!definition)
      continue;
    auto& added = producers_.emplace_back(*this, *state, std::move(*definition));
    const auto& workflow = added.definition;
    add_outputs(added, workflow.steps, signal);
    for (const auto& trigger :
         workflow.signal_triggers.value_or(std::vector<model::signal_trigger>{}))
      for (const auto& name : trigger.key_params.value_or(std::vector<std::string>{}))
        added.key_params.insert(resolved_reference(workflow, name));
    if (workflow.time_triggers)
      for (const auto& trigger : cron::triggers_of(*workflow.time_triggers))
        if (auto times = cron::make_schedule(trigger, id, 0);
            times && (trigger.kind != cron::trigger_kind::interval || trigger.start_ms))
          schedules_.push_back(std::move(*times));
  }
}

// NOLINTNEXTLINE(misc-no-recursion): the depth of a definition is limited
void producer_keys::add_outputs(producer& to, const std::vector<model::step>& steps,
                                const std::string& signal) {
  for (const auto& step : steps) {
    if (step.steps)
      add_outputs(to, *step.steps, signal);
    if (!step.signal_outputs)
      continue;
    for (const auto& output : *step.signal_outputs) {
      if (output.name != signal || !output.params)
        continue;
      auto& added = to.outputs.emplace_back();
      for (const auto& [name, param] : *output.params)
        if (const auto reference = workflow_reference(step, param); !reference.empty())
          added.append(name, resolved_reference(to.definition, reference));
    }
  }
}

/// The records that may announce `params` through `output`. If the params give all the key params,
/// that is the one record of this key. Otherwise it is the day's records without a success.
std::vector<key_record> producer_keys::candidates(producer& from, const references& output,
                                                  const partition_params& params) {
  const auto& id = from.definition.id;
  run_spec start;
  std::optional<model::day_window> days;
  for (const auto& [param, value] : params) {
    if (const auto* name = output.find(param))
      start.run_params.set(*name, model::make_param(model::value{value}));
    days = days ? days : days_of_value(value);
  }
  const auto is_known = [&](const std::string& name) { return start.run_params.contains(name); };
  if (start.run_params.empty() || !events_.spend())
    return {};
  if (std::ranges::all_of(from.key_params, is_known)) {
    align_run_date(start, from.definition,
                   days ? run_ts_of_key_day(days->first, from.definition) : 0);
    const auto key = from.rule.key_of(start, false, 0);
    auto record = key ? read_.row<key_record>(workflow_entity(id),
                                              rows::of_key(id, key_row::record, key->key.id()))
                      : std::nullopt;
    return record ? std::vector{std::move(*record)} : std::vector<key_record>{};
  }
  if (!days)
    return {};
  if (std::exchange(from.cached_day, days->first) != days->first) {
    const auto prefix = rows::key_prefix(id, key_row::record);
    std::size_t count = 0;
    from.cached_records.clear();
    read_.take(scan_rows<key_record>(read_.from.of(workflow_entity(id)),
                                     prefix + first_key_id(days->first * 86'400'000),
                                     prefix + first_key_id((days->first + 1) * 86'400'000),
                                     [&](std::string_view, key_record&& record) {
                                       if (!record.success)
                                         from.cached_records.push_back(std::move(record));
                                       return ++count < keys_per_day_max && events_.spend();
                                     }));
  }
  return from.cached_records;
}

std::vector<producer_keys::unannounced> producer_keys::find(const partition_params& params,
                                                            bool has_event) {
  std::vector<unannounced> found;
  for (auto& from : producers_) {
    add_referenced(from, params, found);
    // If the partition has an event, only a schedule with its own params can still owe a part of
    // it.
    const auto& triggers = from.definition.time_triggers;
    const auto has_params = [](const auto& trigger) { return trigger.params.has_value(); };
    if (!has_event || (triggers && std::ranges::any_of(*triggers, has_params)))
      add_dated(from, params, found);
  }
  return found;
}

/// Predicts the events of a key, by evaluating `announce` for the run that a backfill would start.
std::vector<model::signal_values> producer_keys::evaluate(const producer& from,
                                                          const unfinished_key& key) {
  const auto& id = from.state.workflow_id;
  const auto& record = key.record;
  if ((!key.time && record.run_ts == 0) || !events_.spend())
    return {};
  start_run request;
  if (auto kept = record.has_request
                    ? read_.row<key_request>(workflow_entity(id),
                                             rows::of_key(id, key_row::request, record.key.id()))
                    : std::nullopt) {
    request.request.run_params = std::move(kept->run_params);
    request.signals = std::move(kept->signals);
  }
  backfill_time time{.run_ts = record.run_ts, .timezone = record.timezone};
  if (key.time && record.run_ts == 0)
    time = *key.time;
  time.time_trigger = key.time ? key.time->time_trigger : 0;
  return from.announcements.evaluate(backfill_run_request(std::move(request), time));
}

/// Predicts the events of a day's unfinished keys, and indexes them by each of their values.
void producer_keys::load_day(producer& from, std::int64_t day) {
  if (!from.loaded_days.insert(day).second)
    return;
  for (const auto& [id, key] : from.unfinished.of_day(day)) {
    const auto [known, is_new] = from.loaded.try_emplace(id, key);
    // A key can be listed under two days. The day whose schedule expects it has its true state.
    if (!is_new && key.time)
      known->second = key;
    if (is_new)
      for (const auto& event : evaluate(from, key))
        for (const auto& param : event)
          from.by_period.emplace(model::key_text(param.second), std::pair{&known->second, event});
  }
}

void producer_keys::add_dated(producer& from, const partition_params& params,
                              std::vector<unannounced>& found) {
  const auto period = std::ranges::find_if(params, [](const auto& param) {
    return days_of_value(param.second).has_value();
  });
  if (period == params.end())
    return;
  for (const auto day : from.announcements.days_near(period->first, period->second))
    load_day(from, day);
  for (auto [at, end] = from.by_period.equal_range(period->second); at != end; ++at) {
    const auto& [key, event] = at->second;
    if (auto own = predicted_partition(event, key->record, params);
        own && own->contains(period->first))
      add_unannounced(found, {.workflow_id = from.state.workflow_id,
                              .record = key->record,
                              .params = std::move(*own),
                              .is_missing = key->is_missing});
  }
}

void producer_keys::add_referenced(producer& from, const partition_params& params,
                                   std::vector<unannounced>& found) {
  for (const auto& output : from.outputs)
    for (auto& record : candidates(from, output, params)) {
      auto announced = announced_params(output, record);
      const auto agrees = [&](const auto& required) {
        // A key omits the params that have their default.
        if (const auto* name = output.find(required.first);
            name && !announced.contains(required.first))
          return has_default_key(from.definition, *name, required.second);
        const auto* value = announced.find(required.first);
        return value && *value == required.second;
      };
      if (!record.success && std::ranges::all_of(params, agrees))
        found.push_back({.workflow_id = from.definition.id,
                         .record = std::move(record),
                         .params = std::move(announced)});
    }
}

bool producer_keys::subdivide(const model::partition_scheme& scheme) const {
  for (const auto& from : producers_)
    for (const auto& output : from.outputs)
      for (const auto& [param, name] : output)
        if (from.key_params.contains(name)
            && std::ranges::count(scheme.dimensions, param, &model::partition_dimension::param)
                 == 0)
          return true;
  return false;
}

void producer_keys::add_values(const std::string& param, const key_range& range, std::size_t count,
                               std::set<std::string>& values) {
  const auto add = [&](const std::string& value) {
    if (range.contains(value))
      values.insert(value);
  };
  for (const auto& from : producers_)
    for (const auto& record : read_key_records(read_, from.definition.id, range, {}, count, true))
      if (!record.success)
        std::ranges::for_each(values_of(from, record, param), add);
}

/// The values of `param` that a key would announce: by evaluation if that gives a date, else by
/// plain references.
std::vector<std::string> producer_keys::values_of(const producer& from, const key_record& record,
                                                  const std::string& param) {
  std::vector<std::string> values;
  if (record.key.is_dated())
    for (const auto& event : evaluate(from, {.record = record}))
      if (const auto* value = event.find(param); value && days_of_value(model::key_text(*value)))
        values.push_back(model::key_text(*value));
  if (values.empty())
    for (const auto& output : from.outputs)
      if (const auto announced = announced_params(output, record); announced.contains(param))
        values.push_back(*announced.find(param));
  return values;
}

} // namespace tutti::engine::views::survey
