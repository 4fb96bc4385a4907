#include "runtime/base/error_reasons.hpp"
#include "runtime/base/not_found.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/engine/entities/run/processor.hpp"
#include "runtime/engine/entities/run/progress.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/rules/graph/carried_leaves.hpp"
#include "runtime/engine/rules/graph/restart_path.hpp"
#include "runtime/engine/rules/graph/run_graph.hpp"
#include "runtime/engine/rules/job/file_params.hpp"
#include "runtime/engine/rules/params/param_schema.hpp"
#include "runtime/engine/rules/restart/approvals/actions.hpp"
#include "runtime/engine/rules/restart/restart_spec.hpp"
#include "runtime/engine/rules/start/single_step_run.hpp"
#include "runtime/engine/state/child_run.hpp"
#include "runtime/engine/state/fingerprint.hpp"
#include "runtime/model/blob.hpp"
#include "runtime/params/limits.hpp"

#include <algorithm>
#include <utility>

namespace tutti::engine {

using model::run_status;
using model::step_status;

// Restarts: of a run that has ended, and of a step while its run goes on.

namespace {

/// The step with which a restart begins here, or null.
const std::string* step_of(const restart_instance& x) {
  if (!x.restart || x.restart->restart_path.empty())
    return nullptr;
  auto& step = x.restart->restart_path.back().step_id;
  return step ? &*step : nullptr;
}

error bad(std::string why) {
  return {ec::bad_request, std::move(why)};
}

/// No initiator of a new run records this caller, whom an approval below may have to exclude.
restart_instance with_caller_on_path(restart_instance x) {
  x.restart->caller = x.caller;
  return x;
}

/// What a client gives to the run or step that it restarts.
status check_given(const restart_instance& x, const surroundings& ctx) {
  if (!x.restart || x.child)
    return unit{};
  auto most = static_cast<std::size_t>(ctx.options->run_params_max);
  if (x.restart->restart_params)
    if (auto ok = params::check_run_params(*x.restart->restart_params, most); !ok)
      return ok;
  if (x.restart->step_restart_params)
    for (auto& step : *x.restart->step_restart_params)
      if (auto ok = params::check_run_params(step.second, most); !ok)
        return ok;
  return unit{};
}

/// Rejects early what would fail the attempt of the restarted step.
status check_typed_step_params(const restart_instance& request, const run_context& run,
                               const surroundings& ctx) {
  const auto& definition = run.workflow->workflow;
  if (!definition.param_schema || !request.restart || !request.restart->step_restart_params
      || request.child || request.version || !is_target(*request.restart))
    return unit{};
  for (const auto& step : definition.steps)
    if (const auto* changes = request.restart->step_restart_params->find(step.id))
      if (auto ok = check_overriding_params(definition, *changes, *changes,
                                            step.params ? &*step.params : nullptr, ctx.language);
          !ok)
        return ok;
  return unit{};
}

// NOLINTNEXTLINE(misc-no-recursion): the depth of a value is limited
bool has_expression_with(const model::param_map& own, const std::string& code) {
  return std::any_of(own.begin(), own.end(), [&](const auto& entry) {
    const model::param& param = entry.second;
    const auto* nested = param.literal ? param.literal->as<model::param_map>() : nullptr;
    return (param.expression && param.expression->find(code) != std::string::npos)
           || (nested != nullptr && has_expression_with(*nested, code));
  });
}

/// Whether the step passes its Python function a value of this name.
bool passes_argument(const model::step& step, const std::string& name) {
  const auto* entries = &*step.params;
  for (const auto* key : {"python", "args"}) {
    const auto* map = entries != nullptr ? entries->find(key) : nullptr;
    entries = map != nullptr && map->literal ? map->literal->as<model::param_map>() : nullptr;
  }
  return entries != nullptr && entries->contains(name);
}

/// A step of a Python workflow reads arguments as `params['x']`, which ignores the step's params.
/// It can also get them through a generated step among its `siblings`.
bool reads_argument(const model::step& step, const std::vector<model::step>& siblings,
                    const std::string& name) {
  const auto reads = [&](const model::step& reader) {
    return (&reader == &step || reader.generated.value_or(false)) && reader.params
           && has_expression_with(*reader.params, "params['" + name + "']");
  };
  return step.params && step.params->contains(fingerprint_param) && !step.params->contains(name)
         && (passes_argument(step, name) || std::ranges::any_of(siblings, reads));
}

bool replaces_bundle(const model::step& step, const model::param_map& changes) {
  auto changed = step;
  changed.params = changes;
  return changes.contains(model::bundle_param) && !bundle_of(step).empty()
         && bundle_of(changed) != bundle_of(step);
}

/// Rejects overrides that the restarted step would ignore.
// NOLINTNEXTLINE(misc-no-recursion): the depth of loops is limited
status check_step_params_apply(const restart_instance& request,
                               const std::vector<model::step>& steps) {
  if (!request.restart || !request.restart->step_restart_params)
    return unit{};
  const auto reject = [](const std::string& text) {
    return with_reason(bad_request(text), error_reason::invalid_parameter);
  };
  for (const auto& step : steps) {
    if (auto ok = step.steps ? check_step_params_apply(request, *step.steps) : unit{}; !ok)
      return ok;
    const auto* changes = request.restart->step_restart_params->find(step.id);
    if (changes == nullptr)
      continue;
    if (!request.version && replaces_bundle(step, *changes))
      return reject("cannot change the bundle of a step; push a new version, and restart with it");
    for (const auto& [name, param] : *changes)
      if (reads_argument(step, steps, name))
        return reject("cannot change the argument [" + name
                      + "] for one step of a Python workflow; restart the run with other "
                        "arguments of the workflow, or with a new version");
  }
  return unit{};
}

bool may_reset(const instance_memory& run, const restart_instance& request) {
  return request.any_state && run.state.launched && !run.run->is_call()
         && !run.run->spec.single_step;
}

started restarted_answer(const run_context& run, const step_again& again, time_ms now) {
  return {.workflow_id = run.spec.workflow_id,
          .version_id = run.version_id(),
          .instance_id = run.spec.instance_id,
          .run_id = run.spec.run_id,
          .uuid = run.spec.uuid,
          .event = model::log_event(now, model::log_level::info, restart_note(again.caller)),
          .step_id = again.step_id,
          .attempt = again.attempt};
}

} // namespace

/// A child that has succeeded has nothing left to run: its step goes on with it as it is.
status run_processor::adopt_success(const restart_instance& x) {
  auto leaves = leaves_before(mem_.run, *ctx_.rows);
  if (!leaves)
    return leaves.error();
  leaves->add(mem_.state.leaves);
  auto spec = mem_.run->spec;
  spec.initiator = x.initiator;
  send(child_ended(spec, x.child->request, mem_.state.status, std::move(*leaves)));
  out_.at_rest = true;
  return unit{};
}

status run_processor::on(const restart_instance& x) {
  if (x.version)
    out_.client = x.version->client;
  if (!mem_.run)
    return refuse(
      run_not_found(mem_.id.workflow_id, mem_.id.instance_id, mem_.id.run_id,
                    "Workflow instance run " + to_string(mem_.id) + " has not been created yet"));
  // A request whose answer was lost is repeated. Its own effect must not be a conflict.
  for (const auto& again : mem_.state.again)
    if (!x.uuid.empty() && again.request_id == x.uuid) {
      out_.answer = restarted_answer(*mem_.run, again, ctx_.now);
      return unit{};
    }
  if (auto conflict = unmet(x.expected, step_of(x) ? *step_of(x) : ""))
    return refuse(std::move(*conflict));
  if (auto ok = check_given(x, ctx_); !ok)
    return refuse(ok.error());
  if (auto ok = check_typed_step_params(x, *mem_.run, ctx_); !ok)
    return refuse(ok.error());
  if (auto ok = check_step_params_apply(x, mem_.run->workflow->workflow.steps); !ok)
    return refuse(ok.error());
  if (!over() && step_of(x) && !x.child && (!x.version || may_reset(mem_, x)))
    return restart_step(with_caller_on_path(x));
  if (!over())
    return refuse(with_reason(bad("Cannot restart workflow instance " + to_string(mem_.id)
                                  + " in status " + std::string{to_string(mem_.state.status)}
                                  + "; stop it first or wait until it has finished"),
                              error_reason::invalid_state));
  if (mem_.run->loop || (mem_.run->spec.is_child && !x.child))
    return refuse(
      {ec::conflict,
       "Workflow instance " + to_string(mem_.id)
         + " has just finished, so it must be restarted through its parent; please try again"});
  // The next run reads what this one and its loops left: that must have reached the rows.
  auto applied = end_is_applied();
  if (!applied)
    return applied.error();
  if (!*applied)
    return error{ec::unavailable, "the result of run " + to_string(mem_.id) + " is not stored yet"};
  const auto nothing_left = x.child && x.policy == model::run_policy::restart_from_incomplete
                            && mem_.state.status == run_status::succeeded;
  if (nothing_left && (!x.version || x.version->number == mem_.run->spec.version_id))
    return adopt_success(x);
  const auto client = x.version && x.version->definition ? x.version->client : ctx_.client;
  if (x.version && !x.version->definition) {
    auto request = x;
    request.version->run = mem_.id;
    request.version->client = client;
    send(workflow_entity(mem_.id.workflow_id), std::move(request));
    return unit{};
  }
  std::vector<bool> in_dag = dag_of_run(*mem_.run);
  auto view = aggregated_view(*mem_.run, mem_.state.steps, in_dag);
  auto request = x;
  // It succeeded in another version, so a restart of what is incomplete would run nothing.
  if (nothing_left)
    request.policy = model::run_policy::restart_from_beginning;
  auto next = build_restart(mem_.run, view, mem_.state.status, request, ctx_);
  if (!next)
    return refuse(next.error());
  if (auto ok = limit_to_single_step(*next, *mem_.run, request); !ok)
    return refuse(ok.error());
  out_.restart_steps = std::move(next->steps);
  send(workflow_entity(mem_.id.workflow_id),
       admit_restart{std::move(next->spec), client, x.child ? x.child->parent_owner : std::nullopt,
                     x.expected});
  out_.at_rest = true;
  return unit{};
}

// -- a step of a run that goes on -----------------------------------------------------------------

namespace {

bool ends_others(const model::step& definition) {
  auto mode = definition.failure_mode;
  return mode.value_or(model::failure_mode::fail_after_running)
         != model::failure_mode::fail_after_running;
}

/// The status that a dormant root has from earlier runs.
step_status status_before(const run_spec& run, const std::string& step_id) {
  for (auto& x : run.carried)
    if (x.step_id == step_id && x.run_id != 0)
      return x.status;
  return step_status::not_created;
}

/// A step that has already acted on the outcome of the step `at`, or null.
const model::step* started_downstream_step(const instance_memory& run, std::size_t at) {
  const auto& workflow = *run.run->workflow;
  for (const auto other : descendants_of(workflow.dag, step_set::of(at)))
    if (workflow.rules && run.steps[other].started)
      return &workflow.workflow.steps[other];
  return nullptr;
}

bool may_begin_again(step_status x) {
  return model::is_terminal(x) && !model::is_complete(x) && !model::is_retryable(x);
}

/// Whether the restart is for iterations of a foreach that is still running.
bool is_for_running_loop(const instance_memory& run, std::size_t at,
                         const model::restart_config& restart) {
  return run.steps[at].started && !run.steps[at].ended
         && (restart.restart_path.size() > 1 || !restart.iterations.empty())
         && run.run->workflow->workflow.steps[at].type == model::step_type::foreach;
}

/// Whether the step has failed, and nothing has acted on that. It then only needs another attempt.
bool is_isolated_failure(const instance_memory& run, std::size_t at) {
  return run.steps[at].ended && may_begin_again(run.steps[at].brief.status)
         && !ends_others(run.run->workflow->workflow.steps[at])
         && started_downstream_step(run, at) == nullptr;
}

} // namespace

status run_processor::restart_step(const restart_instance& x) {
  auto& id = *step_of(x);
  auto at = mem_.run->workflow->position(id);
  auto step = step_entity(mem_.id.workflow_id, mem_.id.instance_id, mem_.id.run_id, id);
  const auto any_state = may_reset(mem_, x);
  if (at == compiled_workflow::npos || definition_at(at).runs_on
      || (!mem_.steps[at].in_dag && !any_state))
    return refuse(bad("Cannot manually RESTART the step " + to_string(step)
                      + " as it is not in the graph of its run"));
  if (mem_.state.ending || mem_.state.verdict)
    return refuse({ec::conflict, "Cannot manually RESTART the step " + to_string(step)
                                   + " as its run is being stopped; please try again"});
  if (auto ok = check_restart_in_progress(*mem_.run, {id, 0, *x.restart, x.run_params, x.caller});
      !ok)
    return refuse(ok.error());
  const auto is_for_iterations = is_for_running_loop(mem_, at, *x.restart);
  if (is_for_iterations && x.version)
    return refuse(with_reason(bad("Cannot change the version of one iteration of a running loop. "
                                  "Restart the step ["
                                  + id + "] with the version"),
                              error_reason::invalid_state));
  if (any_state && !is_for_iterations && (x.version || !is_isolated_failure(mem_, at)))
    return reset_steps(x);
  if (const auto* later = started_downstream_step(mem_, at))
    return refuse(
      with_reason(bad("Cannot restart step [" + id + "] now: the downstream step [" + later->id
                      + "] has already started. Restart it after the run has finished."),
                  error_reason::invalid_state));
  auto& progress = mem_.steps[at];
  if (!progress.started) {
    const auto is_ready = progress.dormant && progress.parents_left == 0 && mem_.state.launched;
    auto status = is_ready ? status_before(mem_.run->spec, id) : step_status::not_created;
    if (!may_begin_again(status))
      return refuse(not_restartable(step, status));
    begin_again(at, {}, x);
    return unit{};
  }
  if (is_for_iterations) {
    send(std::move(step),
         restart_iteration{*x.restart, x.run_params, x.caller, ctx_.client, x.expected});
    return unit{};
  }
  auto latest = load_step(step, mem_.run, *ctx_.rows);
  if (!latest)
    return latest.error();
  auto status = latest->state.state.status;
  if (!progress.ended || model::is_complete(progress.brief.status))
    return refuse(not_restartable(step, progress.ended ? progress.brief.status : status));
  // Its rows must have reached the end that this run knows of.
  if (latest->state.attempt != progress.brief.attempt || !may_begin_again(status)) {
    return postpone();
  }
  if (ends_others(mem_.run->workflow->workflow.steps[at]))
    return refuse(
      bad("Cannot manually RESTART the step " + to_string(step)
          + " while its run is in progress, because its failure mode is not FAIL_AFTER_RUNNING"));
  begin_again(at, latest->state, x);
  return unit{};
}

void run_processor::begin_again(std::size_t at, const step_state& before,
                                const restart_instance& x) {
  auto& step = mem_.steps[at];
  auto& spec = mem_.run->spec;
  auto& id = mem_.run->workflow->workflow.steps[at].id;
  step_again again{id, before.attempt + 1, *x.restart, x.run_params, x.caller};
  again.request_id = x.uuid;
  if (step.started)
    mem_.leaves.subtract(leaves_of(before));
  step.started = true;
  step.ended = false;
  step.brief = {step_status::created, before.attempt, 0, 0};
  ++mem_.running;
  start_step order;
  order.run = mem_.run;
  order.upstream = mem_.params;
  order.again = again;
  send(step_entity(spec.workflow_id, spec.instance_id, spec.run_id, id), std::move(order));
  accept_step_restart(std::move(again));
}

void run_processor::accept_step_restart(step_again again) {
  auto done = restarted_answer(*mem_.run, again, ctx_.now);
  std::erase_if(mem_.state.again, [&](auto& y) { return y.step_id == again.step_id; });
  mem_.state.again.push_back(std::move(again));
  out_.answer = std::move(done);
  changed_ = true;
}

} // namespace tutti::engine
