#pragma once

#include "runtime/engine/rules/graph/approvals/gates.hpp"
#include "runtime/engine/rules/restart/changed_work.hpp"

#include <map>
#include <vector>

namespace tutti::engine {

/// A restart of an instance or an iteration, before its steps are chosen.
struct restart_input {
  run_ptr previous{};
  std::vector<carried_step> results{}; ///< the latest result of each step, over all runs so far
  /// Has its version, params and request. It is `partial` unless it starts from the beginning.
  run_ptr next{};
  bool repeats_ignored_failures = false;
  bool renews_answers = false; ///< the steps after the enclosing loop need new answers
};

struct step_difference {
  carried_step result{}; ///< of the step with this ID, whatever the new version makes of it
  params::reference_set own_references{};
  params::reference_set body_references{};
  work_change change{}; ///< since the previous run

  bool refers_to_any(const params::reference_set& names) const {
    return params::refers_to_any(own_references, names)
           || params::refers_to_any(body_references, names);
  }
};

/// All facts that the restart rule uses. Positions are those of the next run.
///
/// A *traced* or *generated* step is one that the Python SDK has made from an expression in the
/// workflow function. A *fingerprint* identifies the call that a Python step stands for.
struct restart_difference : restart_input {
  std::vector<step_difference> steps{};
  step_set ordinary{}; ///< all but the hooks
  std::vector<approval_gate> gates{};
  step_set traced_loops{}; ///< foreach steps whose items are traced

  /// The next run may have another definition. Otherwise the sets below are empty.
  bool may_have_other_version = false;
  step_set added{};       ///< new steps, and steps of another kind
  step_set rewired{};     ///< they have a new parent, or none
  step_set other_calls{}; ///< the same ID, but another fingerprint or other loop items

  run_difference since_previous{};
  /// For each run that has one of the results. Only with gates.
  std::map<std::int64_t, run_difference> since_run{};
  /// The run whose attempt a loop among the gates continues if it has no result.
  std::map<std::size_t, std::int64_t> continued_runs{};
};

/// Leaves out `since_run` and `continued_runs`, which need the rows.
restart_difference compare_with_previous(restart_input input);

result<restart_difference> load_restart_difference(restart_input input, const row_reader& reader);

/// The references of the generated steps that `reader` reads, directly or through other generated
/// steps.
params::reference_set references_through_expressions(const params::reference_set& reader,
                                                     const std::vector<model::step>& steps);

} // namespace tutti::engine
