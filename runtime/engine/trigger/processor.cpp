#include "runtime/engine/machine/processor.hpp"

#include "runtime/engine/deployment/receiver.hpp"
#include "runtime/engine/machine/slice_budget.hpp"
#include "runtime/engine/messages/protocol.hpp"
#include "runtime/engine/signal/event_text.hpp"
#include "runtime/engine/signal/match.hpp"
#include "runtime/engine/signal/members.hpp"
#include "runtime/engine/signal/rows.hpp"
#include "runtime/engine/trigger/entity.hpp"
#include "runtime/engine/trigger/keyed_join.hpp"
#include "runtime/engine/trigger/retention.hpp"
#include "runtime/engine/trigger/start.hpp"
#include "runtime/engine/trigger/unused_events.hpp"
#include "runtime/model/wording/plain_messages.hpp"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>

namespace tutti::engine {

namespace {

/// Rows that are erased with one message.
constexpr std::size_t tidied_max = 250;
/// Starts that found the queue of the workflow full are tried again after this pause, so many at a
/// time.
constexpr std::int64_t held_pause_ms = 5000;
constexpr std::size_t held_max = 50;
/// The length of `run_signals::chain`.
constexpr std::size_t chain_max = 100;

/// One call of `decide`.
class trigger_processor : public processor {
public:
  using inbox = trigger_inbox;

  trigger_processor(triggers_memory& memory, const surroundings& ctx)
    : processor(ctx),
      mem_(memory) {}

