#include "runtime/engine/run/rules/missing_approvals.hpp"

#include "runtime/engine/approval/nested.hpp"
#include "runtime/engine/run/earlier_runs.hpp"

#include <algorithm>

namespace tutti::engine {

bool lacks_approval(const instance_memory& run) {
  if (run.state.status == model::run_status::succeeded)
    return false;
  for (std::size_t at = 0; at < run.steps.size(); ++at) {
    const auto& definition = run.run->workflow->workflow.steps[at];
    const auto is_missing = [&](const auto& step) {
      return !definition.runs_on && !model::is_complete(step.status)
             && (contains_approval(definition) || (step.details && step.details->lacks_approval));
    };
    const auto& own = run.steps[at];
    const auto* kept = own.started ? nullptr : find_carried(run.run->spec, definition.id);
    if ((own.in_dag && is_missing(own.brief)) || (kept != nullptr && is_missing(*kept)))
      return true;
  }
  return false;
}

bool lacks_approval(const step_state& attempt) {
  if (!model::is_terminal(attempt.state.status) || model::is_complete(attempt.state.status))
    return false;
  return (attempt.child && attempt.child->lacks_approval)
         || (attempt.repeat && attempt.repeat->lacks_approval)
         || (attempt.loop && lacks_approval(attempt.loop->outcomes));
}

bool lacks_approval(const std::vector<outcome_group>& groups) {
  return std::ranges::any_of(groups, [](const auto& group) {
    return (group.outcomes & outcome_bit::unapproved) != 0 && !group.iterations.empty();
  });
}

} // namespace tutti::engine
