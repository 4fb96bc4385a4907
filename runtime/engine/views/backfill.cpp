#include "runtime/engine/views/backfill.hpp"

#include "runtime/base/text.hpp"
#include "runtime/cron/schedule.hpp"
#include "runtime/cron/wall_time.hpp"
#include "runtime/engine/views/rows.hpp"
#include "runtime/model/ids.hpp"
#include "runtime/model/json.hpp"

#include <algorithm>
#include <array>
#include <set>

namespace tutti::engine::views {

namespace {

constexpr std::size_t backfill_slots_max = 10'000;
constexpr std::int64_t backfill_day_s = 86'400;

// -- the stretch of time --------------------------------------------------------------------------

/// Seconds by the local clock, `begin` up to but without `end`.
struct local_span {
  std::int64_t begin = 0;
  std::int64_t end = 0;
};

/// The day, minute or second that a text names.
result<local_span> read_local_span(const std::string& name, const std::string& written) {
  std::string shape;
  std::string digits;
  for (const auto c : trimmed(written)) {
    shape += is_digit(c) ? '0' : c == ' ' ? 't' : lower(c);
    if (is_digit(c))
      digits += c;
  }
  const auto length = shape == "0000-00-00" || shape == "00000000" ? backfill_day_s
                      : shape == "0000-00-00t00:00"                ? 60
                      : shape == "0000-00-00t00:00:00"             ? 1
                                                                   : 0;
  digits.resize(14, '0');
  const auto part = [&](std::size_t at, std::size_t size) {
    return std::stol(digits.substr(at, size));
  };
  std::int64_t day = 0;
  if (length == 0 || !model::day_number(part(0, 8), day) || day < 1 || part(8, 2) > 23
      || part(10, 2) > 59 || part(12, 2) > 59)
    return error{ec::bad_request,
                 name + " [" + written
                   + "] must be a day such as 2026-01-31, or a time without a zone "
                     "such as 2026-01-31T06:30, after 1970-01-01"};
  const auto begin = day * backfill_day_s + part(8, 2) * 3600 + part(10, 2) * 60 + part(12, 2);
  return local_span{.begin = begin, .end = begin + length};
}

time_ms backfill_instant(const cron::zone& zone, std::int64_t local_s) {
  // With the offset of the day before, a time that the clock shows twice is the first of the two.
  const auto offset_s = zone.span_at(local_s - backfill_day_s).offset_s;
  return cron::find_wall_time(zone, local_s, offset_s).epoch_s() * 1000;
}

std::string backfill_label(std::int64_t local_s, bool with_time) {
  auto day = std::to_string(model::day_of_number(local_s / backfill_day_s));
  day.insert(6, "-").insert(4, "-");
  const auto minute = local_s % backfill_day_s / 60;
  const auto clock = std::to_string(10'000 + minute / 60 * 100 + minute % 60);
  return with_time ? day + "T" + clock.substr(1, 2) + ":" + clock.substr(3) : day;
}

// -- its times ------------------------------------------------------------------------------------

void add_backfill_days(backfill_plan& plan, const cron::zone& zone, const local_span& span) {
  for (auto midnight = span.begin - span.begin % backfill_day_s;
       midnight < span.end && plan.slots.size() <= backfill_slots_max; midnight += backfill_day_s) {
    const auto label = backfill_label(midnight, false);
    // RUN_DATE goes by UTC and TARGET_RUN_DATE by the zone. From this moment on both are that day.
    plan.slots.push_back(
      {.run_ts = std::max(backfill_instant(zone, midnight), midnight * 1000),
       .label = label,
       .timezone = plan.asked.timezone,
       .request_id = model::name_uuid(plan.asked.workflow_id + ":backfill:" + label)});
  }
}

/// An interval without a start keeps the beat that it has had since `subscribed`.
result<cron::schedule> schedule_of_the_past(const cron::trigger& trigger,
                                            const std::string& workflow_id, time_ms subscribed) {
  auto made = cron::make_schedule(trigger, workflow_id, subscribed);
  if (!made || trigger.kind != cron::trigger_kind::interval)
    return made;
  const auto first = made->next(subscribed).value_or(0);
  const auto period = made->next(first).value_or(0) - first;
  return period > 0 ? cron::make_schedule(trigger, workflow_id, subscribed % period) : made;
}

/// The request ids are those of the schedule, so a time at which it has fired counts as started.
status add_backfill_times(const shard_reader& from, backfill_plan& plan,
                          const model::workflow& definition, const cron::zone& zone,
                          const local_span& span) {
  const auto& id = plan.asked.workflow_id;
  const auto in_force = read_schedule(from, id);
  if (!in_force)
    return in_force.error();
  std::set<std::string> seen;
  for (const auto& trigger : cron::triggers_of(*definition.time_triggers)) {
    const auto times = schedule_of_the_past(trigger, id, *in_force ? (*in_force)->subscribed : 0);
    if (!times)
      return times.error();
    if (!seen.insert(cron::trigger_text(trigger)).second)
      continue;
    const auto delay_ms = times->delay_s() * 1000;
    const auto end = backfill_instant(zone, span.end) + delay_ms;
    for (auto at = times->next(backfill_instant(zone, span.begin) + delay_ms - 1);
         at && *at < end && plan.slots.size() <= backfill_slots_max; at = times->next(*at))
      plan.slots.push_back(
        {.run_ts = *at,
         .label = backfill_label(cron::wall_time_at(zone, *at / 1000).local_s, true),
         .timezone = trigger.timezone.value_or(""),
         .request_id = cron::request_id(id, trigger, *at)});
  }
  std::stable_sort(plan.slots.begin(), plan.slots.end(),
                   [](const auto& a, const auto& b) { return a.run_ts < b.run_ts; });
  return unit{};
}

status add_backfill_slots(const shard_reader& from, backfill_plan& plan,
                          const model::workflow& definition) {
  auto& asked = plan.asked;
  const auto first = read_local_span("from", asked.from);
  const auto last = read_local_span("to", asked.to);
  if (!first || !last)
    return first ? last.error() : first.error();
  const local_span span{.begin = first->begin, .end = last->end};
  if (span.end <= span.begin)
    return error{ec::bad_request, "to [" + asked.to + "] is before from [" + asked.from + "]"};
  if (asked.timezone.empty())
    asked.timezone = first_timezone_of(definition);
  const auto zone = cron::find_zone(asked.timezone);
  if (!zone)
    return error{ec::bad_request,
                 "timezone [" + asked.timezone + "] is no zone such as Europe/Berlin or +05:30"};
  asked.daily = asked.daily || !definition.time_triggers || definition.time_triggers->empty();
  if (!asked.daily)
    return add_backfill_times(from, plan, definition, *zone, span);
  add_backfill_days(plan, *zone, span);
  return unit{};
}

// -- their runs -----------------------------------------------------------------------------------

/// What tells this backfill from the plain one, whatever the order of its params; else empty.
std::string backfill_variant(const backfill_request& asked) {
  if (asked.name.empty() && asked.run_params.empty())
    return {};
  std::set<std::string> parts;
  for (const auto& [name, x] : asked.run_params)
    parts.insert(model::json_text(model::param_map{{name, x}}));
  auto out = asked.name;
  for (const auto& part : parts)
    out += "\n" + part;
  return model::name_uuid(out);
}

status find_backfill_run(const shard_reader& from, const std::string& workflow_id,
                         backfill_slot& slot) {
  const auto& reader = from.of(workflow_entity(workflow_id));
  const auto known = read_row<rows::run_reference>(reader,
                                                   rows::request(workflow_id, slot.request_id));
  if (!known)
    return known.error();
  if (!*known)
    return unit{};
  slot.instance_id = (*known)->instance_id;
  const auto [begin, end]
    = rows::range_of_prefix(rows::runs_prefix('S', workflow_id, slot.instance_id));
  const auto latest = read_last_row<run_summary>(reader, begin, end);
  if (!latest)
    return latest.error();
  if (!*latest || (*latest)->status == model::run_status::succeeded)
    slot.state = backfill_state::done;
  else if (is_terminal((*latest)->status))
    slot.state = backfill_state::failed;
  else
    slot.state = (*latest)->queued ? backfill_state::queued : backfill_state::running;
  return unit{};
}

} // namespace

result<backfill_plan> plan_backfill(const shard_reader& from, backfill_request asked, time_ms now) {
  if (asked.run_params.contains("RUN_TS"))
    return error{ec::bad_request, "a backfill sets RUN_TS itself; leave that param out"};
  const error unknown{ec::not_found, "Workflow [" + asked.workflow_id
                                       + "] has not been created yet or has been deleted"};
  const auto state = read_workflow(from, asked.workflow_id);
  if (!state || !*state)
    return state ? unknown : state.error();
  const auto& workflow = **state;
  backfill_plan plan{.asked = std::move(asked),
                     .version = workflow.active_version != 0 ? workflow.active_version
                                                             : workflow.latest_version};
  if (const auto& strategy = workflow.snapshot.properties.run_strategy)
    plan.rule = strategy->rule;
  const auto version = read_version(from, workflow.workflow_id, plan.version);
  if (!version || !*version)
    return version ? unknown : version.error();
  if (auto added = add_backfill_slots(from, plan, (*version)->workflow); !added)
    return added.error();
  if (plan.slots.size() > backfill_slots_max)
    return error{ec::bad_request, "from [" + plan.asked.from + "] to [" + plan.asked.to
                                    + "] are more than " + std::to_string(backfill_slots_max)
                                    + " runs; backfill it in parts"};
  const auto variant = backfill_variant(plan.asked);
  for (auto& slot : plan.slots) {
    if (!variant.empty())
      slot.request_id = model::name_uuid(slot.request_id + variant);
    if (!plan.asked.daily && slot.run_ts > now)
      slot.state = backfill_state::future;
    if (auto found = find_backfill_run(from, workflow.workflow_id, slot); !found)
      return found.error();
  }
  return plan;
}

status check_backfill_strategy(const backfill_plan& plan) {
  using enum model::run_rule;
  const auto missing = std::count_if(plan.slots.begin(), plan.slots.end(), [](const auto& x) {
    return x.state == backfill_state::missing;
  });
  if (missing < 2
      || (plan.rule != first_only && plan.rule != last_only && plan.rule != serial_latest_only))
    return unit{};
  return error{ec::conflict, "workflow [" + plan.asked.workflow_id + "] has the run strategy "
                               + std::string{to_string(plan.rule)}
                               + ", by which the runs of a backfill would stop one another; make "
                                 "it SEQUENTIAL or PARALLEL first"};
}

start_run backfill_start(const backfill_plan& plan, const backfill_slot& slot,
                         const std::string& caller) {
  start_run out;
  out.version = std::to_string(plan.version);
  out.uuid = slot.request_id;
  out.request.initiator.user = model::user{caller, {}, false};
  auto& given = out.request.run_params.emplace(plan.asked.run_params);
  given.set("RUN_TS", model::make_param(model::value{slot.run_ts}));
  if (!slot.timezone.empty() && !given.contains("WORKFLOW_CRON_TIMEZONE"))
    given.set("WORKFLOW_CRON_TIMEZONE", model::make_param(model::value{slot.timezone}));
  return out;
}

json::value backfill_json(const backfill_plan& plan) {
  constexpr std::array names{"done", "running", "queued", "failed", "missing", "future"};
  json::object counts;
  for (const auto* name : names)
    counts[name] = 0;
  json::array slots;
  for (const auto& x : plan.slots) {
    const auto* state = names[static_cast<std::size_t>(x.state)];
    ++counts[state].as_int64();
    json::object one{{"time", x.label}, {"run_ts", x.run_ts}, {"state", state}};
    if (x.instance_id != 0)
      one["workflow_instance_id"] = x.instance_id;
    slots.push_back(std::move(one));
  }
  return json::object{{"workflow_id", plan.asked.workflow_id},
                      {"timezone", plan.asked.timezone.empty() ? "UTC" : plan.asked.timezone},
                      {"by", plan.asked.daily ? "day" : "schedule"},
                      {"total", plan.slots.size()},
                      {"started", plan.started},
                      {"counts", std::move(counts)},
                      {"runs", std::move(slots)}};
}

} // namespace tutti::engine::views
