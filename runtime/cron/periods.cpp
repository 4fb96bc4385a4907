#include "runtime/cron/periods.hpp"

#include "runtime/base/text.hpp"
#include "runtime/cron/wall_time.hpp"
#include "runtime/model/signals/signal_keys.hpp"

#include <algorithm>
#include <cstdlib>

namespace tutti::cron {

namespace {

constexpr std::int64_t period_hour_s = 3600;
constexpr std::int64_t period_day_s = 86'400;

std::string period_digits(std::int64_t number) {
  return std::to_string(100 + number).substr(1);
}

std::string period_offset_text(std::int64_t offset_s) {
  const auto minutes = std::abs(offset_s) / 60;
  return (offset_s < 0 ? "-" : "+") + period_digits(minutes / 60) + ":"
         + period_digits(minutes % 60);
}

} // namespace

std::vector<std::int64_t> period_calendar::instants_of(std::int64_t local_s) const {
  std::vector<std::int64_t> instants;
  for (const auto around : {local_s - period_day_s, local_s + period_day_s}) {
    const auto instant = local_s - zone_.span_at(around).offset_s;
    if (wall_time_at(zone_, instant).local_s == local_s
        && std::ranges::count(instants, instant) == 0)
      instants.push_back(instant);
  }
  return instants;
}

std::int64_t period_calendar::start_of_day(std::int64_t day) const {
  const auto midnight = day * period_day_s;
  return find_wall_time(zone_, midnight, zone_.span_at(midnight - period_day_s).offset_s).epoch_s();
}

std::int64_t period_calendar::start_of(std::int64_t epoch_s) const {
  const auto time = wall_time_at(zone_, epoch_s);
  if (unit_ != model::period_unit::hour)
    return start_of_day(model::window_of_day(unit_, time.local_s / period_day_s).first);
  const auto start = epoch_s - time.local_s % period_hour_s;
  // Where the clock moves by half an hour, the hour starts at that change.
  const auto before = zone_.span_at(start);
  return before.offset_s == time.offset_s ? start : before.end_s;
}

std::int64_t period_calendar::next(std::int64_t start_s) const {
  const auto time = wall_time_at(zone_, start_s);
  if (unit_ == model::period_unit::hour)
    return start_s + period_hour_s - time.local_s % period_hour_s;
  return start_of_day(model::window_of_day(unit_, time.local_s / period_day_s).last + 1);
}

std::string period_calendar::key(std::int64_t start_s) const {
  const auto time = wall_time_at(zone_, start_s);
  const auto day = time.local_s / period_day_s;
  if (unit_ != model::period_unit::hour)
    return model::window_key(unit_, day);
  const auto repeats = instants_of(time.local_s + period_hour_s - 1 - time.local_s % period_hour_s);
  return model::iso_date_of(day) + "T" + period_digits(time.local_s % period_day_s / period_hour_s)
         + (repeats.size() > 1 ? period_offset_text(time.offset_s) : "");
}

result<std::int64_t> period_calendar::parse_hour(std::string_view value) const {
  const auto malformed = [] { return bad_request("is not an hour such as 2026-01-05T07"); };
  const auto day = model::leading_day(value);
  const auto is_iso = day && value[4] == '-';
  if (!day || value.size() < (is_iso ? 13U : 10U)
      || (is_iso && value[10] != 'T' && value[10] != '-' && value[10] != ' '))
    return malformed();
  auto rest = value.substr(is_iso ? 11 : 8);
  if (digits_at(rest, 0) != 2 || rest.substr(0, 2) > "23")
    return malformed();
  const auto hour = (rest[0] - '0') * 10 + (rest[1] - '0');
  rest.remove_prefix(2);
  for (auto part = 0; part < 2 && rest.starts_with(":00"); ++part)
    rest.remove_prefix(3);
  if (!rest.empty() && rest != "Z" && rest[0] != '+' && rest[0] != '-')
    return malformed();
  // The last second of the hour exists even if a change of half an hour cuts off its start.
  auto instants = instants_of(*day * period_day_s + (hour + 1) * period_hour_s - 1);
  if (instants.empty())
    return bad_request("is an hour that the clock skips");
  if (!rest.empty())
    std::erase_if(instants, [&](std::int64_t instant) {
      return period_offset_text(zone_.span_at(instant).offset_s) != (rest == "Z" ? "+00:00" : rest);
    });
  if (instants.empty())
    return bad_request("has another offset than the time zone of the signal");
  if (instants.size() > 1)
    return bad_request("is an hour that repeats; write " + key(start_of(instants.front())) + " or "
                       + key(start_of(instants.back())));
  return start_of(instants.front());
}

result<std::int64_t> period_calendar::parse(std::string_view value) const {
  if (unit_ == model::period_unit::hour)
    return parse_hour(value);
  if (const auto window = model::parse_window(unit_, value))
    return start_of_day(window->first);
  constexpr std::int64_t example_day = 20'458;
  return bad_request("is not a " + std::string{to_string(unit_)} + " such as "
                     + model::window_key(unit_, example_day));
}

std::vector<std::string> period_calendar::keys_in(const model::day_window& days) const {
  std::vector<std::string> keys;
  const auto first = start_of_day(days.first);
  const auto end = start_of_day(days.last + 1);
  for (auto start = start_of(first); start < end; start = next(start))
    if (start >= first)
      keys.push_back(key(start));
  return keys;
}

} // namespace tutti::cron
