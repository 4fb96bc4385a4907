#include "runtime/cron/data_interval.hpp"

#include <algorithm>

namespace tutti::cron {

std::optional<std::int64_t> latest_time(const schedule& times, std::int64_t until_ms) {
  constexpr std::int64_t hour_ms = 3'600'000;
  constexpr auto walked_times_max = 4;
  const auto fires_after = [&](std::int64_t from) {
    const auto next = times.next(from);
    return next && *next <= until_ms;
  };
  // A schedule can only be searched forwards, so this widens a window and then bisects it.
  auto high = until_ms;
  auto low = until_ms - hour_ms;
  while (!fires_after(low)) {
    if (low < 0)
      return std::nullopt;
    high = low;
    low = std::max<std::int64_t>(-1, until_ms - 4 * (until_ms - low));
  }
  // Most windows have very few times. Where the clock changes, `next` depends on where it starts.
  if (times.has_fixed_offset(low, until_ms)) {
    auto last = times.next(low);
    for (auto walked = 0; walked < walked_times_max; ++walked) {
      const auto next = times.next(*last);
      if (!next || *next > until_ms)
        return last;
      last = next;
    }
  }
  while (high - low > 1000) {
    const auto middle = low + (high - low) / 2;
    (fires_after(middle) ? low : high) = middle;
  }
  const auto found = times.next(low);
  // A time that the clock shows twice usually fires only in the first pass.
  const auto first_pass = times.next(*found - hour_ms - 1);
  return first_pass && first_pass < found && times.next(*first_pass) != found
             && !fires_after(*first_pass)
           ? first_pass
           : found;
}

result<data_interval> interval_of_run(trigger source, std::int64_t run_ms) {
  source.fuzzy_max_delay.reset();
  source.not_before_ms = source.not_after_ms = std::nullopt;
  // An interval without a start has the phase of the run.
  const auto times = TUTTI_TRY(make_schedule(source, {}, run_ms));
  const auto end = latest_time(times, run_ms);
  if (source.kind == trigger_kind::interval) {
    const auto length = times.interval_ms();
    const auto start = end.value_or(run_ms) - length;
    // A clock change can move the times of an interval that has a zone.
    const auto moved = end && source.timezone ? times.extended_to_past().next(start - length / 2)
                                              : std::nullopt;
    return data_interval{.start = moved && moved < end ? *moved : start,
                         .end = end.value_or(run_ms)};
  }
  const auto start = end ? latest_time(times, *end - 1) : std::nullopt;
  if (!start)
    return bad_request("the run has no data interval, because the schedule ["
                       + source.cron.value_or("") + "] has fewer than two times up to RUN_TS");
  return data_interval{.start = *start, .end = *end};
}

} // namespace tutti::cron
