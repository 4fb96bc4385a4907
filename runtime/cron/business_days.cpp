#include "runtime/cron/business_days.hpp"

#include "runtime/cron/periods.hpp"
#include "runtime/cron/wall_time.hpp"
#include "runtime/model/int_seq.hpp"

#include <algorithm>
#include <cstdlib>

namespace tutti::cron {

namespace {

constexpr std::uint32_t every_day_of_month = 0xFFFF'FFFE;
constexpr std::uint16_t every_month_of_year = 0x1FFE;

bool cron_matches_day(const fields& cron, std::int64_t day) {
  const auto date = static_cast<unsigned>(model::day_of_number(day));
  const auto year = static_cast<int>(date / 10'000);
  const auto month = date / 100 % 100;
  return cron.allows_year(year) && ((unsigned{cron.months} >> month) & 1U) != 0
         && ((cron.days.days_in(year, month) >> (date % 100)) & 1U) != 0;
}

} // namespace

bool business_day_rule::fires_on(const fields& cron, std::int64_t day) const {
  if (!calendar.is_business_day(day))
    return false;
  if (cron_matches_day(cron, day)) {
    const auto month = model::window_of_day(model::period_unit::month, day);
    return day_of_month == 0
           || calendar.offset(day_of_month > 0 ? month.first - 1 : month.last + 1, day_of_month)
                == day;
  }
  if (on_holiday == "skip")
    return false;
  const auto step = on_holiday == "next" ? -1 : 1;
  for (auto closed = day + step; !calendar.is_business_day(closed); closed += step)
    if (cron_matches_day(cron, closed))
      return true;
  return false;
}

expression on_every_day(const fields& cron) {
  auto daily = cron;
  daily.has_years = false;
  daily.months = every_month_of_year;
  daily.days = {};
  daily.days.month_days = every_day_of_month;
  return {.alternatives = {std::move(daily)}};
}

bool selects_days_of_month(const fields& cron) {
  return !cron.days.specials.empty()
         || (cron.days.of_month && (~cron.days.month_days & every_day_of_month) != 0);
}

std::int64_t add_business_time(const model::business_calendar& calendar, const zone& where,
                               std::int64_t from_ms, std::int64_t duration_ms) {
  const period_calendar days{model::period_unit::day, where};
  const auto step = duration_ms > 0 ? 1 : -1;
  auto day = wall_time_at(where, from_ms / 1000).local_s / 86'400;
  for (auto remaining = std::abs(duration_ms); remaining > 0; day += step) {
    auto passed = std::abs(days.start_of_day(step > 0 ? day + 1 : day) * 1000 - from_ms);
    if (calendar.is_business_day(day)) {
      passed = std::min(passed, remaining);
      remaining -= passed;
    }
    from_ms += step * passed;
  }
  return from_ms;
}

} // namespace tutti::cron
