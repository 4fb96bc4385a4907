#pragma once

#include "runtime/model/signals/declaration.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

/// The periods of whole days that a window covers. They follow from the local date in the value
/// of a partition, so none of this needs a time zone. Days count from 1970-01-01.
namespace tutti::model {

/// `hour`, `day` and so on.
std::string_view to_string(period_unit unit);

/// `hourly`, `daily` and so on.
std::string_view period_adjective(period_unit unit);

/// The unit of the window that a key param stands for, by its name: `day`, `fiscal_week`, `month`.
std::optional<period_unit> window_unit_of_key(std::string_view name);

/// The same for the name of a unit other than `hour`.
std::optional<period_unit> parse_window_unit(std::string_view name);

/// The date with which an hour or a day starts, such as `2026-01-05T07` or `20260105`.
std::optional<std::int64_t> leading_day(std::string_view value);

struct day_window {
  std::int64_t first = 0;
  std::int64_t last = 0;

  bool operator==(const day_window&) const = default;
};

/// The period that has the day. @pre `unit` is not `hour`
day_window window_of_day(period_unit unit, std::int64_t day);

/// `20260105`, `2026-W02`, `2026-01`, `2026-Q1` or `2026`. @pre `unit` is not `hour`
std::string window_key(period_unit unit, std::int64_t day);

/// Reads a result of `window_key`. A day may also be an ISO date. @pre `unit` is not `hour`
std::optional<day_window> parse_window(period_unit unit, std::string_view key);

/// The first day of a value that names an hour, a day, a week, a month or a quarter.
std::optional<std::int64_t> first_day_of_value(std::string_view value);

} // namespace tutti::model
