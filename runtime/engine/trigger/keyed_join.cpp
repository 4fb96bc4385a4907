#include "runtime/engine/trigger/keyed_join.hpp"

#include "runtime/engine/machine/slice_budget.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/signal/rows.hpp"
#include "runtime/model/access/param_origin.hpp"
#include "runtime/model/signals/signal_keys.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace tutti::engine {

namespace {

constexpr std::size_t keys_per_page = 100;

using join_key = std::vector<std::string>;

struct held_event {
  std::int64_t seq_id = 0;
  trigger_candidate row{};
};

/// The text of a part of a key is a prefix of the text of the whole key.
std::string encode_join_key(const join_key& key, std::size_t count) {
  std::string text;
  for (std::size_t i = 0; i < std::min(count, key.size()); ++i)
    text += fmt::format("{}:{}", key[i].size(), key[i]);
  return text;
}

/// The events that one trigger holds.
class held_events {
public:
  held_events(const std::string& workflow_id, const trigger_state& trigger,
              const row_reader& reader)
    : workflow_id_(workflow_id),
      trigger_(trigger),
      reader_(reader) {}

  std::size_t key_size(const std::string& signal) const {
    return trigger_.definition.definitions->find(signal)->join_keys->size();
  }

  /// Visits the events whose `join` starts with `prefix`, from the row after `cursor`.
  template <class Visitor>
  status scan(const std::string& signal, std::string_view prefix, const std::string& cursor,
              std::size_t count, Visitor visit) const {
    auto start = index_key(signal, prefix, 0);
    start.resize(start.size() - 1 - sizeof(std::int64_t));
    const auto [from, to] = rows::range_of_prefix(std::move(start));
    std::vector<std::string> keys;
    auto scanned = reader_.scan(cursor.empty() ? from : cursor + '\0', to,
                                [&](std::string_view key, std::string_view) {
                                  keys.emplace_back(key);
                                  return keys.size() < count;
                                });
    if (!scanned)
      return scanned;
    for (const auto& key : keys) {
      const auto seq_id = rows::last_number(key);
      auto row = read_row<trigger_candidate>(reader_, row_key(signal, seq_id));
      if (!row)
        return row.error();
      // A view can read while the trigger replaces the event.
      if (*row && !visit(key, held_event{.seq_id = seq_id, .row = std::move(**row)}))
        break;
    }
    return unit{};
  }

  /// An event of the signal that agrees with `key` in the parts that both have.
  result<std::optional<held_event>> find(const std::string& signal, const join_key& key) const {
    std::optional<held_event> found;
    const auto scanned = scan(signal, encode_join_key(key, key_size(signal)), {}, 1,
                              [&](const std::string&, held_event event) {
                                found = std::move(event);
                                return false;
                              });
    if (!scanned)
      return scanned.error();
    return found;
  }

  void write(const std::string& signal, const held_event& event, outcome& out) const {
    const std::optional<std::string> present{""};
    out.rows.push_back({row_key(signal, event.seq_id), model::encode(event.row)});
    out.rows.push_back({index_key(signal, event.row.join, event.seq_id), present});
    out.rows.push_back({index_key(signal, unmatched_join, event.seq_id),
                        event.row.unmatched ? present : std::nullopt});
  }

  void erase(const std::string& signal, const held_event& event, outcome& out) const {
    out.rows.push_back({row_key(signal, event.seq_id), std::nullopt});
    out.rows.push_back({index_key(signal, event.row.join, event.seq_id), std::nullopt});
    if (event.row.unmatched)
      out.rows.push_back({index_key(signal, unmatched_join, event.seq_id), std::nullopt});
  }

private:
  std::string row_key(const std::string& signal, std::int64_t seq_id) const {
    return rows::trigger_candidate(workflow_id_, trigger_.uuid, signal, seq_id);
  }

  std::string index_key(const std::string& signal, std::string_view join,
                        std::int64_t seq_id) const {
    return rows::trigger_join(workflow_id_, trigger_.uuid, signal, join, seq_id);
  }

  const std::string& workflow_id_;
  const trigger_state& trigger_;
  const row_reader& reader_;
};

/// One call of `join_event`.
class key_joiner {
public:
  key_joiner(const held_events& events, const trigger_state& trigger, const signal_came& event,
             outcome& out)
    : events_(events),
      trigger_(trigger),
      event_(event),
      out_(out) {}

  /// Adds a match if all other signals have an event for the whole key.
  status complete(const join_key& key) {
    ordered_map<held_event> others;
    trigger_match match;
    for (const auto& signal : trigger_.signals) {
      if (signal.name == event_.name) {
        match.append(signal.name, {event_.seq_id, event_.params});
        continue;
      }
      auto found = events_.find(signal.name, key);
      if (!found)
        return found.error();
      if (!*found)
        return unit{};
      match.append(signal.name, {(*found)->seq_id, (*found)->row.params});
      others.append(signal.name, std::move(**found));
    }
    for (auto& [name, other] : others)
      if (std::exchange(other.row.unmatched, false))
        events_.write(name, other, out_);
    page_.matches.push_back(std::move(match));
    return unit{};
  }

