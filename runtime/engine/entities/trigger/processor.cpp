#include "runtime/engine/entities/trigger/processor.hpp"

#include "runtime/engine/entities/deployment/receiver.hpp"
#include "runtime/engine/entities/signal/event_text.hpp"
#include "runtime/engine/entities/signal/match.hpp"
#include "runtime/engine/entities/signal/members.hpp"
#include "runtime/engine/entities/signal/watch_route.hpp"

#include <algorithm>
#include <utility>

namespace tutti::engine {

namespace {

/// Starts that found the queue of the workflow full are tried again after this pause, so many at a
/// time.
constexpr std::int64_t held_pause_ms = 5000;
constexpr std::size_t held_max = 50;

} // namespace

status trigger_processor::on(const set_signal_triggers& x) {
  std::map<std::string, const model::signal_trigger*> wanted;
  for (auto& trigger : x.triggers)
    wanted.emplace(trigger_uuid(trigger), &trigger);
  for (auto i = mem_.triggers.begin(); i != mem_.triggers.end();) {
    auto& [uuid, trigger] = *i;
    if (wanted.contains(uuid)) {
      // A trigger from before protocol 7 has gone to its signals directly.
      for (const auto& signal : trigger.signals)
        if (const auto workflow = announcing_workflow(signal.name))
          send(*workflow, follow_run_ends{.signal = signal.name});
      ++i;
      continue;
    }
    // A new trigger with keys reads the events that this one holds again.
    if (!has_keys(trigger.definition) || std::ranges::none_of(x.triggers, model::has_keys))
      TUTTI_TRY(report_waiting(trigger));
    set_expiry(trigger, 0);
    remove(trigger);
    i = mem_.triggers.erase(i);
  }
  for (auto& [uuid, definition] : wanted)
    if (!mem_.triggers.contains(uuid))
      add(uuid, *definition);
  tell_waiters();
  return unit{};
}

status trigger_processor::on(const signal_watched& x) {
  auto* signal = find(x.token, x.name);
  if (!signal)
    return unit{};
  signal->watched = true;
  signal->since = x.newest;
  auto& trigger = mem_.triggers.at(x.token);
  if (has_keys(trigger.definition)) {
    signal->partitions = x.partitions;
    signal->unread_before = x.newest > signal->used ? x.newest + 1 : 0;
    replay(trigger, x.name, x.newest);
  } else {
    signal->used = std::max(signal->used, x.newest);
  }
  write(trigger);
  tell_waiters();
  // Candidates may be left of an earlier time of the same trigger.
  return trigger.signals.size() > 1 ? tidy(x.token) : status{unit{}};
}

void trigger_processor::on(const probe_key& probe) {
  send(workflow_entity(workflow_id()), probe);
}

void trigger_processor::on(const signal_replayed& notice) {
  auto* signal = find(notice.token, notice.name);
  if (!signal || !signal->watched || !has_keys(mem_.triggers.at(notice.token).definition))
    return;
  auto& trigger = mem_.triggers.at(notice.token);
  if (notice.partitions) {
    const auto was_rollup = is_rollup(trigger, notice.name);
    signal->partitions = *notice.partitions;
    write(trigger);
    if (!was_rollup && !is_rollup(trigger, notice.name))
      return;
  } else if (notice.last <= signal->used && std::exchange(signal->unread_before, 0) != 0) {
    write(trigger);
  }
  replay(trigger, notice.name, notice.last);
}

status trigger_processor::on(signal_came x) {
  auto* signal = find(x.token, x.name);
  // Of a subscription before this one, or skipped by a match.
  if (!signal || !signal->watched || x.seq_id <= signal->used
      || (x.replayed_time == 0 && x.seq_id <= signal->since))
    return unit{};
  auto& trigger = mem_.triggers.at(x.token);
  if (trigger.definition.definitions->find(x.name)->within)
    normalize_hour(signal->partitions, x.params);
  if (const auto usable = check_event(trigger, x); !usable) {
    if (x.replayed_time == 0)
      drop_event(trigger, x, usable.error().message);
    return unit{};
  }
  if (x.seq_id < signal->unread_before) {
    signal->unread_before = x.seq_id;
    if (is_keyed_join(trigger))
      write(trigger);
  }
  if (is_keyed_join(trigger))
    return on_keyed_event(trigger, *signal, x);
  if (x.is_withdrawal)
    return unit{};
  if (has_keys(trigger.definition)) {
    start_key(trigger,
              {.newest = {{x.name, {x.seq_id, x.params}}},
               .events = {{.name = x.name, .seq_id = x.seq_id, .producer = x.producer}},
               .time = x.replayed_time,
               .is_live = x.seq_id > signal->since, .date = x.date},
              x);
    write(trigger);
    return unit{};
  }
  auto* entry = trigger.definition.definitions->find(x.name);
  auto join = join_text(entry->join_keys.value_or(std::vector<std::string>{}), x.params);
  if (!join) {
    drop_event(trigger, x, "it lacks one of the join_keys");
    return unit{};
  }
  trigger_match match;
  for (auto& other : trigger.signals) {
    auto found = other.name == x.name ? result<maybe_instance>{std::pair{x.seq_id, x.params}}
                                      : first_candidate(trigger.uuid, other, *join);
    if (!found)
      return found.error();
    if (!*found) {
      keep(trigger.uuid, x, std::move(*join));
      return x.seq_id - signal->used > ctx_.options->signals_kept ? expire(trigger, &x)
                                                                  : status{unit{}};
    }
    match.append(other.name, std::move(**found));
  }
  return on_match(trigger, match, x);
}

status trigger_processor::on(const continue_join& request) {
  const auto& event = request.event;
  return find(event.token, event.name) ? join_keys(mem_.triggers.at(event.token), request)
                                       : status{unit{}};
}

void trigger_processor::on(const signal_duplicated& x) {
  if (!find(x.trigger_uuid, x.name))
    return;
  auto& trigger = mem_.triggers.at(x.trigger_uuid);
  ++trigger.duplicates;
  report_drop(trigger, 1,
              "did not fire for signal " + signal_event_text(x.name, x.params)
                + ": a step announced it again, and it was dropped as a duplicate. To start a run, "
                  "use 'tutti signal send' with a new --id"
                + (trigger.signals.size() > 1 ? " for each signal of the trigger" : ""));
  write(trigger);
}

void trigger_processor::on(const await_triggers&) {
  if (all_watched())
    out_.answer = answer();
  else if (ctx_.client != 0)
    mem_.waiters.push_back(ctx_.client);
}

void trigger_processor::on(const hold_start& x) {
  write_row(rows::held_start(workflow_id(), x.order.uuid), x.order);
  arm_held_starts();
}

status trigger_processor::on(const tidy_trigger& x) {
  return tidy(x.uuid);
}

status trigger_processor::on(const timer_fired& x) {
  return x.kind == timer_kind::deletion ? on_expiry(x.due) : start_held();
}

void trigger_processor::write(const trigger_state& x) {
  write_row(rows::trigger(workflow_id(), x.uuid), x);
}

signal_listener trigger_processor::listener(const std::string& uuid) const {
  return {mem_.id, uuid, 0};
}

signal_conditions trigger_processor::conditions_of(const model::signal_trigger& x,
                                                   const std::string& name) {
  auto* entry = x.definitions ? x.definitions->find(name) : nullptr;
  return entry && entry->match_params ? *entry->match_params : signal_conditions{};
}

void trigger_processor::add(const std::string& uuid, const model::signal_trigger& definition) {
  trigger_state next;
  next.uuid = uuid;
  next.definition = definition;
  if (definition.definitions)
    for (auto& [name, entry] : *definition.definitions) {
      next.signals.push_back({name});
      send(route_to_signal(name,
                           watch_signal{listener(uuid), conditions_of(definition, name),
                                        definition.key_params.has_value()}));
    }
  write(next);
  mem_.triggers.emplace(uuid, std::move(next));
}

void trigger_processor::remove(const trigger_state& x) {
  for (auto& signal : x.signals)
    send(route_to_signal(
      signal.name, unwatch_signal{listener(x.uuid), conditions_of(x.definition, signal.name)}));
  erase_row(rows::trigger(workflow_id(), x.uuid));
  if (x.signals.size() > 1 || has_keys(x.definition))
    send(mem_.id, tidy_trigger{x.uuid});
}

trigger_signal* trigger_processor::find(const std::string& uuid, const std::string& name) {
  auto i = mem_.triggers.find(uuid);
  if (i == mem_.triggers.end())
    return nullptr;
  for (auto& signal : i->second.signals)
    if (signal.name == name)
      return &signal;
  return nullptr;
}

bool trigger_processor::all_watched() const {
  return std::all_of(mem_.triggers.begin(), mem_.triggers.end(), [](auto& x) {
    return std::all_of(x.second.signals.begin(), x.second.signals.end(),
                       [](auto& signal) { return signal.watched; });
  });
}

triggers_ready trigger_processor::answer() const {
  return {static_cast<std::int64_t>(mem_.triggers.size())};
}

void trigger_processor::tell_waiters() {
  if (mem_.waiters.empty() || !all_watched())
    return;
  for (auto client : std::exchange(mem_.waiters, {}))
    out_.late_answers.emplace_back(client, answer());
}

void trigger_processor::arm_held_starts() {
  auto due = (ctx_.now / held_pause_ms + 2) * held_pause_ms;
  arm(timer_kind::held_starts, due);
}

status trigger_processor::start_held() {
  auto [from, to] = rows::range_of_prefix(rows::held_start_prefix(workflow_id()));
  slice_budget budget{held_max};
  auto more = false;
  status good = unit{};
  auto ok = ctx_.rows->scan(from, to, [&](std::string_view key, std::string_view value) {
    more = !budget.has_room();
    if (more)
      return false;
    budget.spend(value.size());
    auto order = model::decode<start_run>(value);
    if (!order) {
      good = order.error();
      return false;
    }
    erase_row(std::string{key});
    send(workflow_entity(workflow_id()), std::move(*order));
    return true;
  });
  if (more)
    arm_held_starts();
  return ok ? good : ok;
}

result<outcome> decide(triggers_memory& memory, const message& what, const surroundings& ctx) {
  if (const auto* write = what.get_if<deploy_object>())
    return decide_deployed(memory, *write, ctx);
  return process(trigger_processor{memory, ctx}, what);
}

} // namespace tutti::engine
