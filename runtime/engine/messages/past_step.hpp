#pragma once

#include "runtime/engine/messages/address.hpp"
#include "runtime/engine/messages/traits.hpp"
#include "runtime/model/fields.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

/// The messages of `depends_on_past`, under which a step runs only after the same step of the
/// previous date has completed. The step knows neither that instance nor its shard, so it sends the
/// request to its workflow, which responds from the records of keys or forwards it. Stored: append
/// members only.
namespace tutti::engine {

/// A step asks its workflow whether an earlier instance has completed the same step. The workflow
/// forwards the request to the latest run of that instance if it cannot tell.
struct check_past_step {
  static constexpr message_traits traits{.name = "check_past_step", .protocol = 4};

  entity_id step{};
  std::string step_uuid{};
  /// The instance to check, if the records of keys do not decide which one that is.
  std::int64_t instance_id = 0;
  bool waits = false;                                   ///< always set; only protocol 7 reads it
  std::optional<std::vector<std::string>> past_steps{}; ///< of the step. Protocol 6

  bool operator==(const check_past_step&) const = default;

  template <class Self = check_past_step>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "step", &Self::step), field(2, "step_uuid", &Self::step_uuid),
                      field(3, "instance_id", &Self::instance_id),
                      field(1310, "waits", &Self::waits),
                      field(1311, "past_steps", &Self::past_steps));
  }
};

/// The response. With neither `complete` nor `failure`, the instance may still complete the step.
struct past_step_checked {
  static constexpr message_traits traits{.name = "past_step_checked", .protocol = 4};

  std::string step_uuid{};
  bool complete = false;
  std::string failure{};        ///< continues the sentence "instance N ..."
  std::int64_t instance_id = 0; ///< that N; 0 = `failure` names a key, if the run has one
  bool is_watched = false;      ///< the workflow responds again when that instance changes

  template <class Self = past_step_checked>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "step_uuid", &Self::step_uuid),
                      field(2, "complete", &Self::complete), field(3, "failure", &Self::failure),
                      field(650, "instance_id", &Self::instance_id),
                      field(651, "is_watched", &Self::is_watched));
  }
};

/// Asks whether it is a step's turn to call a subworkflow that has `depends_on_past`, so that the
/// calls arrive in the order of their dates. The message travels through the steps and workflows
/// above the caller, and then through the top-level runs of earlier dates. The response is
/// `past_step_checked`.
struct check_call_turn {
  static constexpr message_traits traits{.name = "check_call_turn", .protocol = 6};

  entity_id caller{};
  std::string step_uuid{};
  entity_id top_step{};           ///< the caller, or the step of the top-level run above it
  std::vector<entity_id> route{}; ///< its further receivers, the next one last
  bool is_past_top = false;       ///< the route now has the earlier runs
  /// Not 0: only this instance is checked, which has held the caller up before.
  std::int64_t awaited_instance = 0;
  std::string obstacle{}; ///< why a wait could be a deadlock

  template <class Self = check_call_turn>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "caller", &Self::caller), field(2, "step_uuid", &Self::step_uuid),
                      field(3, "top_step", &Self::top_step), field(4, "route", &Self::route),
                      field(5, "is_past_top", &Self::is_past_top),
                      field(6, "awaited_instance", &Self::awaited_instance),
                      field(7, "obstacle", &Self::obstacle));
  }
};

} // namespace tutti::engine
