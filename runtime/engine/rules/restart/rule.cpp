#include "runtime/engine/rules/restart/rule.hpp"

#include "runtime/base/reason.hpp"
#include "runtime/engine/definition/nested_approvals.hpp"
#include "runtime/engine/rules/graph/evaluation.hpp"
#include "runtime/engine/rules/graph/restart_path.hpp"
#include "runtime/engine/rules/graph/run_graph.hpp"
#include "runtime/engine/rules/restart/clauses/approval_conflicts.hpp"
#include "runtime/engine/rules/restart/clauses/approval_renewal.hpp"
#include "runtime/engine/rules/restart/clauses/outdated_work.hpp"
#include "runtime/engine/rules/restart/clauses/remaining_steps.hpp"
#include "runtime/engine/rules/restart/clauses/versions.hpp"

#include <fmt/format.h>

#include <algorithm>

// The restart rule: for each step, whether the next run keeps its result, runs it, or cannot be
// made. `apply_restart_clauses` is the whole rule, in order, and clauses/ has the details. It is a
// pure function of the facts in difference.hpp, so a plan and the restart itself always agree. Each
// verdict gets a reason that users can read.
namespace tutti::engine {

namespace {

/// Every step keeps its result, unless a clause runs it or rejects the restart.
status apply_restart_clauses(restart_draft& draft) {
  const auto& diff = draft.diff;
  // 1. A new version discards the results of other calls, and of the calls after them. In a loop,
  //    the fingerprint of the loop has already covered the latter.
  if (diff.may_have_other_version && draft.next.loop)
    discard_replaced_results(draft);
  else if (diff.may_have_other_version)
    discard_outdated_results(draft);
  // 2. Complete steps run if their params, definition or files have changed.
  if (!draft.next.spec.single_step)
    run_outdated_steps(draft);
  // 3. Incomplete steps run, and the named ones.
  TUTTI_TRY(run_repeated_steps(draft));
  run_remaining_steps(draft);
  TUTTI_TRY(check_named_branch(draft));
  if (!draft.next.review().kept_steps.empty())
    draft.keep_downstream_results();
  // 4. Approvals that do not cover this run ask again.
  TUTTI_TRY(check_request_against_gates(draft));
  renew_approvals(draft);
  // 5. Nothing that is kept may bypass an approval.
  return check_kept_against_gates(draft);
}

/// The decision for a step that runs, with the simplest of the reasons that apply. `active` has the
/// steps that really start.
step_decision decision_to_run(const restart_draft& draft, std::size_t at, const step_set& active) {
  constexpr auto run = restart_verdict::run;
  const auto before = draft.diff.steps[at].result.status;
  if (at == draft.named || std::ranges::count(repeated_steps(draft.next.spec), draft.id(at)) > 0)
    return {run, plan_reason::requested, "The action names it."};
  if (before == model::step_status::not_created)
    return {run, plan_reason::not_started, "It has not run yet."};
  if (!draft.next.spec.partial)
    return {run, plan_reason::from_beginning, "The run starts from the beginning."};
  if (!model::is_complete(before))
    return {run, plan_reason::incomplete, fmt::format("It ended as {}.", to_string(before))};
  if (draft.decision.changed[at] && draft.diff.steps[at].change
      && draft.decision.steps[at].verdict == run)
    return draft.decision.steps[at];
  const auto* skipped = skipped_steps(draft.next, std::nullopt);
  for (const auto parent : draft.graph.parents[at])
    if (active[parent])
      return {run, plan_reason::upstream_runs,
              fmt::format("It follows step [{}], which {}.", draft.id(parent),
                          skipped && skipped->contains(draft.id(parent)) ? "is skipped"
                                                                         : "runs again")};
  if (contains_approval(draft.steps[at]))
    return {run, plan_reason::approval_required, "Its approval does not cover this run."};
  if (draft.decision.steps[at].verdict == run)
    return draft.decision.steps[at];
  return {run, plan_reason::upstream_runs,
          "It depends on the outcome of an upstream step that runs again."};
}

void explain_restart(restart_draft& draft, const run_context& run) {
  const auto active = draft.decision.in_dag - step_set{dormant_roots(run, dag_of_run(run))};
  const auto uses_rules = starts_with_rules(run);
  for (const auto at : draft.diff.ordinary)
    if (auto& step = draft.decision.steps[at]; step.verdict != restart_verdict::reject)
      step = active[at] ? decision_to_run(draft, at, active)
                        : decision_to_keep(draft.diff.steps[at].result.status, uses_rules);
  for (const auto& id : run.review().kept_steps)
    if (const auto at = run.workflow->position(id);
        at != compiled_workflow::npos && draft.decision.steps[at].reason == plan_reason::complete)
      draft.decision.steps[at].message = "Its result is kept, as the action requests.";
}

} // namespace

restart_decision decide_restart(const restart_difference& difference) {
  restart_draft draft{difference};
  if (!(draft.next.spec.partial ? apply_restart_clauses(draft)
                                : check_request_against_gates(draft)))
    draft.withdraw();
  explain_restart(draft, *draft.store());
  return std::move(draft.decision);
}

status restart_decision::check() const {
  for (const auto& step : steps)
    if (step.verdict == restart_verdict::reject)
      return with_reason(bad_request(step.message), step.reason);
  return unit{};
}

step_decision decision_to_keep(model::step_status status, bool uses_rules) {
  constexpr auto keep = restart_verdict::keep;
  if (status == model::step_status::unsatisfied)
    return {keep, plan_reason::not_selected,
            uses_rules ? "It stays skipped." : "No transition selected it."};
  if (is_complete(status))
    return {keep, plan_reason::complete, "Its result is kept."};
  return {keep, plan_reason::not_requested,
          fmt::format("The action does not name it, so it stays {}.", to_string(status))};
}

std::vector<carried_step> results_in_version(const restart_difference& difference) {
  restart_draft draft{difference};
  discard_replaced_results(draft);
  return draft.store()->spec.carried;
}

} // namespace tutti::engine
