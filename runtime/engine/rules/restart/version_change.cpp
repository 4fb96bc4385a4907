#include "runtime/engine/rules/restart/version_change.hpp"

#include "runtime/engine/rules/job/isolation.hpp"
#include "runtime/engine/rules/params/changed_params.hpp"
#include "runtime/engine/rules/params/param_rules.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/engine/state/run.hpp"
#include "runtime/params/run_functions.hpp"

#include <algorithm>

// The params and transitions of a restart in another version. The run keeps its values, so that it
// processes the same data, except where the new version has changed a default that no caller has
// overridden. A kept step does not run again, so a transition that the new version adds to it is
// evaluated here, from its stored params.
namespace tutti::engine {

namespace {

const model::step* ordinary_step(const model::workflow& definition, std::string_view id) {
  for (const auto& step : definition.steps)
    if (step.id == id && !step.runs_on)
      return &step;
  return nullptr;
}

} // namespace

status take_version(run_spec& next, const restart_instance& request) {
  if (!request.version) {
    next.versions = std::min(next.versions, version_history::changed_earlier);
    return unit{};
  }
  next.versions = version_history::changed_now;
  next.version_id = request.version->number;
  next.properties.bundle_workflow_id.clear();
  next.properties.deployment = request.child ? request.child->deployment : std::nullopt;
  next.properties.run_as = run_as_of(*request.version->definition);
  if (!request.restart)
    return unit{};
  const auto& path = request.restart->restart_path;
  if (path.empty() || !path.back().step_id
      || ordinary_step(*request.version->definition, *path.back().step_id))
    return unit{};
  return error{ec::bad_request, "Cannot restart the step [" + *path.back().step_id + "]: version "
                                  + std::to_string(next.version_id) + " of workflow ["
                                  + next.workflow_id + "] does not have it"};
}

model::param_map params_for_version(const model::param_map& values, const model::workflow& from,
                                    const model::workflow& to) {
  const auto before = from.params.value_or(model::param_map{});
  const auto now = to.params.value_or(model::param_map{});
  auto out = values;
  out.erase_if([&](const auto& x) {
    return before.contains(x.first) && !now.contains(x.first) && !was_given(&x.second);
  });
  params::reference_set changed;
  for (const auto& [name, definition] : now)
    if (const auto* old = before.find(name);
        (!old || *old != definition) && !was_given(values.find(name))) {
      reset_param(out, name, now);
      changed.insert(name);
    }
  reset_derived_params(out, now, std::move(changed));
  return out;
}

result<bool> new_transition_holds(const run_context& run, const carried_step& from,
                                  const std::string& to, const surroundings& ctx) {
  if (from.status == model::step_status::unsatisfied)
    return false;
  const auto entity_of = [&](const carried_step& x) {
    return step_entity(run.spec.workflow_id, run.spec.instance_id, x.run_id, x.step_id);
  };
  auto own = TUTTI_TRY(load_step_params(entity_of(from), *ctx.rows));
  params::run_answers answers;
  answers.environment = ctx.options->environment;
  answers.status_of = [&](std::string_view id) -> std::optional<std::string> {
    const auto* step = find_carried(run.spec, id);
    return step ? std::optional{std::string{to_string(step->status)}} : std::nullopt;
  };
  params::run_functions host{answers, true};
  result<std::optional<model::param>> read = std::optional<model::param>{};
  const auto upstream = [&](std::string_view id, std::string_view name) -> const model::param* {
    const auto* step = find_carried(run.spec, id);
    if (step && read)
      read = load_step_param(entity_of(*step), name, *ctx.rows);
    return step && read && *read ? &**read : nullptr;
  };
  const auto& definition = run.workflow->workflow.steps[run.workflow->position(from.step_id)];
  auto holds = evaluate_condition(to, *definition.transition.successors.find(to),
                                  {.run = &run,
                                   .definition = &definition,
                                   .upstream = upstream,
                                   .now = ctx.now,
                                   .language = ctx.language,
                                   .host = &host},
                                  own);
  TUTTI_TRY(read);
  if (holds)
    return holds;
  return error{ec::bad_request, "The new transition from [" + from.step_id + "] to [" + to
                                  + "] cannot be evaluated: " + holds.error().message};
}

} // namespace tutti::engine
