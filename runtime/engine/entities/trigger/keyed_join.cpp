#include "runtime/engine/entities/trigger/keyed_join.hpp"

#include "runtime/engine/bookkeeping/keys/merged_events.hpp"
#include "runtime/engine/entities/trigger/key_walk.hpp"
#include "runtime/engine/machine/slice_budget.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

// Joins the events of a `start_on` trigger by key (decision 55). For example, a workflow starts for
// a day (the *key*) when the signals `orders` and `users` (its *inputs*) both have an event for
// that day. `hold_event` stores an event in place of the previous one for its partition.
// `key_joiner` then tries the keys that the event can affect, and returns a *match* for each whose
// inputs are all ready (`join_input`). The caller *offers* each match to the workflow. Events stay
// after a match, so they may arrive in any order, and a corrected partition matches again with the
// others. An event is `unmatched` until it is first offered.
//
// An event with only a part of the key, or in a sliding window such as the last 7 days, can
// complete many keys. Those are found by walking the events of the *leading* inputs, which have all
// key params, one page for each decision.
//
// A new trigger also reads the *history*, the events from before it existed, which have a
// `replayed_time`. Until it has read all, events that can affect many keys are only stored. All
// keys are then tried once, on a request whose event has the number 0.
namespace tutti::engine {

namespace {

constexpr std::size_t keys_per_page = 100;

/// What an entry of the index counts in the budget of a page.
constexpr std::size_t held_entry_bytes = 64;

join_input input_named(const trigger_state& trigger, const std::string& signal) {
  return {trigger, *std::ranges::find(trigger.signals, signal, &trigger_signal::name)};
}

std::vector<join_input> inputs_of_trigger(const trigger_state& trigger) {
  std::vector<join_input> inputs;
  inputs.reserve(trigger.signals.size());
  for (const auto& signal : trigger.signals)
    inputs.emplace_back(trigger, signal);
  return inputs;
}

/// The positions of the inputs that a walk has to follow to find every key. One input suffices if
/// each ready key has an event of it. Otherwise all inputs with all key params are needed.
std::vector<std::size_t> leading_inputs(const std::vector<join_input>& inputs) {
  std::vector<std::size_t> leads;
  for (std::size_t i = 0; i < inputs.size(); ++i) {
    if (!inputs[i].has_all_keys())
      continue;
    if (!inputs[i].may_be_empty())
      return {i};
    leads.push_back(i);
  }
  return leads;
}

/// Finds the matches for one call of `join_event`.
class key_joiner {
public:
  key_joiner(held_events& events, const trigger_state& trigger, const continue_join& request)
    : events_(events),
      trigger_(trigger),
      request_(request),
      inputs_(inputs_of_trigger(trigger)),
      leads_(leading_inputs(inputs_)) {}

  /// Adds a match if the key is ready, and the event has a part in that.
  /// @param lead the input whose walk has found the key; only the first that has the key counts
  status complete(const join_key& key, std::optional<std::size_t> lead = {}) {
    for (const auto& input : inputs_)
      if (!TUTTI_TRY(input.may_be_ready(events_, key)))
        return unit{};
    std::vector<input_events> all;
    for (const auto& input : inputs_) {
      all.push_back(TUTTI_TRY(input.events_of(events_, key)));
      bytes_ += all.back().events.size() * held_entry_bytes;
      if (!all.back().is_ready || !is_affected(input, all.back()))
        return unit{};
    }
    // Some leading input must show that the key exists. If several do, only the walk of the first
    // reports it, so that the key matches once.
    const auto first = std::ranges::find_if(leads_, [&](auto i) { return all[i].implies_key; });
    if (first == leads_.end() || lead.value_or(*first) != *first)
      return unit{};
    page_.matches.push_back({.key = key});
    for (std::size_t i = 0; i < all.size(); ++i)
      TUTTI_TRY(add_events(page_.matches.back(), i, std::move(all[i])));
    return unit{};
  }

  // Tries one page of the keys in the scope. If more remain, `page_.next` has the request that
  // continues the walk.
  status complete_all(const key_scope& scope) {
    slice_budget budget{keys_per_page};
    for (auto rest = request_; rest.walk_count < std::ssize(leads_); ++rest.walk_count) {
      const auto lead = leads_[static_cast<std::size_t>(rest.walk_count)];
      key_walk walk{events_, inputs_[lead], scope, std::exchange(rest.cursor, {}), rest.next_day};
      while (!walk.is_done()) {
        TUTTI_TRY(try_next_key(walk, lead));
        if (budget.spend(std::exchange(bytes_, 0)) || walk.is_done())
          continue;
        rest.cursor = walk.cursor();
        rest.next_day = walk.next_day();
        page_.next = std::move(rest);
        return unit{};
      }
    }
    return unit{};
  }

