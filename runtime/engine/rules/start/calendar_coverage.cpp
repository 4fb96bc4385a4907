#include "runtime/engine/rules/start/calendar_coverage.hpp"

#include "runtime/engine/definition/date_uses.hpp"
#include "runtime/engine/state/run_date.hpp"
#include "runtime/params/interval_dates.hpp"

namespace tutti::engine {

status check_calendar_coverage(run_spec& spec, const model::workflow& definition, time_ms now) {
  const auto& calendar = definition.calendar;
  if (!calendar)
    return unit{};
  spec.create_time = now; // The date of a start without RUN_TS.
  const auto day = run_date_of(spec, definition).day;
  const auto bound = [&](std::int64_t count, std::string_view param) {
    const auto other = calendar->offset(day, count);
    return !calendar->covers(other) && date_uses{definition}.contains(param) ? other : day;
  };
  auto warning = calendar->coverage_warning(bound(-1, params::previous_business_day_name),
                                            bound(1, params::next_business_day_name));
  if (warning)
    return bad_request(*std::move(warning));
  return unit{};
}

} // namespace tutti::engine
