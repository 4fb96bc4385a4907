#pragma once

#include "runtime/base/error.hpp"
#include "runtime/model/signal_definition.hpp"
#include "runtime/model/signals/declaration.hpp"

#include <boost/json/fwd.hpp>

#include <optional>
#include <string>

/// The keys and windows of `start_on` as users write them.
namespace tutti::model {

bool is_key_param_name(std::string_view name);

/// `day` for `$day` and `${day}`.
std::optional<std::string> key_reference(const boost::json::value& value);

struct written_window {
  std::string key{};
  period_unit unit = period_unit::day;
  std::optional<window_options> options{}; ///< nothing for `within` alone
};

/// Whether the value of a param is meant as a window, and not as a key or a condition.
bool is_window(const boost::json::value& value);

/// Reads `$day-1`, `{within: $month}`, or `{from: $day-6, to: $day}`. @pre `is_window(value)`
result<written_window> read_window(const boost::json::value& value);

/// What is wrong with the options for a key of this unit.
std::optional<std::string> check_window_options(const window_options& options, period_unit unit);

} // namespace tutti::model