  join_page take() { return std::move(page_); }

private:
  // The newest day is also in the windows of the keys after its own, which all lack the next day.
  // They are skipped together, or an event would cost the square of the window's length.
  status try_next_key(key_walk& walk, std::size_t lead) {
    const auto key = TUTTI_TRY(walk.next());
    if (!key)
      return unit{};
    for (const auto& input : inputs_)
      if (const auto day = TUTTI_TRY(input.incomplete_until(events_, *key))) {
        walk.skip_through(*day);
        return unit{};
      }
    return complete(*key, lead);
  }

  // False if the event belongs to this sliding input, but is neither in the key's window nor closes
  // it. The key was then ready without the event.
  bool is_affected(const join_input& input, const input_events& found) const {
    const auto& event = request_.event;
    return !input.slides() || input.name() != event.name || event.seq_id == 0
           || found.closing_seq_id == event.seq_id
           || std::ranges::count(found.events, event.seq_id, &input_events::event::seq_id) > 0;
  }

  // Reads an event that has made the key ready, and updates the match's time. The match is *live*
  // if any such event is newer than the trigger.
  result<held_events::event> read_cause(key_match& match, const trigger_signal& signal,
                                        std::int64_t seq_id) {
    auto found = TUTTI_TRY(events_.read(signal.name, seq_id));
    if (!found)
      return error{ec::corrupt, fmt::format("event {} of signal [{}] has no row at trigger [{}]",
                                            seq_id, signal.name, trigger_.uuid)};
    bytes_ += model::encode(found->row).size();
    match.time = std::max(match.time, found->row.time);
    match.is_live = match.is_live || seq_id > signal.since;
    return std::move(*found);
  }

  status add_events(key_match& match, std::size_t position, input_events found) {
    const auto& signal = trigger_.signals[position];
    if (found.closing_seq_id != 0)
      TUTTI_TRY(read_cause(match, signal, found.closing_seq_id));
    // A match also lists the older events that its events have replaced. An input without key
    // params is shared by all keys, each of which would list its entire history, so it lists none.
    const auto lists_replaced = match.key.empty() || !inputs_[position].mapping().params().empty();
    std::ranges::sort(found.events, {}, &input_events::event::seq_id);
    for (const auto& [seq_id, has_earlier_reader] : found.events) {
      auto event = TUTTI_TRY(read_cause(match, signal, seq_id));
      // An event in the windows of several keys stays `unmatched` until the earliest of them has
      // matched, so that `incomplete_keys` still finds that key.
      if (!has_earlier_reader && std::exchange(event.row.unmatched, false))
        events_.write(signal.name, event);
      match.events.push_back(
        {.name = signal.name, .seq_id = seq_id, .producer = event.row.producer});
      for (const auto older : event.row.replaced)
        if (lists_replaced && match.replaced.size() < merged_events_max)
          match.replaced.push_back({.name = signal.name, .seq_id = older});
      keep_later_date(match.date, event.row.date);
      match.newest.set(signal.name, {seq_id, std::move(event.row.params)});
    }
    return unit{};
  }

