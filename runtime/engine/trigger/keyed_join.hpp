#pragma once

#include "runtime/engine/trigger/start.hpp"

#include <string>
#include <vector>

/// The join of `start_on`. It keeps the newest event of each signal and key, also after a match, so
/// events can arrive in any order and a new event for one signal starts the run again.
namespace tutti::engine {

/// Whether the trigger joins several signals by `key_params`.
bool is_keyed_join(const trigger_state& trigger);

/// The `key_text` of each of the event's join keys. An error says why it cannot start a run.
result<std::vector<std::string>> event_key(const model::signal_trigger& trigger,
                                           const std::string& signal,
                                           const model::signal_values& params);

struct join_page {
  std::vector<trigger_match> matches{};
  /// Not empty if the event may complete further keys: the `cursor` of the next call.
  std::string cursor{};
};

/// Stores the event and finds the keys that it completes. An event with only a part of the key can
/// complete many. @pre `event_key` accepts the event
result<join_page> join_event(const std::string& workflow_id, const trigger_state& trigger,
                             const continue_join& request, const surroundings& ctx, outcome& out);

struct incomplete_key {
  ordered_map<std::string> key{}; ///< by key param
  std::vector<std::string> missing{};
};

/// Up to `count` keys that have events for only some of the signals.
result<std::vector<incomplete_key>> incomplete_keys(const std::string& workflow_id,
                                                    const trigger_state& trigger,
                                                    const row_reader& reader, std::size_t count);

/// The `join` of the rows that list the events that have not started a run yet.
inline constexpr std::string_view unmatched_join = "?";

} // namespace tutti::engine
