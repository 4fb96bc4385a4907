#include "runtime/views/airflow/tasks.hpp"

#include "runtime/base/text.hpp"
#include "runtime/engine/rules/graph/step_outcomes.hpp"
#include "runtime/model/ids.hpp"
#include "runtime/model/names/permit_weight.hpp"
#include "runtime/views/outputs.hpp"

#include <algorithm>
#include <set>

// Presents steps as Airflow's tasks and task instances. The steps that the conversion of a DAG has
// generated, and hooks, are hidden. The steps inside a loop become mapped tasks, whose map index is
// the iteration minus one.
//
// Airflow has one state per task over the whole DAG run. A step that a restart did not repeat
// therefore shows its result from the earlier run, and `upstream_failed`, which is no step status,
// is computed from the trigger rules.
//
// `dag.spec` is what the conversion has recorded about the DAG. A *record* is the JSON object that
// Airflow would return. A generated step before a loop computes the values that it is *expanded*
// over.
namespace tutti::engine::views::airflow {

namespace {

/// What one task instance costs in the budget of `dag_reader::spend`.
constexpr std::int64_t task_cost = 10;

bool is_task(const model::step& step) {
  return !step.runs_on && step.generated != true;
}

/// The step itself, or the tasks in its loop.
std::vector<const model::step*> tasks_in(const model::step& step) {
  std::vector<const model::step*> found;
  if (!step.steps)
    found.push_back(&step);
  else
    for (const auto& inner : *step.steps)
      found.push_back(&inner);
  std::erase_if(found, [](const auto* one) { return !is_task(*one); });
  return found;
}

/// Airflow's ID of a task. A single mapped task `X` is stored as the loop `X` with the step
/// `X.task`, and gets the loop's ID. `renamed` has the IDs that the conversion had to change.
std::string task_id_of(const dag_version& dag, const model::step& top, const model::step& task) {
  const std::string own{task.id};
  const std::string outer{top.id};
  const auto is_mapped_task = own == outer + ".task"
                              && field_of(field_of(dag.spec, "loops"), own).is_null();
  const auto& id = is_mapped_task ? outer : own;
  return string_of(field_of(field_of(dag.spec, "renamed"), id), id);
}

std::int64_t retries_of(const model::step& task) {
  const auto& policy = task.retry_policy;
  const auto* limit = policy && policy->error_retry_limit
                        ? std::get_if<std::int64_t>(&policy->error_retry_limit->v)
                        : nullptr;
  return limit ? *limit : 0;
}

/// What a task and its instances have in common.
json::object task_fields(const std::string& id, const model::step& task) {
  // The first tag is the task's pool, unless it ends with the task's ID, and so limits only the
  // task.
  const auto* tag = task.tags && !task.tags->empty() ? &task.tags->front() : nullptr;
  const auto has_pool = tag && !std::string_view{tag->name}.ends_with("/" + id);
  return {{"task_id", id},
          {"task_display_name", task.name.value_or(id)},
          {"operator_name", task.description.value_or("")},
          {"pool", has_pool ? text(tag->name) : text("default_pool")},
          {"pool_slots", has_pool ? model::permit_weight(*tag).value_or(1) : 1},
          {"queue", nullptr},
          {"priority_weight", nullptr}};
}

/// Airflow's state for an attempt. Empty stands for Airflow's "no status".
std::string state_of_attempt(const step_state& attempt) {
  using model::step_status;
  const auto own = attempt.state.status;
  if (own == step_status::not_created || own == step_status::waiting_for_signals)
    return {};
  if (own == step_status::unsatisfied)
    return "skipped";
  if (is_retryable(own))
    return "up_for_retry";
  if (is_terminal(own))
    return is_complete(own) && own != step_status::completed_with_error ? "success" : "failed";
  if (attempt.call && attempt.is_rescheduled())
    return attempt.call->reason.starts_with("Deferred to ") ? "deferred" : "up_for_reschedule";
  return own == step_status::running || own == step_status::finishing ? "running" : "scheduled";
}

struct step_result {
  entity_id id{};
  step_state attempt{};
  std::string state{};
};

/// By position, with the results that a restart has kept.
result<std::vector<step_result>> results_of(const shard_reader& from, const run_view& view) {
  auto attempts = TUTTI_TRY(latest_attempts(from, view));
  const auto rules = evaluate_attempts(*view.run, view.state, attempts);
  const auto& carried = view.run->spec.carried;
  std::vector<step_result> results;
  for (std::size_t at = 0; at < attempts.size(); ++at) {
    step_result step{step_entity(view.name.workflow_id, view.name.instance_id, view.name.run_id,
                                 view.steps()[at].id),
                     std::move(attempts[at])};
    const auto kept = std::ranges::find(carried, step.id.step_id, &carried_step::step_id);
    if (!view.in_dag[at] && kept != carried.end() && kept->run_id != 0) {
      step.id.run_id = kept->run_id;
      step.attempt = TUTTI_TRY(read_attempt(from, step.id, 0));
    }
    step.state = state_of_attempt(step.attempt);
    if (step.state.empty() && rules && is_task(view.steps()[at])
        && rules->outcome_of(at) == outcome_bit::upstream_failed)
      step.state = "upstream_failed";
    results.push_back(std::move(step));
  }
  return results;
}

class task_collector {
public:
  task_collector(dag_reader& read, const dag_run& run, const run_view& view, dag_ptr dag)
    : read_(read),
      run_(run),
      view_(view),
      dag_(std::move(dag)) {}

