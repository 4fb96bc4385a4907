#pragma once

#include "runtime/engine/messages/outcome.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

/// The signal triggers of a workflow that are in force (spec 06 §4). Owned by the entity
/// `triggers`, in the shard of the workflow. Signals tell it of each instance; it starts a run when
/// there is one of each signal of a trigger, by a request id that the instances make.
namespace tutti::engine {

/// How far a trigger is with one of its signals.
struct trigger_signal {
  std::string name;
  bool watched = false; ///< the signal tells of each instance behind `used`
  /// Instances up to this one take part in no match any more.
  std::int64_t used = 0;
  std::int64_t since = 0; ///< the newest instance when the trigger began to listen
  model::partition_scheme partitions{}; ///< as the signal declares them; only for `start_on`
  /// The trigger has yet to read the events before this one from the history; 0 = none.
  std::int64_t unread_before = 0;

  bool operator==(const trigger_signal&) const = default;

  template <class self = trigger_signal>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "name", &self::name), field(2, "watched", &self::watched),
                      field(3, "used", &self::used), field(4, "since", &self::since),
                      field(650, "partitions", &self::partitions),
                      field(651, "unread_before", &self::unread_before));
  }
};

/// The row of a trigger.
struct trigger_state {
  std::string uuid;
  model::signal_trigger definition;
  std::vector<trigger_signal> signals; ///< in the order of the definition
  std::int64_t matches = 0;            ///< how often all signals were there
  std::int64_t skipped = 0;            ///< of these, how often no run was started
  std::string why_skipped;             ///< the last time
  std::int64_t last_time = 0;          ///< of the last match
  /// When the timer fires that forgets old candidates; 0 = there is none.
  std::int64_t forget_due = 0;
  /// Candidates that were stored without a time count as of this one; 0 = none was met.
  std::int64_t undated_time = 0;
  std::int64_t dropped = 0;    ///< events that it received and will never use
  std::int64_t duplicates = 0; ///< announcements by steps that it did not receive, as repeats
  std::string why_dropped;     ///< about the latest of either kind
  time_ms last_drop_time = 0;

  template <class self = trigger_state>
  static constexpr auto fields() {
    using model::field;
    return field_list(
      field(1, "uuid", &self::uuid), field(2, "definition", &self::definition),
      field(3, "signals", &self::signals), field(4, "matches", &self::matches),
      field(5, "skipped", &self::skipped), field(6, "why_skipped", &self::why_skipped),
      field(7, "last_time", &self::last_time), field(8, "forget_due", &self::forget_due),
      field(9, "undated_time", &self::undated_time), field(135, "dropped", &self::dropped),
      field(136, "duplicates", &self::duplicates), field(137, "why_dropped", &self::why_dropped),
      field(138, "last_drop_time", &self::last_drop_time));
  }
};

/// The row of an instance that waits for those of the other signals of its trigger.
struct trigger_candidate {
  std::string join; ///< its values of the join keys; see `join_text`
  model::signal_values params;
  std::int64_t time = 0; ///< when it came; 0 in rows of older releases
  /// In a keyed join: it has not started a run yet, and has a row under `unmatched_join`.
  bool unmatched = false;
  std::optional<entity_id> producer{}; ///< in a keyed join: `stored_signal::producer`
  /// In a keyed join: older events of its partition that have started no run; sorted.
  std::vector<std::int64_t> replaced{};
  bool is_withdrawal = false; ///< in a keyed join; its row in the index is then not empty
  std::optional<run_date> date{}; ///< `stored_signal::date`

  template <class self = trigger_candidate>
  static constexpr auto fields() {
    return field_list(model::field(1, "join", &self::join),
                      model::field(2, "params", &self::params),
                      model::field(3, "time", &self::time),
                      model::field(330, "unmatched", &self::unmatched),
                      model::field(650, "producer", &self::producer),
                      model::field(660, "replaced", &self::replaced),
                      model::field(975, "is_withdrawal", &self::is_withdrawal), model::field(1810, "date", &self::date));
  }
};

struct triggers_memory {
  entity_id id;
  std::map<std::string, trigger_state> triggers; ///< by uuid
  std::vector<std::uint64_t> waiters; ///< clients that wait until all signals are watched
};

result<triggers_memory> load_triggers(const entity_id& id, const row_reader& rows);

} // namespace tutti::engine
