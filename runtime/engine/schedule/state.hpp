#pragma once

#include "runtime/engine/messages/address.hpp"
#include "runtime/model/definition.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

/// The time triggers of a workflow while they are in force (spec 07 §6, §7): which runs are due,
/// and when to look again. Pure arithmetic; the workflow keeps the state and starts the runs.
namespace tutti::engine {

/// How far one trigger is. Epoch ms.
struct trigger_progress {
  std::int64_t last = 0; ///< the last run that was started, else when it was subscribed
  std::int64_t next = 0; ///< the first run behind it; 0 = there is none

  bool operator==(const trigger_progress&) const = default;

  template <class self = trigger_progress>
  static constexpr auto fields() {
    return field_list(model::field(1, "last", &self::last), model::field(2, "next", &self::next));
  }
};

/// The row beside that of a workflow, there as long as its active version has time triggers that
/// are not disabled.
struct schedule_state {
  /// Of the whole list. Another list is another schedule, which knows nothing of this one's runs.
  std::string trigger_uuid;
  std::int64_t subscribed = 0;            ///< epoch ms; where intervals without a start begin
  std::vector<trigger_progress> triggers; ///< in the order of the definition
  std::int64_t due = 0;                   ///< when the timer fires; 0 = there is none
  /// Why runs that are due have not begun; empty = nothing keeps them.
  std::string held_up;

  bool operator==(const schedule_state&) const = default;

  template <class self = schedule_state>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "trigger_uuid", &self::trigger_uuid),
                      field(2, "subscribed", &self::subscribed),
                      field(3, "triggers", &self::triggers), field(4, "due", &self::due),
                      field(5, "held_up", &self::held_up));
  }
};

/// Runs that one look starts at most: the batch of the original.
inline constexpr std::size_t runs_per_look = 10;
/// After this long, runs that could not be started are tried again.
inline constexpr std::int64_t hold_up_ms = 120'000;

/// The id that all time triggers of a version share; empty if it has none.
std::string time_trigger_uuid(const model::workflow& definition);

/// Triggers that begin now: no earlier run counts.
schedule_state subscribe(const model::workflow& definition, time_ms now);

struct due_run {
  std::size_t trigger = 0; ///< its place in the definition
  std::int64_t time = 0;   ///< when it should begin, jitter included
  std::int64_t following = 0;

  bool operator==(const due_run&) const = default;
};

/// The runs that are due and have not been started, the earliest first, at most `runs_per_look`.
/// Next runs in `state` follow the rules of time zones, which may have changed.
/// @pre `state` was subscribed for the same list of triggers
std::vector<due_run> due_runs(schedule_state& state, const model::workflow& definition,
                              time_ms now);

/// The run was started, now or before.
void settle(schedule_state& state, const due_run& run);

/// The earliest next run of all triggers; 0 = there is none.
std::int64_t next_run(const schedule_state& state);

} // namespace tutti::engine