  held_events& events_;
  const trigger_state& trigger_;
  const continue_join& request_;
  std::vector<join_input> inputs_;
  std::vector<std::size_t> leads_;
  join_page page_;
  std::size_t bytes_ = 0;
};

void add_replaced(std::vector<std::int64_t>& replaced, std::int64_t seq_id) {
  if (const auto at = std::ranges::lower_bound(replaced, seq_id);
      at == replaced.end() || *at != seq_id)
    replaced.insert(at, seq_id);
  if (replaced.size() > merged_events_max)
    replaced.erase(replaced.begin());
}

enum class hold_result : std::uint8_t {
  added,
  known,    ///< it was held already
  carried,  ///< a newer event of its partition will be offered with it
  replaced, ///< a newer event has been offered without it
};

/// Replaces the event of the same partition, unless that one is newer.
result<hold_result> hold_event(held_events& events, const signal_came& event, std::string join,
                               time_ms now) {
  auto previous = events.find(event.name, join);
  // The history is read again when the signal's declaration changes. The event may then be stored
  // already, under a join that followed from the old declaration.
  const auto moved = event.replayed_time != 0 ? events.read(event.name, event.seq_id)
                                              : std::optional<held_events::event>{};
  if (!previous || !moved)
    return previous ? moved.error() : previous.error();
  if (*previous && (*previous)->seq_id == event.seq_id)
    return hold_result::known;
  if (*moved)
    events.erase(event.name, **moved);
  if (*previous && (*previous)->seq_id > event.seq_id) {
    add_replaced((*previous)->row.replaced, event.seq_id);
    events.write(event.name, **previous);
    return (*previous)->row.unmatched ? hold_result::carried : hold_result::replaced;
  }
  std::vector<std::int64_t> replaced;
  if (*previous && (*previous)->row.unmatched) {
    replaced = (*previous)->row.replaced;
    add_replaced(replaced, (*previous)->seq_id);
  }
  if (*previous)
    events.erase(event.name, **previous);
  events.write(event.name, {.seq_id = event.seq_id,
                            .row = {.join = std::move(join),
                                    .params = event.params,
                                    .time = event.replayed_time != 0 ? event.replayed_time : now,
                                    .unmatched = true,
                                    .producer = event.producer,
                                    .replaced = std::move(replaced),
                                    .is_withdrawal = event.is_withdrawal,
                                    .date = event.date}});
  return hold_result::added;
}

bool reads_history(const trigger_state& trigger) {
  return std::ranges::any_of(trigger.signals, [](const trigger_signal& signal) {
    return !signal.watched || signal.unread_before != 0;
  });
}

result<join_page> join_one_event(held_events& events, const trigger_state& trigger,
                                 const continue_join& request, time_ms now) {
  const auto& event = request.event;
  const auto input = input_named(trigger, event.name);
  const auto where = input.locate(event.params);
  // The declaration may have changed since the first page; the events are then read again.
  if (!where || input.is_before_series(*where))
    return join_page{};
  const auto names_one_key = input.has_all_keys() && !input.slides();
  // The first page stores the event. Later pages only continue the walk.
  if (request.cursor.empty()) {
    const auto held = TUTTI_TRY(hold_event(events, event, input.join_of(*where), now));
    if (has_shared_events(trigger.definition)
        && (event.replayed_time != 0 || reads_history(trigger)))
      return join_page{};
    if (held == hold_result::replaced && names_one_key)
      return join_page{.replaced_key = where->key};
    // Only a new event can complete a key. When known events are read again, the first member of a
    // rollup (the partitions that one key needs) tries the key for all of them.
    if (held != hold_result::added
        && (held != hold_result::known
            || !input.members().is_first(input.window_of(where->key), where->member)))
      return join_page{};
  } else if (!TUTTI_TRY(events.read(event.name, event.seq_id))) {
    return join_page{}; // The newer event that has replaced it visits all keys itself.
  }
  key_joiner joiner{events, trigger, request};
  const auto scope = TUTTI_TRY(scope_of_event(events, input, *where));
  TUTTI_TRY(names_one_key ? joiner.complete(where->key) : joiner.complete_all(scope));
  return joiner.take();
}

result<incomplete_key> describe_key(const held_events& events, const trigger_state& trigger,
                                    const join_key& key) {
  incomplete_key description;
  for (std::size_t i = 0; i < key.size(); ++i)
    description.key.append(trigger.definition.key_params->at(i), key[i]);
  for (const auto& signal : trigger.signals) {
    const auto found = TUTTI_TRY(join_input{trigger, signal}.events_of(events, key));
    if (found.is_ready)
      continue;
    description.missing.push_back(signal.name);
    if (!found.progress.empty())
      description.progress.append(signal.name, found.progress);
  }
  return description;
}

} // namespace

bool has_shared_events(const model::signal_trigger& trigger) {
  return model::sliding_key_of(trigger) || model::has_whole_input(trigger);
}

bool is_rollup(const trigger_state& trigger, const std::string& signal) {
  return !input_named(trigger, signal).members().is_trivial();
}

bool is_keyed_join(const trigger_state& trigger) {
  return has_keys(trigger.definition)
         && (trigger.signals.size() > 1 || has_shared_events(trigger.definition)
             || is_rollup(trigger, trigger.signals.front().name));
}

status check_key_event(const trigger_state& trigger, const signal_came& event) {
  TUTTI_TRY(input_named(trigger, event.name).locate(event.params));
  return unit{};
}

result<join_page> join_event(const std::string& workflow_id, const trigger_state& trigger,
                             const continue_join& request, const surroundings& ctx, outcome& out) {
  held_events events{workflow_id, trigger.uuid, *ctx.rows};
  join_page page;
  if (request.event.seq_id != 0) {
    page = TUTTI_TRY(join_one_event(events, trigger, request, ctx.now));
  } else if (!reads_history(trigger)) {
    key_joiner joiner{events, trigger, request};
    TUTTI_TRY(joiner.complete_all({}));
    page = joiner.take();
  }
  for (auto& change : events.take_changes())
    out.rows.push_back(std::move(change));
  return page;
}

result<std::vector<incomplete_key>> incomplete_keys(const std::string& workflow_id,
                                                    const trigger_state& trigger,
                                                    const row_reader& reader, std::size_t count) {
  constexpr std::size_t rollup_events_max = 1000;
  const held_events events{workflow_id, trigger.uuid, reader};
  std::set<join_key> keys;
  for (const auto& input : inputs_of_trigger(trigger)) {
    if (input.mapping().params().empty() && !input.has_all_keys())
      continue;
    const auto limit = input.members().is_trivial() ? count : rollup_events_max;
    for (const auto& entry : TUTTI_TRY(events.list_back(input.name(), unmatched_join, limit)))
      if (const auto event = TUTTI_TRY(events.read(input.name(), entry.seq_id)))
        keys.insert(input.first_reader(input.location_of(event->row.join)));
  }
  std::vector<incomplete_key> found;
  for (auto key = keys.rbegin(); key != keys.rend() && found.size() < count; ++key) {
    auto description = TUTTI_TRY(describe_key(events, trigger, *key));
    if (!description.missing.empty())
      found.push_back(std::move(description));
  }
  return found;
}

} // namespace tutti::engine