  result<run_tasks> collect() {
    const auto results = TUTTI_TRY(results_of(read_.rows(), view_));
    for (std::size_t at = 0; at < results.size(); ++at) {
      const auto& loop = results[at].attempt.loop;
      for (std::int64_t index = 0; loop && index < loop->total; ++index)
        TUTTI_TRY(add_iteration(at, results[at], *loop, index));
      if (loop && loop->total > 0)
        continue;
      // A loop without iterations has one instance. If the step that computes its values has
      // failed, that instance shows the failure.
      const auto& parents = view_.run->workflow->dag.parents[at];
      const auto has_failed_expansion = view_.steps()[at].steps && !parents.empty()
                                        && results[parents.front()].state == "failed";
      for (const auto* task : tasks_in(view_.steps()[at]))
        TUTTI_TRY(add(at, *task, -1, results[has_failed_expansion ? parents.front() : at]));
    }
    return run_tasks{view_.run->workflow, std::move(found_)};
  }

private:
  status add_iteration(std::size_t at, const step_result& outer, const foreach_state& loop,
                       std::int64_t index) {
    const auto iteration = read_run(read_.rows(), {loop.inline_id, index + 1, 0});
    if (!iteration && iteration.error().code != ec::not_found)
      return iteration.error();
    std::vector<step_result> results;
    if (iteration && index < loop.next)
      results = TUTTI_TRY(results_of(read_.rows(), *iteration));
    for (const auto* task : tasks_in(view_.steps()[at])) {
      const auto inner = iteration ? iteration->run->workflow->position(task->id)
                                   : compiled_workflow::npos;
      auto own = inner < results.size() ? std::move(results[inner]) : step_result{};
      // Skipping a step is how a task is marked as successful, here with all its mapped instances.
      if (outer.attempt.state.status == model::step_status::skipped)
        own.state = "success";
      TUTTI_TRY(add(at, *task, index, own));
    }
    return unit{};
  }

