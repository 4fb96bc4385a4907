#pragma once

#include "runtime/base/error.hpp"
#include "runtime/model/signal_definition.hpp"

#include <boost/json/fwd.hpp>

#include <optional>
#include <string>
#include <vector>

/// `start_on`, the short form of signal triggers that have `key_params`.
namespace tutti::model {

/// Reads `{"db/orders": {"day": "$day", "rows": {">": 0}}}`, or a list of such objects.
result<std::vector<signal_trigger>> parse_start_on(const boost::json::value& value);

/// What is wrong with the keys of a trigger. @pre it has `key_params` and `definitions`
std::optional<std::string> check_key_params(const signal_trigger& trigger);

} // namespace tutti::model
