#include "runtime/model/calendars/business_calendar.hpp"

#include "runtime/model/int_seq.hpp"
#include "runtime/model/signals/signal_keys.hpp"
#include "runtime/model/signals/windows.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>

// The arithmetic of business days: a mask of weekdays, minus the holidays, plus the extra days.
// Lists of holidays end at some date, after which a holiday would silently count as a business day.
// So a calendar also knows which years it *covers*, and warns before they run out.
namespace tutti::model {

namespace {

day_window year_of_day(std::int64_t day) {
  namespace ch = std::chrono;
  const auto year = ch::year_month_day{ch::sys_days{ch::days{day}}}.year();
  return {.first = ch::sys_days{year / 1 / 1}.time_since_epoch().count(),
          .last = ch::sys_days{year / 12 / 31}.time_since_epoch().count()};
}

} // namespace

bool business_calendar::is_business_day(std::int64_t day) const {
  // Day 0 is a Thursday.
  const auto weekday = static_cast<unsigned>((day % 7 + 10) % 7);
  if (((static_cast<std::uint64_t>(weekdays) >> weekday) & 1U) != 0)
    return !std::ranges::binary_search(holidays, day);
  return !is_resolved() || std::ranges::binary_search(extra_days, day);
}

std::int64_t business_calendar::offset(std::int64_t day, std::int64_t count) const {
  for (auto remaining = std::abs(count); remaining > 0;) {
    day += count > 0 ? 1 : -1;
    remaining -= is_business_day(day) ? 1 : 0;
  }
  return day;
}

std::int64_t business_calendar::count(std::int64_t first, std::int64_t last) const {
  std::int64_t total = 0;
  for (auto day = first; day <= last; ++day)
    total += is_business_day(day) ? 1 : 0;
  return total;
}

bool business_calendar::covers(std::int64_t day) const {
  if ((from && day < *from) || (until && day > *until))
    return false;
  if (holidays.empty())
    return true;
  const auto year = year_of_day(day);
  const auto next = std::ranges::lower_bound(holidays, year.first);
  if (next == holidays.end())
    return until.has_value();
  // A year without holidays counts only if a bound says that it was not forgotten.
  return *next <= year.last || (from && (until || next == holidays.begin()));
}

std::optional<std::string> business_calendar::coverage_warning(std::int64_t first,
                                                               std::int64_t last) const {
  auto day = first;
  while (day <= last && covers(day))
    day = std::min(year_of_day(day).last, until.value_or(last)) + 1;
  if (day > last)
    return std::nullopt;
  const auto is_early = from && day < *from;
  const auto is_late = until && day > *until;
  auto period = fmt::format("for {}", day_of_number(day) / 10'000);
  if (is_early || is_late)
    period = is_early ? "before " + iso_date_of(*from) : "after " + iso_date_of(*until);
  return fmt::format("the calendar{} lists no holidays {}, so its business days are unknown; add "
                     "them {}{}, and push again",
                     name.empty() ? "" : " [" + name + "]", period,
                     name.empty() ? "to it" : "in tutti.yaml",
                     is_early || is_late ? ", extend its range" : "");
}

std::optional<std::string> business_calendar::expiry_warning(std::int64_t now_ms) const {
  constexpr std::int64_t notice_days = 60;
  const auto today = now_ms / 86'400'000;
  return coverage_warning(today, today + notice_days);
}

} // namespace tutti::model
