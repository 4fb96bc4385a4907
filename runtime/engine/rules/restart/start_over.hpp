#pragma once

#include "runtime/engine/rules/graph/run_difference.hpp"
#include "runtime/engine/state/step.hpp"

#include <string>

/// A restarted loop or subworkflow normally continues the work of an earlier attempt. It starts
/// over if that work does not belong to its present inputs, or if nothing else would run.
namespace tutti::engine {

/// An earlier attempt of a step, in the same run or in one before.
struct earlier_attempt {
  std::int64_t run_id = 0;
  step_state state;
};

/// The evaluated params of that attempt of `step`.
result<model::param_map> load_attempt_params(entity_id step, const earlier_attempt& attempt,
                                             const row_reader& reader);

/// Whether the restart skips a step, or sets params, in one run below the step.
bool changes_run_below(const run_context& run, const std::optional<step_again>& own,
                       std::string_view step_id);

/// The sentence for the step's timeline, or an error if starting over would drop such a change.
result<std::string> start_over_because(const step_memory& mem, const std::string& cause);

/// Why the step must not continue the attempt `before`, as a sentence for its timeline. Empty if it
/// may. The values of a foreach are no reason: they are compared position by position.
result<std::string> reason_to_start_over(const step_memory& mem, const earlier_attempt& before,
                                         const row_reader& reader);

/// Why a foreach that continues `before` must launch its successful iterations again, as a sentence
/// for its timeline. Empty if none of their steps is outdated.
result<std::string> reason_to_review_iterations(const step_memory& mem,
                                                const earlier_attempt& before,
                                                const row_reader& reader);

/// Like `reason_to_start_over`, for the calls of a dynamic step, as a clause.
std::string reason_to_discard_calls(const step_memory& driver, const earlier_attempt& before,
                                    const run_difference& since);

/// Whether the restart is for the failed calls of a dynamic step, including the caught ones.
bool restarts_failed_calls(const step_memory& driver);

/// The changed params that make a dynamic step repeat all its calls.
params::reference_set changed_arguments(const run_difference& since);

/// How the step's run differs from the run `run_id`, which may be the same.
result<run_difference> changes_since(const step_memory& mem, std::int64_t run_id,
                                     const row_reader& reader);

/// Whether something that the step's signal dependencies are made of may have changed since the run
/// `run_id`, in which the step has an attempt. The current time does not count.
result<bool> signal_inputs_may_differ(const step_memory& mem, std::int64_t run_id,
                                      const row_reader& reader);

/// The run whose attempt of a step the restart `own` continues, or 0. A restart from the
/// incomplete steps resets nothing, so it is skipped if it ended before the step started.
result<std::int64_t> run_to_continue(entity_id step, const run_spec& own, const row_reader& reader);

} // namespace tutti::engine
