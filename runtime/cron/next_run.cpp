#include "runtime/cron/next_run.hpp"

#include "runtime/cron/wall_time.hpp"

#include <algorithm>
#include <bit>
#include <chrono>
#include <utility>

namespace tutti::cron {

namespace {

namespace ch = std::chrono;
using optional_time = std::optional<std::int64_t>;

constexpr std::int64_t first_second = -62'135'596'800; // 0001-01-01
constexpr std::int64_t minute_s = 60;
constexpr std::int64_t hour_s = 3600;
constexpr std::int64_t day_s = 86'400;
constexpr int years_searched = 100;
constexpr int none = -1;

/// The first bit at or above `from` that is set, or `none`.
int next_bit(std::uint64_t bits, int from) {
  if (from > 63)
    return none;
  const auto rest = bits >> from << from;
  return rest == 0 ? none : std::countr_zero(rest);
}

/// Never negative.
std::int64_t modulo(std::int64_t x, std::int64_t unit) {
  return (x % unit + unit) % unit;
}

std::int64_t start_of(int year, int month, int day = 1) {
  const auto date = ch::year{year} / month / day;
  return ch::sys_days{date}.time_since_epoch().count() * day_s;
}

struct date_of {
  explicit date_of(std::int64_t local_s)
    : date_of(ch::year_month_day{ch::floor<ch::days>(ch::sys_seconds{ch::seconds{local_s}})}) {}

  explicit date_of(ch::year_month_day x)
    : year(static_cast<int>(x.year())),
      month(static_cast<int>(static_cast<unsigned>(x.month()))),
      day(static_cast<int>(static_cast<unsigned>(x.day()))) {}

  int year;
  int month;
  int day;
};

/// The search of the original, step by step: which pass of an overlap it finds depends on the way
/// that it comes. From a time that does not match it goes to the start of the next possible month,
/// day, hour, minute or second, whatever is wrong first.
class search {
public:
  search(const fields& x, const zone& where)
    : x_(x),
      where_(where),
      first_of_day_s_(next_bit(x.hours, 0) * hour_s + next_bit(x.minutes, 0) * minute_s
                      + next_bit(x.seconds, 0)) {}

  optional_time after(std::int64_t after_s) const {
    const auto found = at_or_after(after_s);
    if (!found || *found != after_s)
      return found;
    const auto next = at_or_after(after_s + 1);
    if (!next || offset_at(*next) >= offset_at(after_s))
      return next;
    // The clock was turned back in between: a run that is not repeated within the hour is not
    // repeated in the second pass.
    const auto following = at_or_after(*next + 1);
    if (!following || *following - *next >= 2 * hour_s)
      return at_or_after(after_s + 1 + hour_s);
    return next;
  }

private:
  std::int64_t offset_at(std::int64_t epoch_s) const { return where_.span_at(epoch_s).offset_s; }

  optional_time at_or_after(std::int64_t from_s) const {
    auto time = wall_time_at(where_, from_s);
    const auto year_end = date_of{time.local_s}.year + years_searched;
    for (;;) {
      const auto next = step(time);
      if (next.local_s == time.local_s && next.offset_s == time.offset_s)
        return time.epoch_s();
      time = next;
      if (time.epoch_s() >= end_of_time_s || date_of{time.local_s}.year > year_end)
        return std::nullopt;
    }
  }

  /// The same time if it matches.
  wall_time step(wall_time time) const {
    const date_of date{time.local_s};
    auto year = date.year;
    while (!x_.allows_year(year) && year <= date.year + years_searched)
      ++year;
    if (year != date.year)
      return at(start_of(year, 1), time);
    const auto month = next_bit(x_.months, date.month);
    if (month == none)
      return at(start_of(date.year + 1, 1), time);
    const auto days = x_.days.days_in(date.year, static_cast<unsigned>(month));
    const auto day = next_bit(days, month == date.month ? date.day : 1);
    if (day == none)
      return at(month == 12 ? start_of(date.year + 1, 1) : start_of(date.year, month + 1), time);
    if (month != date.month || day != date.day)
      return on_day(start_of(date.year, month, day), time);
    return along_day(time);
  }

  /// The date matches, and needs no further check until the search leaves it.
  wall_time along_day(wall_time time) const {
    const auto start_s = time.local_s - modulo(time.local_s, day_s);
    for (;;) {
      const auto next = within_day(time);
      if (next.local_s <= time.local_s || next.local_s >= start_s + day_s
          || next.offset_s != time.offset_s || next.epoch_s() >= end_of_time_s)
        return next;
      time = next;
    }
  }

  wall_time at(std::int64_t local_s, wall_time from) const {
    return find_wall_time(where_, local_s, from.offset_s);
  }

  /// By way of the time of day at which the search was.
  wall_time on_day(std::int64_t start_s, wall_time from) const {
    const auto same_time = at(start_s + modulo(from.local_s, day_s), from);
    return at(start_s + first_of_day_s_, same_time);
  }

