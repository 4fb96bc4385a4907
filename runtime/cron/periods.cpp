#include "runtime/cron/periods.hpp"

#include "runtime/base/text.hpp"
#include "runtime/cron/wall_time.hpp"
#include "runtime/model/signals/signal_keys.hpp"

#include <algorithm>
#include <cstdlib>

// The calendar of time partitions: it converts between instants, periods and their keys, in one
// time zone. All arithmetic uses the local clock, since a day can have 23 or 25 hours. An hour that
// repeats at the end of daylight saving time gets an offset in its key. A value that names such an
// hour without one, or a skipped hour, is rejected, so that two periods never share a partition.
//
// Names that end in `_s` are seconds since 1970. `local_s` counts them as the local clock shows
// them, and a `day` is `local_s / 86400`.
namespace tutti::cron {

namespace {

constexpr std::int64_t period_hour_s = 3600;
constexpr std::int64_t period_day_s = 86'400;

/// Two digits, such as `07`.
std::string period_digits(std::int64_t number) {
  return std::to_string(100 + number).substr(1);
}

std::string period_offset_text(std::int64_t offset_s) {
  const auto minutes = std::abs(offset_s) / 60;
  return (offset_s < 0 ? "-" : "+") + period_digits(minutes / 60) + ":"
         + period_digits(minutes % 60);
}

/// `Z`, `+01:00`, `+0100` or `+01`.
std::optional<std::int64_t> period_offset_of(std::string_view text) {
  if (text != "Z" && (text.size() < 3 || (text[0] != '+' && text[0] != '-')))
    return std::nullopt;
  // `2026-01-05-07-15` has minutes, not an offset.
  if (text.size() == 3 && text[0] == '-')
    return std::nullopt;
  const auto fixed = find_zone(text);
  return fixed ? std::optional<std::int64_t>{fixed->span_at(0).offset_s} : std::nullopt;
}

} // namespace

period_calendar::period_calendar(model::period_unit unit, const zone& where,
                                 const std::optional<model::business_calendar>& business_days)
  : unit_(unit),
    zone_(where) {
  if (business_days && (unit == model::period_unit::hour || unit == model::period_unit::day))
    business_days_ = std::make_shared<model::business_calendar>(*business_days);
}

bool period_calendar::is_open(std::int64_t start_s) const {
  return !business_days_
         || business_days_->is_business_day(wall_time_at(zone_, start_s).local_s / period_day_s);
}

std::int64_t period_calendar::offset(std::int64_t start_s, std::int64_t count) const {
  // Periods are not defined before 1970, so all count as open there, and the loop is sure to end.
  for (auto remaining = std::abs(count); remaining > 0;) {
    start_s = count > 0 ? next(start_s) : previous(start_s);
    remaining -= start_s < period_day_s || is_open(start_s) ? 1 : 0;
  }
  return start_s;
}

std::vector<std::int64_t> period_calendar::instants_of(std::int64_t local_s) const {
  std::vector<std::int64_t> instants;
  // Try the UTC offsets of a day earlier and a day later, which are the two sides of any change.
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
  // The hour repeats if its last second occurs twice.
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
  auto local_s = *day * period_day_s + hour * period_hour_s;
  if (rest.starts_with(':') && digits_at(rest, 1) == 2 && rest[1] < '6') {
    local_s += std::int64_t{(rest[1] - '0') * 10 + (rest[2] - '0')} * 60;
    rest.remove_prefix(3);
  }
  // Skip seconds and their fractions, which must be zero.
  for (const std::string_view zeros : {":00", ".000", "000"})
    rest.remove_prefix(rest.starts_with(zeros) ? zeros.size() : 0);
  const auto offset_s = period_offset_of(rest);
  if (!offset_s && (!rest.empty() || local_s % period_hour_s != 0))
    return malformed();
  // The last second of the hour exists even if a change of half an hour cuts off its start.
  if (offset_s) {
    const auto last_s = local_s - *offset_s + period_hour_s - 1;
    if (next(start_of(last_s)) != last_s + 1)
      return bad_request("is not the start of an hour in the time zone of the signal");
    return start_of(last_s);
  }
  const auto instants = instants_of(local_s + period_hour_s - 1);
  if (instants.empty())
    return bad_request("is an hour that the clock skips");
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
    if (start >= first && is_open(start))
      keys.push_back(key(start));
  return keys;
}

std::size_t period_calendar::count_in(const model::day_window& days) const {
  const auto seconds = start_of_day(days.last + 1) - start_of_day(days.first);
  if (unit_ == model::period_unit::hour && seconds % period_hour_s == 0 && !business_days_)
    return static_cast<std::size_t>(seconds / period_hour_s);
  // A change of the clock by a whole day leaves a date out.
  const auto day_count = days.last + 1 - days.first;
  if (unit_ == model::period_unit::day && !business_days_ && day_count > 0
      && std::abs(seconds - day_count * period_day_s) < period_day_s / 2)
    return static_cast<std::size_t>(day_count);
  return keys_in(days).size();
}

} // namespace tutti::cron
