#include "runtime/engine/keys/run_partition.hpp"

#include "runtime/cron/schedule.hpp"
#include "runtime/cron/wall_time.hpp"
#include "runtime/engine/start/key_defaults.hpp"
#include "runtime/model/access/param_origin.hpp"
#include "runtime/model/signals/signal_keys.hpp"
#include "runtime/model/signals/windows.hpp"

#include <algorithm>

namespace tutti::engine {

namespace {

std::optional<model::signal_value> partition_value_of(const run_context& run,
                                                      std::string_view name) {
  const auto* param = run.params().find(name);
  if (!param || !param->evaluated_result)
    return std::nullopt;
  const auto& value = *param->evaluated_result;
  if (const auto* number = value.as<std::int64_t>())
    return model::signal_value{*number};
  const auto* text = value.as<std::string>();
  if (!text || is_file_name(*text))
    return std::nullopt;
  return model::signal_value{*text, model::origin::passed_on(param->origin, value)};
}

bool is_period_value(const model::signal_value& value) {
  return model::first_day_of_value(model::key_text(value)).has_value();
}

/// Runs do not always store the built-in dates.
model::signal_value built_in_day_of(const run_context& run, const std::string& key) {
  if (auto stored = key == "RUN_TS" ? std::nullopt : partition_value_of(run, key))
    return std::move(*stored);
  const auto zone = cron::find_zone(key.starts_with("RUN_DATE") ? "" : run.first_timezone());
  const auto run_ts = partition_value_of(run, "RUN_TS");
  const auto* requested = run_ts ? std::get_if<std::int64_t>(&run_ts->v) : nullptr;
  const auto seconds = (requested ? *requested : run.run_ts()) / 1000;
  const auto time = cron::wall_time_at(zone ? *zone : cron::zone{},
                                       std::clamp<std::int64_t>(seconds, 0, cron::end_of_time_s));
  return {model::iso_date_of(time.local_s / 86'400)};
}

} // namespace

std::vector<std::string> partition_keys_of(const run_context& run) {
  std::vector<std::string> keys;
  if (run.loop)
    return run.properties().partition_keys.value_or(keys);
  if (const auto& triggers = run.workflow->workflow.signal_triggers)
    for (const auto& trigger : *triggers)
      if (trigger.key_params)
        keys.insert(keys.end(), trigger.key_params->begin(), trigger.key_params->end());
  for (const auto* name : {"TARGET_RUN_DATE", "RUN_DATE", "RUN_TS"})
    if (keys.empty() && run.spec.run_params.contains(name))
      keys.emplace_back(name);
  if (keys.empty() && run.schedule())
    keys.emplace_back("RUN_TS");
  return keys;
}

model::signal_values partition_of_run(const run_context& run) {
  model::signal_values partition;
  std::string built_in;
  for (const auto& key : partition_keys_of(run))
    if (key == "RUN_TS" || model::is_built_in_date_key(key))
      built_in = key;
    else if (auto value = partition_value_of(run, key))
      partition.set(key, std::move(*value));
  if (std::ranges::any_of(partition, [](const auto& key) { return is_period_value(key.second); }))
    return partition;
  for (const auto* name : {"hour", "day", "date", "ds", "dt", "week", "month"})
    if (auto value = partition_value_of(run, name); value && is_period_value(*value)) {
      partition.set(name, std::move(*value));
      return partition;
    }
  if (!built_in.empty())
    partition.set("day", built_in_day_of(run, built_in));
  return partition;
}

} // namespace tutti::engine
