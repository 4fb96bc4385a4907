#include "runtime/dsl/schedule_dates.hpp"

#include "runtime/base/text.hpp"
#include "runtime/cron/schedule.hpp"
#include "runtime/cron/wall_time.hpp"
#include "runtime/dsl/yaml_json.hpp"
#include "runtime/model/time_trigger_date.hpp"

#include <array>
#include <chrono>
#include <utility>

namespace tutti::dsl {

namespace {

constexpr auto expected_schedule_date = "a date such as 2027-01-04 or 2027-01-04 06:00";

/// Epoch ms of `2026-12-24`, `2026-12-24 18:30` or `2026-12-24T18:30:00+01:00`.
std::optional<std::int64_t> iso_time_ms(std::string_view text, std::string_view default_zone) {
  namespace ch = std::chrono;
  if (digits_at(text, 0) != 4)
    return std::nullopt;
  const auto year = std::stoi(std::string{text.substr(0, 4)});
  text.remove_prefix(4);
  // Consumes a separator and two digits. A part that is absent counts as 0.
  const auto take = [&](std::string_view separators) {
    if (text.find_first_of(separators) != 0 || digits_at(text, 1) != 2)
      return 0;
    return std::stoi(std::string{std::exchange(text, text.substr(3)).substr(1, 2)});
  };
  const auto [month, day, hour, minute, second] = std::array{take("-"), take("-"), take("T "),
                                                             take(":"), take(":")};
  const auto date = ch::year{year} / month / day;
  const auto zone = cron::find_zone(text.empty() ? default_zone : trimmed(text));
  if (!date.ok() || hour > 23 || minute > 59 || second > 59 || !zone)
    return std::nullopt;
  const auto local = ch::sys_days{date} + ch::hours{hour} + ch::minutes{minute}
                     + ch::seconds{second};
  return cron::find_wall_time(*zone, local.time_since_epoch().count(), 0).epoch_s() * 1000;
}

/// Reports a value that is no date. If it can be read only in UTC, the zone is what is wrong.
std::optional<std::int64_t> bound_ms(const entry& bound, const entry* zone, const path& where,
                                     report& out) {
  const auto& text = bound.value.text;
  const auto includes_day = bound.key.text == "end" && text.size() == sizeof "2027-01-04" - 1;
  const auto ms = iso_time_ms(includes_day ? text + " 23:59:59" : text,
                              zone ? zone->value.text : std::string_view{});
  if (!ms && zone && iso_time_ms(text, "UTC"))
    out.add(zone->at(), path{where, "timezone"}, "unknown time zone " + quoted(zone->value.text));
  else if (!ms)
    member_reader{bound, path{where, bound.key.text}, out}.wrong(expected_schedule_date);
  return ms;
}

} // namespace

const entry* timezone_entry(const node& x, const form_context& ctx) {
  return x.find("timezone") ? x.find("timezone") : ctx.map.find("timezone");
}

void read_interval_start(boost::json::object& trigger, const node& x, const path& where,
                         const form_context& ctx) {
  const auto* zone = timezone_entry(x, ctx);
  const auto* start = x.find("start");
  if (!start || start->value.kind != node_kind::scalar)
    return;
  // An ISO date becomes a timestamp. If it can be read only with UTC, the zone is what is wrong.
  // Any other value stays as it is written, for the reader of Maestro's date forms.
  if (const auto ms = iso_time_ms(start->value.text, zone ? zone->value.text : std::string_view{}))
    trigger["start"] = *ms;
  else if (iso_time_ms(start->value.text, "UTC") && zone)
    ctx.in.out.add(zone->at(), path{where, "timezone"},
                   "unknown time zone " + quoted(zone->value.text));
  else if (resolve(start->value).kind == scalar_kind::text
           && !model::parse_trigger_date(start->value.text, model::date_reading::exact))
    member_reader{*start, path{where, "start"}, ctx.in.out}.wrong(expected_schedule_date);
  else if (start->value.text.find(" 12:") != std::string::npos)
    ctx.in.out.hint(
      start->at(), path{where, "start"},
      "in this form the hour 12 is midnight, as in Maestro; write it like 2026-12-24 12:00");
}

void read_schedule_bounds(boost::json::object& trigger, const node& x, const path& where,
                          const form_context& ctx) {
  const auto* zone = timezone_entry(x, ctx);
  const auto is_interval = x.find("every") != nullptr;
  if (const auto* start = x.find("start"); start && !is_interval) {
    trigger.erase("start");
    if (const auto ms = bound_ms(*start, zone, where, ctx.in.out))
      trigger["not_before"] = *ms;
  }
  const auto* end = x.find("end");
  if (!end)
    return;
  trigger.erase("end");
  const auto last_ms = bound_ms(*end, zone, where, ctx.in.out);
  if (!last_ms)
    return;
  const auto* first = trigger.if_contains(is_interval ? "start" : "not_before");
  if (first && first->is_int64() && first->get_int64() > *last_ms)
    ctx.in.out.add(end->at(), path{where, "end"}, "the schedule ends before its start");
  else
    trigger["not_after"] = *last_ms;
}

} // namespace tutti::dsl
