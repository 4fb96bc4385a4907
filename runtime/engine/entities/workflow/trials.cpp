#include "runtime/engine/entities/workflow/trials.hpp"

#include "runtime/engine/definition/environment.hpp"
#include "runtime/engine/definition/environment_settings.hpp"
#include "runtime/engine/definition/trial.hpp"
#include "runtime/model/trial_ids.hpp"

// A trial runs a definition without touching its workflow's history, queue or triggers. It is a
// separate workflow, with an ID derived from the original and the user, and deletes itself when it
// is no longer used. This file forwards a start to that workflow, keeps trials and real workflows
// from replacing each other, and manages the timer.
namespace tutti::engine {

status workflow_trials::forward(const start_run& request, std::int64_t version) {
  const auto definition = TUTTI_TRY(versions_.definition_of(version));
  if (auto ok = bundles_.require(definition->workflow); !ok || out_.refusal)
    return ok;
  start_trial trial{.start = request,
                    .bundle_workflow_id = state_.workflow_id,
                    .client = ctx_.client};
  trial.request.workflow = definition->workflow;
  trial.request.properties = state_.snapshot.properties;
  if (!request.environment.empty() && ctx_.options->find_project) {
    const auto found = TUTTI_TRY(ctx_.options->find_project(request.environment));
    const auto environment = found ? *found : model::project{};
    if (auto ok = check_environment_values(environment); !ok)
      return refuse(ok.error());
    if (auto ok = adapt_to_environment(environment, trial.request, {}); !ok)
      return refuse(ok.error());
  }
  if (auto ok = model::place_in_environment(request.environment, trial.request.workflow, {}); !ok)
    return refuse(ok.error());
  trial.request = as_trial(std::move(trial.request), request.trial_user);
  // Runs that must not overlap do not overlap in a trial either.
  trial.request.properties->run_strategy->workflow_concurrency = runs_at_a_time(queue_.strategy());
  auto to = workflow_entity(trial.request.workflow.id);
  send(std::move(to), std::move(trial));
  return unit{};
}

status workflow_trials::check_push(const model::workflow& definition) {
  if (state_.latest_version == 0 || !model::trial_base_id(state_.workflow_id))
    return unit{};
  const auto is_trial = defines_trial_workflow(definition);
  if (own_ && !is_trial)
    return refuse({ec::conflict, "Cannot push workflow [" + state_.workflow_id
                                   + "]: it holds trials; delete it, or choose another ID"});
  const auto latest = TUTTI_TRY(versions_.definition_of(state_.latest_version));
  if (is_trial && !defines_trial_workflow(latest->workflow))
    return refuse({ec::conflict, "Cannot start the trial: workflow [" + state_.workflow_id
                                   + "] exists and is not a trial; delete or rename it"});
  return unit{};
}

void workflow_trials::record_push(const model::workflow_create_request& request,
                                  const start_trial* start) {
  if (!defines_trial_workflow(request.workflow))
    return;
  const auto& retention = request.properties ? request.properties->retention : std::nullopt;
  // A retention that a user has set applies only to the instances.
  const auto is_set_by_server = start && !start->inputs;
  const auto age = is_set_by_server && retention && retention->max_age
                     ? model::retention_age_ms(*retention->max_age)
                     : std::nullopt;
  // The census has counted a workflow that had versions before.
  if (!own_)
    own_.emplace().is_probe = start && start->is_probe && state_.latest_version == 1;
  auto& trial = *own_;
  trial.lifetime_ms = std::min(age.value_or(trial_lifetime_ms), trial_lifetime_ms);
  if (trial.due == 0 || trial.due > ctx_.now + trial.lifetime_ms)
    set_timer(ctx_.now + trial.lifetime_ms);
}

void workflow_trials::set_timer(time_ms due) {
  invariant(own_.has_value(), "only a trial expires");
  auto& trial = *own_;
  if (trial.due != 0)
    disarm(timer_kind::trial_expiry, trial.due);
  trial.due = due;
  if (due != 0)
    arm(timer_kind::trial_expiry, due);
  mark_changed();
}

} // namespace tutti::engine
