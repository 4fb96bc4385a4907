#pragma once

#include "runtime/engine/messages/address.hpp"
#include "runtime/engine/messages/traits.hpp"
#include "runtime/model/definition.hpp"

#include <string>

namespace tutti::engine {

/// To a run: starts the hooks for an event that does not end it. A hook starts once in a run.
/// Stored: append only.
struct start_event_hooks {
  static constexpr message_traits traits{.name = "start_event_hooks", .protocol = 4};

  model::run_result event = model::run_result::late;
  std::string step_id{}; ///< that asks for the approval, or holds the run up; may be empty
  std::string detail{};  ///< the prompt, or the cause of the delay
  std::string message{}; ///< the whole notification

  bool operator==(const start_event_hooks&) const = default;

  template <class Self = start_event_hooks>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "event", &Self::event), field(2, "step_id", &Self::step_id),
                      field(3, "detail", &Self::detail), field(4, "message", &Self::message));
  }
};

} // namespace tutti::engine
