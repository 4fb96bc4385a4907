#include "runtime/views/catalog/run_end_signals.hpp"

#include "runtime/engine/definition/uses.hpp"
#include "runtime/engine/entities/signal/retention.hpp"
#include "runtime/engine/entities/signal/rows.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/signals/run_end_names.hpp"
#include "runtime/views/summary/logical_time.hpp"
#include "runtime/views/uses/dependents.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace tutti::engine::views {

namespace {

bool has_run_end_prefix(const std::string& signal) {
  return model::plain_name(signal).starts_with(model::run_end_signal_prefix);
}

bool has_any_event(survey::reader& read, const std::string& signal) {
  const auto state = read.row<signal_state>(signal_entity(signal), rows::signal(signal));
  return state && state->latest > 0;
}

/// Whether users announce the events of a signal that only has such a name.
bool is_users_signal(survey::reader& read, const std::string& signal) {
  return has_any_event(read, signal)
         && !read.row<std::int64_t>(signal_entity(signal), reported_signal_key(signal));
}

std::string first_id_text(const std::string& signal, const model::run_end_signal& announced) {
  return fmt::format("no run announces [{}], because a renamed workflow keeps its first ID in its "
                     "signals; write {}",
                     model::plain_name(signal), model::plain_name(announced.name()));
}

/// Names a visible workflow that follows the new ID of a renamed one, and so gets no events.
void add_followers_of_new_id(std::vector<std::string>& warnings, const shard_reader& from,
                             const model::workflow& definition) {
  const auto is_affected = [](const dependent& user) { return user.is_visible && user.is_active; };
  for (const auto is_failure : {false, true}) {
    const auto signal = model::run_end_signal{*definition.renamed_to, is_failure}.name();
    const auto followers = dependents_reader{from}.page(
      {.name = signal, .first = 1, .side = use_side::consumers, .index_only = true}, is_affected);
    if (followers && !followers->dependents.empty())
      warnings.push_back(fmt::format("workflow [{}] will get no events: {}",
                                     model::plain_name(followers->dependents.front().workflow_id),
                                     first_id_text(signal, {definition.id, is_failure})));
  }
}

/// Empty if the name stands for a workflow that exists.
std::string unknown_workflow_text(survey::reader& read, const std::string& signal) {
  const auto parsed = model::parse_run_end_signal(signal);
  if (!parsed)
    return fmt::format("no run announces [{}]; write workflow:ID for a success, or "
                       "workflow:ID/failed for a failure",
                       model::plain_name(signal));
  if (read.entry(parsed->workflow_id) || read.failed())
    return {};
  const auto& id = parsed->workflow_id;
  if (const auto alias = read.row<workflow_state>(workflow_entity(id), rows::workflow(id));
      alias && !alias->alias_of.empty() && read.entry(std::string{alias->alias_of}))
    return first_id_text(signal, {std::string{alias->alias_of}, parsed->is_failure});
  return fmt::format("no run announces [{}], because there is no workflow [{}] that you can view",
                     model::plain_name(signal), model::plain_name(parsed->workflow_id));
}

/// The params that a step or the workflow's triggers expect in the events of the signal.
std::vector<std::string> expected_event_params(const model::workflow& definition, const use& used) {
  if (used.role != use_role::triggers)
    return used.arguments;
  std::vector<std::string> names;
  for (const auto& trigger : *definition.signal_triggers) {
    const auto* input = trigger.definitions ? trigger.definitions->find(used.name) : nullptr;
    if (input && input->join_keys)
      std::ranges::copy(*input->join_keys, std::back_inserter(names));
    if (input && input->match_params)
      for (const auto& condition : *input->match_params)
        names.push_back(condition.first);
  }
  return names;
}

std::string unknown_param_text(const model::workflow& definition, const use& used) {
  const auto expected = expected_event_params(definition, used);
  const auto unknown = std::ranges::find_if(expected, [](const std::string& name) {
    return name != model::run_end_day_param;
  });
  if (unknown == expected.end())
    return {};
  return fmt::format("the events of [{}] have only the param day, so none will match [{}]; "
                     "workflow:ID stands for a success, and workflow:ID/failed for a failure",
                     model::plain_name(used.name), *unknown);
}

/// Runs for different hours of a day have the same key, so the follower cannot tell them apart.
std::string dropped_hour_text(survey::reader& read, const model::workflow& definition,
                              const use& used) {
  const auto parsed = model::parse_run_end_signal(used.name);
  if (!parsed || used.role != use_role::triggers || !read.from.now
      || expected_event_params(definition, used).empty() || !read.entry(parsed->workflow_id))
    return {};
  const auto state = read_workflow(read.from, parsed->workflow_id);
  if (!state || !*state)
    return {};
  const auto version = read_version(read.from, parsed->workflow_id, (*state)->active_version);
  if (!version || !*version
      || !summaries::fires_more_than_daily((*version)->workflow, read.from.now()))
    return {};
  return fmt::format(
    "workflow [{0}] runs more than once a day, but the key day drops the hour: each of its runs "
    "repeats the whole day here. To follow each run, write {{\"{1}\": {{}}}}, which inherits its "
    "RUN_TS",
    model::plain_name(parsed->workflow_id), model::plain_name(used.name));
}

} // namespace

std::vector<std::string> followed_run_end_signals(survey::reader& read,
                                                  const std::string& workflow_id) {
  std::vector<std::string> signals;
  const auto& rows = read.from.of(workflow_entity(workflow_id));
  for (const auto is_failure : {false, true}) {
    auto name = model::run_end_signal{workflow_id, is_failure}.name();
    if (read.take(rows.get(run_end_signal_key(name))).value_or(std::nullopt))
      signals.push_back(std::move(name));
  }
  return signals;
}

std::string unannounced_run_end_text(const shard_reader& from, const std::string& signal) {
  if (!has_run_end_prefix(signal) || !from.shows_signal(signal))
    return {};
  survey::reader read{from};
  if (has_any_event(read, signal) || read.failed())
    return {};
  if (auto text = unknown_workflow_text(read, signal); !text.empty())
    return text;
  const auto parsed = model::parse_run_end_signal(signal);
  return fmt::format("[{}] has no event until a run of workflow [{}] {}", model::plain_name(signal),
                     model::plain_name(parsed->workflow_id),
                     parsed->is_failure ? "fails" : "succeeds");
}

std::vector<std::string>
run_end_signal_warnings(const shard_reader& from, const model::workflow& definition,
                        const std::function<bool(const std::string&)>& is_pushed_with_it) {
  constexpr int checked_max = 32;
  survey::reader read{from};
  std::vector<std::string> warnings;
  auto checked_count = 0;
  for (const auto& used : uses_of(definition)) {
    if (used.kind != use_kind::signal || used.role == use_role::announces
        || !has_run_end_prefix(used.name) || ++checked_count > checked_max
        || is_users_signal(read, used.name))
      continue;
    const auto parsed = model::parse_run_end_signal(used.name);
    const auto is_pushed = parsed
                           && (parsed->workflow_id == definition.id
                               || (is_pushed_with_it && is_pushed_with_it(parsed->workflow_id)));
    auto warning = is_pushed ? std::string{} : unknown_workflow_text(read, used.name);
    if (warning.empty())
      warning = unknown_param_text(definition, used);
    if (warning.empty())
      warning = dropped_hour_text(read, definition, used);
    if (!warning.empty() && std::ranges::count(warnings, warning) == 0)
      warnings.push_back(std::move(warning));
  }
  if (definition.renamed_to)
    add_followers_of_new_id(warnings, from, definition);
  return warnings;
}

} // namespace tutti::engine::views
