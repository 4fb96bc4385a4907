#include "runtime/engine/views/survey/failures.hpp"

#include "runtime/base/failure_reasons.hpp"
#include "runtime/engine/loop/digest.hpp"
#include "runtime/engine/state/step_failure.hpp"
#include "runtime/engine/views/iterations/iteration_rows.hpp"
#include "runtime/engine/views/survey/cause_key.hpp"
#include "runtime/engine/views/survey/same_work.hpp"

#include <algorithm>
#include <set>

/// Open failures across workflows, and their causes.
namespace tutti::engine::views::survey {

namespace {

/// One response reads the steps of this many runs, and stops after this many steps.
constexpr std::size_t failures_examined_max = 500;
constexpr std::size_t failure_steps_read_max = 20'000;
constexpr std::size_t cause_messages_max = 10;

bool is_open_failure(reader& read, const known_run& run) {
  const auto& summary = run.summary;
  if (!has_failed(summary.status) || summary.unblocked || summary.acknowledgement)
    return false;
  const auto state = read.workflow(run.name.workflow_id);
  if (!state || summary.clearings != state->clearings || read.was_restarted(run.name))
    return false;
  // In strict order, the failure blocks the queue until a person acts.
  return blocking_epoch(*state) != 0
         || !read.take(find_repair(read.from, run)).value_or(std::nullopt);
}

/// Whether Tutti's own message for the failure names something that workflows can share.
bool has_shared_cause(const step_state& attempt) {
  using namespace failure_reason;
  const auto reason = attempt.failure ? std::string_view{attempt.failure->reason} : "";
  return reason == connection_failed || reason == job_lost || reason == start_failed
         || reason == secret_unavailable || reason == isolation_unavailable
         || reason == invalid_command;
}

struct run_cause {
  std::string line{};
  /// The workflow or step to which the cause is limited; empty if the line says enough.
  std::string scope{};
};

struct failure_group {
  std::uint64_t hash = 0;
  std::vector<std::pair<std::string, std::int64_t>> messages{}; ///< with counts, the newest first
  std::set<std::string> workflows{};
  time_ms first_time = 0;
  time_ms last_time = 0;
  json::array runs{};
};

class failure_grouping {
public:
  failure_grouping(reader& read, const std::vector<known_run>& runs) : read_(read) {
    for (const auto& run : runs)
      failed_instances_.emplace(run.name.workflow_id, run.name.instance_id);
    for (const auto& run : runs)
      if (examined < failures_examined_max && steps_read_ < failure_steps_read_max)
        add(run);
    std::stable_sort(groups.begin(), groups.end(),
                     [](const auto& a, const auto& b) { return a.runs.size() > b.runs.size(); });
  }

  std::vector<failure_group> groups;
  std::size_t examined = 0;

private:
  /// Adds `failed_step` to the element, if a step has failed.
  run_cause cause_of(const known_run& run, json::object& element) {
    const auto steps = read_.take(iterations::read_steps(read_.from, run.name));
    steps_read_ += steps ? steps->size() : 0;
    const auto* step = steps ? iterations::telling_step(*steps) : nullptr;
    if (!step || !iterations::has_failed(step->attempt)) {
      if (run.summary.status == model::run_status::timed_out)
        return {.line = "The run timed out", .scope = run.name.workflow_id};
      const auto view = read_.take(read_run(read_.from, run.name));
      return {.line = view ? cause_line(failure_message(view->state.timeline)) : std::string{},
              .scope = run.name.workflow_id};
    }
    const auto leaf = read_.take(iterations::failed_leaf(read_.from, *step));
    const auto& shown = leaf && read_.from.shows_workflow(leaf->step.workflow_id) ? *leaf : *step;
    const auto& id = shown.step;
    auto reference = reasons::run_json({id.workflow_id, id.instance_id, id.run_id});
    reference["step_id"] = text(id.step_id);
    element["failed_step"] = std::move(reference);
    const auto own_line = job_error_line(shown.attempt);
    auto line = cause_line(own_line.empty() ? failure_with_cause(shown.attempt) : own_line);
    if (own_line.empty() ? has_shared_cause(shown.attempt) : !is_generic_error(line))
      return {.line = std::move(line)};
    const auto& workflow_id = is_inline(id.workflow_id) ? run.name.workflow_id : id.workflow_id;
    return {.line = std::move(line), .scope = workflow_id + "/" + id.step_id};
  }

