#pragma once

#include "runtime/cron/schedule.hpp"

#include <cstdint>
#include <optional>
#include <string_view>

/// Which of the times that a trigger has missed still start a run.
namespace tutti::cron {

/// With `none`, a run may still start this late: a change of leader is no downtime.
inline constexpr std::int64_t catchup_grace_ms = 60'000;

struct catchup_policy {
  bool latest_only = false;
  std::int64_t window_ms = 0; ///< how late a run may start; 0 = unlimited
};

/// Reads `all`, `latest`, `none`, or a duration with a unit.
std::optional<catchup_policy> parse_catchup(std::string_view text);

/// The latest time of the schedule that is too old to start a run at `now_ms`.
std::optional<std::int64_t> last_skipped_time(const schedule& times, const catchup_policy& policy,
                                              std::int64_t now_ms);

} // namespace tutti::cron
