#pragma once

#include "runtime/engine/rules/restart/rule.hpp"
#include "runtime/engine/state/run.hpp"

/// Applies the restart rule to a run that is in progress. Such a restart creates no new run: it
/// resets the steps that the rule repeats, and leaves all others alone.
namespace tutti::engine {

struct live_restart {
  run_ptr run{};       ///< another context if the run gets more steps or a version
  step_set steps{};    ///< to reset, by position in `run`
  step_set started{};  ///< those of them that have an attempt, in this run or an earlier one
  step_set outdated{}; ///< their work does not fit the new version
  std::vector<step_decision> decisions{};
};

/// @pre the request names a step, and `memory` has the latest attempts. Errors: bad_request
result<live_restart> decide_live_restart(const instance_memory& memory,
                                         const restart_instance& request, const surroundings& ctx);

} // namespace tutti::engine
