#include "runtime/engine/rules/restart/clauses/remaining_steps.hpp"

#include "runtime/base/invariant.hpp"
#include "runtime/engine/definition/rule_graph.hpp"
#include "runtime/engine/rules/graph/restart_path.hpp"
#include "runtime/engine/state/fingerprint.hpp"
#include "runtime/model/rules/settings.hpp"

#include <algorithm>

namespace tutti::engine {

status run_repeated_steps(restart_draft& draft) {
  for (const auto& id : repeated_steps(draft.next.spec)) {
    const auto at = draft.next.workflow->position(id);
    invariant(at != compiled_workflow::npos, "a version has the steps that a restart repeats");
    if (!draft.diff.gates.empty())
      return draft.reject(
        at,
        "Cannot backfill step [{}], because the workflow has an approval. Restart "
        "the step in each run instead.",
        id);
    draft.start(at, plan_reason::requested, "The action names it.");
  }
  return unit{};
}

void run_remaining_steps(restart_draft& draft) {
  draft.matching_results = draft.results;
  // With trigger rules, a failure is a result, so the restart of one step keeps the others.
  const auto keeps_failures = draft.next.workflow->rules && draft.named != compiled_workflow::npos;
  const auto is_new_version = draft.next.versions() == version_history::changed_now;
  for (const auto at : draft.diff.ordinary) {
    // The named step runs, unless it is complete and the restart is only a retry. Any other step
    // runs if it is incomplete. If failures are kept, only a step without a result in a new version
    // does.
    if (at == draft.named ? !draft.is_complete(at) || !draft.next.spec.restart->is_retry
                          : !draft.is_complete(at)
                              && (!keeps_failures || (is_new_version && !draft.has_result(at))))
      draft.starts.add(at);
    if (draft.diff.repeats_ignored_failures
        && draft.status_of(at) == model::step_status::completed_with_error)
      draft.start(at, plan_reason::incomplete, "It had a failure that was ignored.");
  }
  for (const auto at : torn_down_setups(*draft.next.workflow, draft.results, draft.starts))
    draft.start(at, plan_reason::torn_down, "Its teardown has run, and a step that runs needs it.");
  draft.decision.has_work = draft.starts.any();
  draft.store();
}

status check_named_branch(restart_draft& draft) {
  const auto named = draft.named;
  if (named == compiled_workflow::npos || !draft.is_unselected(named)
      || !has_fingerprint(draft.steps[named]) || draft.next.spec.single_step)
    return unit{};
  // In place of that result, the step would get a zero.
  for (const auto at : draft.diff.ordinary)
    if (draft.is_unselected(at)
        && reads_output(draft.diff.steps[named].own_references, draft.id(at)))
      return draft.reject(named,
                          "Cannot restart step [{}]: it reads step [{}], whose branch was not "
                          "taken. Restart the run from the beginning.",
                          draft.id(named), draft.id(at));
  return unit{};
}

step_set torn_down_setups(const compiled_workflow& workflow,
                          const std::vector<carried_step>& results, const step_set& first) {
  const auto has_torn_down = [&](auto at) {
    return model::is_teardown(workflow.workflow.steps[at]) && results[at].start_time != 0;
  };
  auto all = first;
  for (auto added = first; workflow.rules && added.any();) {
    const auto before = all;
    for (const auto at : added | descendants_of(workflow.dag, added))
      for (const auto setup : workflow.rules->constraints[at].setups)
        if (std::ranges::any_of(workflow.dag.children[setup], has_torn_down))
          all.add(setup);
    added = all - before;
  }
  return all - first;
}

} // namespace tutti::engine
