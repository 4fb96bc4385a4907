#include "runtime/cron/push_checks.hpp"

#include "runtime/cron/catchup.hpp"
#include "runtime/cron/schedule.hpp"
#include "runtime/cron/zone.hpp"
#include "runtime/zones/zone_rules.hpp"
#include "runtime/cron/due.hpp"

namespace tutti::cron {

namespace {

/// The words of the field itself; empty: only the trigger as a whole is told.
std::string field_text(const trigger& x, const flaw& found) {
  switch (found.kind) {
    case flaw_kind::expression:
      if (x.kind == trigger_kind::predefined)
        return ".expression may not be null";
      if (x.kind == trigger_kind::interval)
        return ".interval " + found.text;
      if (!x.cron || x.cron->empty())
        return ".cron [cron expression] cannot be null or empty";
      return ".cron [cron expression] is not valid - rejected value is [" + *x.cron + "] - error: ["
             + found.text + "]";
    case flaw_kind::timezone:
      return ".timezone [timezone expression] is not valid: "
             + std::string{is_region_id(x.timezone.value_or(""))
                             ? "java.time.zone.ZoneRulesException: "
                             : "java.time.DateTimeException: "}
             + found.text;
    case flaw_kind::delay:
      return ".fuzzyMaxDelay " + found.text;
    case flaw_kind::distance:
      break;
  }
  return {};
}

void check(const trigger& x, const std::string& path, const std::vector<flaw>& flaws,
           std::vector<std::string>& out) {
  // The trigger as a whole tells its first flaw, and twice (a surprise that clients know).
  if (auto& first = flaws.front(); first.kind != flaw_kind::delay) {
    auto text = first.kind == flaw_kind::distance
                  ? first.text
                  : "is not valid - rejected value is [" + trigger_text(x) + "] - error: ["
                      + first.text + "]";
    out.insert(out.end(), 2, path + " [time-trigger] " + text);
  }
  for (auto& found : flaws)
    if (auto text = field_text(x, found); !text.empty())
      out.push_back(path + text);
}

bool has_valid_bounds(const model::time_trigger& x) {
  const auto first = x.not_before.value_or(0);
  const auto last = x.not_after.value_or(end_of_time_s * 1000);
  return 0 <= first && first <= last && last <= end_of_time_s * 1000;
}

/// Continues the path of the trigger; empty if its use of business days is valid.
std::string calendar_violation(const model::time_trigger& x, bool has_calendar) {
  const auto action = x.on_holiday.value_or("skip");
  if (!has_calendar)
    return x.on_holiday || x.business_day
             ? " has on_holiday or business_day, so the workflow needs a calendar, such as "
               "calendar: {weekdays: MON-FRI}"
             : "";
  if (action != "skip" && action != "next" && action != "previous" && action != "run")
    return ".on_holiday must be skip, next, previous or run, found [" + action + "]";
  if (x.business_day && (x.business_day == 0 || x.business_day < -31 || x.business_day > 31))
    return ".business_day must be 1 to 31, or -1 to -31 to count from the end of the month";
  if (x.business_day && action != "skip")
    return ".on_holiday has no effect with business_day; remove one of them";
  if (action == "run")
    return {};
  if (x.type == model::time_trigger_type::interval)
    return " is an interval, which has no local days for the calendar; use cron, or set "
           "on_holiday: run";
  const auto text = trigger_of(x).cron.value_or("");
  const auto parsed = parse(predefined_cron(text).value_or(text));
  if (parsed && parsed->alternatives.size() > 1)
    return ".cron cannot have alternatives with a calendar; write one trigger for each";
  if (parsed && x.business_day && selects_days_of_month(parsed->alternatives.front()))
    return ".business_day selects the day of the month, so the cron expression must have * there, "
           "as in \"0 18 * * *\"";
  return {};
}

} // namespace

std::vector<std::string> violations(const model::workflow& x, std::int64_t now_ms) {
  std::vector<std::string> out;
  if (!x.time_triggers)
    return out;
  std::size_t at = 0;
  for (auto& one : *x.time_triggers) {
    auto trigger = trigger_of(one);
    auto path = "workflow.timeTriggers[" + std::to_string(at++) + "]";
    if (auto flaws = check_trigger(trigger, x.id, now_ms); !flaws.empty())
      check(trigger, path, flaws, out);
    if (const auto text = calendar_violation(one, x.calendar.has_value()); !text.empty())
      out.push_back(path + text);
    if (!has_valid_bounds(one))
      out.push_back(path + ".not_before and not_after must be milliseconds since 1970, in order");
    if (trigger.wall_clock && trigger.run_in_gap)
      out.push_back(path + ".wall_clock cannot be combined with run_in_gap");
    if (one.catchup && !parse_catchup(*one.catchup))
      out.push_back(path + ".catchup must be all, latest, none or a duration such as 6h, found ["
                    + *one.catchup + "]");
  }
  return out;
}

std::vector<std::string> violations(const model::properties& x) {
  if (x.due && !x.due->empty())
    if (const auto due = parse_due(*x.due); !due)
      return {"properties.due " + due.error().message};
  if (!x.alerting || !x.alerting->tct || !x.alerting->tct->completed_by_hour)
    return {};
  const auto zone = x.alerting->tct->tz.value_or("");
  // Expressions know old ids, such as EST, that triggers do not; there is no harm in them here.
  if (zone.empty() || find_zone(zone) || zones::find_rules(zone))
    return {};
  return {"properties.alerting.tct [TCT definition] is invalid, the time zone [" + zone
          + "] is not known"};
}

} // namespace tutti::cron
