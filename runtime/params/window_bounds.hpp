#pragma once

#include "runtime/params/evaluate.hpp"
#include "runtime/params/evaluation.hpp"

namespace tutti::params {

/// Sets the params that the `bounds` of `start_on` name to the first and last day of their windows,
/// unless the request sets them. @param merged the workflow params, before their evaluation
status set_window_bounds(model::param_map& merged, const workflow_inputs& inputs,
                         const surroundings& around);

} // namespace tutti::params
