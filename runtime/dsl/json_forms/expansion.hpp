#pragma once

#include "runtime/base/error.hpp"

#include <boost/json/fwd.hpp>

namespace tutti::dsl {

/// Replaces the short forms in the JSON of a create request by the members that they stand for:
/// `schedule`, `timezone`, `catchup`, `retry` and `priority`. With the root member `"tutti": 1`,
/// which it removes, durations are also read as in YAML. Leaves all other errors to the JSON
/// reader.
status expand_short_forms(boost::json::value& request);

} // namespace tutti::dsl
