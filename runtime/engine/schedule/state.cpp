#include "runtime/engine/schedule/state.hpp"

#include "runtime/cron/schedule.hpp"

#include <map>
#include <optional>
#include <utility>

namespace tutti::engine {

namespace {

const std::vector<model::time_trigger>& triggers_of(const model::workflow& definition) {
  static const std::vector<model::time_trigger> none;
  return definition.time_triggers ? *definition.time_triggers : none;
}

/// One trigger, ready to be asked. What was good at the push and is not any more, such as a time
/// zone that was given up, has no runs.
std::optional<cron::schedule> ready(const model::workflow& definition, std::size_t at,
                                    std::int64_t subscribed) {
  auto made = cron::make_schedule(cron::trigger_of(triggers_of(definition)[at]), definition.id,
                                  subscribed);
  return made ? std::optional{std::move(*made)} : std::nullopt;
}

std::int64_t next_of(const std::optional<cron::schedule>& trigger, std::int64_t after) {
  return trigger ? trigger->next(after).value_or(0) : 0;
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
  for (std::size_t i = 0; i < triggers_of(definition).size(); ++i)
    out.triggers.push_back({now, next_of(ready(definition, i, now), now)});
  out.due = next_run(out);
  return out;
}

std::vector<due_run> due_runs(schedule_state& state, const model::workflow& definition,
                              time_ms now) {
  std::map<std::pair<std::int64_t, std::size_t>, std::optional<cron::schedule>> waiting;
  for (std::size_t i = 0; i < state.triggers.size(); ++i) {
    auto& progress = state.triggers[i];
    if (progress.next == 0 || progress.next > now)
      continue;
    auto trigger = ready(definition, i, state.subscribed);
    progress.next = next_of(trigger, progress.last);
    if (progress.next != 0 && progress.next <= now)
      waiting.emplace(std::pair{progress.next, i}, std::move(trigger));
  }
  std::vector<due_run> out;
  while (!waiting.empty() && out.size() < runs_per_look) {
    auto first = waiting.extract(waiting.begin());
    auto [time, trigger] = first.key();
    out.push_back({trigger, time, next_of(first.mapped(), time)});
    if (out.back().following == 0 || out.back().following > now)
      continue;
    first.key().first = out.back().following;
    waiting.insert(std::move(first));
  }
  return out;
}

void settle(schedule_state& state, const due_run& run) {
  state.triggers[run.trigger] = {run.time, run.following};
}

std::int64_t next_run(const schedule_state& state) {
  std::int64_t out = 0;
  for (auto& x : state.triggers)
    if (x.next != 0 && (out == 0 || x.next < out))
      out = x.next;
  return out;
}

} // namespace tutti::engine
