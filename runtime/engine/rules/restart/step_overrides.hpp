#pragma once

#include "runtime/base/error.hpp"
#include "runtime/model/definition.hpp"

namespace tutti::engine {

/// Rejects params for the restart of one step if a part of its work would still get the old value.
/// `workflow_params` are the definitions. Errors: bad_request.
status check_overrides_reach_step(const model::step& step, const model::param_map& overrides,
                                  const model::param_map& workflow_params);

} // namespace tutti::engine