  /// Tries the whole keys that start with `key`, as the most detailed signal has them.
  status complete_all(const join_key& key, const std::string& cursor) {
    const auto& detailed = *std::ranges::max_element(trigger_.signals, {}, [&](const auto& signal) {
      return events_.key_size(signal.name);
    });
    const auto event_bytes = model::encode(event_.params).size();
    slice_budget budget{keys_per_page};
    status completed = unit{};
    const auto visit = [&](const std::string& position, const held_event& other) {
      const auto whole = event_key(trigger_.definition, detailed.name, other.row.params);
      completed = whole ? complete(*whole) : status{whole.error()};
      budget.spend(trigger_.signals.size() * (event_bytes + model::encode(other.row).size()));
      if (!budget.has_room())
        page_.cursor = position;
      return completed && budget.has_room();
    };
    const auto scanned = events_.scan(detailed.name, encode_join_key(key, key.size()), cursor,
                                      keys_per_page, visit);
    return scanned ? completed : scanned;
  }

  join_page take() { return std::move(page_); }

private:
  const held_events& events_;
  const trigger_state& trigger_;
  const signal_came& event_;
  outcome& out_;
  join_page page_;
};

result<incomplete_key> describe_key(const held_events& events, const trigger_state& trigger,
                                    const join_key& key) {
  incomplete_key description;
  for (std::size_t i = 0; i < key.size(); ++i)
    description.key.append(trigger.definition.key_params->at(i), key[i]);
  for (const auto& signal : trigger.signals) {
    const auto found = events.find(signal.name, key);
    if (!found)
      return found.error();
    if (!*found)
      description.missing.push_back(signal.name);
  }
  return description;
}

} // namespace

bool is_keyed_join(const trigger_state& trigger) {
  const auto& keys = trigger.definition.key_params;
  return keys && !keys->empty() && trigger.signals.size() > 1;
}

result<std::vector<std::string>> event_key(const model::signal_trigger& trigger,
                                           const std::string& signal,
                                           const model::signal_values& params) {
  join_key key;
  const auto* date_key = model::date_key_of(trigger);
  for (const auto& name : trigger.definitions->find(signal)->join_keys.value_or(join_key{})) {
    const auto* value = params.find(name);
    if (!value)
      return bad_request(fmt::format("it lacks the param [{}]", name));
    const auto& target = trigger.key_params->at(key.size());
    const auto& text = key.emplace_back(model::key_text(*value));
    // Scripts paste dates without a warning, so a date must never contain syntax.
    if (&target == date_key && !model::day_of_key(text)
        && (model::is_built_in_date_key(target) || !model::origin::is_plain_word(text)))
      return bad_request(fmt::format("its param [{}] is not a date such as 20260105", name));
  }
  return key;
}

result<join_page> join_event(const std::string& workflow_id, const trigger_state& trigger,
                             const continue_join& request, const surroundings& ctx, outcome& out) {
  const auto& event = request.event;
  const held_events events{workflow_id, trigger, *ctx.rows};
  const auto key = event_key(trigger.definition, event.name, event.params);
  if (!key)
    return key.error();
  const auto previous = events.find(event.name, *key);
  if (!previous)
    return previous.error();
  const auto is_new = request.cursor.empty();
  // A newer event has replaced this one, and visits all keys itself.
  if (!is_new && (!*previous || (*previous)->seq_id != event.seq_id))
    return join_page{};
  if (is_new && *previous)
    events.erase(event.name, **previous, out);
  key_joiner joiner{events, trigger, event, out};
  const auto completed = key->size() == trigger.definition.key_params->size()
                           ? joiner.complete(*key)
                           : joiner.complete_all(*key, request.cursor);
  if (!completed)
    return completed.error();
  auto page = joiner.take();
  if (is_new || !page.matches.empty())
    events.write(event.name,
                 {.seq_id = event.seq_id,
                  .row = {.join = encode_join_key(*key, key->size()),
                          .params = event.params,
                          .time = ctx.now,
                          .unmatched = page.matches.empty()}},
                 out);
  return page;
}

result<std::vector<incomplete_key>> incomplete_keys(const std::string& workflow_id,
                                                    const trigger_state& trigger,
                                                    const row_reader& reader, std::size_t count) {
  const held_events events{workflow_id, trigger, reader};
  std::set<join_key> keys;
  for (const auto& signal : trigger.signals) {
    const auto collect = [&](const std::string&, const held_event& event) {
      if (auto key = event_key(trigger.definition, signal.name, event.row.params))
        keys.insert(std::move(*key));
      return true;
    };
    if (auto scanned = events.scan(signal.name, unmatched_join, {}, count, collect); !scanned)
      return scanned.error();
  }
  std::vector<incomplete_key> found;
  for (auto key = keys.begin(); key != keys.end() && found.size() < count; ++key) {
    auto description = describe_key(events, trigger, *key);
    if (!description)
      return description.error();
    if (!description->missing.empty())
      found.push_back(std::move(*description));
  }
  return found;
}

} // namespace tutti::engine
