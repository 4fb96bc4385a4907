#pragma once

#include "runtime/cron/expression.hpp"
#include "runtime/cron/zone.hpp"

#include <cstdint>
#include <optional>
#include <vector>

/// The runs of a cron expression in a time zone (spec 07 §2, §3). Whole days and months that
/// cannot match are skipped, and a search ends after 100 years, so each costs microseconds.
namespace tutti::cron {

/// The first run after the instant, both epoch ms; nothing if there is none within 100 years.
///
/// Wall times in a gap do not exist. In an overlap, the run of the second pass is left out if the
/// search starts at a run of the first pass and no further run follows within the next hour.
/// Which pass a search from an earlier day finds depends on its time of day, as in the original.
std::optional<std::int64_t> next_run(const expression& x, const zone& where, std::int64_t after_ms);

/// The first instant between the two at which the clock jumps over a run; 28 years are searched at
/// most. Expressions that fire in twelve hours of a day or more have none: they name a rhythm.
std::optional<std::int64_t> next_gap_run(const expression& x, const zone& where,
                                         std::int64_t after_ms,
                                         std::optional<std::int64_t> before_ms);

/// The next runs, at most `count`; fewer if there are no more.
std::vector<std::int64_t> next_runs(const expression& x, const zone& where, std::int64_t after_ms,
                                    std::size_t count);

/// Like `next_run`, but each matching local time fires once: one that the clock shows twice at its
/// second occurrence, and one that the clock skips later by the length of the gap.
std::optional<std::int64_t> next_wall_clock_run(const expression& x, const zone& where,
                                                std::int64_t after_ms);

} // namespace tutti::cron
