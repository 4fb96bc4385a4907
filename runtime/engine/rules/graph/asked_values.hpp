#pragma once

#include "runtime/engine/messages/message.hpp"
#include "runtime/engine/rows/row_reader.hpp"

#include <functional>
#include <vector>

/// Values that a step of another run asks for, from the rows of the shard that has them
/// (spec 02 §8: `getFromForeach`, `getFromSubworkflow`).
namespace tutti::engine {

/// The run whose attempt of the step counts in the run of `step`; 0 = none does. What a restart has
/// set out to repeat never counts, even if the repetition has not come as far.
result<std::int64_t> run_with_values(const entity_id& step, const row_reader& reader);

/// The evaluated parameter of a step in `run`, or in the earlier run that `run` took it over from;
/// without a result if there is none.
result<model::param> value_of_step(const entity_id& run, const std::string& step_id,
                                   const std::string& name, const row_reader& rows);

/// The same for the parent of `run`. A step that has skipped itself, or has failed in a workflow
/// with rules, has no result: its params hold only the defaults of its outputs.
result<model::param> value_for_parent(const entity_id& run, bool uses_rules, const ask_values& what,
                                      const row_reader& reader);

/// The same for each iteration of a part of a loop, in order. `run_of` tells the run in which the
/// part knows an iteration.
/// Errors: unavailable, if one of `ended` (a bit each) is not seen to have ended yet.
result<std::vector<model::param>>
values_of_part(const std::string& inline_id, std::uint64_t ended,
               const std::function<std::int64_t(std::int64_t iteration)>& run_of,
               const ask_values& what, const row_reader& rows);

/// The answer to whoever asked.
envelope told(const ask_values& what, std::vector<model::param> values);

/// Whether an answer stands for an iteration in which the step failed, or never ran after a
/// failure.
bool is_gap(const model::param& value);

/// Whether the step was in a branch that its iteration has not taken.
bool is_untaken(const model::param& value);

/// Whether an answer stands for an output that a SQL step has left out, as it does for a NULL.
bool is_null_result(const model::param& value);

} // namespace tutti::engine
