#include "runtime/cron/catchup.hpp"

#include "runtime/base/text.hpp"
#include "runtime/cron/data_interval.hpp"
#include "runtime/model/durations.hpp"

#include <algorithm>

namespace tutti::cron {

std::optional<catchup_policy> parse_catchup(std::string_view text) {
  const auto word = lower(trimmed(text));
  if (word == "all" || word == "latest")
    return catchup_policy{.latest_only = word == "latest"};
  if (word == "none")
    return catchup_policy{.window_ms = catchup_grace_ms};
  // A bare number could as well be a count of runs.
  const auto window = model::whole_duration_ms(word);
  if (!window || digits_at(word, 0) == word.size())
    return std::nullopt;
  return catchup_policy{.window_ms = std::max(*window, catchup_grace_ms)};
}

std::optional<std::int64_t> last_skipped_time(const schedule& times, const catchup_policy& policy,
                                              std::int64_t now_ms) {
  if (policy.window_ms != 0)
    return latest_time(times, now_ms - std::min(policy.window_ms, now_ms) - 1);
  const auto latest = policy.latest_only ? latest_time(times, now_ms) : std::nullopt;
  return latest ? latest_time(times, *latest - 1) : std::nullopt;
}

} // namespace tutti::cron
