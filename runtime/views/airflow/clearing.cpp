#include "runtime/views/airflow/clearing.hpp"

#include "runtime/engine/entities/workflow/state_store.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/rows/rows.hpp"

#include <fmt/format.h>

#include <algorithm>

// Translates Airflow's "clear task instances" into restarts. Airflow clears an arbitrary set of
// tasks, while a restart names one step and also repeats everything downstream of it. So only the
// first of the selected tasks are restarted, or the whole run if all are selected. If that would
// repeat a task that the request excludes, the request is rejected with the option to set.
namespace tutti::engine::views::airflow {

namespace {

using task_list = std::vector<const task_instance*>;

bool has_failed(const task_instance& task) {
  return task.state == "failed" || task.state == "upstream_failed";
}

/// By position: whether a path leads from one of the tasks to that step.
std::vector<bool> reached_from(const task_list& tasks,
                               const std::vector<std::vector<std::uint32_t>>& edges) {
  std::vector<bool> reached(edges.size());
  std::set<std::size_t> open;
  for (const auto* task : tasks)
    open.insert(task->position);
  while (!open.empty())
    for (const auto next : edges[open.extract(open.begin()).value()])
      if (!reached[next]) {
        reached[next] = true;
        open.insert(next);
      }
  return reached;
}

/// In the order of `run.all`.
task_list selected_tasks(const run_tasks& run, const clear_request& request) {
  const auto is_named = [&](const task_instance& task) {
    return !request.tasks || request.tasks->contains({task.task_id, -1})
           || request.tasks->contains({task.task_id, task.map_index});
  };
  task_list named;
  for (const auto& task : run.all)
    if (is_named(task))
      named.push_back(&task);
  const auto upstream = reached_from(named, run.definition->dag.parents);
  const auto downstream = reached_from(named, run.definition->dag.children);
  task_list selected;
  for (const auto& task : run.all)
    if ((is_named(task) || (request.include_upstream && upstream[task.position])
         || (request.include_downstream && downstream[task.position]))
        && (!request.only_failed || has_failed(task)))
      selected.push_back(&task);
  return selected;
}

/// Adds the restarts for `tasks`, which are the selected ones of one top-level step. If only some
/// instances of a mapped task are selected, each is restarted in its iteration.
void add_restarts(const run_name& name, const run_tasks& run, const task_list& tasks,
                  bool only_failed, clear_plan& plan) {
  auto at = tasks.front()->position;
  const auto candidates = std::ranges::count_if(run.all, [&](const task_instance& task) {
    return task.position == at && (!only_failed || has_failed(task));
  });
  const auto is_expanded = tasks.front()->map_index >= 0;
  if (is_expanded && std::ssize(tasks) < candidates) {
    for (const auto* task : tasks)
      if (!task->state.empty() && task->state != "upstream_failed")
        plan.restarts.push_back(task->step);
    return;
  }
  const auto& steps = run.definition->workflow.steps;
  // A whole mapped task restarts from the step before its loop, which computes its items. That is
  // not needed if only its failed instances run again.
  if (const auto& parents = run.definition->dag.parents[at];
      steps[at].steps && !parents.empty() && !(only_failed && is_expanded))
    at = parents.front(); // It counts the items.
  plan.restarts.push_back(
    step_entity(name.workflow_id, name.instance_id, name.run_id, steps[at].id));
}

/// Rejects a request that selects only some tasks of one iteration of a mapped group. A restart
/// follows the edges inside the group, but `selected_tasks` does not.
status check_groups(const run_tasks& run, const task_list& selected, const clear_request& request) {
  if (!request.tasks || (request.include_downstream && !request.include_upstream))
    return unit{};
  std::set<std::pair<std::size_t, std::int64_t>> iterations;
  for (const auto* task : selected)
    iterations.emplace(task->position, task->map_index);
  for (const auto& task : run.all)
    if (iterations.contains({task.position, task.map_index})
        && (!request.only_failed || has_failed(task))
        && !std::ranges::binary_search(selected, &task))
      return bad_request("to clear a mapped group without `" + task.task_id
                         + "`, set include_downstream to true and include_upstream to false");
  return unit{};
}

/// Rejects the request if the task has an entry in its state store. `task_store` in the package
/// tutti-airflow writes the keys with this prefix.
status check_no_stored_state(const dag_reader& read, const run_name& run, const task_instance& task,
                             time_ms now) {
  const auto prefix = fmt::format("airflow/{}/{}/{}/", run.instance_id, task.task_id,
                                  task.map_index);
  const auto [begin, end] = rows::range_of_prefix(state_entry_key(run.workflow_id, prefix));
  auto has_state = false;
  TUTTI_TRY(scan_rows<state_entry>(read.rows().of(workflow_entity(run.workflow_id)), begin, end,
                                   [&](std::string_view, const state_entry& entry) {
                                     has_state = !entry.has_expired(now);
                                     return !has_state;
                                   }));
  if (!has_state)
    return unit{};
  return bad_request(fmt::format(
    "the task `{}` has stored state, which Tutti does not discard; set keep_task_state to true, or "
    "delete the keys that start with `{}` from the state store of the workflow {}",
    task.task_id, prefix, run.workflow_id));
}

} // namespace

status plan_clear(dag_reader& read, const dag_run& run, const clear_request& request,
                  clear_plan& plan) {
  const auto tasks = TUTTI_TRY(read_task_instances(read, run));
  const auto selected = selected_tasks(tasks, request);
  TUTTI_TRY(check_groups(tasks, selected, request));
  const auto downstream = reached_from(selected, tasks.definition->dag.children);
  for (const auto& task : tasks.all)
    if (request.tasks && !request.include_downstream && downstream[task.position]
        && !task.state.empty() && !has_failed(task) && !std::ranges::binary_search(selected, &task))
      return bad_request("Tutti would also run the downstream task `" + task.task_id
                         + "` again; set include_downstream to true");
  // Only the first selected tasks need a restart, since it repeats those downstream.
  std::map<std::size_t, task_list> roots;
  for (const auto* task : selected) {
    if (!request.keep_task_state)
      TUTTI_TRY(check_no_stored_state(read, run.name, *task, request.now));
    plan.records.push_back(task->record);
    if (!downstream[task->position] && !task->state.empty())
      roots[task->position].push_back(task);
  }
  const auto candidates = request.only_failed ? std::ranges::count_if(tasks.all, has_failed)
                                              : std::ssize(tasks.all);
  const auto& state = run.record.at("state");
  // If all tasks are selected, the whole run restarts. That includes a stopped run, which has
  // incomplete steps but may have no failed task.
  if (std::ssize(selected) == candidates && (candidates > 0 || !request.tasks)
      && (state == "failed" || (state == "success" && !request.only_failed))) {
    plan.restarts.push_back(
      instance_entity(run.name.workflow_id, run.name.instance_id, run.name.run_id));
    return unit{};
  }
  for (const auto& root : roots)
    add_restarts(run.name, tasks, root.second, request.only_failed, plan);
  return unit{};
}

} // namespace tutti::engine::views::airflow
