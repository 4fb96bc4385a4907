#include "runtime/engine/rules/restart/mode_change.hpp"

#include "runtime/base/error_reasons.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/engine/state/fingerprint.hpp"
#include "runtime/model/step_types/python/driver.hpp"

#include <fmt/format.h>

#include <algorithm>

// The SDK writes a Python workflow in one of two *modes*. A traced workflow has a step for each
// call. A dynamic one has a single step, the driver, whose history has the calls. Neither finds the
// results of the other, and an edit as small as an `except` can change the mode.
namespace tutti::engine {

namespace {

/// Empty if the SDK has not written the workflow.
std::string_view python_mode(const model::workflow& definition) {
  if (std::ranges::none_of(definition.steps, has_fingerprint))
    return {};
  return std::ranges::any_of(definition.steps, model::step_types::python::is_driver) ? "dynamic"
                                                                                     : "traced";
}

/// Whether a call of a driver, or a step in a loop or subworkflow, has succeeded.
bool has_success_below(const step_state& attempt) {
  if (attempt.driver)
    return attempt.driver->succeeded > 0;
  return (attempt.loop || attempt.repeat || attempt.child)
         && leaves_of(attempt).by_status.contains(model::to_string(model::step_status::succeeded));
}

/// Whether the run has results that a restart in the same mode would keep.
result<bool> has_finished_calls(const run_context& run, const std::vector<carried_step>& results,
                                const row_reader& reader) {
  const auto& steps = run.workflow->workflow.steps;
  const auto is_call = [](const model::step& step) {
    return !step.runs_on && !step.generated.value_or(false);
  };
  for (const auto& known : results)
    if (model::is_complete(known.status) && known.status != model::step_status::unsatisfied
        && is_call(steps.at(run.workflow->position(known.step_id))))
      return true;
  // The latest run may have ended before an incomplete step resumed the work of an earlier one.
  const auto& spec = run.spec;
  for (auto run_id = spec.run_id; run_id > 0; --run_id) {
    for (const auto& step : steps) {
      const auto id = step_entity(spec.workflow_id, spec.instance_id, run_id, step.id);
      const auto attempt = TUTTI_TRY(find_attempt(id, reader, has_success_below));
      if (attempt && is_call(step))
        return true;
    }
    const auto stored = TUTTI_TRY(
      load_run_spec(instance_entity(spec.workflow_id, spec.instance_id, run_id), reader));
    if (stored && !stored->partial)
      break;
  }
  return false;
}

} // namespace

status check_mode_change(const run_context& previous, const std::vector<carried_step>& results,
                         const restart_instance& request, const row_reader& reader) {
  if (!request.version || request.policy == model::run_policy::restart_from_beginning)
    return unit{};
  const auto before = python_mode(previous.workflow->workflow);
  const auto after = python_mode(*request.version->definition);
  if (before.empty() || after.empty() || before == after)
    return unit{};
  const auto would_repeat = TUTTI_TRY(has_finished_calls(previous, results, reader));
  if (!would_repeat)
    return unit{};
  return with_reason(
    bad_request(fmt::format(
      "Cannot continue [{}][{}] with version {}: that version is {} and version {} is {}, so the "
      "calls that have finished would run again. To keep their results, keep the run's version, or "
      "push the fix as a {} workflow (dynamic={}). To repeat them, restart the run with "
      "--from-beginning.",
      previous.spec.workflow_id, previous.spec.instance_id, request.version->number, after,
      previous.version_id(), before, before, before == "dynamic" ? "True" : "False")),
    error_reason::invalid_state);
}

} // namespace tutti::engine
