#pragma once

#include "runtime/engine/rules/graph/run_difference.hpp"

#include <string>
#include <string_view>

/// Whether finished work is *outdated*: the step would now run with other params, another
/// definition or other files. Work that the user keeps, and the answers of approvals, never are.
namespace tutti::engine {

/// Empty if nothing has changed.
struct work_change {
  std::string_view reason{}; ///< a `plan_reason`
  std::string cause{};       ///< a clause, such as `the params [day] have changed`

  explicit operator bool() const { return !reason.empty(); }
};

/// The changed inputs of `since` that a step can read.
params::reference_set changed_step_inputs(const run_difference& since, const run_context& now);

/// The first change of the step or of its body. `old` is null for a new step, and `inputs` are the
/// params that have changed.
work_change change_of_step(const model::step* old, const model::step& step,
                           const params::reference_set& inputs, const restart_review& review);

/// The same for only the steps inside a loop or template call.
work_change change_in_body(const model::step& old, const model::step& loop,
                           const params::reference_set& inputs, const restart_review& review);

/// The same for only the files that the step may read.
work_change change_of_files(const model::step& old, const model::step& step,
                            const restart_review& review);

/// The `subworkflow_id` or `subworkflow_version` of a step. Empty if it is absent or computed.
std::string literal_step_param(const model::step& step, std::string_view name);

/// What the iterations or the child of `step` get. Its IDs of kept steps reach a child only if
/// `is_on_path`, which means that the restart was requested for a run below the step.
restart_review review_below(const restart_review& review, const model::step& step, bool is_on_path);

} // namespace tutti::engine
