#pragma once

#include <boost/json/fwd.hpp>

namespace tutti::http {

/// Replaces Maestro's messages in `detail` and `errors` with plain ones.
/// @pre `problem` has the fields `errors` and `fields`
void reword_problem(boost::json::object& problem);

} // namespace tutti::http