  status add(std::size_t at, const model::step& task, std::int64_t index, const step_result& step) {
    TUTTI_TRY(read_.spend(task_cost));
    const auto id = task_id_of(*dag_, view_.steps()[at], task);
    auto record = task_fields(id, task);
    for (const auto* name :
         {"dag_id", "dag_display_name", "dag_run_id", "logical_date", "run_after"})
      record[name] = run_.record.at(name);
    set_null(record, {"state", "hostname", "unixname", "queued_when", "scheduled_when", "pid",
                      "executor", "note", "trigger", "triggerer_job", "dag_version"});
    const auto& attempt = step.attempt;
    set_period(record, attempt.state.start_time.value_or(0), attempt.state.end_time.value_or(0));
    json::object reported;
    TUTTI_TRY(attempt.has_params ? add_outputs(reported, read_.rows(), step.id, attempt.attempt)
                                 : unit{});
    const auto& outputs = reported["outputs"];
    const auto has_run = attempt.state.start_time.has_value() && !step.state.empty();
    record["try_number"] = integer_of(field_of(outputs, "airflow_try"),
                                      has_run ? attempt.retry.error_retries + 1 : 0);
    record["rendered_map_index"] = field_of(outputs, "map_index_name");
    record["id"] = model::name_uuid(
      model::run_identity(run_.name.workflow_id, run_.name.instance_id, index) + id);
    record["map_index"] = index;
    record["in_loop"] = false; // A push rejects Airflow's task loops.
    record["max_tries"] = retries_of(task);
    record["operator"] = task.description.value_or("");
    record["executor_config"] = "{}";
    if (!step.state.empty())
      record["state"] = step.state;
    found_.push_back({id, index, step.state, at, step.id, std::move(record)});
    return unit{};
  }

  dag_reader& read_;
  const dag_run& run_;
  const run_view& view_;
  dag_ptr dag_;
  std::vector<task_instance> found_;
};

/// Adds the tasks that start first in a step. A generated step stands for the loop after it.
void add_first_tasks(std::set<std::string>& ids, const dag_version& dag,
                     const std::string& step_id) {
  const auto& steps = dag.stored.workflow.steps;
  const auto find = [&](const std::string& id) {
    return std::ranges::find_if(steps, [&](const model::step& one) {
      return std::string_view{one.id} == id;
    });
  };
  auto step = find(step_id);
  if (step != steps.end() && !is_task(*step) && !step->transition.successors.empty())
    step = find(step->transition.successors.begin()->first);
  const auto tasks = step == steps.end() ? std::vector<const model::step*>{} : tasks_in(*step);
  for (const auto* task : tasks)
    if (std::ranges::none_of(tasks, [&](const auto* other) {
          return other->transition.successors.contains(task->id);
        }))
      ids.insert(task_id_of(dag, *step, *task));
}

/// The direct successors of a task: those in its loop, or else the first tasks after the loop.
json::array downstream_of(const dag_version& dag, const model::step& top, const model::step& task) {
  std::set<std::string> ids;
  for (const auto* other : tasks_in(top))
    if (task.transition.successors.contains(other->id))
      ids.insert(task_id_of(dag, top, *other));
  if (ids.empty())
    for (const auto& successor : top.transition.successors)
      add_first_tasks(ids, dag, successor.first);
  json::array sorted(ids.begin(), ids.end());
  return sorted;
}

} // namespace

result<run_tasks> read_task_instances(dag_reader& read, const dag_run& run) {
  const auto view = TUTTI_TRY(read_run(read.rows(), run.name));
  auto dag = TUTTI_TRY(read.version(run.name.workflow_id, view.run->version_id()));
  return task_collector{read, run, view, std::move(dag)}.collect();
}

std::vector<json::object> task_records(const dag_version& dag) {
  std::vector<json::object> records;
  for (const auto& top : dag.stored.workflow.steps)
    for (const auto* task : tasks_in(top)) {
      auto& record = records.emplace_back(task_fields(task_id_of(dag, top, *task), *task));
      set_null(record, {"owner", "start_date", "end_date", "trigger_rule", "execution_timeout",
                        "retry_delay", "weight_rule", "ui_color", "ui_fgcolor", "template_fields",
                        "doc_md", "params", "class_ref"});
      if (task->trigger_rule)
        record["trigger_rule"] = lower(to_string(*task->trigger_rule));
      record["depends_on_past"] = top.depends_on_past == true;
      record["wait_for_downstream"] = top.past_steps && top.past_steps->size() > 1;
      record["retries"] = retries_of(*task);
      record["retry_exponential_backoff"] = 0;
      record["is_mapped"] = top.steps.has_value();
      record["downstream_task_ids"] = downstream_of(dag, top, *task);
      record["extra_links"].emplace_array();
    }
  return records;
}

} // namespace tutti::engine::views::airflow
