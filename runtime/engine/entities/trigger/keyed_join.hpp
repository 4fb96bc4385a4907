#pragma once

#include "runtime/engine/entities/trigger/start.hpp"
#include "runtime/engine/entities/trigger/state.hpp"
#include "runtime/engine/messages/outcome.hpp"
#include "runtime/model/signals/input_mapping.hpp"

#include <string>
#include <string_view>
#include <vector>

/// The join of `start_on`. It keeps the newest event of each signal and partition, also after a
/// match, so events can arrive in any order and a new event for one of them starts the run again.
namespace tutti::engine {

/// Whether a key needs several events of this signal. @pre the trigger has keys
bool is_rollup(const trigger_state& trigger, const std::string& signal);

/// Whether a key of the trigger needs several events: of several signals, or of a rollup.
bool is_keyed_join(const trigger_state& trigger);

/// Whether an event can affect keys that it does not name. Such a trigger tries each key once after
/// it has read the history, and not for each event of it.
bool has_shared_events(const model::signal_trigger& trigger);

/// An error says why the event is none of the partitions that keys read. @pre the trigger has keys
status check_key_event(const trigger_state& trigger, const signal_came& event);

/// The events of one key.
struct key_match {
  std::vector<std::string> key{};
  trigger_match newest{}; ///< without the inputs whose windows are empty
  std::vector<signal_event_ref> events{};
  time_ms time = 0;                         ///< of the newest
  std::vector<signal_event_ref> replaced{}; ///< older events of the same partitions
  bool is_live = false;                     ///< it has an event that is newer than the trigger
  std::optional<run_date> date{};           ///< as in `run_signals`
};

struct join_page {
  std::vector<key_match> matches{};
  std::optional<continue_join> next{}; ///< if the event may complete further keys
  /// The key of an event from the history, if a newer one of its partition has been offered.
  std::optional<std::vector<std::string>> replaced_key{};
};

/// Stores the event and finds the keys that it completes. An event with only a part of the key can
/// complete many. @pre `check_key_event` accepts the event
result<join_page> join_event(const std::string& workflow_id, const trigger_state& trigger,
                             const continue_join& request, const surroundings& ctx, outcome& out);

struct incomplete_key {
  ordered_map<std::string> key{}; ///< by key param
  std::vector<std::string> missing{};
  ordered_map<std::string> progress{}; ///< of the windows among them: `23 of 24, lacks 07`
};

/// Up to `count` keys that have only some of their events, the newest first.
result<std::vector<incomplete_key>> incomplete_keys(const std::string& workflow_id,
                                                    const trigger_state& trigger,
                                                    const row_reader& reader, std::size_t count);

/// The `join` of the rows that list the events that have not started a run yet.
inline constexpr std::string_view unmatched_join = "?";

} // namespace tutti::engine
