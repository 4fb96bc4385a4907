#include "runtime/engine/rules/restart/clauses/versions.hpp"

#include "runtime/engine/rules/graph/carried_leaves.hpp"
#include "runtime/engine/rules/restart/clauses/remaining_steps.hpp"
#include "runtime/engine/state/fingerprint.hpp"
#include "runtime/model/rules/settings.hpp"

#include <algorithm>

// The clause of the restart rule for a restart in another version. Results are matched by step ID,
// but in a Python workflow the same ID can now be another call, as its *fingerprint* shows. Such a
// result is discarded. So are the results of the calls after it, and of setups that a teardown has
// undone. Branches that had not been taken are reopened, since the new results may choose them.
//
// A *call* is a step that the SDK has made from a call in the workflow function, and a *generated*
// step is one for an expression. `at` is the position of a step in the new version. On a
// `step_set`, `|`, `&` and `-` are set operations.
namespace tutti::engine {

namespace {

class version_clause {
public:
  explicit version_clause(restart_draft& draft)
    : draft_(draft),
      diff_(draft.diff),
      steps_(draft.steps) {}

  void discard_replaced() { discard_for_version(replaced_results()); }

  void discard_outdated() {
    discard_for_version(with_later_calls(replaced_results() | undone_calls()));
  }

private:
  bool is_kept_by_user(std::size_t at) const { return draft_.next.review().keeps(draft_.id(at)); }

  /// The complete steps whose call has changed. An UNSATISFIED step has no result to discard: its
  /// transitions decide whether it runs.
  step_set replaced_results() const {
    return diff_.other_calls.where([&](auto at) {
      return draft_.is_complete(at) && !draft_.is_unsatisfied(at) && !is_kept_by_user(at);
    });
  }

  /// The steps of a failed `try` whose setup the new version removes or changes. The `finally` has
  /// already undone their work. The result has positions of the new version.
  step_set undone_calls() const {
    const auto& old = *diff_.previous->workflow;
    if (!old.rules || std::ranges::none_of(old.workflow.steps, has_fingerprint))
      return {};
    const auto now = [&](auto at) {
      return draft_.next.workflow->position(old.workflow.steps[at].id);
    };
    std::vector<carried_step> results(old.dag.size());
    step_set incomplete;
    for (const auto& known : diff_.results) {
      results.at(old.position(known.step_id)) = known;
      if (!model::is_complete(known.status))
        incomplete.add(old.position(known.step_id));
    }
    const auto setups = torn_down_setups(old, results, incomplete).where([&](auto at) {
      return now(at) == compiled_workflow::npos || diff_.other_calls[now(at)];
    });
    step_set out;
    for (const auto at : setups | descendants_of(old.dag, setups))
      if (results[at].run_id != 0)
        out.add(now(at));
    return out;
  }

  /// Adds the calls downstream of one that is new or runs again. That call can have another result
  /// or effect, even with the same fingerprint.
  step_set with_later_calls(step_set outdated) const {
    if (std::ranges::none_of(diff_.previous->workflow->workflow.steps, has_fingerprint))
      return outdated;
    const auto lost = with_reopened(outdated | diff_.added, compiled_workflow::npos);
    step_set new_calls;
    for (const auto at : draft_.order) {
      if (!has_fingerprint(steps_[at]))
        continue;
      const auto is_outdated = !lost[at] && draft_.has_result(at) && !is_kept_by_user(at)
                               && follows_any(at, new_calls);
      if (is_outdated && !draft_.is_unsatisfied(at))
        outdated.add(at);
      if (!steps_[at].generated.value_or(false)
          && (is_outdated || diff_.since_previous.definition_of(draft_.id(at)) == nullptr
              || (lost[at] && draft_.has_result(at))
              || (diff_.other_calls[at] && !draft_.is_complete(at))))
        new_calls.add(at);
    }
    return outdated;
  }

  /// Whether the work that the step has done comes after one of the calls.
  bool follows_any(std::size_t at, const step_set& calls) const {
    const auto upstream = calls.any() ? calls & ancestors_of(draft_.graph, step_set::of(at))
                                      : calls;
    if (draft_.is_complete(at))
      return upstream.any();
    return has_runs_below(steps_[at].type) && (upstream - item_suppliers(at)).any();
  }

  /// The steps from which a foreach computes its items. An incomplete foreach compares its items
  /// itself, so these steps may run again without discarding its iterations.
  step_set item_suppliers(std::size_t loop) const {
    step_set out;
    auto references = diff_.traced_loops[loop] ? draft_.item_references(loop)
                                               : params::reference_set{};
    for (auto at = draft_.order.rbegin(); at != draft_.order.rend(); ++at)
      if (draft_.reads_result(references, *at)) {
        out.add(*at);
        references.merge(references_with_fetched_loops(steps_, draft_.graph, *at));
      }
    return out;
  }

  /// Adds the steps that no transition had chosen, if a transition may now choose them: their
  /// parents have changed or will run. `named` is left out, because it runs in any case.
  step_set with_reopened(step_set lost, std::size_t named) const {
    const auto is_undecided = [&](auto at) { return lost[at] || !draft_.has_result(at); };
    for (const auto at : draft_.order)
      if (draft_.is_unsatisfied(at) && at != named
          && (diff_.rewired[at] || std::ranges::any_of(draft_.graph.parents[at], is_undecided)))
        lost.add(at);
    return lost;
  }

  void discard_for_version(const step_set& outdated) {
    draft_.decision.outdated = outdated;
    const auto lost = outdated | diff_.added;
    const auto teardowns = diff_.ordinary.where([&](auto at) {
      return model::is_teardown(steps_[at]) && (lost[at] || !draft_.has_result(at));
    });
    for (const auto at : with_reopened(lost, draft_.named))
      draft_.discard(at, plan_reason::definition_changed,
                     steps_[at].generated.value_or(false)
                       ? restart_draft::evaluated_again
                       : "Its result does not fit this version.");
    // A new teardown inherits the start time of the one that it replaces, since what that one has
    // removed is still gone.
    for (const auto at : teardowns)
      draft_.results[at].start_time = earlier_teardown_time(at);
  }

  time_ms earlier_teardown_time(std::size_t teardown) const {
    const auto& previous = diff_.since_previous;
    for (const auto setup : draft_.graph.parents[teardown])
      if (const auto* old = previous.definition_of(draft_.id(setup));
          old != nullptr && steps_[setup].lifecycle == model::step_lifecycle::setup)
        for (const auto& known : diff_.results)
          if (known.start_time != 0 && old->transition.successors.contains(known.step_id)
              && model::is_teardown(*previous.definition_of(known.step_id)))
            return known.start_time;
    return 0;
  }

  restart_draft& draft_;
  const restart_difference& diff_;
  const std::vector<model::step>& steps_;
};

} // namespace

void discard_replaced_results(restart_draft& draft) {
  version_clause{draft}.discard_replaced();
}

void discard_outdated_results(restart_draft& draft) {
  version_clause{draft}.discard_outdated();
}

} // namespace tutti::engine
