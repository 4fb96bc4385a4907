#pragma once

#include "runtime/engine/messages/address.hpp"
#include "runtime/engine/messages/schedule.hpp"
#include "runtime/engine/rows/row_reader.hpp"
#include "runtime/model/definition.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

/// The time triggers of a workflow while they are in force: which runs are due, and when to look
/// again.
namespace tutti::engine {

struct schedule_memory {
  std::string workflow_id;
  std::optional<schedule_state> state; ///< none: no trigger is in force
};

result<schedule_memory> load_schedule(const entity_id& id, const row_reader& reader);

/// Runs that one look starts at most: as many as in Maestro.
inline constexpr std::size_t runs_per_look = 10;
/// After this long, runs that could not be started are tried again.
inline constexpr std::int64_t hold_up_ms = 120'000;

/// The id that all time triggers of a version share; empty if it has none.
std::string time_trigger_uuid(const model::workflow& definition);

/// Triggers that begin now: no earlier run counts.
schedule_state subscribe(const model::workflow& definition, time_ms now);

/// The request for the runs that are due, at most `runs_per_look`. It corrects the next runs in
/// `state` if the rules of a time zone have changed.
/// @pre `state` was subscribed for `triggers`
start_scheduled plan_starts(schedule_state& state, const std::string& workflow_id,
                            const std::vector<model::time_trigger>& triggers, time_ms now);

/// Moves past the runs that were started, and sets the time of the next timer.
void advance_schedule(schedule_state& state, const scheduled_started& response, time_ms now);

/// The earliest next run of all triggers; 0 = there is none.
std::int64_t next_run(const schedule_state& state);

} // namespace tutti::engine
