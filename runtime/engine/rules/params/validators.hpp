#pragma once

#include "runtime/model/definition.hpp"
#include "runtime/params/evaluate.hpp"

#include <functional>
#include <string>
#include <vector>

/// The `validator` of a param: an annotation such as `@NotEmpty`, or a SEL condition on `param`.
namespace tutti::engine {

/// Evaluates a condition in which `param` is `value`.
using condition_check
  = std::function<result<bool>(const std::string& condition, const model::param& value)>;

/// @pre `value` is evaluated
result<bool> validator_holds(const std::string& validator, const model::param& value,
                             const condition_check& holds);

/// Checks the `evaluated` params that a caller has supplied, or that are derived from such params,
/// against the validators in `declared`. As in Maestro, the definition's own values are not
/// checked, unless the validator is strict and the value is computed.
status check_supplied_values(const model::param_map& declared, const model::param_map& evaluated,
                             const params::step_inputs& scope, std::int64_t now);

/// Warnings about defaults that violate their own validators.
std::vector<std::string> validator_hints(const model::workflow& definition);

} // namespace tutti::engine
