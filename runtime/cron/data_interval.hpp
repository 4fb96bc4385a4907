#pragma once

#include "runtime/cron/schedule.hpp"

#include <cstdint>
#include <optional>

/// Looks backwards in a schedule. Instants are epoch ms.
namespace tutti::cron {

/// The latest time of the schedule that is not after `until_ms`, from 1970 on.
std::optional<std::int64_t> latest_time(const schedule& times, std::int64_t until_ms);

/// The period that a run covers. `end` is exclusive.
struct data_interval {
  std::int64_t start = 0;
  std::int64_t end = 0;
};

/// The period between the two latest times of the trigger up to `run_ms`, without its jitter. The
/// intervals of consecutive runs have no gaps and do not overlap.
result<data_interval> interval_of_run(trigger source, std::int64_t run_ms);

} // namespace tutti::cron
