#include "runtime/engine/entities/schedule/catch_up.hpp"
#include "runtime/base/invariant.hpp"
#include "runtime/cron/catchup.hpp"
#include "runtime/cron/schedule.hpp"
#include "runtime/engine/state/schedule.hpp"
#include "runtime/model/int_seq.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

/// Each time at which a trigger in force fires starts one run, unless its `catchup` leaves the
/// time out: the oldest first, `runs_per_look` at a time. Times before the triggers came into
/// force start none.
namespace tutti::engine {

namespace {

const std::vector<model::time_trigger>& triggers_of(const model::workflow& definition) {
  static const std::vector<model::time_trigger> none;
  return definition.time_triggers ? *definition.time_triggers : none;
}

/// One trigger, ready to be asked. What was good at the push and is not any more, such as a time
/// zone that was given up, has no runs.
std::optional<cron::schedule> ready(const std::string& workflow_id,
                                    const model::time_trigger& trigger, std::int64_t subscribed) {
  auto made = cron::make_schedule(cron::trigger_of(trigger), workflow_id, subscribed);
  return made ? std::optional{std::move(*made)} : std::nullopt;
}

std::int64_t next_of(const std::optional<cron::schedule>& trigger, std::int64_t after) {
  return trigger ? trigger->next(after).value_or(0) : 0;
}

std::vector<due_run> due_runs(schedule_state& state, const std::string& workflow_id,
                              const std::vector<model::time_trigger>& triggers, time_ms now) {
  std::map<std::pair<std::int64_t, std::size_t>, std::optional<cron::schedule>> waiting;
  for (std::size_t i = 0; i < state.triggers.size(); ++i) {
    auto& progress = state.triggers[i];
    if (progress.next == 0 || progress.next > now)
      continue;
    auto trigger = ready(workflow_id, triggers[i], state.subscribed);
    progress.next = next_of(trigger, progress.last);
    if (progress.next != 0 && progress.next <= now)
      waiting.emplace(std::pair{progress.next, i}, std::move(trigger));
  }
  std::vector<due_run> out;
  while (!waiting.empty() && out.size() < runs_per_look) {
    auto first = waiting.extract(waiting.begin());
    auto [time, trigger] = first.key();
    out.push_back(
      {.trigger = static_cast<std::int64_t>(trigger),
       .time = time,
       .following = next_of(first.mapped(), time),
       .request_id = cron::request_id(workflow_id, cron::trigger_of(triggers[trigger]), time),
       .timezone = triggers[trigger].timezone, .delay_ms = first.mapped()->delay_s() * 1000});
    if (out.back().following == 0 || out.back().following > now)
      continue;
    first.key().first = out.back().following;
    waiting.insert(std::move(first));
  }
  return out;
}

/// Moves each trigger past the missed times that its `catchup` leaves out, and describes them.
std::string skip_missed_times(schedule_state& state, const std::string& workflow_id,
                              const std::vector<model::time_trigger>& triggers, time_ms now) {
  constexpr std::size_t note_bytes_max = 1000;
  const auto utc = [](time_ms time) {
    const auto minutes = time / 60'000;
    const auto date = model::day_of_number(minutes / 1440);
    return fmt::format("{}-{:02}-{:02} {:02}:{:02} UTC", date / 10'000, date / 100 % 100,
                       date % 100, minutes / 60 % 24, minutes % 60);
  };
  std::string note;
  for (std::size_t i = 0; i < triggers.size(); ++i) {
    auto& progress = state.triggers[i];
    const auto policy = triggers[i].catchup ? cron::parse_catchup(*triggers[i].catchup)
                                            : std::nullopt;
    if (!policy || progress.next == 0 || progress.next > now)
      continue;
    const auto times = ready(workflow_id, triggers[i], state.subscribed);
    const auto last = times ? cron::last_skipped_time(*times, *policy, now) : std::nullopt;
    if (!last || *last < progress.next)
      continue;
    if (note.size() < note_bytes_max)
      note += fmt::format("{}Time trigger {} skipped its missed times from {} to {} (catchup: {})",
                          note.empty() ? "" : "; ", i + 1, utc(progress.next), utc(*last),
                          *triggers[i].catchup);
    progress = {.last = *last, .next = next_of(times, *last)};
  }
  return note;
}

void pass_runs(schedule_state& state, const std::vector<due_run>& runs) {
  for (const auto& run : runs) {
    auto& progress = state.triggers.at(static_cast<std::size_t>(run.trigger));
    invariant(run.time > progress.last, "a trigger passes each time once");
    progress = {.last = run.time, .next = run.following};
  }
}

} // namespace

std::string time_trigger_uuid(const model::workflow& definition) {
  auto& triggers = triggers_of(definition);
  return triggers.empty() ? std::string{} : cron::triggers_uuid(cron::triggers_of(triggers));
}

schedule_state subscribe(const model::workflow& definition, time_ms now) {
  schedule_state out;
  out.trigger_uuid = time_trigger_uuid(definition);
  out.subscribed = now;
  for (const auto& trigger : triggers_of(definition))
    out.triggers.push_back({now, next_of(ready(definition.id, trigger, now), now)});
  out.due = next_run(out);
  return out;
}

void redefine_schedule(schedule_state& state, const std::string& workflow_id,
                       const std::vector<model::time_trigger>& triggers, time_ms now) {
  constexpr auto calendar = &model::time_trigger::calendar;
  const auto before = std::exchange(state.definitions, triggers);
  if (std::ranges::equal(before, triggers, {}, calendar, calendar))
    return;
  invariant(state.triggers.size() == triggers.size(), "each trigger has its progress");
  for (std::size_t i = 0; i < triggers.size(); ++i) {
    auto& progress = state.triggers[i];
    const auto times = ready(workflow_id, triggers[i], state.subscribed);
    const auto passed = progress.next == 0 ? now : std::min(now, progress.next - 1);
    // A past day that is no longer a holiday is left to a backfill.
    if (next_of(times, progress.last) <= passed)
      progress.last = std::max(progress.last, passed);
    progress.next = next_of(times, progress.last);
  }
  // The response to a request in flight has the old days. With another `due`, it is ignored.
  const auto next = next_run(state);
  state.due = next != 0 && state.due <= now ? std::max(next, state.due + 1) : next;
}

start_scheduled plan_starts(schedule_state& state, const std::string& workflow_id,
                            const std::vector<model::time_trigger>& triggers, time_ms now) {
  invariant(state.triggers.size() == triggers.size(), "each trigger has its progress");
  auto skipped = skip_missed_times(state, workflow_id, triggers, now);
  start_scheduled out{.trigger_uuid = state.trigger_uuid,
                      .due = state.due,
                      .runs = due_runs(state, workflow_id, triggers, now),
                      .next_requests = {},
                      .skipped = std::move(skipped)};
  if (out.runs.size() < runs_per_look)
    return out;
  auto after = state;
  pass_runs(after, out.runs);
  for (auto& run : due_runs(after, workflow_id, triggers, now))
    out.next_requests.push_back(std::move(run.request_id));
  return out;
}

void advance_schedule(schedule_state& state, const std::string& workflow_id,
                      const scheduled_started& response, time_ms now) {
  pass_runs(state, response.runs);
  for (std::size_t i = 0; i < state.triggers.size(); ++i)
    if (auto& own = state.triggers[i]; own.next != 0 && own.next <= response.passed_time)
      own = {.last = response.passed_time,
             .next = next_of(ready(workflow_id, state.definitions[i], state.subscribed),
                             response.passed_time)};
  state.held_up = response.held_up;
  const auto next = state.held_up.empty() ? next_run(state) : now + hold_up_ms;
  // A timer is known by its time, so the next one must have another.
  state.due = next == 0 ? 0 : std::max(next, state.due + 1);
}

} // namespace tutti::engine
