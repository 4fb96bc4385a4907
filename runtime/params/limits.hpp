#pragma once

#include "runtime/base/error.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/model/param.hpp"
#include "runtime/params/coerce.hpp"

#include <string_view>

/// Limits of parameters (spec 02 §2, §15).
namespace tutti::params {

inline constexpr std::size_t run_params_default_max = workflow_limits{}.run_params_max;

/// Names that run and restart parameters cannot have.
bool is_reserved_name(std::string_view name);

/// What run and restart parameters of a request must obey: at most `max`, no reserved names, no
/// `source`. One detail per violation.
status check_run_params(const model::param_map& x, std::size_t max = run_params_default_max);

/// The evaluated parameters of an `owner`, a workflow or step, called `id` must not have more than
/// `max` characters of JSON. IllegalArgumentException.
status check_size(const model::param_map& x, std::string_view owner, std::string_view id,
                  std::size_t max = size_max);

/// The same for the params of a step, whose long lists may have five times `max` in addition. For a
/// loop those are only the lists in `loop_params`, because all its iterations get the other params.
status check_step_size(const model::param_map& x, std::string_view owner, std::string_view id,
                       std::size_t max);

} // namespace tutti::params
