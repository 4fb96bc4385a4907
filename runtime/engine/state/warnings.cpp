#include "runtime/engine/state/warnings.hpp"

#include "runtime/base/warning_reasons.hpp"

namespace tutti::engine {

bool fails_on_warning(const run_context& run) {
  return run.properties().inherits_fail_on_warning
         || run.workflow->workflow.fail_on_warning.value_or(false);
}

const run_warning* fatal_warning(const step_memory& step) {
  const auto& listed = step.state.warnings.listed;
  return !listed.empty() && fails_on_warning(*step.run) ? &listed.front() : nullptr;
}

warning_counts warnings_of_start(const run_context& run) {
  warning_counts out;
  // A restart has only notes there.
  if (run.spec.run_id != 1)
    return out;
  for (const auto& message : run.spec.warnings)
    out.add_once({.workflow_id = run.defining_workflow(),
                  .reason = std::string{warning_reason::start_warning},
                  .message = message});
  return out;
}

} // namespace tutti::engine