  status on(const set_signal_triggers& x) {
    std::map<std::string, const model::signal_trigger*> wanted;
    for (auto& trigger : x.triggers)
      wanted.emplace(trigger_uuid(trigger), &trigger);
    for (auto i = mem_.triggers.begin(); i != mem_.triggers.end();) {
      auto& [uuid, trigger] = *i;
      if (wanted.contains(uuid)) {
        ++i;
        continue;
      }
      if (auto ok = is_succeeded(trigger, x) ? unit{} : report_waiting(trigger); !ok)
        return ok;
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

  status on(const signal_watched& x) {
    auto* signal = find(x.token, x.name);
    if (!signal)
      return unit{};
    signal->watched = true;
    signal->since = x.newest;
    auto& trigger = mem_.triggers.at(x.token);
    if (offers_keys(trigger)) {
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

  void on(const probe_key& probe) { send(workflow_entity(workflow_id()), probe); }

  void on(const signal_replayed& notice) {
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

  status on(signal_came x) {
    auto* signal = find(x.token, x.name);
    // Of a subscription before this one, or passed over by a match.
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
    if (offers_keys(trigger)) {
      start_key(trigger,
                {.newest = {{x.name, {x.seq_id, x.params}}},
                 .events = {{.name = x.name, .seq_id = x.seq_id, .producer = x.producer}},
                 .time = x.replayed_time},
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

  status on(const continue_join& request) {
    const auto& event = request.event;
    return find(event.token, event.name) ? join_keys(mem_.triggers.at(event.token), request)
                                         : status{unit{}};
  }

  void on(const signal_duplicated& x) {
    if (!find(x.trigger_uuid, x.name))
      return;
    auto& trigger = mem_.triggers.at(x.trigger_uuid);
    ++trigger.duplicates;
    report_drop(
      trigger, 1,
      "did not fire for signal " + signal_event_text(x.name, x.params)
        + ": a step announced it again, and it was dropped as a duplicate. To start a run, "
          "use 'tutti signal' with a new --id"
        + (trigger.signals.size() > 1 ? " for each signal of the trigger" : ""));
    write(trigger);
  }

  void on(const await_triggers&) {
    if (all_watched())
      out_.answer = answer();
    else if (ctx_.client != 0)
      mem_.waiters.push_back(ctx_.client);
  }

  void on(const hold_start& x) {
    write_row(rows::held_start(workflow_id(), x.order.uuid), x.order);
    arm_held_starts();
  }

  status on(const tidy_trigger& x) { return tidy(x.uuid); }

  status on(const timer_fired& x) {
    return x.kind == timer_kind::deletion ? on_expiry(x.due) : start_held();
  }

private:
  const std::string& workflow_id() const { return mem_.id.workflow_id; }

  void write(const trigger_state& x) { write_row(rows::trigger(workflow_id(), x.uuid), x); }

  // -- which triggers are in force ----------------------------------------------------------------

  signal_listener listener(const std::string& uuid) const { return {mem_.id, uuid, 0}; }

  static signal_conditions conditions_of(const model::signal_trigger& x, const std::string& name) {
    auto* entry = x.definitions ? x.definitions->find(name) : nullptr;
    return entry && entry->match_params ? *entry->match_params : signal_conditions{};
  }

  void add(const std::string& uuid, const model::signal_trigger& definition) {
    trigger_state next;
    next.uuid = uuid;
    next.definition = definition;
    if (definition.definitions)
      for (auto& [name, entry] : *definition.definitions) {
        next.signals.push_back({name});
        send(signal_entity(name), watch_signal{listener(uuid), conditions_of(definition, name),
                                               definition.key_params.has_value()});
      }
    write(next);
    mem_.triggers.emplace(uuid, std::move(next));
  }

  void remove(const trigger_state& x) {
    for (auto& signal : x.signals)
      send(signal_entity(signal.name),
           unwatch_signal{listener(x.uuid), conditions_of(x.definition, signal.name)});
    erase_row(rows::trigger(workflow_id(), x.uuid));
    if (x.signals.size() > 1 || has_keys(x.definition))
      send(mem_.id, tidy_trigger{x.uuid});
  }

  trigger_signal* find(const std::string& uuid, const std::string& name) {
    auto i = mem_.triggers.find(uuid);
    if (i == mem_.triggers.end())
      return nullptr;
    for (auto& signal : i->second.signals)
      if (signal.name == name)
        return &signal;
    return nullptr;
  }

  // -- clients that wait --------------------------------------------------------------------------

  bool all_watched() const {
    return std::all_of(mem_.triggers.begin(), mem_.triggers.end(), [](auto& x) {
      return std::all_of(x.second.signals.begin(), x.second.signals.end(),
                         [](auto& signal) { return signal.watched; });
    });
  }

  triggers_ready answer() const { return {static_cast<std::int64_t>(mem_.triggers.size())}; }

  void tell_waiters() {
    if (mem_.waiters.empty() || !all_watched())
      return;
    for (auto client : std::exchange(mem_.waiters, {}))
      out_.late_answers.emplace_back(client, answer());
  }

  // -- matches ------------------------------------------------------------------------------------

  /// It waits for those of the other signals.
  void keep(const std::string& uuid, const signal_came& x, std::string join) {
    if (!join.empty())
      write_bytes(rows::trigger_join(workflow_id(), uuid, x.name, join, x.seq_id), {});
    write_row(rows::trigger_candidate(workflow_id(), uuid, x.name, x.seq_id),
              trigger_candidate{std::move(join), x.params, ctx_.now});
  }

  using maybe_instance = std::optional<std::pair<std::int64_t, model::signal_values>>;

  /// The lowest instance with these join values that no match has passed over.
  result<maybe_instance> first_candidate(const std::string& uuid, const trigger_signal& signal,
                                         const std::string& join) {
    auto key = [&](std::int64_t number) {
      return join.empty() ? rows::trigger_candidate(workflow_id(), uuid, signal.name, number)
                          : rows::trigger_join(workflow_id(), uuid, signal.name, join, number);
    };
    constexpr auto most = std::numeric_limits<std::int64_t>::max();
    std::int64_t number = 0;
    auto ok = ctx_.rows->scan(key(signal.used + 1), key(most), [&](std::string_view k, auto) {
      number = rows::last_number(k);
      return false;
    });
    if (!ok)
      return ok.error();
    if (number == 0)
      return maybe_instance{};
    auto row = read_row<trigger_candidate>(
      rows::trigger_candidate(workflow_id(), uuid, signal.name, number));
    if (!row)
      return row.error();
    if (!*row)
      return error{ec::corrupt, "instance " + std::to_string(number) + " of signal [" + signal.name
                                  + "] has no row at trigger [" + uuid + "]"};
    return maybe_instance{std::pair{number, std::move((*row)->params)}};
  }

  status on_match(trigger_state& trigger, const trigger_match& match, const signal_came& event) {
    unused_events skipped{*ctx_.rows, workflow_id(), trigger};
    for (auto& signal : trigger.signals) {
      const auto* instance = match.find(signal.name);
      invariant(instance && instance->first > signal.used, "a match uses no instance twice");
      if (auto ok = trigger.signals.size() > 1 ? skipped.add(signal, instance->first) : unit{}; !ok)
        return ok;
      signal.used = instance->first;
    }
    report_unused(trigger, skipped,
                  "a later event was joined first. To start the missing run, "
                  "announce the signal again with 'tutti signal' and a new --id");
    start_match(trigger, match, event);
    write(trigger);
    return trigger.signals.size() > 1 ? tidy(trigger.uuid) : status{unit{}};
  }

  /// `event` has completed the match. The caller writes the trigger.
  void start_match(trigger_state& trigger, const trigger_match& match, const signal_came& event) {
    if (auto request = count_match(trigger, match, event))
      send(workflow_entity(workflow_id()), std::move(*request));
  }

  std::optional<start_run> count_match(trigger_state& trigger, const trigger_match& match,
                                       const signal_came& event) {
    ++trigger.matches;
    trigger.last_time = ctx_.now;
    auto request = start_of(workflow_id(), trigger, match, ctx_);
    if (!request) {
      ++trigger.skipped;
      trigger.why_skipped = model::plain_error(request.error().message);
      if (request.error().code != condition_is_false)
        tell_workflow(trigger, 1, "could not start a run: " + trigger.why_skipped);
      return std::nullopt;
    }
    if (trigger.definition.key_params) {
      request->signals->chain = event.chain;
      request->signals->chain.push_back(workflow_id());
    }
    return std::move(*request);
  }

  // -- start_on -----------------------------------------------------------------------------------

  /// Whether the records of its workflow decide which of its matches start a run.
  bool offers_keys(const trigger_state& trigger) const {
    return has_keys(trigger.definition) && all_speak(protocol_5, ctx_);
  }

  /// Whether a new trigger will read the events that this one holds again.
  bool is_succeeded(const trigger_state& trigger, const set_signal_triggers& next) const {
    return offers_keys(trigger) && std::ranges::any_of(next.triggers, has_keys);
  }

  void replay(const trigger_state& trigger, const std::string& name, std::int64_t last) {
    if (last > find(trigger.uuid, name)->used)
      send(signal_entity(name),
           replay_signal{.listener = {listener(trigger.uuid),
                                      conditions_of(trigger.definition, name), true},
                         .last = last});
  }

  /// A key whose events are all older than the trigger starts no run. The caller writes the
  /// trigger.
  void start_key(trigger_state& trigger, key_match match, const signal_came& event) {
    if (!offers_keys(trigger))
      return start_match(trigger, match.newest, event);
    const auto is_missed = std::ranges::all_of(trigger.signals, [&](const trigger_signal& signal) {
      return match.newest.find(signal.name)->first <= signal.since;
    });
    std::optional<start_run> request;
    if (!is_missed)
      request = count_match(trigger, match.newest, event);
    else if (auto made = start_of(workflow_id(), trigger, match.newest, ctx_))
      request.emplace(std::move(*made)).signals->chain = {workflow_id()};
    if (!request)
      return;
    offer_key offer{.start = std::move(*request),
                    .event_time = event.replayed_time != 0 ? match.time : 0,
                    .unread_before = unread_history(trigger)};
    if (!match.replaced.empty())
      offer_events(offer, std::move(match.replaced));
    offer.is_missed = is_missed;
    offer.start.signals->events = std::move(match.events);
    send(workflow_entity(workflow_id()), std::move(offer));
  }

  /// An offer without signal IDs starts nothing. It adds events to the offer that follows it, or
  /// with `is_missed` to an earlier one.
  void offer_events(offer_key offer, std::vector<signal_event_ref> events) {
    offer.start.request.initiator.signal_id_map.reset();
    offer.start.signals->chain = {workflow_id()};
    offer.start.signals->events = std::move(events);
    send(workflow_entity(workflow_id()), std::move(offer));
  }

  void offer_replaced(const trigger_state& trigger, const signal_came& event) {
    auto request = start_of(workflow_id(), trigger, {{event.name, {event.seq_id, event.params}}},
                            ctx_);
    if (request && event.replayed_time != 0)
      offer_events({.start = std::move(*request),
                    .is_missed = true,
                    .event_time = event.replayed_time,
                    .unread_before = unread_history(trigger)},
                   {{.name = event.name, .seq_id = event.seq_id}});
  }

  static ordered_map<std::int64_t> unread_history(const trigger_state& trigger) {
    ordered_map<std::int64_t> unread;
    for (const auto& signal : trigger.signals)
      if (signal.unread_before != 0)
        unread.append(signal.name, signal.unread_before);
    return unread;
  }

  /// An error says why the event cannot start a run.
  status check_event(const trigger_state& trigger, const signal_came& event) const {
    if (!trigger.definition.key_params)
      return unit{};
    if (std::ranges::count(event.chain, workflow_id()) > 0)
      return bad_request("a run of this workflow has caused the repeat, so it would never end");
    if (event.chain.size() >= chain_max)
      return bad_request("the repeat has passed through " + std::to_string(chain_max)
                         + " workflows, which is the limit");
    const auto key = event_key(trigger.definition, event.name, event.params);
    return key ? check_rollup_member(trigger, event) : status{key.error()};
  }

  status on_keyed_event(trigger_state& trigger, const trigger_signal& signal,
                        const signal_came& event) {
    if (auto joined = join_keys(trigger, {.event = event}); !joined)
      return joined;
    return event.seq_id - signal.used > ctx_.options->signals_kept ? expire(trigger, &event)
                                                                   : status{unit{}};
  }

  status join_keys(trigger_state& trigger, const continue_join& request) {
    auto page = join_event(workflow_id(), trigger, request, ctx_, out_);
    if (!page)
      return page.error();
    for (auto& match : page->matches)
      start_key(trigger, std::move(match), request.event);
    if (page->is_replaced)
      offer_replaced(trigger, request.event);
    if (!page->matches.empty())
      write(trigger);
    if (!page->cursor.empty())
      send(mem_.id, continue_join{.event = request.event, .cursor = std::move(page->cursor)});
    return unit{};
  }

  // -- events that start nothing ------------------------------------------------------------------

  void tell_workflow(const trigger_state& trigger, std::int64_t count, const std::string& what,
                     bool is_drop = false) {
    if (all_speak(protocol_4, ctx_))
      send(workflow_entity(workflow_id()),
           signals_dropped{.message
                           = bounded_signal_report("Signal trigger [" + trigger.uuid + "] " + what),
                           .count = count,
                           .trigger_uuid = is_drop ? trigger.uuid : std::string{}});
  }

  /// The caller counts the events and writes the trigger.
  void report_drop(trigger_state& trigger, std::int64_t count, const std::string& what) {
    trigger.why_dropped = bounded_signal_report(what);
    trigger.last_drop_time = ctx_.now;
    tell_workflow(trigger, count, what, true);
  }

  void drop_event(trigger_state& trigger, const signal_came& event, const std::string& cause) {
    ++trigger.dropped;
    report_drop(trigger, 1,
                "dropped signal " + signal_event_text(event.name, event.params) + " (event "
                  + std::to_string(event.seq_id) + "), because " + cause);
    write(trigger);
  }

  void report_unused(trigger_state& trigger, const unused_events& events,
                     const std::string& cause) {
    if (events.count() == 0)
      return;
    trigger.dropped += events.count();
    report_drop(trigger, events.count(), "dropped " + events.text() + ", because " + cause);
  }

  /// For a trigger that is about to be removed.
  status report_waiting(trigger_state& trigger) {
    unused_events waiting{*ctx_.rows, workflow_id(), trigger};
    for (const auto& signal : trigger.signals)
      if (auto ok = waiting.add(signal, std::numeric_limits<std::int64_t>::max()); !ok)
        return ok;
    report_unused(trigger, waiting,
                  "the trigger was changed, removed or disabled before the other signals arrived");
    return unit{};
  }

  // -- what is left over --------------------------------------------------------------------------

  status on_expiry(time_ms due) {
    for (auto& [uuid, trigger] : mem_.triggers)
      if (trigger.forget_due == due)
        return expire(trigger, nullptr);
    return unit{};
  }

  status expire(trigger_state& trigger, const signal_came* fresh) {
    const auto before = trigger.signals;
    auto found = expire_candidates(workflow_id(), trigger, fresh, ctx_);
    if (!found)
      return found.error();
    unused_events expired{*ctx_.rows, workflow_id(), trigger};
    for (std::size_t i = 0; i < before.size(); ++i)
      if (auto ok = expired.add(before[i], trigger.signals[i].used + 1); !ok)
        return ok;
    report_unused(trigger, expired, "the other signals did not arrive within signal-retention");
    // The row of a timer that has fired is erased, so the next one needs another time.
    if (!fresh && found->next_due != 0)
      found->next_due = std::max(found->next_due, trigger.forget_due + 1);
    if (set_expiry(trigger, found->next_due) || found->any)
      write(trigger);
    return found->any ? tidy(trigger.uuid) : status{unit{}};
  }

  /// Moves the timer of a trigger; false if it stays. A timer is known by its time, so each trigger
  /// takes one that no other has.
  bool set_expiry(trigger_state& trigger, time_ms due) {
    std::set<time_ms> taken;
    for (auto& [uuid, other] : mem_.triggers)
      if (&other != &trigger && other.forget_due != 0)
        taken.insert(other.forget_due);
    while (taken.contains(due))
      ++due;
    if (due == trigger.forget_due)
      return false;
    if (trigger.forget_due != 0)
      disarm(timer_kind::deletion, trigger.forget_due);
    if (due != 0)
      arm(timer_kind::deletion, due);
    trigger.forget_due = due;
    return true;
  }

  /// Erases candidates that a match has used or passed over, or whose trigger is gone.
  status tidy(const std::string& uuid) {
    slice_budget left{tidied_max};
    auto i = mem_.triggers.find(uuid);
    if (i == mem_.triggers.end()) {
      if (auto ok = erase(uuid, rows::trigger_candidates(workflow_id(), uuid, {}), left); !ok)
        return ok;
    } else {
      for (auto& signal : i->second.signals) {
        auto keys = rows::trigger_candidates(workflow_id(), uuid, signal.name);
        keys.second = rows::trigger_candidate(workflow_id(), uuid, signal.name, signal.used + 1);
        if (auto ok = erase(uuid, keys, left); !ok)
          return ok;
      }
    }
    if (!left.has_room())
      send(mem_.id, tidy_trigger{uuid});
    return unit{};
  }

  status erase(const std::string& uuid, const rows::key_range& keys, slice_budget& left) {
    if (!left.has_room())
      return unit{};
    status good = unit{};
    auto ok = ctx_.rows->scan(keys.first, keys.second, [&](std::string_view key, auto value) {
      auto x = model::decode<trigger_candidate>(value);
      if (!x) {
        good = x.error();
        return false;
      }
      if (!x->join.empty())
        erase_row(rows::trigger_join(workflow_id(), uuid, rows::signal_of(key), x->join,
                                     rows::last_number(key)));
      if (x->unmatched)
        erase_row(rows::trigger_join(workflow_id(), uuid, rows::signal_of(key), unmatched_join,
                                     rows::last_number(key)));
      erase_row(std::string{key});
      return left.spend(key.size() + value.size());
    });
    return ok ? good : ok;
  }

  // -- a full queue -------------------------------------------------------------------------------

  /// All that are held at about the same time have one timer.
  void arm_held_starts() {
    auto due = (ctx_.now / held_pause_ms + 2) * held_pause_ms;
    arm(timer_kind::held_starts, due);
  }

  status start_held() {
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

  triggers_memory& mem_;
};

} // namespace

result<outcome> decide(triggers_memory& memory, const message& what, const surroundings& ctx) {
  if (const auto* write = std::get_if<deploy_object>(&what))
    return decide_deployed(memory, *write, ctx);
  return process(trigger_processor{memory, ctx}, what);
}

} // namespace tutti::engine
