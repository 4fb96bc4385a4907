#include "runtime/engine/bookkeeping/keys/run_partition.hpp"

#include "runtime/base/text.hpp"
#include "runtime/cron/schedule.hpp"
#include "runtime/cron/wall_time.hpp"
#include "runtime/engine/state/run_date.hpp"
#include "runtime/model/access/param_origin.hpp"
#include "runtime/model/signals/signal_keys.hpp"
#include "runtime/model/signals/windows.hpp"
#include "runtime/params/coerce.hpp"
#include "runtime/params/interpolate.hpp"

#include <algorithm>
#include <cctype>
#include <set>

// Derives the partition that a run works on, such as `day=2026-01-05, region=eu`, for the tables
// that its steps write and check. The values come from the keys of `start_on`, then from a param
// with a usual name for a period, and last from the run's built-in date. Paths and URLs are left
// out, because they identify an input file and not a partition.
//
// A run often writes another day than its own. If a Copy step replaces the rows `where day = :day`,
// that bound value therefore overrides the run's day. Only equalities in a plain conjunction count,
// since `OR`, `NOT` or a subquery could select other rows.
//
// These guesses are frozen. They serve steps that do not state their partitions, and programs rely
// on their exact results. A write that they get wrong needs `partitions`, and not another guess.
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
  if (!text || text->starts_with('/') || text->find("://") != std::string::npos)
    return std::nullopt;
  return model::signal_value{*text, model::origin::passed_on(param->origin, value)};
}

bool is_period_value(const model::signal_value& value) {
  return model::first_day_of_value(model::key_text(value)).has_value();
}

/// The day of a built-in date, computed from RUN_TS if the run has not stored it.
model::signal_value built_in_day_of(const run_context& run, const std::string& key) {
  if (auto stored = key == "RUN_TS" ? std::nullopt : partition_value_of(run, key))
    return std::move(*stored);
  const auto date = run_date_of(run);
  const auto utc_day = std::clamp<std::int64_t>(date.run_ts / 1000, 0, cron::end_of_time_s)
                       / 86'400;
  return {model::iso_date_of(key.starts_with("RUN_DATE") ? utc_day : date.day)};
}

/// Whether the key comes from a param by which sources identify a file.
bool is_file_key(const model::signal_trigger& trigger, std::size_t position) {
  return std::ranges::any_of(*trigger.definitions, [&](const auto& input) {
    const auto& params = input.second.join_keys;
    const auto param = params && position < params->size() ? params->at(position) : "";
    return param == "path" || param == "key" || param == "file" || param == "etag";
  });
}

/// Splits an SQL condition into words and single other characters: `day = :day` gives `day`, `=`
/// and `:day`.
std::vector<std::string> condition_tokens(std::string_view condition) {
  std::vector<std::string> tokens;
  auto is_in_word = false;
  for (const auto c : condition) {
    const auto is_letter = c == '_' || std::isalnum(static_cast<unsigned char>(c)) != 0;
    if (is_letter && is_in_word)
      tokens.back() += c;
    else if (std::isspace(static_cast<unsigned char>(c)) == 0)
      tokens.emplace_back(1, c);
    is_in_word = is_letter || c == ':';
  }
  return tokens;
}

std::optional<model::value> evaluated_entry(const std::optional<model::value>& map,
                                            std::string_view name) {
  if (const auto* values = map ? map->as<model::value_map>() : nullptr;
      values && values->contains(name))
    return *values->find(name);
  if (const auto* strings = map ? map->as<model::string_map>() : nullptr;
      strings && strings->contains(name))
    return model::value{*strings->find(name)};
  return std::nullopt;
}

} // namespace

std::vector<std::string> partition_keys_of(const run_context& run) {
  std::vector<std::string> keys;
  if (run.loop)
    return run.properties().partition_keys.value_or(keys);
  if (const auto& triggers = run.workflow->workflow.signal_triggers)
    for (const auto& trigger : *triggers)
      for (std::size_t i = 0; trigger.key_params && i < trigger.key_params->size(); ++i)
        if (!is_file_key(trigger, i))
          keys.push_back(trigger.key_params->at(i));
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

model::param_map replaced_values_of(const model::param_map& step_params) {
  const auto* copy = step_params.find("copy");
  const auto where = copy ? evaluated_entry(copy->evaluated_result, "where") : std::nullopt;
  if (!where)
    return {};
  // With a final `and`, each equality has the form `COLUMN = :name and`.
  const auto tokens = condition_tokens(params::to_text(*where) + " and");
  model::param_map values;
  for (std::size_t i = 0; i + 1 < tokens.size(); ++i) {
    if (const auto word = lower(tokens[i]);
        word == "or" || word == "select" || (word == "not" && lower(tokens[i + 1]) != "null"))
      return {};
    // Skips anything else, including `<=`, `>=` and `!=`.
    if (i < 2 || !tokens[i].starts_with(':') || tokens[i - 1] != "="
        || tokens[i - 2].find_first_of("<>!") == 0 || lower(tokens[i + 1]) != "and")
      continue;
    const auto name = tokens[i].substr(1);
    auto text = "${" + name + "}";
    for (const auto* bindings : {"add_columns", "params"})
      if (const auto own = evaluated_entry(evaluated_entry(copy->evaluated_result, bindings), name))
        text = params::escape_dollars(params::to_text(*own));
    values.set("replaced_" + name, model::make_param(model::value{std::move(text)}));
  }
  return values;
}

void take_replaced_day(model::signal_values& partition, const model::value_map& replaced) {
  std::set<std::int64_t> days;
  for (const auto& [name, value] : replaced)
    if (const auto day = model::day_of_key(params::to_text(value)))
      days.insert(*day);
  if (days.size() != 1)
    return;
  const auto period
    = std::ranges::find_if(partition, [](const auto& key) { return is_period_value(key.second); });
  if (period == partition.end())
    partition.set("day", {model::iso_date_of(*days.begin())});
  else if (const auto day = model::day_of_key(model::key_text(period->second));
           day && !days.contains(*day))
    period->second.v = model::iso_date_of(*days.begin());
}

} // namespace tutti::engine
