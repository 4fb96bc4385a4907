#include "runtime/cron/due.hpp"

#include "runtime/base/text.hpp"
#include "runtime/cron/wall_time.hpp"

#include <optional>
#include <string>

namespace tutti::cron {

namespace {

/// The nearest deadline after the instant, or else up to it.
std::int64_t nearest_deadline(const daily_deadline& due, std::int64_t instant_ms, bool is_after) {
  constexpr std::int64_t day_s = 86'400;
  const auto today = wall_time_at(due.where, instant_ms / 1000).local_s / day_s;
  for (auto day = today;; day += is_after ? 1 : -1) {
    if (due.calendar && !due.calendar->is_business_day(day))
      continue;
    // No zone has an offset of a day, so a time that the clock shows twice is always the first.
    const auto time = find_wall_time(due.where, day * day_s + due.second_of_day, day_s).epoch_s();
    if (day != today || (time * 1000 > instant_ms) == is_after)
      return time * 1000;
  }
}

std::optional<std::int64_t> parse_time_of_day(std::string clock) {
  if (digits_at(clock, 0) == 1)
    clock = "0" + clock;
  if (clock.size() == 5)
    clock += ":00";
  if (clock.size() != 8 || clock[2] != ':' || clock[5] != ':')
    return std::nullopt;
  std::int64_t seconds = 0;
  for (const std::size_t at : {0U, 3U, 6U}) {
    const auto part = (clock[at] - '0') * 10 + (clock[at + 1] - '0');
    if (digits_at(clock, at) != 2 || part > (at == 0 ? 23 : 59))
      return std::nullopt;
    seconds = seconds * 60 + part;
  }
  return seconds;
}

} // namespace

std::int64_t daily_deadline::next(std::int64_t after_ms) const {
  return nearest_deadline(*this, after_ms, true);
}

std::int64_t daily_deadline::previous(std::int64_t until_ms) const {
  return nearest_deadline(*this, until_ms, false);
}

result<daily_deadline> parse_due(std::string_view text, std::string_view default_zone,
                                 const model::business_calendar* calendar) {
  text = trimmed(text);
  const auto clock = text.substr(0, text.find(' '));
  const auto named = trimmed(text.substr(clock.size()));
  const auto seconds = parse_time_of_day(std::string{clock});
  if (!seconds)
    return bad_request("[" + std::string{text}
                       + "] is not a time of day such as 11:00 or 18:30 Europe/Berlin");
  const auto where = find_zone(named.empty() ? default_zone : named);
  if (!where)
    return bad_request("[" + std::string{text} + "] has an unknown time zone; write the time with "
                       + "24 hours and a zone such as Europe/Berlin");
  return daily_deadline{.second_of_day = *seconds,
                        .where = *where,
                        .calendar = calendar ? std::optional{*calendar} : std::nullopt};
}

} // namespace tutti::cron
