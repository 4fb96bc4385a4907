#pragma once

#include "runtime/cron/expression.hpp"
#include "runtime/cron/zone.hpp"
#include "runtime/model/calendars/business_calendar.hpp"

#include <cstdint>
#include <optional>
#include <string>

/// Cron expressions and durations on the business days of a calendar.
namespace tutti::cron {

/// Selects the local days on which a trigger fires. Its times of day are the same on all of them.
struct business_day_rule {
  model::business_calendar calendar{};
  std::string on_holiday{};      ///< `skip`, `next` or `previous`
  std::int64_t day_of_month = 0; ///< counts business days; -1 = the last, 0 = any

  bool fires_on(const fields& cron, std::int64_t day) const;
};

/// The times of day of `cron`, on every day.
expression on_every_day(const fields& cron);

/// Whether it selects days by more than their month and weekday.
bool selects_days_of_month(const fields& cron);

/// Adds a duration, which may be negative, to epoch ms. Time passes only on business days. Where
/// several instants qualify, the result is the one nearest to `from_ms`.
std::int64_t add_business_time(const model::business_calendar& calendar, const zone& where,
                               std::int64_t from_ms, std::int64_t duration_ms);

} // namespace tutti::cron
