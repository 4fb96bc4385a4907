#include "runtime/engine/trigger/entity.hpp"

#include "runtime/engine/machine/slice_budget.hpp"
#include "runtime/engine/signal/match.hpp"
#include "runtime/engine/signal/rows.hpp"
#include "runtime/engine/trigger/retention.hpp"
#include "runtime/engine/trigger/start.hpp"
#include "runtime/model/stored.hpp"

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

/// One call of `decide`.
class trigger_judge {
public:
  trigger_judge(triggers_memory& memory, const surroundings& around)
    : mem_(memory),
      around_(around) {}

  outcome take() { return std::move(out_); }

  status handle(const message& what) {
    if (auto* came = std::get_if<signal_came>(&what))
      return on_signal(*came);
    if (auto* watched = std::get_if<signal_watched>(&what))
      return on_watched(*watched);
    if (auto* order = std::get_if<set_signal_triggers>(&what))
      return on_set(*order);
    if (auto* tidied = std::get_if<tidy_trigger>(&what))
      return tidy(tidied->uuid);
    if (auto* full = std::get_if<hold_start>(&what))
      hold(full->order);
    if (auto* timer = std::get_if<timer_fired>(&what))
      return timer->kind == timer_kind::deletion ? on_expiry(timer->due) : start_held();
    if (std::holds_alternative<await_triggers>(what))
      on_await();
    return unit{};
  }

private:
  const std::string& workflow_id() const { return mem_.id.workflow_id; }

  void write(const trigger_state& x) {
    out_.rows.push_back({rows::trigger(workflow_id(), x.uuid), model::encode(x)});
  }

  // -- which triggers are in force ----------------------------------------------------------------

  status on_set(const set_signal_triggers& x) {
    std::map<std::string, const model::signal_trigger*> wanted;
    for (auto& trigger : x.triggers)
      wanted.emplace(trigger_uuid(trigger), &trigger);
    for (auto i = mem_.triggers.begin(); i != mem_.triggers.end();) {
      auto& [uuid, trigger] = *i;
      if (wanted.contains(uuid)) {
        ++i;
        continue;
      }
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
        out_.sends.push_back(
          {signal_entity(name),
           make_message(watch_signal{listener(uuid), conditions_of(definition, name)})});
      }
    write(next);
    mem_.triggers.emplace(uuid, std::move(next));
  }

  void remove(const trigger_state& x) {
    for (auto& signal : x.signals)
      out_.sends.push_back(
        {signal_entity(signal.name),
         make_message(unwatch_signal{listener(x.uuid), conditions_of(x.definition, signal.name)})});
    out_.rows.push_back({rows::trigger(workflow_id(), x.uuid), std::nullopt});
    if (x.signals.size() > 1)
      out_.sends.push_back({mem_.id, make_message(tidy_trigger{x.uuid})});
  }

