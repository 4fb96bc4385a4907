#pragma once

#include "runtime/cron/zone.hpp"
#include "runtime/model/signals/windows.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace tutti::cron {

/// The hours, days, weeks or months of a time zone. A period is known by its first epoch second.
class period_calendar {
public:
  period_calendar(model::period_unit unit, const zone& where) : unit_(unit), zone_(where) {}

  /// Hours and days outside the business days are closed: no partition is expected for them.
  period_calendar(model::period_unit unit, const zone& where,
                  const std::optional<model::business_calendar>& business_days);

  model::period_unit unit() const { return unit_; }

  /// The period that has the instant.
  std::int64_t start_of(std::int64_t epoch_s) const;

  /// The adjacent periods, which may be closed.
  std::int64_t next(std::int64_t start_s) const;

  std::int64_t previous(std::int64_t start_s) const { return start_of(start_s - 1); }

  bool is_open(std::int64_t start_s) const;

  /// The `count`th open period after this one, or before it if `count` is negative; itself for 0.
  std::int64_t offset(std::int64_t start_s, std::int64_t count) const;

  /// The first instant of a local day.
  std::int64_t start_of_day(std::int64_t day) const;

  /// `2026-01-05T07`, with an offset if the hour repeats; `20260105`; `2026-W02`; `2026-01`.
  std::string key(std::int64_t start_s) const;

  /// Reads a result of `key`, an ISO date, and hours such as `2026-01-05-07`, `2026010507` or
  /// `2026-01-05T06:00:00Z`, with any offset. An error continues the sentence "the value ...".
  result<std::int64_t> parse(std::string_view value) const;

  /// The keys of the open periods that start on these days, in order.
  std::vector<std::string> keys_in(const model::day_window& days) const;

  /// The size of `keys_in`.
  std::size_t count_in(const model::day_window& days) const;

private:
  /// The instants at which the clock shows a local time: none, one or two.
  std::vector<std::int64_t> instants_of(std::int64_t local_s) const;
  result<std::int64_t> parse_hour(std::string_view value) const;

  model::period_unit unit_;
  zone zone_;
  std::shared_ptr<const model::business_calendar> business_days_; ///< null = all are open
};

} // namespace tutti::cron
