#pragma once

#include "runtime/base/error.hpp"
#include "runtime/cron/zone.hpp"
#include "runtime/model/calendars/business_calendar.hpp"

#include <cstdint>
#include <string_view>

namespace tutti::cron {

/// The property `due`: the time of day by which a run should have ended.
struct daily_deadline {
  std::int64_t second_of_day = 0;
  zone where;
  std::optional<model::business_calendar> calendar{}; ///< only its business days have a deadline

  /// The first deadline after an instant. Both are epoch ms.
  std::int64_t next(std::int64_t after_ms) const;

  /// The last deadline up to an instant.
  std::int64_t previous(std::int64_t until_ms) const;
};

/// Reads `6:30`, `06:30:15` or `06:30 Europe/Berlin`. An empty `default_zone` is UTC.
result<daily_deadline> parse_due(std::string_view text, std::string_view default_zone = {},
                                 const model::business_calendar* calendar = nullptr);

} // namespace tutti::cron
