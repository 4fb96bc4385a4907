#include "runtime/cron/schedule.hpp"

#include "runtime/base/not_found.hpp"
#include "runtime/base/wait_reasons.hpp"
#include "runtime/cron/wall_time.hpp"
#include "runtime/engine/state/pause.hpp"
#include "runtime/engine/state/run_date.hpp"
#include "runtime/engine/state/schedule.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/views/attention/schedules_ahead.hpp"
#include "runtime/views/delayed_starts.hpp"
#include "runtime/views/off.hpp"
#include "runtime/views/past_start.hpp"
#include "runtime/views/reason_codes.hpp"
#include "runtime/views/rows.hpp"
#include "runtime/views/sources/sources.hpp"
#include "runtime/views/survey/key_problems.hpp"
#include "runtime/views/version_to_enable.hpp"
#include "runtime/views/why/held_triggers.hpp"
#include "runtime/views/why_dropped.hpp"

#include <algorithm>

/// When workflows run next by their time triggers, and why not.
namespace tutti::engine::views {

namespace {

using model::time_trigger;

bool is_disabled(const workflow_state& state) {
  return state.snapshot.properties.time_trigger_disabled.value_or(false);
}

/// `cron 0 5 * * * in UTC`, as people write it.
std::string name_of_trigger(const time_trigger& x) {
  if (x.type == model::time_trigger_type::interval)
    return "every " + x.interval.value_or("?");
  auto what = x.type == model::time_trigger_type::cron ? "cron " + x.cron.value_or("?")
              : x.expression                           ? std::string{to_string(*x.expression)}
                                                       : std::string{"?"};
  auto zone = x.timezone.value_or("");
  what += " in " + (zone.empty() ? "UTC" : zone);
  if (!x.calendar)
    return what;
  if (x.business_day)
    what += ", on business day " + std::to_string(*x.business_day) + " of the month";
  else if (x.on_holiday && x.on_holiday != "skip")
    what += ", or on the " + *x.on_holiday + " business day";
  else
    what += ", on business days";
  return x.calendar->name.empty() ? what : what + " (calendar " + x.calendar->name + ")";
}

/// What keeps all triggers from firing; empty = nothing.
std::string obstacle(const workflow_state& state) {
  if (state.active_version == 0)
    return "the workflow has no active version; activate one to enable this trigger";
  if (is_disabled(state))
    return "the property time_trigger_disabled is true; set it to false to enable this trigger";
  return {};
}

/// What becomes of the next run that a trigger starts.
std::string next_run_text(const workflow_state& state, const std::string& id) {
  if (state.holds)
    return state.paused ? "the next time will be held " + reasons::hold_condition(state, id)
                        : "the next run starts automatically, as soon as the run strategy allows";
  if (state.paused)
    return "the next run will be queued because the workflow is paused; resume it with 'tutti "
           "resume "
           + id + "'";
  const auto strategy = state.snapshot.properties.run_strategy.value_or(model::run_strategy{});
  const auto rule = strategy.rule;
  const auto by = "run strategy " + std::string{to_string(rule)};
  if (rule == model::run_rule::strict_sequential && state.blocking_failures > 0)
    return "the next run will be queued; " + by
           + " blocks it until the failed runs are restarted or unblocked";
  const auto limit = rule == model::run_rule::parallel ? strategy.workflow_concurrency : 1;
  if (rule == model::run_rule::last_only || state.active_count + state.queued_count < limit)
    return "the next run starts automatically";
  return "the next run starts automatically if earlier runs have finished; otherwise " + by
         + (rule == model::run_rule::first_only ? " stops it" : " queues it");
}

/// Empty unless the trigger catches up on all times, and has one from before its activation.
std::string past_start_text(const time_trigger& trigger, const std::string& id, time_ms activated) {
  const auto start = trigger.not_before ? trigger.not_before : trigger.start;
  if (trigger.catchup != "all" || !start)
    return {};
  const auto times = cron::make_schedule(cron::trigger_of(trigger), id, activated);
  const auto zone = cron::find_zone(trigger.timezone.value_or(""));
  const auto first = times ? times->next(*start - 1) : std::nullopt;
  if (!zone || !first || *first > activated)
    return {};
  const auto date_of = [&](time_ms time) {
    constexpr std::int64_t day_s = 86'400;
    return day_text(cron::wall_time_at(*zone, time / 1000).local_s / day_s);
  };
  return "catchup starts no run for times before the push; to run them: 'tutti backfill "
         + std::string{model::plain_name(id)} + " --from " + date_of(*first) + " --to "
         + date_of(std::min(activated, trigger.not_after.value_or(activated))) + "'";
}

json::object trigger_reason(const workflow_state& state, const std::string& id,
                            const time_trigger& trigger, const schedule_state* schedule,
                            std::size_t at, bool is_cluster_paused, std::optional<time_ms> now) {
  json::object out{{"subject", "time trigger"}};
  auto name = name_of_trigger(trigger);
  auto say = [&](std::string_view waits_for, std::string_view code, const std::string& message) {
    add_code(out, code);
    out["waits_for"] = text(waits_for);
    out["message"] = text(name + ": " + message);
  };
  if (auto why = obstacle(state); !why.empty()) {
    say(state.active_version == 0 ? "activation" : "properties", wait_reason::trigger_inactive,
        state.holds ? why + "; " + reasons::catchup_outcome(trigger) : why);
    return out;
  }
  if (is_cluster_paused) {
    say("resume", wait_reason::trigger_inactive,
        "the cluster is paused after a restore, so no run starts; resume it with 'tutti cluster "
        "resume'");
    return out;
  }
  if (!schedule || at >= schedule->triggers.size()) {
    say("time", wait_reason::scheduled, "the schedule is being activated");
    return out;
  }
  auto& x = schedule->triggers[at];
  const auto has_fired = x.last > schedule->subscribed;
  auto past = has_fired ? "" : past_start_text(trigger, id, schedule->subscribed);
  if (!past.empty())
    past.insert(0, "; ");
  if (x.next == 0) {
    say("nothing", wait_reason::completed, "the schedule has no further runs" + past);
    return out;
  }
  if (state.holds && state.holds->response && x.next <= state.holds->response_since) {
    say("room", wait_reason::trigger_held,
        "holding its times " + reasons::hold_condition(state, id) + "; "
          + reasons::catchup_outcome(trigger));
    put_time(out, "since", x.next);
    return out;
  }
  auto held = !schedule->held_up.empty() && x.next <= schedule->due;
  if (held)
    say("room", wait_reason::trigger_delayed,
        "a run is due and could not start: " + schedule->held_up);
  else if (now && survey::is_trigger_ahead(*schedule, at, state.workflow_id, *now))
    say("time", wait_reason::scheduled, survey::schedule_ahead_text(id));
  else
    say("time", wait_reason::scheduled, next_run_text(state, id) + past);
  put_time(out, "since", has_fired ? x.last : 0);
  put_time(out, "until", held ? schedule->due : x.next);
  return out;
}

json::object delayed_start_reason(const std::string& id, const delayed_starts_response& delayed) {
  const auto what = delayed.count == 1
                      ? std::string{"a delayed start waits for its time"}
                      : std::to_string(delayed.count) + " delayed starts wait for their times";
  json::object out{{"subject", "delayed start"},
                   {"waits_for", "time"},
                   {"message", what + "; to list or cancel: 'tutti workflow delayed " + id + "'"}};
  add_code(out, wait_reason::scheduled);
  put_time(out, "until", delayed.elements.front().start_time);
  return out;
}

} // namespace

result<std::optional<schedule_state>> read_schedule(const shard_reader& from,
                                                    const std::string& workflow_id) {
  return read_row<schedule_state>(from.of(workflow_entity(workflow_id)),
                                  rows::schedule(workflow_id));
}

result<std::vector<std::int64_t>> next_runs(const shard_reader& from, const workflow_state& state,
                                            const model::workflow& definition, time_ms now) {
  std::vector<std::int64_t> out;
  if (!definition.time_triggers || is_disabled(state))
    return out;
  auto schedule = read_schedule(from, state.workflow_id);
  if (!schedule)
    return schedule.error();
  auto subscribed = *schedule ? (*schedule)->subscribed : now;
  for (auto& x : *definition.time_triggers) {
    auto made = cron::make_schedule(cron::trigger_of(x), state.workflow_id, subscribed);
    if (auto next = made ? made->next(now) : std::nullopt)
      out.push_back(*next);
  }
  return out;
}

std::vector<std::string> past_start_notes(const shard_reader& from,
                                          const model::workflow& definition, time_ms now) {
  std::vector<std::string> notes;
  if (!definition.time_triggers)
    return notes;
  const auto& triggers = *definition.time_triggers;
  for (const auto& trigger : triggers)
    if (auto note = past_start_text(trigger, definition.id, now); !note.empty())
      notes.push_back(name_of_trigger(trigger) + ": " + note);
  if (notes.empty())
    return notes;
  const auto stored = read_schedule(from, definition.id);
  if (stored && *stored
      && (*stored)->trigger_uuid == cron::triggers_uuid(cron::triggers_of(triggers)))
    notes.clear();
  return notes;
}

json_result why_workflow(const shard_reader& from, const std::string& workflow_id) {
  auto state = read_workflow(from, workflow_id);
  if (!state)
    return state.error();
  if (!*state)
    return workflow_not_found(workflow_id, "Workflow [" + workflow_id
                                             + "] has not been created yet or has been deleted.");
  auto& x = **state;
  auto version = read_version(from, workflow_id,
                              x.active_version != 0 ? x.active_version : x.latest_version);
  if (!version)
    return version.error();
  auto schedule = read_schedule(from, workflow_id);
  if (!schedule)
    return schedule.error();
  const auto now = from.now ? std::optional{from.now()} : std::nullopt;
  json::array reasons;
  if (*version && (*version)->workflow.time_triggers) {
    const auto pause = TUTTI_TRY(read_pause(from.of(workflow_entity(workflow_id))));
    auto& triggers = *(*version)->workflow.time_triggers;
    for (std::size_t i = 0; i < triggers.size(); ++i)
      reasons.push_back(trigger_reason(x, (*version)->workflow.renamed_to.value_or(workflow_id),
                                       triggers[i], *schedule ? &**schedule : nullptr, i,
                                       pause.has_value(), now));
  }
  const auto delayed = TUTTI_TRY(delayed_starts(from, workflow_id, 1));
  if (!delayed.elements.empty())
    reasons.push_back(delayed_start_reason(workflow_id, delayed));
  if (*version) {
    add_source_reasons(reasons, from, (*version)->workflow);
    TUTTI_TRY(views::reasons::add_held_events(reasons, from, x, (*version)->workflow));
  }
  if (auto ok = views::reasons::add_signal_drops(reasons, from, x); !ok)
    return ok.error();
  if (auto ok = views::reasons::add_key_reasons(reasons, from, x); !ok)
    return ok.error();
  json::object out{{"workflow_id", text(workflow_id)}, {"reasons", std::move(reasons)}};
  if (auto off = *version ? off_json(x, (*version)->workflow) : json::object{}; !off.empty())
    out["off"] = std::move(off);
  if (x.active_version == 0)
    if (const auto number = TUTTI_TRY(version_to_enable(from, x)))
      out["version_to_enable"] = *number;
  return json::value(std::move(out));
}

} // namespace tutti::engine::views
