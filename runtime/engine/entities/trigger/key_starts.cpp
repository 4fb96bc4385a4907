#include "runtime/engine/entities/signal/match.hpp"
#include "runtime/engine/entities/signal/members.hpp"
#include "runtime/engine/entities/trigger/processor.hpp"
#include "runtime/model/signals/table_names.hpp"

#include <algorithm>
#include <utility>

// The path of an event through a `start_on` trigger with keys. The trigger joins it with the held
// events, and *offers* each complete key to the workflow, which decides whether a run is needed. A
// key that is complete from replayed history alone is offered as missed, and starts no run.
//
// A correction reruns its consumers, which announce again. Each event therefore carries the chain
// of workflows that caused it, and is dropped if it would close a cycle.
//
// A *key* is the values that the trigger's signals must agree in, such as a day. The *history* is
// the events from before the trigger existed, which the signal *replays* in pages, the newest
// first. Such an event has a `replayed_time`.
namespace tutti::engine {

namespace {

/// The length of `run_signals::chain`.
constexpr std::size_t chain_max = 100;

} // namespace

void trigger_processor::replay(const trigger_state& trigger, const std::string& name,
                               std::int64_t last) {
  if (last > find(trigger.uuid, name)->used)
    send(signal_entity(name),
         replay_signal{.listener = {listener(trigger.uuid), conditions_of(trigger.definition, name),
                                    true},
                       .last = last});
  // The history is complete. An event without a number makes the join try all keys.
  else if (has_shared_events(trigger.definition))
    send(mem_.id,
         continue_join{
           .event
           = {.token = trigger.uuid, .name = name, .params = {}, .replayed_time = ctx_.now}});
}

void trigger_processor::start_key(trigger_state& trigger, key_match match,
                                  const signal_came& event) {
  const auto is_missed = !match.is_live;
  std::optional<start_run> request;
  if (!is_missed)
    request = count_match(trigger, match.newest, event, match.key);
  else if (auto made = start_of(workflow_id(), trigger, match.newest, ctx_, match.key))
    request.emplace(std::move(*made)).signals->chain = {workflow_id()};
  if (!request)
    return;
  request->signals->date = match.date;
  offer_key offer{.start = std::move(*request),
                  .event_time = event.replayed_time != 0 ? match.time : 0,
                  .unread_before = unread_history(trigger)};
  // The older events that this match has replaced go first, so that the run lists them too.
  if (!match.replaced.empty())
    offer_events(offer, std::move(match.replaced));
  offer.is_missed = is_missed;
  offer.start.signals->events = std::move(match.events);
  send(workflow_entity(workflow_id()), std::move(offer));
}

void trigger_processor::offer_events(offer_key offer, std::vector<signal_event_ref> events) {
  offer.start.request.initiator.signal_id_map.reset();
  offer.start.signals->chain = {workflow_id()};
  offer.start.signals->events = std::move(events);
  send(workflow_entity(workflow_id()), std::move(offer));
}

/// Passes on an event from the history whose partition has a newer event that was already offered.
/// The workflow adds it to the key's pending start.
void trigger_processor::offer_replaced(const trigger_state& trigger, const signal_came& event,
                                       const std::vector<std::string>& key) {
  auto request = start_of(workflow_id(), trigger, {{event.name, {event.seq_id, event.params}}},
                          ctx_, key);
  if (request && event.replayed_time != 0)
    offer_events({.start = std::move(*request),
                  .is_missed = true,
                  .event_time = event.replayed_time,
                  .unread_before = unread_history(trigger)},
                 {{.name = event.name, .seq_id = event.seq_id}});
}

/// For each signal whose history is still being read, the number below which events are unread.
ordered_map<std::int64_t> trigger_processor::unread_history(const trigger_state& trigger) {
  ordered_map<std::int64_t> unread;
  for (const auto& signal : trigger.signals)
    if (signal.unread_before != 0)
      unread.append(signal.name, signal.unread_before);
  return unread;
}

status trigger_processor::check_event(const trigger_state& trigger,
                                      const signal_came& event) const {
  if (!trigger.definition.key_params)
    return unit{};
  if (std::ranges::count(event.chain, workflow_id()) > 0)
    return bad_request("a run of this workflow has caused the repeat, so it would never end");
  if (event.chain.size() >= chain_max)
    return bad_request("the repeat has passed through " + std::to_string(chain_max)
                       + " workflows, which is the limit");
  auto usable = has_keys(trigger.definition) ? check_key_event(trigger, event) : status{unit{}};
  if (!usable && event.params.empty() && model::is_table_signal(event.name))
    return bad_request(usable.error().message
                       + ", so no run became stale. Give the writing workflow that param, and "
                         "backfill this one for the changed dates");
  return usable;
}

status trigger_processor::on_keyed_event(trigger_state& trigger, const trigger_signal& signal,
                                         const signal_came& event) {
  TUTTI_TRY(join_keys(trigger, {.event = event}));
  // Events can expire only when a signal has more than the number that always stay.
  return event.seq_id - signal.used > ctx_.options->signals_kept ? expire(trigger, &event)
                                                                 : status{unit{}};
}

status trigger_processor::join_keys(trigger_state& trigger, const continue_join& request) {
  auto page = TUTTI_TRY(join_event(workflow_id(), trigger, request, ctx_, out_));
  for (auto& match : page.matches)
    start_key(trigger, std::move(match), request.event);
  if (page.replaced_key)
    offer_replaced(trigger, request.event, *page.replaced_key);
  if (!page.matches.empty())
    write(trigger);
  if (page.next)
    send(mem_.id, std::move(*page.next));
  return unit{};
}

} // namespace tutti::engine