  status on_watched(const signal_watched& x) {
    auto* signal = find(x.token, x.name);
    if (!signal)
      return unit{};
    signal->watched = true;
    signal->since = x.newest;
    signal->used = std::max(signal->used, x.newest);
    auto& trigger = mem_.triggers.at(x.token);
    write(trigger);
    tell_waiters();
    // Candidates may be left of an earlier time of the same trigger.
    return trigger.signals.size() > 1 ? tidy(x.token) : status{unit{}};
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

  void on_await() {
    if (all_watched())
      out_.answer = answer();
    else if (around_.client != 0)
      mem_.waiters.push_back(around_.client);
  }

  void tell_waiters() {
    if (mem_.waiters.empty() || !all_watched())
      return;
    for (auto client : std::exchange(mem_.waiters, {}))
      out_.late_answers.emplace_back(client, answer());
  }

  // -- matches ------------------------------------------------------------------------------------

  status on_signal(const signal_came& x) {
    auto* signal = find(x.token, x.name);
    // Of a subscription before this one, or passed over by a match.
    if (!signal || !signal->watched || x.seq_id <= signal->used)
      return unit{};
    auto& trigger = mem_.triggers.at(x.token);
    auto* entry = trigger.definition.definitions->find(x.name);
    auto join = join_text(entry->join_keys.value_or(std::vector<std::string>{}), x.params);
    if (!join)
      return unit{};
    trigger_match match;
    for (auto& other : trigger.signals) {
      auto found = other.name == x.name ? result<maybe_instance>{std::pair{x.seq_id, x.params}}
                                        : first_candidate(trigger.uuid, other, *join);
      if (!found)
        return found.error();
      if (!*found) {
        keep(trigger.uuid, x, std::move(*join));
        return x.seq_id - signal->used > around_.options->signals_kept ? expire(trigger, &x)
                                                                       : status{unit{}};
      }
      match.append(other.name, std::move(**found));
    }
    return on_match(trigger, match);
  }

  /// It waits for those of the other signals.
  void keep(const std::string& uuid, const signal_came& x, std::string join) {
    if (!join.empty())
      out_.rows.push_back({rows::trigger_join(workflow_id(), uuid, x.name, join, x.seq_id), ""});
    out_.rows.push_back({rows::trigger_candidate(workflow_id(), uuid, x.name, x.seq_id),
                         model::encode(trigger_candidate{std::move(join), x.params, around_.now})});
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
    auto ok = around_.rows->scan(key(signal.used + 1), key(most), [&](std::string_view k, auto) {
      number = rows::last_number(k);
      return false;
    });
    if (!ok)
      return ok.error();
    if (number == 0)
      return maybe_instance{};
    auto row = around_.rows->get(rows::trigger_candidate(workflow_id(), uuid, signal.name, number));
    if (!row)
      return row.error();
    if (!*row)
      return error{ec::corrupt, "instance " + std::to_string(number) + " of signal [" + signal.name
                                  + "] has no row at trigger [" + uuid + "]"};
    auto candidate = model::decode<trigger_candidate>(**row);
    if (!candidate)
      return candidate.error();
    return maybe_instance{std::pair{number, std::move(candidate->params)}};
  }

  status on_match(trigger_state& trigger, const trigger_match& match) {
    for (auto& signal : trigger.signals)
      signal.used = match.find(signal.name)->first;
    ++trigger.matches;
    trigger.last_time = around_.now;
    auto order = start_of(workflow_id(), trigger, match, around_);
    if (order) {
      out_.sends.push_back({workflow_entity(workflow_id()), make_message(std::move(*order))});
    } else {
      ++trigger.skipped;
      trigger.why_skipped = order.error().message;
    }
    write(trigger);
    return trigger.signals.size() > 1 ? tidy(trigger.uuid) : status{unit{}};
  }

  // -- what is left over --------------------------------------------------------------------------

  status on_expiry(time_ms due) {
    for (auto& [uuid, trigger] : mem_.triggers)
      if (trigger.forget_due == due)
        return expire(trigger, nullptr);
    return unit{};
  }

  status expire(trigger_state& trigger, const signal_came* fresh) {
    auto found = expire_candidates(workflow_id(), trigger, fresh, around_);
    if (!found)
      return found.error();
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
      out_.timers.push_back({false, timer_kind::deletion, trigger.forget_due, 0});
    if (due != 0)
      out_.timers.push_back({true, timer_kind::deletion, due, 0});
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
      out_.sends.push_back({mem_.id, make_message(tidy_trigger{uuid})});
    return unit{};
  }

  status erase(const std::string& uuid, const rows::key_range& keys, slice_budget& left) {
    if (!left.has_room())
      return unit{};
    status good = unit{};
    auto ok = around_.rows->scan(keys.first, keys.second, [&](std::string_view key, auto value) {
      auto x = model::decode<trigger_candidate>(value);
      if (!x) {
        good = x.error();
        return false;
      }
      if (!x->join.empty())
        out_.rows.push_back({rows::trigger_join(workflow_id(), uuid, rows::signal_of(key), x->join,
                                                rows::last_number(key)),
                             std::nullopt});
      out_.rows.push_back({std::string{key}, std::nullopt});
      return left.spend(key.size() + value.size());
    });
    return ok ? good : ok;
  }

  // -- a full queue -------------------------------------------------------------------------------

  void hold(const start_run& order) {
    out_.rows.push_back({rows::held_start(workflow_id(), order.uuid), model::encode(order)});
    arm();
  }

  /// All that are held at about the same time have one timer.
  void arm() {
    auto due = (around_.now / held_pause_ms + 2) * held_pause_ms;
    out_.timers.push_back({true, timer_kind::held_starts, due, 0});
  }

  status start_held() {
    auto [from, to] = rows::range_of_prefix(rows::held_start_prefix(workflow_id()));
    slice_budget budget{held_max};
    auto more = false;
    status good = unit{};
    auto ok = around_.rows->scan(from, to, [&](std::string_view key, std::string_view value) {
      more = !budget.has_room();
      if (more)
        return false;
      budget.spend(value.size());
      auto order = model::decode<start_run>(value);
      if (!order) {
        good = order.error();
        return false;
      }
      out_.rows.push_back({std::string{key}, std::nullopt});
      out_.sends.push_back({workflow_entity(workflow_id()), make_message(std::move(*order))});
      return true;
    });
    if (more)
      arm();
    return ok ? good : ok;
  }

  triggers_memory& mem_;
  const surroundings& around_;
  outcome out_;
};

} // namespace

result<outcome> decide(triggers_memory& memory, const message& what, const surroundings& around) {
  trigger_judge j{memory, around};
  if (auto ok = j.handle(what); !ok)
    return ok.error();
  return j.take();
}

result<triggers_memory> load_triggers(const entity_id& id, const row_reader& reader) {
  triggers_memory mem;
  mem.id = id;
  auto [from, to] = rows::range_of_prefix(rows::workflow_prefix('t', id.workflow_id));
  status good = unit{};
  auto ok = reader.scan(from, to, [&](std::string_view, std::string_view value) {
    auto read = model::decode<trigger_state>(value);
    if (read)
      mem.triggers.emplace(read->uuid, std::move(*read));
    else
      good = error{ec::corrupt, "row of " + to_string(id) + ": " + read.error().message};
    return static_cast<bool>(good);
  });
  if (!ok)
    return ok.error();
  if (!good)
    return good.error();
  return mem;
}

} // namespace tutti::engine
