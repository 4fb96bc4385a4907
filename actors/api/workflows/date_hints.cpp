#include "actors/api/workflows/date_hints.hpp"

#include "runtime/cron/schedule.hpp"
#include "runtime/cron/wall_time.hpp"
#include "runtime/dsl/dsl.hpp"
#include "runtime/model/json.hpp"
#include "runtime/params/defaults.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <map>
#include <set>

// Hints about those of Maestro's built-in dates that do not follow the schedule's time zone.
// RUN_DATE is in UTC, so it can be another day than that of the schedule, and daylight saving time
// can give two runs the same date or hour. The checks do not reason about cron expressions: they
// compute sample run times in both seasons of a fixed year, and compare the resulting dates.
namespace tutti::http {

namespace {

constexpr std::int64_t seconds_per_day = 86'400;
/// The start of 2026. The year is fixed, so that a document gets the same hints whenever it is
/// read.
constexpr std::int64_t sample_year_s = 1'767'225'600;
constexpr std::int64_t sample_year_end_s = sample_year_s + 365 * seconds_per_day;
constexpr std::string_view trigger_zone_param = "WORKFLOW_CRON_TIMEZONE";

/// Whether JSON text has `name` as a whole word. A letter before it is fine if it belongs to an
/// escape, as in `\nRUN_DATE`.
bool json_mentions(std::string_view json, std::string_view name) {
  const auto is_letter = [&](std::size_t at) {
    return std::isalnum(static_cast<unsigned char>(json[at])) != 0 || json[at] == '_';
  };
  // The text starts and ends with a brace, so each match has a character on either side.
  for (auto at = json.find(name); at != std::string_view::npos; at = json.find(name, at + 1))
    if ((!is_letter(at - 1) || json[at - 2] == '\\') && !is_letter(at + name.size()))
      return true;
  return false;
}

/// Whether runs at the same local time have different date offsets in the zone `other`, in winter
/// and summer. For example, 00:30 in London is on the same UTC date in winter, but on the previous
/// one in summer. `from_full_hour` first rounds the time down to the hour. A trigger that fires
/// many times a day is ignored, because it does not identify its runs by date.
bool date_shifts(const cron::schedule& times, const cron::zone& local, const cron::zone& other,
                 bool from_full_hour) {
  constexpr std::size_t times_of_day_max = 4;
  constexpr int runs_per_season = 8;
  std::map<std::int64_t, std::set<std::int64_t>> shifts; // by the time of day
  for (const auto season : {sample_year_s, sample_year_s + 182 * seconds_per_day}) {
    auto at = times.next(season * 1000);
    for (int i = 0; at && i < runs_per_season; ++i, at = times.next(*at)) {
      const auto wall = cron::wall_time_at(local, *at / 1000).local_s;
      const auto instant = *at / 1000 - (from_full_hour ? wall % 3600 : 0);
      shifts[wall % seconds_per_day].insert(
        cron::wall_time_at(other, instant).local_s / seconds_per_day - wall / seconds_per_day);
    }
  }
  return shifts.size() <= times_of_day_max
         && std::ranges::any_of(shifts, [](const auto& x) { return x.second.size() > 1; });
}

/// Whether the trigger fires in both passes of an hour that the clock repeats.
bool hour_repeats(const cron::schedule& times, const cron::zone& local) {
  // A span is a period with one UTC offset. Where the offset drops, the clock goes back by
  // `shift_s`.
  for (auto span = local.span_at(sample_year_s); span.end_s < sample_year_end_s;) {
    const auto next = local.span_at(span.end_s);
    if (const auto shift_s = span.offset_s - next.offset_s; shift_s > 0) {
      auto at = times.next((span.end_s - shift_s) * 1000 - 1);
      const auto in_first_pass = at && *at < span.end_s * 1000;
      while (at && *at < span.end_s * 1000)
        at = times.next(*at);
      if (in_first_pass && at && *at < (span.end_s + shift_s) * 1000)
        return true;
    }
    span = next;
  }
  return false;
}

/// The local time of the trigger's first run whose day is not that of UTC, within a year of runs.
std::optional<cron::wall_time> run_on_other_utc_day(const cron::schedule& times,
                                                    const cron::zone& local) {
  auto at = times.next(sample_year_s * 1000);
  const auto end = at.value_or(0) + 366 * seconds_per_day * 1000;
  while (at && *at < end) {
    const auto utc_s = *at / 1000;
    const auto wall = cron::wall_time_at(local, utc_s);
    if (wall.local_s / seconds_per_day != utc_s / seconds_per_day)
      return wall;
    // The two days stay equal until one of them ends.
    const auto passed_s = std::max(utc_s % seconds_per_day, wall.local_s % seconds_per_day);
    at = times.next((utc_s + seconds_per_day - passed_s) * 1000 - 1);
  }
  return std::nullopt;
}

} // namespace

std::vector<std::string> utc_date_notes(const model::workflow& definition) {
  std::vector<std::string> notes;
  const auto has_zone = [](const auto& trigger) {
    return trigger.timezone.value_or("UTC") != "UTC";
  };
  if (!definition.time_triggers || std::ranges::none_of(*definition.time_triggers, has_zone))
    return notes;
  const auto& triggers = *definition.time_triggers;
  const auto names = dates_read_by(definition);
  const auto used
    = std::ranges::find_if(names, [](const auto& name) { return name.starts_with("RUN_DATE"); });
  for (std::size_t i = 0; used != names.end() && i < std::min(triggers.size(), dsl::hint_limit);
       ++i) {
    auto plain = cron::trigger_of(triggers[i]);
    plain.fuzzy_max_delay.reset();
    const auto times = cron::make_schedule(plain, {}, 0);
    const auto local = cron::find_zone(triggers[i].timezone.value_or(""));
    const auto run = times && local ? run_on_other_utc_day(*times, *local) : std::nullopt;
    if (!run)
      continue;
    const auto path = fmt::format("workflow.timeTriggers[{}]", i);
    // A difference that varies with the season has a hint that says more.
    if (const auto seasonal = date_hints(triggers[i], {*used}); !seasonal.empty()) {
      notes.push_back(path + seasonal.front());
      continue;
    }
    const auto minute = run->local_s % seconds_per_day / 60;
    notes.push_back(
      fmt::format("{} runs at {:02}:{:02} in {}, where {} is one day {}, because it is "
                  "a date in UTC; for the day of the schedule, use {}",
                  path, minute / 60, minute % 60, *triggers[i].timezone, *used,
                  run->offset_s > 0 ? "behind" : "ahead",
                  *used == "RUN_DATE_MINUS_1" ? "TARGET_RUN_DATE_MINUS_1" : "TARGET_RUN_DATE"));
  }
  return notes;
}

std::vector<std::string> dates_read_by(const model::workflow& definition) {
  const auto json = model::json_text(definition);
  std::vector<std::string> out;
  for (const auto& x : params::system_defaults())
    if (!x.from.empty()
        && (json_mentions(json, x.name) || json_mentions(json, std::string{x.name} + "_ISO"))
        && !(definition.params && definition.params->contains(x.name)))
      out.emplace_back(x.name);
  return out;
}

std::vector<std::string> date_hints(const model::time_trigger& trigger,
                                    const std::vector<std::string>& names_read) {
  std::vector<std::string> out;
  auto plain = cron::trigger_of(trigger);
  plain.fuzzy_max_delay.reset();
  const auto times = cron::make_schedule(plain, {}, 0);
  const auto local = cron::find_zone(trigger.timezone.value_or(""));
  if (!times || !local || plain.kind == cron::trigger_kind::interval)
    return out;
  for (const auto& name : names_read) {
    const auto& date = *params::find_default(params::system_defaults(), name);
    if (date.hour_only && hour_repeats(*times, *local))
      out.push_back(
        " gives two runs the same " + name
        + " when the clocks go back (daylight saving); use RUN_TS, or the time zone UTC");
    if (date.hour_only || date.zone == trigger_zone_param)
      continue;
    if (const auto other = cron::find_zone(date.zone);
        other && date_shifts(*times, *local, *other, date.from != "RUN_TS"))
      out.push_back(" repeats one " + name
                    + " and skips another when the clocks change, because that is a date in "
                    + std::string{date.zone}
                    + "; TARGET_RUN_DATE is the date in the time zone of the schedule");
  }
  return out;
}

} // namespace tutti::http
