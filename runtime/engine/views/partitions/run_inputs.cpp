#include "runtime/engine/views/partitions/run_inputs.hpp"

#include "runtime/engine/run/earlier_runs.hpp"
#include "runtime/engine/run/run_date.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/signals/signal_keys.hpp"

#include <algorithm>

namespace tutti::engine::views::survey {

namespace {

std::optional<model::signal_value> evaluated_key(const run_spec& spec, const std::string& name) {
  const auto* param = spec.params.find(name);
  if (!param || !param->evaluated_result)
    return std::nullopt;
  if (const auto* text = param->evaluated_result->as<std::string>())
    return model::signal_value{*text};
  const auto* number = param->evaluated_result->as<std::int64_t>();
  return number ? std::optional{model::signal_value{*number}} : std::nullopt;
}

/// Runs do not always store the built-in dates.
std::optional<model::signal_value> key_of_run(const run_spec& spec, const std::string& name) {
  constexpr std::int64_t ms_per_day = 86'400'000;
  if (!model::is_built_in_date_key(name))
    return evaluated_key(spec, name);
  if (auto date = evaluated_key(spec, name.starts_with("TARGET") ? "TARGET_RUN_DATE" : "RUN_DATE"))
    return date;
  const auto time = spec.initiator.trigger_time.value_or(spec.run_ts != 0 ? spec.run_ts
                                                                          : spec.create_time);
  return model::signal_value{model::compact_date_of(time / ms_per_day)};
}

/// Also for a backfill or a manual start, which no event has triggered.
void add_start_on_inputs(const model::signal_trigger& trigger, const run_spec& spec,
                         time_ms read_time, std::vector<run_input>& inputs) {
  for (const auto& [signal, entry] : *trigger.definitions) {
    if (spec.signals && !spec.signals->by_name.contains(signal))
      continue;
    partition_ref partition{.signal = signal,
                            .conditions = entry.match_params.value_or(signal_conditions{})};
    const auto& names = *entry.join_keys;
    for (std::size_t i = 0; i < names.size(); ++i)
      if (auto value = key_of_run(spec, trigger.key_params->at(i)))
        partition.params.set(names[i], std::move(*value));
    if (partition.params.size() == names.size())
      inputs.push_back({.partition = std::move(partition), .read_time = read_time});
  }
}

/// Returns the run params that these inputs stand for.
std::set<std::string> add_trigger_inputs(const model::workflow& definition, const run_spec& spec,
                                         time_ms read_time, std::vector<run_input>& inputs) {
  std::set<std::string> covered{"WORKFLOW_CRON_TIMEZONE"};
  if (!definition.signal_triggers)
    return covered;
  for (const auto& trigger : *definition.signal_triggers) {
    if (!trigger.key_params || trigger.key_params->empty())
      continue;
    add_start_on_inputs(trigger, spec, read_time, inputs);
    covered.insert(trigger.key_params->begin(), trigger.key_params->end());
    if (model::date_key_of(trigger))
      covered.insert("RUN_TS");
  }
  if (inputs.empty() && spec.signals)
    for (const auto& [signal, params] : spec.signals->by_name)
      if (!params.empty())
        inputs.push_back(
          {.partition = {.signal = signal, .params = params}, .read_time = read_time});
  return covered;
}

/// Nothing unless the dependency names one partition.
std::optional<partition_ref> awaited_partition(const model::signal_dependency& dependency) {
  partition_ref partition{.signal = dependency.name};
  for (const auto& [name, condition] : dependency.match_params.value_or(signal_conditions{})) {
    if (condition.op == model::signal_operator::equal && condition.value)
      partition.params.set(name, *condition.value);
    else
      partition.conditions.set(name, condition);
  }
  return partition.params.empty() ? std::nullopt : std::optional{std::move(partition)};
}

std::string identity_of(const std::vector<run_input>& inputs, const model::param_map& run_params,
                        const std::set<std::string>& covered) {
  std::set<std::string> parts;
  for (const auto& input : inputs)
    for (const auto& [name, value] : input.partition.params)
      parts.insert(input.partition.signal + '\0' + name + '\0' + model::key_text(value));
  for (const auto& [name, param] : run_params)
    if (!covered.contains(name))
      parts.insert(name + '\0' + model::json_text(param.literal.value_or(model::value{})));
  std::string identity;
  for (const auto& part : parts)
    identity.append(part).append(2, '\0');
  return identity;
}

std::string key_of_inputs(const std::vector<run_input>& inputs) {
  for (const auto& input : inputs)
    for (const auto& param : input.partition.params)
      if (auto key = model::key_text(param.second); model::day_of_key(key))
        return key;
  return inputs.empty() ? "" : model::key_text(inputs.front().partition.params.begin()->second);
}

} // namespace

const model::workflow* input_reader::definition(const run_spec& spec) {
  const auto [entry, is_new] = versions_.try_emplace(spec.version_id);
  if (is_new)
    entry->second = read_.row<model::workflow_version>(
      workflow_entity(spec.workflow_id), rows::version(spec.workflow_id, spec.version_id));
  return entry->second ? &entry->second->workflow : nullptr;
}

/// Newest first: the latest runs up to `run`, and the first run.
std::vector<run_spec> input_reader::specs_up_to(const run_name& run) {
  constexpr std::size_t restarts_max = 10;
  std::vector<run_spec> specs;
  for (auto run_id = run.run_id; run_id > 0; --run_id) {
    if (specs.size() == restarts_max)
      run_id = 1;
    if (auto spec = read_.row<run_spec>(instance_entity(run.workflow_id, run.instance_id, run_id),
                                        rows::run_spec(run.workflow_id, run.instance_id, run_id)))
      specs.push_back(std::move(*spec));
  }
  return specs;
}

void input_reader::add_dependencies(const model::step& step, const std::vector<run_spec>& specs,
                                    std::vector<run_input>& inputs) {
  for (const auto& spec : specs) {
    const auto id = step_entity(spec.workflow_id, spec.instance_id, spec.run_id, step.id);
    const auto attempt = read_.take(load_latest_attempt(id, read_.from.of(id)));
    if (!attempt || !attempt->dependencies || !attempt->dependencies->dependencies)
      continue;
    const auto& times = attempt->state;
    const auto read_time = times.start_time.value_or(times.end_time.value_or(far_future_ms));
    for (const auto& dependency : *attempt->dependencies->dependencies)
      if (auto partition = awaited_partition(dependency))
        inputs.push_back({.partition = std::move(*partition), .read_time = read_time});
    return;
  }
}

run_inputs input_reader::of(const known_run& run) {
  run_inputs found;
  const auto specs = specs_up_to(run.name);
  const auto* workflow = specs.empty() || specs.back().is_child ? nullptr
                                                                : definition(specs.front());
  if (!workflow)
    return found;
  // A restart from the failed steps keeps what earlier runs have computed.
  const auto whole = std::find_if(specs.begin(), specs.end() - 1,
                                  [](const run_spec& spec) { return !spec.partial; });
  const auto reading_run
    = whole->run_id == run.name.run_id
        ? run
        : read_.run({run.name.workflow_id, run.name.instance_id, whole->run_id}).value_or(run);
  const auto covered = add_trigger_inputs(*workflow, specs.front(), reading_run.summary.start_time,
                                          found.inputs);
  for (const auto& step : workflow->steps)
    if (step.signal_dependencies)
      add_dependencies(step, specs, found.inputs);
  found.identity = identity_of(found.inputs, specs.back().run_params, covered);
  found.key = specs.back().run_params.contains("RUN_TS")
                ? model::compact_date_of(run_date_of(specs.back(), *workflow).day)
                : key_of_inputs(found.inputs);
  return found;
}

} // namespace tutti::engine::views::survey
