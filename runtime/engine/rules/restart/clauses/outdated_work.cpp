#include "runtime/engine/rules/restart/clauses/outdated_work.hpp"

#include "runtime/engine/rules/graph/restart_path.hpp"
#include "runtime/engine/rules/restart/approvals/actions.hpp"
#include "runtime/engine/state/fingerprint.hpp"

#include <algorithm>

// The clause of the restart rule that keeps a run from mixing old and new values. Each run is
// compared only with the one before it. That is enough, because that run has repeated whatever was
// outdated then, or its user has chosen to keep it.
namespace tutti::engine {

namespace {

/// A step that has not done its work can only be outdated by what its condition reads.
bool depends_on_change(const restart_draft& draft, std::size_t at) {
  const auto& result = draft.results[at];
  if (was_executed(result.status)
      || (result.details && result.details->propagates_skip && result.start_time != 0))
    return true;
  return result.status == model::step_status::skipped && draft.steps[at].run_if
         && (draft.diff.steps[at].change.reason == plan_reason::definition_changed
             || draft.diff.steps[at].refers_to_any(draft.diff.since_previous.inputs));
}

work_change change_of_result(const restart_draft& draft, std::size_t at) {
  if (!draft.is_complete(at) || !depends_on_change(draft, at))
    return {};
  const auto& step = draft.steps[at];
  if (draft.diff.steps[at].change || draft.next.review().keeps(step.id))
    return draft.diff.steps[at].change;
  // The fingerprint of a Python step already covers the calls before it.
  for (const auto parent : draft.graph.parents[at])
    if (draft.diff.added[parent] && !has_fingerprint(step) && !is_approval(draft.steps[parent]))
      return {plan_reason::definition_changed,
              fmt::format("it follows the new step [{}]", draft.id(parent))};
  return {};
}

} // namespace

void run_outdated_steps(restart_draft& draft) {
  auto& changed = draft.decision.changed;
  for (const auto at : draft.diff.ordinary)
    if (const auto change = change_of_result(draft, at)) {
      changed.add(at);
      draft.start(at, change.reason, "It runs again, because " + change.cause + ".");
      const auto is_requested = at == draft.named
                                || std::ranges::count(repeated_steps(draft.next.spec), draft.id(at))
                                     > 0;
      if (draft.decision.first_change.empty() && !is_requested)
        draft.decision.first_change = fmt::format("Step [{}] runs again, because {}.", draft.id(at),
                                                  change.cause);
    }
  // An approval that asks again would otherwise shield the steps after it.
  for (const auto at : descendants_of(draft.graph, changed) & draft.diff.ordinary)
    if (draft.is_complete(at) && !draft.next.review().names_kept_step(draft.id(at))) {
      changed.add(at);
      draft.starts.add(at);
    }
}

} // namespace tutti::engine
