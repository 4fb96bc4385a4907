#pragma once

#include "runtime/dsl/dsl.hpp"

#include <boost/json/fwd.hpp>

namespace tutti::dsl {

/// Adds the ID of the step to each error whose path leads into one. A program that has generated
/// the request does not show its author the indexes of the steps.
error with_step_names(error failure, const boost::json::value& request);

} // namespace tutti::dsl
