#pragma once

#include "runtime/dsl/dsl.hpp"

#include <boost/json/array.hpp>

#include <vector>

namespace tutti::dsl {

/// Errors or hints as the API returns them.
boost::json::array locations_json(const std::vector<mistake>& mistakes);

} // namespace tutti::dsl