  wall_time within_day(wall_time time) const {
    const auto second = static_cast<int>(modulo(time.local_s, day_s));
    if (!has(x_.hours, second / 3600))
      return on_to(time, x_.hours, hour_s, 24);
    if (!has(x_.minutes, second / 60 % 60))
      return on_to(time, x_.minutes, minute_s, 60);
    if (!has(x_.seconds, second % 60))
      return on_to(time, x_.seconds, 1, 60);
    return time;
  }

  static bool has(std::uint64_t bits, int value) { return ((bits >> value) & 1U) != 0; }

  /// Lets so many units pass until the clock shows one of the values.
  wall_time on_to(wall_time time, std::uint64_t values, std::int64_t unit_s, int count) const {
    auto epoch_s = time.epoch_s();
    auto span = where_.span_at(epoch_s);
    do {
      // As far as the clock runs evenly, the units without a value pass in one go.
      const auto shown = static_cast<int>(modulo(epoch_s + span.offset_s, count * unit_s) / unit_s);
      const auto wanted = next_bit(values, shown + 1);
      const auto leap_s = ((wanted == none ? count : std::min(wanted, count)) - shown) * unit_s;
      epoch_s += epoch_s + leap_s < std::min(span.end_s, end_of_time_s) ? leap_s : unit_s;
      if (epoch_s >= span.end_s) {
        const auto before = std::exchange(span, where_.span_at(epoch_s));
        // A gap that ends within a unit leaves the rest of it, which a whole step may skip.
        const auto resumed_s = before.end_s + span.offset_s;
        if (span.offset_s > before.offset_s && modulo(resumed_s, unit_s) != 0
            && has(values, static_cast<int>(modulo(resumed_s, count * unit_s) / unit_s)))
          return {resumed_s, span.offset_s};
      }
      time = {epoch_s + span.offset_s, span.offset_s};
    } while (epoch_s < end_of_time_s
             && !has(values, static_cast<int>(modulo(time.local_s, count * unit_s) / unit_s)));
    return at(time.local_s - modulo(time.local_s, unit_s), time);
  }

  const fields& x_;
  const zone& where_;
  std::int64_t first_of_day_s_;
};

} // namespace

std::optional<std::int64_t> next_run(const expression& x, const zone& where,
                                     std::int64_t after_ms) {
  const auto after_s = std::max(after_ms / 1000 - (after_ms % 1000 < 0 ? 1 : 0), first_second);
  if (after_s >= end_of_time_s)
    return std::nullopt;
  optional_time out;
  for (const auto& one : x.alternatives) {
    const auto found = search{one, where}.after(after_s);
    if (found && (!out || *found < *out))
      out = found;
  }
  return out ? optional_time{*out * 1000} : std::nullopt;
}

std::optional<std::int64_t> next_gap_run(const expression& x, const zone& where,
                                         std::int64_t after_ms,
                                         std::optional<std::int64_t> before_ms) {
  constexpr std::int64_t calendar_cycle_s = day_s * 366 * 28;
  const auto after_s = std::clamp(after_ms / 1000, first_second, end_of_time_s - 1);
  const auto end_s = std::min(before_ms ? *before_ms / 1000 : end_of_time_s,
                              after_s + calendar_cycle_s);
  for (auto span = where.span_at(after_s); span.end_s < end_s;) {
    const auto next = where.span_at(span.end_s);
    const auto gap_s = next.offset_s - span.offset_s;
    const zone old_clock{span.offset_s};
    const auto fires = [&](const fields& one) {
      const auto run = search{one, old_clock}.after(span.end_s - 1);
      return std::popcount(one.hours) < 12 && run && *run < span.end_s + gap_s;
    };
    if (gap_s > 0 && std::any_of(x.alternatives.begin(), x.alternatives.end(), fires))
      return span.end_s * 1000;
    span = next;
  }
  return std::nullopt;
}

std::optional<std::int64_t> next_wall_clock_run(const expression& x, const zone& where,
                                                std::int64_t after_ms) {
  const auto offset_at = [&](std::int64_t epoch_s) {
    return where.span_at(std::clamp(epoch_s, first_second, end_of_time_s - 1)).offset_s;
  };
  const auto after_s = std::clamp(after_ms / 1000, first_second, end_of_time_s);
  const auto lowest_s = std::min(offset_at(after_s - day_s), offset_at(after_s + day_s));
  optional_time earliest;
  for (auto local = next_run(x, zone{}, (after_s + lowest_s - 1) * 1000); local;
       local = next_run(x, zone{}, *local)) {
    const auto local_s = *local / 1000;
    const auto time = find_wall_time(where, local_s, offset_at(local_s + day_s));
    const auto time_ms = time.epoch_s() * 1000;
    if (time_ms <= after_ms)
      continue;
    earliest = std::min(time_ms, earliest.value_or(time_ms));
    // A time that a gap has moved may come after the next one.
    if (time.local_s == local_s)
      break;
  }
  return earliest;
}

std::vector<std::int64_t> next_runs(const expression& x, const zone& where, std::int64_t after_ms,
                                    std::size_t count) {
  std::vector<std::int64_t> out;
  while (out.size() < count) {
    const auto next = next_run(x, where, after_ms);
    if (!next)
      break;
    out.push_back(*next);
    after_ms = *next;
  }
  return out;
}

} // namespace tutti::cron
