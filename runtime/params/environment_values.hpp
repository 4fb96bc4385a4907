#pragma once

#include "runtime/model/environments/values.hpp"
#include "runtime/params/evaluate.hpp"

/// How the values of an environment take the place of production's. A default or a constant is
/// replaced. A computed value is only checked, because it may be derived, as `${schema}_audit` is.
namespace tutti::params {

/// Fails if a value does not fit the type of its param.
status replace_defaults(model::param_map& defaults, const model::environment_values& environment);

/// For the merged params of a step. What a start or restart has set stays.
status apply_environment(model::param_map& merged, const step_inputs& in);

/// Fails if an evaluated param of a step has a value that does not come from the environment.
status check_environment_use(const model::param_map& evaluated, const step_inputs& in);

/// The values in a run, as JSON. Its workflow's evaluated params take precedence, and may be null.
ordered_map<std::string> values_in_run(const model::environment_values& environment,
                                       const model::param_map* workflow_params);

} // namespace tutti::params
