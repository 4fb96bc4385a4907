#include "runtime/cron/schedule.hpp"
#include "runtime/engine/workflow/processor.hpp"

#include <algorithm>
#include <set>

/// Runs that begin by the clock (spec 07). The workflow keeps its own schedule, so a fire time is
/// passed in the very batch that holds its run: neither is ever there without the other.
namespace tutti::engine::workflow_rules {

namespace {

bool is_disabled(const workflow_state& state) {
  return state.snapshot.properties.time_trigger_disabled.value_or(false);
}

/// The request of a run: the same however often it is made.
start_run order_of(const workflow_state& state, const schedule_state& schedule,
                   const model::time_trigger& trigger, std::int64_t time, time_ms now) {
  start_run out;
  out.version = "active";
  out.uuid = cron::request_id(state.workflow_id, cron::trigger_of(trigger), time);
  auto& request = out.request;
  request.initiator.type = model::initiator_type::time;
  request.initiator.trigger_uuid = schedule.trigger_uuid;
  request.initiator.trigger_time = time;
  request.initiator.timezone = trigger.timezone;
  request.request_time = now;
  request.persist_failed_run = true;
  model::param run_ts;
  run_ts.type = model::param_type::integer;
  run_ts.literal = model::value{time};
  request.run_params = model::param_map{{"RUN_TS", std::move(run_ts)}};
  return out;
}

} // namespace

/// Puts in force what the active version and the properties say now (spec 07 §6). The same list of
/// triggers goes on where it was, also in another version. What ends takes its missed runs along.
status judge::keep_schedule() {
  auto& state = mem_.state;
  std::optional<schedule_state> next;
  if (state.active_version != 0 && !is_disabled(state)) {
    auto definition = definition_of(state.active_version);
    if (!definition)
      return definition.error();
    auto uuid = time_trigger_uuid((*definition)->workflow);
    if (mem_.schedule && mem_.schedule->trigger_uuid == uuid)
      return unit{};
    if (!uuid.empty())
      next = subscribe((*definition)->workflow, around_.now);
  }
  if (!next && !mem_.schedule)
    return unit{};
  if (mem_.schedule && mem_.schedule->due != 0)
    todo_.out.timers.push_back({false, timer_kind::time_trigger, mem_.schedule->due, 0});
  set_schedule(std::move(next));
  return unit{};
}

void judge::set_schedule(std::optional<schedule_state> next) {
  if (next && next->due != 0)
    todo_.out.timers.push_back({true, timer_kind::time_trigger, next->due, 0});
  happen(schedule_changed{std::move(next)});
}

/// Starts what is due, a few runs at a time, and looks again when the next one is. After a long
/// silence that is at once, until everything that was missed has been started (spec 07 §7).
status judge::on_time(const timer_fired& x) {
  // It came twice, or belongs to triggers that are not in force any more.
  if (!mem_.schedule || mem_.schedule->due != x.due)
    return unit{};
  auto definition = definition_of(mem_.state.active_version);
  if (!definition)
    return definition.error();
  auto next = *mem_.schedule;
  if (auto ok = start_due(next, (*definition)->workflow); !ok)
    return ok;
  next.due = next.held_up.empty() ? next_run(next) : around_.now + hold_up_ms;
  // A timer is known by its time, so the next one must have another.
  if (next.due != 0)
    next.due = std::max(next.due, x.due + 1);
  set_schedule(std::move(next));
  return unit{};
}

/// Whether the look after `runs`, whose request ids are `requests`, will start a run at once.
result<bool> judge::more_is_due(const schedule_state& schedule, const model::workflow& definition,
                                const std::vector<due_run>& runs,
                                const std::set<std::string>& requests) const {
  if (runs.size() < runs_per_look)
    return false;
  auto after = schedule;
  for (auto& run : runs)
    settle(after, run);
  for (auto& run : due_runs(after, definition, around_.now)) {
    auto uuid = cron::request_id(mem_.state.workflow_id,
                                 cron::trigger_of((*definition.time_triggers)[run.trigger]),
                                 run.time);
    auto known = request_of(uuid);
    if (!known)
      return known.error();
    if (!*known && !requests.contains(uuid))
      return true;
  }
  return false;
}

status judge::start_due(schedule_state& schedule, const model::workflow& definition) {
  schedule.held_up.clear();
  auto runs = due_runs(schedule, definition, around_.now);
  std::vector<start_run> orders;
  std::vector<bool> repeated; // by an equal trigger
  std::set<std::string> seen;
  std::size_t newest = 0;
  for (auto& run : runs) {
    orders.push_back(order_of(mem_.state, schedule, (*definition.time_triggers)[run.trigger],
                              run.time, around_.now));
    repeated.push_back(!seen.insert(orders.back().uuid).second);
    auto known = request_of(orders.back().uuid);
    if (!known)
      return known.error();
    if (!*known && !repeated.back())
      newest = orders.size() - 1;
  }
  auto more = more_is_due(schedule, definition, runs, seen);
  if (!more)
    return more.error();
  for (std::size_t i = 0; i < runs.size() && schedule.held_up.empty(); ++i) {
    superseded_ = *more || i < newest;
    auto ok = repeated[i] ? status{unit{}} : on_start(orders[i]);
    superseded_ = false;
    if (!ok)
      return ok;
    if (todo_.out.refusal)
      schedule.held_up = std::exchange(todo_.out.refusal, std::nullopt)->message;
    else
      settle(schedule, runs[i]);
  }
  // Nobody waits for an answer.
  todo_.out.answer.reset();
  return unit{};
}

} // namespace tutti::engine::workflow_rules
