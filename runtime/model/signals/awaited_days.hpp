#pragma once

#include "runtime/base/error.hpp"

#include <boost/json/fwd.hpp>

#include <string_view>

/// Signal dependencies on a range of days. Each day is stored as a plain dependency.
namespace tutti::model {

/// `params.addDays(DATE, COUNT)`, which counts the workflow's business days. Protocol 6.
inline constexpr std::string_view add_days_function = "addDays";

/// Replaces each dependency that has `"offsets": {PARAM: [FROM, TO]}` with one for each day, the
/// earliest first. Errors: bad_request.
result<boost::json::array> expand_awaited_days(const boost::json::array& dependencies);

} // namespace tutti::model
