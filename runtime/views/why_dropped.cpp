#include "runtime/views/why_dropped.hpp"

#include "runtime/base/wait_reasons.hpp"
#include "runtime/engine/entities/signal/event_text.hpp"
#include "runtime/engine/entities/signal/match.hpp"
#include "runtime/engine/entities/signal/state.hpp"
#include "runtime/engine/entities/trigger/keyed_join.hpp"
#include "runtime/engine/entities/trigger/state.hpp"
#include "runtime/engine/entities/trigger/unused_events.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/signals/signal_keys.hpp"
#include "runtime/views/why.hpp"

#include <fmt/format.h>

#include <limits>

// Explains why events of a workflow's signal triggers have started no run: they were dropped or
// skipped, a condition cannot be compared with them, or they wait for other signals. A *join* is a
// trigger on several signals. A keyed join matches their events by a key, such as the date, and any
// other takes them in order.
namespace tutti::engine::views::reasons {

namespace {

json::object signal_drop_reason(std::string_view subject, const std::string& message,
                                time_ms since) {
  json::object out{{"subject", text(subject)},
                   {"waits_for", "nothing"},
                   {"message", text(message)}};
  add_code(out, wait_reason::signal_dropped);
  put_time(out, "since", since);
  return out;
}

/// One reason for each key of `start_on` that lacks some of its signals.
status add_incomplete_keys(json::array& out, const row_reader& reader,
                           const std::string& workflow_id, const trigger_state& trigger) {
  constexpr std::size_t shown_max = 20;
  const auto keys = TUTTI_TRY(incomplete_keys(workflow_id, trigger, reader, shown_max + 1));
  for (std::size_t i = 0; i < std::min(keys.size(), shown_max); ++i) {
    const auto& [key, missing, progress] = keys[i];
    std::vector<std::string> parts;
    for (const auto& [name, value] : key)
      parts.push_back(fmt::format("{}={}", name, value));
    if (parts.empty())
      parts.emplace_back("the first run");
    const auto has_more = i + 1 == shown_max && keys.size() > shown_max;
    std::vector<std::string> signals;
    for (const auto& name : missing) {
      const auto* members = progress.find(name);
      signals.push_back(fmt::format("[{}]{}", name, members ? " (" + *members + ")" : ""));
    }
    const auto message = fmt::format("{} is waiting for signal {}{}", fmt::join(parts, ", "),
                                     fmt::join(signals, ", "),
                                     has_more ? "; further keys are incomplete too" : "");
    out.push_back(json::object{{"subject", "signal trigger"},
                               {"waits_for", "signal"},
                               {"reason", text(wait_reason::signal)},
                               {"fields", json::object{}},
                               {"message", text(bounded_signal_report(message))}});
  }
  return unit{};
}

/// Names the events that a join holds until its other signals arrive.
status add_waiting_events(json::array& out, const row_reader& reader,
                          const std::string& workflow_id, const trigger_state& trigger) {
  if (is_keyed_join(trigger))
    return add_incomplete_keys(out, reader, workflow_id, trigger);
  if (trigger.signals.size() < 2)
    return unit{};
  unused_events waiting{reader, workflow_id, trigger};
  for (const auto& signal : trigger.signals)
    TUTTI_TRY(waiting.add(signal, std::numeric_limits<std::int64_t>::max()));
  if (waiting.count() > 0)
    out.push_back(json::object{
      {"subject", "signal trigger"},
      {"waits_for", "signal"},
      {"reason", text(wait_reason::signal)},
      {"fields", json::object{}},
      {"message",
       text("waiting for matching new events of the trigger's other signals: " + waiting.text())}});
  return unit{};
}

/// Why no event like `event` can meet the condition on `param`. Empty if the types agree.
std::string type_conflict_text(const model::signal_instance& event, const std::string& param,
                               const model::signal_match_param& condition, date_match dates) {
  const auto* value = event.params ? event.params->find(param) : nullptr;
  if (value == nullptr || !condition.value || !condition.op
      || value->v.index() == condition.value->v.index())
    return {};
  const auto is_date = [](const auto& x) { return model::day_of_key(model::key_text(x)); };
  if (dates == date_match::any_spelling && is_date(*value) && is_date(*condition.value))
    return {};
  const auto is_string = std::holds_alternative<std::string>(value->v);
  return fmt::format("the condition {} {} {} never matches {}, and event #{} of signal [{}] has "
                     "{}={:.100}; {}",
                     param, to_string(*condition.op), model::json_text(*condition.value),
                     is_string ? "a string" : "an integer", event.seq_id,
                     model::plain_name(event.name), param, model::json_text(*value),
                     is_string ? "send an integer, for example with CAST in the query of a source"
                               : "write the value of the condition without quotes");
}

/// A signal does not deliver an event that fails a condition, so the trigger has not counted it.
/// This compares the conditions with the newest event of each signal instead.
status add_type_conflicts(json::array& out, const shard_reader& from,
                          const model::signal_trigger& trigger) {
  if (!trigger.definitions)
    return unit{};
  const auto dates = trigger.key_params ? date_match::any_spelling : date_match::exact;
  for (const auto& [signal, entry] : *trigger.definitions) {
    if (!entry.match_params || !from.shows_signal(signal))
      continue;
    const auto id = signal_entity(signal);
    const auto state = TUTTI_TRY(load_signal(id, from.of(id))).state;
    if (state.latest < state.oldest)
      continue;
    const auto newest = TUTTI_TRY(read_signal(signal, state.latest, from.of(id)));
    for (const auto& [param, condition] : *entry.match_params)
      if (const auto conflict = type_conflict_text(newest.what, param, condition, dates);
          !conflict.empty())
        out.push_back(signal_drop_reason("signal trigger", bounded_signal_report(conflict), 0));
  }
  return unit{};
}

} // namespace

status add_signal_drops(json::array& out, const shard_reader& from, const workflow_state& state) {
  const auto id = triggers_entity(state.workflow_id);
  const auto all = TUTTI_TRY(state.signal_triggers ? load_triggers(id, from.of(id))
                                                   : triggers_memory{});
  auto is_explained = !state.drops;
  for (const auto& [uuid, trigger] : all.triggers) {
    if (const auto count = trigger.dropped + trigger.duplicates; count > 0)
      out.push_back(signal_drop_reason("signal trigger",
                                       number(count, "signal event", "signal events")
                                         + " started no run; most recently the trigger "
                                         + trigger.why_dropped,
                                       trigger.last_drop_time));
    if (trigger.skipped > 0)
      out.push_back(signal_drop_reason("signal trigger",
                                       number(trigger.skipped, "match", "matches")
                                         + " started no run; most recently: " + trigger.why_skipped,
                                       0));
    TUTTI_TRY(add_type_conflicts(out, from, trigger.definition));
    TUTTI_TRY(add_waiting_events(out, from.of(id), state.workflow_id, trigger));
    // The workflow's own note of its latest drop is redundant if that trigger has reported it.
    is_explained = is_explained
                   || (trigger.last_drop_time != 0
                       && state.drops->latest.trigger_uuid == trigger.uuid);
  }
  if (is_explained)
    return unit{};
  const auto& latest = state.drops->latest;
  out.push_back(latest.step_id.empty()
                  ? signal_drop_reason("signal trigger", latest.message, state.drops->last_time)
                  : signal_drop_reason("output signal",
                                       "instance " + std::to_string(latest.instance_id) + ", step ["
                                         + latest.step_id + "]: " + latest.message,
                                       state.drops->last_time));
  return unit{};
}

std::string duplicate_outputs_text(const step_state& attempt) {
  return attempt.outputs && attempt.outputs->outputs
           ? duplicates_in(*attempt.outputs->outputs).message
           : std::string{};
}

} // namespace tutti::engine::views::reasons
