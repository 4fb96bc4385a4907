#include "runtime/engine/bookkeeping/sink/record.hpp"

#include "runtime/engine/state/signal_events.hpp"
#include "runtime/model/stored.hpp"
#include "runtime/params/coerce.hpp"

#include <algorithm>

// Adds events to the outcome of a decision, for the shard's event log. Nothing is recorded unless a
// sink selects it, so a cluster without sinks pays nothing, and trials are never exported. Texts
// and lists are cut to a fixed size, since an event is part of the commit.
namespace tutti::engine {

namespace {

constexpr std::size_t event_failure_bytes_max = 2048;
constexpr std::size_t event_list_bytes_max = std::size_t{16} << 10U;
constexpr std::size_t event_triggers_max = 64;

void shorten_event_failure(std::string& text) {
  auto size = std::min(text.size(), event_failure_bytes_max);
  // Cut between UTF-8 sequences.
  while (size > 0 && (static_cast<unsigned char>(text[size]) & 0xc0U) == 0x80U)
    --size;
  text.resize(size);
}

void shorten_event_datasets(std::vector<model::dataset>& datasets) {
  std::size_t bytes = 0;
  const auto is_beyond_limit = [&](const model::dataset& dataset) {
    bytes += dataset.name_space.size() + dataset.name.size();
    return bytes > event_list_bytes_max;
  };
  datasets.erase(std::find_if(datasets.begin(), datasets.end(), is_beyond_limit), datasets.end());
}

/// Adds what the run processes, which tells the runs of a backfill apart.
void add_event_partition(logged_event& event, const run_context& run) {
  const auto value_of = [&](const std::string& name) {
    const auto* param = run.params().find(name);
    return param && param->evaluated_result ? params::to_text(*param->evaluated_result) : "";
  };
  event.nominal_time = params::parse_long(value_of("RUN_TS")).value_or(run.run_ts());
  if (const auto& triggers = run.workflow->workflow.signal_triggers)
    for (const auto& trigger : *triggers)
      for (const auto& name : trigger.key_params.value_or(std::vector<std::string>{}))
        if (auto value = value_of(name); !value.empty() && value.size() <= event_failure_bytes_max)
          event.keys.set(name, std::move(value));
}

/// The events that have started the run, with one for each run that has announced any of them.
std::vector<signal_event_ref> producing_events(const run_context& run) {
  std::vector<signal_event_ref> events;
  for (auto& event : signal_events_of(run.signals(), run.initiator()))
    if (event.producer && events.size() < event_triggers_max
        && std::ranges::count(events, event.producer, &signal_event_ref::producer) == 0)
      events.push_back(std::move(event));
  return events;
}

} // namespace

event_path event_path_of(const run_context& run, std::string step_id, std::int64_t attempt) {
  event_path path;
  if (run.loop || run.spec.is_child)
    for (const auto& above : run.initiator().ancestors)
      path.push_back({.workflow_id = above.workflow_id,
                      .instance_id = above.instance_id,
                      .run_id = above.run_id,
                      .step_id = above.step_id,
                      .attempt = above.step_attempt_id});
  path.push_back({.workflow_id = run.spec.workflow_id,
                  .instance_id = run.spec.instance_id,
                  .run_id = run.spec.run_id,
                  .step_id = std::move(step_id),
                  .attempt = attempt});
  return path;
}

std::optional<logged_event> event_of_run(const run_context& run, event_path path,
                                         const surroundings& ctx) {
  // Instance 0 only holds the `on_late` hooks of runs that have not started.
  if (!run.loop && run.spec.instance_id == 0)
    return std::nullopt;
  if (run.properties().trial)
    return std::nullopt;
  if (std::ranges::none_of(ctx.sinks->sinks,
                           [&](const auto& sink) { return selects_scope(sink, path); }))
    return std::nullopt;
  logged_event event{.path = std::move(path),
                     .time = ctx.now,
                     .version_id = run.version_id(),
                     .workflow_uuid = run.spec.uuid,
                     .correlation_id = run.correlation_id(),
                     .owner = run.properties().owner};
  add_event_partition(event, run);
  if (event.path.size() == 1 && event.path.front().step_id.empty())
    event.triggers = producing_events(run);
  return event;
}

void record_event(logged_event event, const surroundings& ctx, outcome& out) {
  if (std::ranges::none_of(ctx.sinks->sinks,
                           [&](const auto& sink) { return selects_event(sink, event); }))
    return;
  shorten_event_failure(event.failure);
  shorten_event_datasets(event.inputs);
  shorten_event_datasets(event.outputs);
  if (event.tags.size() > event_list_bytes_max)
    event.tags.clear();
  out.events.push_back(model::encode(event));
}

} // namespace tutti::engine