  void add(const known_run& run) {
    ++examined;
    const auto& summary = run.summary;
    auto element = brief_json(run);
    if (failed_instances_.contains({summary.parent_workflow_id, summary.parent_instance_id}))
      element["restarts_with_parent"] = true;
    const auto cause = cause_of(run, element);
    const auto hash = cause_key(cause.scope, cause.line);
    auto group = std::find_if(groups.begin(), groups.end(),
                              [&](const failure_group& known) { return known.hash == hash; });
    if (group == groups.end())
      group = groups.insert(group, {.hash = hash, .last_time = summary.end_time});
    count_message(*group, cause.line.empty() ? "The run failed" : cause.line);
    group->first_time = summary.end_time;
    group->workflows.insert(run.name.workflow_id);
    group->runs.push_back(std::move(element));
  }

  static void count_message(failure_group& group, const std::string& message) {
    auto& known = group.messages;
    auto found = std::ranges::find(known, message, [](const auto& one) { return one.first; });
    if (found == known.end())
      found = known.emplace(found, message, 0);
    ++found->second;
  }

  reader& read_;
  std::set<std::pair<std::string, std::int64_t>> failed_instances_;
  std::size_t steps_read_ = 0;
};

json::array cause_messages_json(const failure_group& group) {
  json::array listed;
  for (const auto& [message, count] : group.messages)
    if (listed.size() < cause_messages_max)
      listed.push_back(json::object{{"message", text(message)}, {"count", count}});
  return listed;
}

} // namespace

open_failures find_open_failures(reader& read, const query& request) {
  open_failures found;
  std::set<std::string> workflows;
  const auto add = [&](std::optional<known_run> run) {
    if (!run || !read.is_watched(run->name.workflow_id, request.filter)
        || !is_open_failure(read, *run))
      return;
    workflows.insert(run->name.workflow_id);
    found.runs.push_back(std::move(*run));
  };
  merged_scan recent{read, true};
  merged_scan last_results{read};
  for (const auto status : {model::run_status::failed, model::run_status::timed_out}) {
    for (shard_no shard = 0; shard < read.from.shards; ++shard)
      recent.add_ended(shard, status, request);
    last_results.add_workflows(rows::facet_prefix(facet::last_status, to_string(status)),
                               request.filter);
  }
  while (const auto entry = recent.next())
    add(read.run_at(entry->key));
  while (const auto entry = last_results.next()) {
    const auto id = entry->id();
    if (workflows.contains(id) || !read.is_watched(id, request.filter))
      continue;
    if (const auto state = read.workflow(id); state && state->active_version != 0)
      add(read.run({id, state->last_ended_instance, state->last_ended_run}));
  }
  found.incomplete = recent.more() || last_results.more();
  std::stable_sort(found.runs.begin(), found.runs.end(), [](const auto& a, const auto& b) {
    return a.summary.end_time > b.summary.end_time;
  });
  return found;
}

json_result failure_causes(const shard_reader& from, const query& request) {
  reader read{from};
  const auto found = find_open_failures(read, request);
  failure_grouping grouping{read, found.runs};
  json::array causes;
  for (auto& group : grouping.groups)
    if (causes.size() < request.first)
      causes.push_back(json::object{{"id", text(std::to_string(group.hash))},
                                    {"message", text(group.messages.front().first)},
                                    {"messages", cause_messages_json(group)},
                                    {"message_count", group.messages.size()},
                                    {"count", json::value(group.runs.size())},
                                    {"workflow_count", group.workflows.size()},
                                    {"first_time", group.first_time},
                                    {"last_time", group.last_time},
                                    {"runs", std::move(group.runs)}});
  const auto unexamined = found.runs.size() - grouping.examined;
  const auto incomplete = found.incomplete || unexamined > 0
                          || causes.size() < grouping.groups.size();
  return read.finish(json::object{{"now", request.now},
                                  {"incomplete", incomplete},
                                  {"count", found.runs.size()},
                                  {"unexamined", unexamined},
                                  {"causes", std::move(causes)}});
}

} // namespace tutti::engine::views::survey
