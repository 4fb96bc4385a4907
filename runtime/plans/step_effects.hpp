#pragma once

#include "runtime/engine/state/run.hpp"
#include "runtime/plans/plan.hpp"

#include <functional>
#include <string>
#include <vector>

/// Which steps of a run an action runs, keeps or stops, and why.
namespace tutti::engine {

/// What an action does to an unfinished run, or that it names a step of a new one.
struct run_change {
  std::string step_id{}; ///< empty: no step is named
  step_effect effect = step_effect::run;
  bool kills = false;     ///< a named step fails by its failure mode; a run skips its teardowns
  bool stops_run = false; ///< all steps are stopped
  std::vector<step_decision> decisions{}; ///< of the restart that creates the run, by position
  /// Of a restart in an unfinished run. The steps that it resets have the verdict `run`.
  std::vector<step_decision> resets{};
};

/// Adds the details to a step whose effect is known, and may set `will_fail`.
using step_describer = std::function<status(planned_step&)>;

/// Whether the subworkflows of the step at a position may have an approval.
using approval_finder = std::function<result<bool>(std::size_t)>;

/// One entry for each step but the hooks, in the order of the definition. `earlier` is the
/// aggregated view before `run`. Upstream steps are described first.
result<std::vector<planned_step>>
plan_step_effects(const instance_memory& run, const std::vector<carried_step>& earlier,
                  const run_change& change, const surroundings& around,
                  const approval_finder& has_approval, const step_describer& describe);

const carried_step* find_in_view(const std::vector<carried_step>& view, std::string_view step_id);

} // namespace tutti::engine
