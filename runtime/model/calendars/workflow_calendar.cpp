#include "runtime/model/calendars/workflow_calendar.hpp"

#include "runtime/model/signals/input_mapping.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace tutti::model {

namespace {

bool runs_on_holidays(const time_trigger& trigger) {
  return trigger.on_holiday == "run";
}

} // namespace

status resolve_calendar(std::optional<business_calendar>& used,
                        std::span<const business_calendar> defined) {
  if (!used)
    return unit{};
  std::string names;
  for (const auto& calendar : defined) {
    if (calendar.name == used->name)
      used = calendar;
    names.append(names.empty() ? ", or use one of: " : ", ").append(calendar.name);
  }
  if (used->is_resolved())
    return unit{};
  return bad_request(
    fmt::format("unknown calendar [{}]; add it under 'calendars' in the "
                "project's tutti.yaml and deploy the project{}",
                used->name, names.empty() ? ", or write calendar: {holidays: [DATE]}" : names));
}

status resolve_calendar(workflow& definition, std::span<const business_calendar> defined) {
  TUTTI_TRY(resolve_calendar(definition.calendar, defined));
  return share_calendar(definition);
}

status share_calendar(workflow& definition) {
  constexpr std::size_t triggers_max = 50;
  if (definition.calendar && definition.signal_triggers) {
    if (std::cmp_greater(std::ranges::count_if(*definition.signal_triggers, has_window),
                         triggers_max))
      return bad_request(fmt::format(
        "a workflow with a calendar can have {} triggers with windows; split the workflow",
        triggers_max));
    for (auto& trigger : *definition.signal_triggers)
      trigger.calendar = has_window(trigger) ? definition.calendar : std::nullopt;
  }
  if (!definition.calendar || !definition.time_triggers)
    return unit{};
  if (definition.time_triggers->size() > triggers_max)
    return bad_request(fmt::format(
      "a workflow with a calendar can have {} time triggers; split the workflow", triggers_max));
  for (auto& trigger : *definition.time_triggers)
    trigger.calendar = runs_on_holidays(trigger) ? std::nullopt : definition.calendar;
  return unit{};
}

const business_calendar* working_days_of(const workflow& definition) {
  const auto& triggers = definition.time_triggers;
  return definition.calendar && (!triggers || std::ranges::none_of(*triggers, runs_on_holidays))
           ? &*definition.calendar
           : nullptr;
}

bool is_same_trigger(time_trigger one, const time_trigger& other) {
  if (one.calendar && other.calendar)
    one.calendar = other.calendar;
  return one == other;
}

} // namespace tutti::model
