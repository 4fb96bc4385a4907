#include "runtime/engine/rules/graph/restart_path.hpp"

#include "runtime/base/error_reasons.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/engine/messages/action_note.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/rules/graph/approvals/asked_again.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/engine/state/run.hpp"
#include "runtime/engine/state/step.hpp"

#include <algorithm>

namespace tutti::engine {

using model::run_policy;

namespace {

/// An empty path is that of a whole loop, whose iterations all take the parameters of steps.
bool goes_to_all(const model::restart_config& x) {
  return x.restart_path.empty();
}

/// Whether parameters are meant for a step inside the loop.
bool is_for_inside(const run_context& run, const model::restart_config& x,
                   std::string_view step_id) {
  auto at = run.workflow->position(step_id);
  if (!x.step_restart_params || at == compiled_workflow::npos
      || !run.workflow->workflow.steps[at].steps)
    return false;
  auto& body = *run.workflow->workflow.steps[at].steps;
  return std::any_of(x.step_restart_params->begin(), x.step_restart_params->end(),
                     [&](auto& step) { return has_step(body, step.first); });
}

} // namespace

const model::restart_config* restart_in_force(const run_context& run) {
  if (run.spec.restart)
    return &*run.spec.restart;
  // A path that names one iteration is not for the others.
  auto* of_loop = run.loop && run.loop->spec.restart ? &*run.loop->spec.restart : nullptr;
  return of_loop && goes_to_all(*of_loop) ? of_loop : nullptr;
}

const model::restart_config* restart_in_force(const run_context& run,
                                              const std::optional<step_again>& own) {
  return own ? &own->restart : restart_in_force(run);
}

restart_below restart_below_step(const run_context& run, const std::optional<step_again>& own,
                                 std::string_view step_id) {
  auto* config = restart_in_force(run, own);
  if (!config)
    return {run.policy(), std::nullopt};
  auto whole = goes_to_all(*config);
  if (!whole && config->restart_path.size() > 1
      && config->restart_path.back().step_id.value_or("") == step_id) {
    auto below = *config;
    below.restart_path.pop_back();
    auto policy = policy_at_end(below);
    return {policy, std::move(below)};
  }
  restart_below out{whole ? run.policy() : config->downstream_policy, std::nullopt};
  if ((whole || (is_target(*config) && !config->restart_path.back().step_id))
      && is_for_inside(run, *config, step_id)) {
    out.restart = *config;
    out.restart->restart_path.clear();
    out.restart->repeated_steps.clear();
  }
  return out;
}

run_policy policy_at_end(const model::restart_config& x) {
  return is_target(x) ? x.restart_policy : run_policy::restart_from_specific;
}

const std::string* restarted_step(const run_spec& run) {
  if (!run.restart || run.policy != run_policy::restart_from_specific
      || run.restart->restart_path.empty())
    return nullptr;
  auto& step = run.restart->restart_path.back().step_id;
  return step ? &*step : nullptr;
}

const std::vector<std::string>& repeated_steps(const run_spec& run) {
  static const std::vector<std::string> none;
  return run.restart ? run.restart->repeated_steps : none;
}

bool is_target(const model::restart_config& x) {
  return x.restart_path.size() == 1;
}

const model::param_map* step_restart_params(const run_context& run,
                                            const std::optional<step_again>& own,
                                            std::string_view step_id) {
  auto* config = restart_in_force(run, own);
  if (!config || !config->step_restart_params || (!is_target(*config) && !goes_to_all(*config)))
    return nullptr;
  return config->step_restart_params->find(step_id);
}

const model::text_set* skipped_steps(const run_context& run, const std::optional<step_again>& own) {
  auto* config = restart_in_force(run, own);
  return config && is_target(*config) && config->skip_steps ? &*config->skip_steps : nullptr;
}

bool names_step(const run_context& run, const std::optional<step_again>& own,
                std::string_view step_id) {
  const auto* config = restart_in_force(run, own);
  return config && is_target(*config) && config->restart_path.back().step_id == step_id;
}

const model::restart_config* chosen_iterations(const run_context& run,
                                               const std::optional<step_again>& own,
                                               std::string_view step_id) {
  const auto* config = restart_in_force(run, own);
  return names_step(run, own, step_id) && !config->iterations.empty() ? config : nullptr;
}

std::vector<bool> dormant_roots(const run_context& run, const std::vector<bool>& in_dag) {
  std::vector<bool> out(in_dag.size(), false);
  auto* asked = restarted_step(run.spec);
  // With rules, the restart rule has left such steps out.
  if (!asked || run.workflow->rules)
    return out;
  auto& graph = run.workflow->dag;
  auto& steps = run.workflow->workflow.steps;
  // An approval that asks again wakes none of the steps that the restart leaves alone.
  auto wakes_children = in_dag;
  for (const auto& id : run.spec.asked_again)
    wakes_children[run.workflow->position(id)] = !only_asks_again(run, id);
  // A step that the user keeps does not hide the steps after it from the restart.
  for (const auto& id : run.review().kept_steps)
    if (const auto at = run.workflow->position(id); at != compiled_workflow::npos && !in_dag[at])
      wakes_children[at] = steps_from(*run.workflow, {*asked})[at];
  for (std::size_t i = 0; i < in_dag.size(); ++i)
    out[i] = in_dag[i] && steps[i].id != *asked && !asks_again(run.spec, steps[i].id)
             && std::none_of(graph.parents[i].begin(), graph.parents[i].end(),
                             [&](auto parent) { return wakes_children[parent]; });
  // A step that a new version has added cannot be restarted by name, so it runs now.
  for (std::size_t i = 0; run.version_changed() && i < in_dag.size(); ++i)
    out[i] = out[i] && find_carried(run.spec, run.workflow->workflow.steps[i].id) != nullptr;
  // A complete step is among the first ones because it is outdated, so it runs now too.
  for (const auto& kept : run.spec.carried)
    if (const auto at = run.workflow->position(kept.step_id);
        at != compiled_workflow::npos && out[at] && model::is_complete(kept.status))
      out[at] = false;
  return out;
}

std::vector<std::string> first_steps(const std::vector<carried_step>& view,
                                     const model::restart_config* restart) {
  std::vector<std::string> out;
  for (auto& x : view)
    if (!model::is_complete(x.status))
      out.push_back(x.step_id);
  if (!restart || restart->restart_path.empty() || restart->is_retry
      || policy_at_end(*restart) != run_policy::restart_from_specific)
    return out;
  auto& step = restart->restart_path.back().step_id;
  if (step && std::find(out.begin(), out.end(), *step) == out.end())
    out.push_back(*step);
  return out;
}

std::string restart_note(const std::string& caller) {
  return action_note(caller, "RESTART");
}

error not_restartable(const entity_id& step, model::step_status status) {
  if (model::is_retryable(status))
    return {ec::bad_request, "Cannot manually RESTART the step " + to_string(step)
                               + " as its status [" + std::string{model::to_string(status)}
                               + "] means that the system is still retrying"};
  return with_reason(
    {ec::bad_request,
     "Cannot manually RESTART the step " + to_string(step) + " as its status ["
       + std::string{model::to_string(status)}
       + "] is either non-terminal or complete while the workflow instance or its ancestor "
         "workflow instances is still non-terminal."},
    error_reason::invalid_state);
}

result<std::int64_t> next_loop_run(const entity_id& step, std::int64_t attempt,
                                   const row_reader& reader) {
  if (step.run_id == 1 && attempt <= 1)
    return std::int64_t{1};
  std::int64_t used = 0;
  for (auto id = step; id.run_id > 0 && used == 0; --id.run_id) {
    const auto found = find_attempt(id, reader, [&](const step_state& x) {
      return (id.run_id < step.run_id || x.attempt < attempt) && (x.loop || x.repeat);
    });
    if (!found)
      return found.error();
    if (const auto& x = *found)
      used = x->loop ? std::max(x->loop->inline_run, x->loop->last_run) : x->repeat->inline_run;
  }
  return std::max(step.run_id, used + 1);
}

} // namespace tutti::engine
