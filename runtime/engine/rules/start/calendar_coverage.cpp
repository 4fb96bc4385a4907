#include "runtime/engine/rules/start/calendar_coverage.hpp"

#include "runtime/engine/definition/date_uses.hpp"
#include "runtime/engine/state/run_date.hpp"
#include "runtime/model/json.hpp"
#include "runtime/params/interval_dates.hpp"

#include <algorithm>

namespace tutti::engine {

namespace {

/// Whether the calendar has chosen the run's time or its events, or the definition counts days.
bool depends_on_calendar(const run_spec& spec, const model::workflow& definition) {
  const auto has_calendar = [](const auto& triggers) {
    return triggers && std::ranges::any_of(*triggers, [](const auto& trigger) {
             return trigger.calendar.has_value();
           });
  };
  if ((spec.run_params.contains("RUN_TS") && has_calendar(definition.time_triggers))
      || (spec.signals && has_calendar(definition.signal_triggers)))
    return true;
  const auto text = model::json_text(definition);
  return std::ranges::any_of(std::initializer_list<const char*>{"TARGET_BUSINESS_DATE", "addDays",
                                                                R"("offsets")"},
                             [&](const char* use) { return text.find(use) != std::string::npos; });
}

} // namespace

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
  if (warning && depends_on_calendar(spec, definition))
    return bad_request(*std::move(warning));
  return unit{};
}

} // namespace tutti::engine
