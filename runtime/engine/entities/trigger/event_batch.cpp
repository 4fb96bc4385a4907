#include "runtime/engine/entities/trigger/event_batch.hpp"

#include "runtime/engine/bookkeeping/keys/merged_events.hpp"
#include "runtime/engine/entities/signal/match.hpp"
#include "runtime/engine/state/keys.hpp"
#include "runtime/engine/state/signal_events.hpp"

#include <algorithm>
#include <set>
#include <span>
#include <utility>

// The batch in which a workflow with `hold_triggers` collects events. A trigger with several
// signals is split into one trigger per signal, so that each event reaches the workflow
// immediately, and the join happens in the batch. The batch is a start request that lists all
// events so far. It is complete when it has every signal of some declared trigger.
namespace tutti::engine {

namespace {

std::span<const model::signal_trigger> declared_signal_triggers(const model::workflow& definition) {
  if (!definition.signal_triggers)
    return {};
  return *definition.signal_triggers;
}

/// Splits a trigger into its *inputs*: one copy for each of its signals. Empty for a trigger whose
/// events cannot be held, and which starts its runs itself.
std::vector<model::signal_trigger> batch_inputs_of(const model::signal_trigger& trigger) {
  std::vector<model::signal_trigger> inputs;
  if (!model::can_hold_events(trigger))
    return inputs;
  auto common = trigger;
  common.definitions->clear();
  for (const auto& [name, entry] : *trigger.definitions)
    inputs.emplace_back(common).definitions->append(name, entry);
  return inputs;
}

const std::string& signal_of_batch_input(const model::signal_trigger& input) {
  return input.definitions->begin()->first;
}

} // namespace

std::string event_batch_key(std::string_view workflow_id) {
  return rows::key_prefix(workflow_id, key_row::batch);
}

std::vector<model::signal_trigger> listening_triggers(const model::workflow& definition) {
  std::vector<model::signal_trigger> all;
  for (const auto& trigger : declared_signal_triggers(definition))
    if (model::batches_events(definition) && model::can_hold_events(trigger))
      std::ranges::move(batch_inputs_of(trigger), std::back_inserter(all));
    else
      all.push_back(trigger);
  return all;
}

bool is_batch_input(const model::workflow& definition, const std::string& uuid) {
  if (!model::batches_events(definition))
    return false;
  return std::ranges::any_of(declared_signal_triggers(definition), [&](const auto& trigger) {
    return std::ranges::any_of(batch_inputs_of(trigger),
                               [&](const auto& input) { return trigger_uuid(input) == uuid; });
  });
}

void add_to_batch(event_batch& batch, start_run start, bool counts) {
  // The newest start becomes the batch's request, and takes over the events of the earlier one. For
  // each signal, `signal_id_map` has the newest event and `first_signal_id_map` the oldest.
  const auto earlier = std::exchange(batch.request, std::move(start));
  auto& by = batch.request.request.initiator;
  auto& signals = *batch.request.signals;
  if (counts && std::ranges::count(batch.inputs, *by.trigger_uuid) == 0)
    batch.inputs.push_back(*by.trigger_uuid);
  signals.events = signal_events_of(std::nullopt, by);
  by.first_signal_id_map = by.signal_id_map;
  if (!earlier.signals)
    return;
  merge_events(signals, *earlier.signals);
  const auto& before = earlier.request.initiator;
  for (const auto& [name, params] : earlier.signals->by_name) {
    by.first_signal_id_map->set(name, *before.first_signal_id_map->find(name));
    if (signals.by_name.contains(name))
      continue;
    signals.by_name.set(name, params);
    by.signal_id_map->set(name, *before.signal_id_map->find(name));
  }
}

void remove_unread_events(event_batch& batch, const model::workflow& definition) {
  std::set<std::string> names;
  std::set<std::string> inputs;
  for (const auto& trigger : declared_signal_triggers(definition))
    for (const auto& input : batch_inputs_of(trigger)) {
      names.insert(signal_of_batch_input(input));
      inputs.insert(trigger_uuid(input));
    }
  std::erase_if(batch.inputs, [&](const auto& uuid) { return !inputs.contains(uuid); });
  auto& by = batch.request.request.initiator;
  auto& signals = *batch.request.signals;
  for (const auto& event : signal_events_of(std::nullopt, by))
    if (!names.contains(event.name)) {
      signals.by_name.erase(event.name);
      by.signal_id_map->erase(event.name);
      by.first_signal_id_map->erase(event.name);
    }
  std::erase_if(signals.events, [&](const auto& event) { return !names.contains(event.name); });
}

batch_progress progress_of_batch(const event_batch& batch, const model::workflow& definition) {
  // Finds the declared trigger that lacks the fewest signals.
  batch_progress best;
  for (const auto& trigger : declared_signal_triggers(definition)) {
    if (!model::can_hold_events(trigger) || best.is_complete())
      continue;
    std::vector<std::string> missing;
    for (const auto& input : batch_inputs_of(trigger))
      if (std::ranges::count(batch.inputs, trigger_uuid(input)) == 0)
        missing.push_back(signal_of_batch_input(input));
    if (best.trigger_uuid.empty() || missing.size() < best.missing.size())
      best = {.trigger_uuid = trigger_uuid(trigger), .missing = std::move(missing)};
  }
  return best;
}

} // namespace tutti::engine
