#pragma once

#include "runtime/engine/messages/step_decision.hpp"
#include "runtime/engine/rules/restart/difference.hpp"

/// The restart rule, for instances and iterations. docs/reference/restarts.md has it as a table.
/// What a loop, subworkflow or dynamic step that runs keeps inside itself depends on its params,
/// which are known only when it starts: see start_over.hpp.
namespace tutti::engine {

struct restart_decision {
  std::vector<step_decision> steps{}; ///< by position
  /// The next run, which stores the decision in `carried`, `start_steps`, `asked_again` and
  /// `versions`. After a rejection, it leaves all results as they are.
  run_spec spec{};
  /// The steps that run, and the incomplete ones that stay dormant until they are restarted
  /// themselves.
  step_set in_dag{};
  step_set requested{};    ///< the named step and those downstream of it, or else `in_dag`
  step_set with_results{}; ///< the steps whose earlier attempts still count
  step_set outdated{};     ///< the steps whose work the new version discards
  step_set changed{}; ///< complete steps that run again, because they or their inputs have changed
  std::string first_change{};                          ///< a sentence about one of those
  std::map<std::size_t, std::string> approval_notes{}; ///< why each one asks again
  bool has_work = false; ///< the restart does more than make approvals ask again

  /// Errors: bad_request, if a step is rejected.
  status check() const;
};

restart_decision decide_restart(const restart_difference& difference);

/// The decision for a step that does not run.
step_decision decision_to_keep(model::step_status status, bool uses_rules);

/// The results that still belong to their steps in the next version, whatever runs before them.
std::vector<carried_step> results_in_version(const restart_difference& difference);

} // namespace tutti::engine
