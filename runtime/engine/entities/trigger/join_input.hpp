#pragma once

#include "runtime/engine/entities/signal/members.hpp"
#include "runtime/engine/entities/trigger/held_events.hpp"
#include "runtime/model/signals/input_mapping.hpp"

#include <map>
#include <string>
#include <vector>

namespace tutti::engine {

/// The `key_text` of the first few key params of a trigger.
using join_key = std::vector<std::string>;

/// What a trigger holds of one input for one key.
struct input_events {
  struct event {
    std::int64_t seq_id = 0;
    bool has_earlier_reader = false; ///< it is also in the window of the key before
  };

  std::vector<event> events{};
  bool is_ready = false;
  bool implies_key = false; ///< the key exists, even if all other windows are empty
  /// The first event after a window that ends in a gap; 0 = the window needs none.
  std::int64_t closing_seq_id = 0;
  std::string progress{}; ///< of a window that is not ready: `23 of 24, lacks 07`
};

/// One input signal of a `start_on` trigger: where its events are held, and which of them a key
/// needs. A key, such as a day and a region, reads a *window* of days. The time in the key *slides*
/// if the windows of neighboring keys overlap, as for "the last 7 days". A *rollup* is the set of
/// partitions in a window, and a *member* is one of them.
///
/// An event is held under a *join* string: its *series* (its key without the sliding time), then
/// the sliding key that has its period, and then its member. A window is therefore one range of
/// rows. That order is stored.
class join_input {
public:
  /// @pre both outlive this object
  join_input(const trigger_state& trigger, const trigger_signal& signal);

  const std::string& name() const { return signal_.name; }

  const model::input_mapping& mapping() const { return mapping_; }

  const rollup& members() const { return members_; }

  /// Whether it has the sliding key of its trigger.
  bool slides() const { return slides_; }

  /// Whether an event of this input names every key param, and not only some.
  bool has_all_keys() const { return mapping_.params().size() == trigger_.key_params->size(); }

  /// Whether a key can be ready without an event of this input.
  bool may_be_empty() const;

  /// Where an event belongs.
  struct location {
    join_key key{};
    rollup_member member{};
    std::int64_t day = 0; ///< the first of its period, if the input has a time key
  };

  /// An error says why the event is none of the partitions.
  result<location> locate(const model::signal_values& params) const;

  /// Whether the event is older than the input's `since` date.
  bool is_before_series(const location& where) const;

  /// The earliest key whose window has the event.
  join_key first_reader(const location& where) const;

  /// The `trigger_candidate::join` of a location, and the reverse.
  std::string join_of(const location& where) const;
  location location_of(std::string_view join) const;

  /// The prefix of the joins of a key's series.
  std::string series_of(const join_key& key) const;

  /// The prefix of the joins of that series for the period that has `day`.
  std::string prefix_of(const join_key& key, std::int64_t day) const;

  /// The days of the partitions that a key reads.
  model::day_window window_of(const join_key& key) const;

  /// The key of the same series that has the day. @pre `slides()`
  join_key key_on(join_key key, std::int64_t day) const;

  /// If the last period of the key's window has no event yet, the last day whose key needs that
  /// period too. No key of the series from `key` up to that day is ready.
  result<std::optional<std::int64_t>> incomplete_until(const held_events& held,
                                                       const join_key& key) const;

  /// False only if `events_of` is not ready. It is cheap, because it builds no members.
  result<bool> may_be_ready(const held_events& held, const join_key& key) const;

  /// The held events in the key's window, and whether they suffice.
  result<input_events> events_of(const held_events& held, const join_key& key) const;

private:
  /// For each held partition of a window, whether it is withdrawn.
  using member_states = std::map<rollup_member, bool>;

  held_events::range range_of(const join_key& key) const;
  bool implies_key(std::int64_t key_day, std::int64_t event_day) const;
  status check_closed(const held_events& held, const join_key& key,
                      const std::vector<rollup_member>& expected, const member_states& states,
                      input_events& found) const;
  status check_complete(const held_events& held, const join_key& key, const member_states& states,
                        input_events& found) const;

  const model::signal_trigger& trigger_;
  const trigger_signal& signal_;
  model::input_mapping mapping_;
  rollup members_;
  bool slides_;
  std::size_t time_key_;
};

} // namespace tutti::engine
