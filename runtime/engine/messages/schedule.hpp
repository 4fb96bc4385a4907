#pragma once

#include "runtime/engine/messages/address.hpp"
#include "runtime/engine/messages/traits.hpp"
#include "runtime/model/time_trigger.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

/// The messages between a workflow and its schedule entity. The workflow sets the triggers. When
/// times are due, the schedule sends `start_scheduled`, and advances only past the times that
/// `scheduled_started` confirms. A full queue or a failover therefore delays a scheduled run, but
/// does not lose it. Stored: append members only.
namespace tutti::engine {

/// How far one time trigger has got. Times are milliseconds since 1970.
struct trigger_progress {
  std::int64_t last = 0; ///< the time of its last run, or else when it was activated
  std::int64_t next = 0; ///< its first time after `last`; 0 = there is none

  bool operator==(const trigger_progress&) const = default;

  template <class Self = trigger_progress>
  static constexpr auto fields() {
    return field_list(model::field(1, "last", &Self::last), model::field(2, "next", &Self::next));
  }
};

/// The stored schedule of a workflow. It exists while the active version has time triggers that are
/// not disabled.
struct schedule_state {
  /// Identifies the whole list of triggers. A changed list is a new schedule, with its own
  /// progress.
  std::string trigger_uuid;
  std::int64_t subscribed = 0;            ///< epoch ms; where intervals without a start begin
  std::vector<trigger_progress> triggers; ///< in the order of the definition
  std::int64_t due = 0;                   ///< when the timer fires; 0 = there is none
  /// Why runs that are due have not started; empty if nothing holds them back.
  std::string held_up;
  /// Empty while the workflow owns the row, as it does before protocol 3.
  std::vector<model::time_trigger> definitions;

  bool operator==(const schedule_state&) const = default;

  template <class Self = schedule_state>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "trigger_uuid", &Self::trigger_uuid),
                      field(2, "subscribed", &Self::subscribed),
                      field(3, "triggers", &Self::triggers), field(4, "due", &Self::due),
                      field(5, "held_up", &Self::held_up),
                      field(6, "definitions", &Self::definitions));
  }
};

/// Sets the time triggers, or removes them. A schedule with the same triggers keeps its progress.
struct set_schedule {
  static constexpr message_traits traits{.name = "set_schedule", .protocol = 3};

  std::optional<schedule_state> next;

  bool operator==(const set_schedule&) const = default;

  template <class Self = set_schedule>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "next", &Self::next));
  }
};

/// One time at which one trigger fires.
struct due_run {
  std::int64_t trigger = 0; ///< its index in the definition
  time_ms time = 0;         ///< jitter included
  time_ms following = 0;    ///< the trigger's next time; 0 = none
  std::string request_id;
  std::optional<std::string> timezone;
  time_ms delay_ms = 0; ///< the jitter

  /// The RUN_TS of its run.
  time_ms scheduled_time() const { return time - delay_ms; }

  bool operator==(const due_run&) const = default;

  template <class Self = due_run>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "trigger", &Self::trigger), field(2, "time", &Self::time),
                      field(3, "following", &Self::following),
                      field(4, "request_id", &Self::request_id),
                      field(5, "timezone", &Self::timezone),
                      field(1810, "delay_ms", &Self::delay_ms));
  }
};

/// A schedule asks its workflow for runs, the earliest first. Request ids make it safe to repeat.
struct start_scheduled {
  static constexpr message_traits traits{.name = "start_scheduled", .protocol = 3};

  std::string trigger_uuid;
  time_ms due = 0; ///< the timer that fired
  std::vector<due_run> runs;
  std::vector<std::string> next_requests; ///< runs that are due too and come with the next message
  std::string skipped{}; ///< for the timeline: the times that `catchup` has left out

  bool operator==(const start_scheduled&) const = default;

  template <class Self = start_scheduled>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "trigger_uuid", &Self::trigger_uuid), field(2, "due", &Self::due),
                      field(3, "runs", &Self::runs),
                      field(4, "next_requests", &Self::next_requests),
                      field(370, "skipped", &Self::skipped));
  }
};

/// The response to `start_scheduled`.
struct scheduled_started {
  static constexpr message_traits traits{.name = "scheduled_started", .protocol = 3};

  std::string trigger_uuid;
  time_ms due = 0;
  std::vector<due_run> runs; ///< those that exist now
  std::string held_up;       ///< why the others do not
  time_ms passed_time = 0;   ///< no time up to here needs a run. Protocol 6

  bool operator==(const scheduled_started&) const = default;

  template <class Self = scheduled_started>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "trigger_uuid", &Self::trigger_uuid), field(2, "due", &Self::due),
                      field(3, "runs", &Self::runs), field(4, "held_up", &Self::held_up),
                      field(1290, "passed_time", &Self::passed_time));
  }
};

} // namespace tutti::engine
