#pragma once

#include "runtime/engine/run/rules/rule_graph.hpp"
#include "runtime/engine/run/rules/trigger_rules.hpp"
#include "runtime/engine/run/state.hpp"

#include <memory>
#include <string>
#include <vector>

namespace tutti::engine {

struct step_verdict {
  rule_decision decision = rule_decision::wait;
  /// The upstream step that keeps it from running; `npos` if that is its trigger rule.
  std::size_t cause = compiled_workflow::npos;
  bool needs_transition = false; ///< it runs only if a transition selects it
};

/// Applies trigger rules and skips to one state of a run. The run, its plans and its views all use
/// this, so "upstream failed" is never stored.
class rule_evaluation {
public:
  /// @param steps of this run, by position; may be empty
  rule_evaluation(const run_context& run, std::vector<step_brief> steps);

  /// `wait` for a step that has started, or that this run does not execute.
  const step_verdict& verdict(std::size_t at) const { return verdicts_[at]; }

  /// One outcome, also for a loop. Includes the results that a restart keeps.
  outcome_set outcome_of(std::size_t at) const { return outcomes_[at]; }

  outcome_set leaf_outcomes() const;

  /// Whether `result_from: LEAVES` makes the run succeed.
  bool succeeds_by_leaves() const;

  /// The failed step that makes this one upstream-failed.
  std::size_t failed_ancestor(std::size_t at) const;

  /// Why the step does not run, as a clause.
  std::string reason(std::size_t at) const;

private:
  void take_kept_steps();
  void settle(std::size_t at, bool is_dormant);
  std::size_t find_unapproved(std::size_t at) const;
  step_verdict judge_step(std::size_t at) const;
  step_verdict by_default(std::size_t at) const;
  step_verdict by_rule(std::size_t at, model::trigger_rule rule) const;
  /// What the step means for a downstream step without a rule.
  step_verdict as_dependency(std::size_t at) const;
  /// With the outcomes of its iterations in place of its own.
  outcome_set counted(std::size_t at) const;

  const run_context& run_;
  const compiled_workflow& workflow_;
  std::shared_ptr<const rule_graph> graph_;
  std::vector<step_brief> steps_;
  std::vector<bool> in_dag_;
  std::vector<bool> follows_run_; ///< it is downstream of a step of this run
  std::vector<std::size_t> skipped_by_;
  std::vector<std::size_t>
    unapproved_; ///< the step itself or an upstream one that lacks an approval
  std::vector<outcome_set> outcomes_;
  std::vector<step_verdict> verdicts_;
};

/// Whether a run needs a `rule_evaluation` from its start. A skip makes any run need one.
bool starts_with_rules(const run_context& run);

/// The input of a `rule_evaluation`.
std::vector<step_brief> current_briefs(const instance_memory& run);

} // namespace tutti::engine
