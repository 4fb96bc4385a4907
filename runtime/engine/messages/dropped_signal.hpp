#pragma once

#include "runtime/engine/messages/traits.hpp"
#include "runtime/model/signal.hpp"

#include <cstdint>
#include <string>

/// Reports of signal events that started nothing. Stored: append members only.
namespace tutti::engine {

/// A signal tells a trigger that a step announced an event which existed already.
struct signal_duplicated {
  static constexpr message_traits traits{.name = "signal_duplicated", .protocol = 4};

  std::string trigger_uuid{};
  std::string name{};
  model::signal_values params{};

  template <class Self = signal_duplicated>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "trigger_uuid", &Self::trigger_uuid), field(2, "name", &Self::name),
                      field(3, "params", &Self::params));
  }
};

/// A trigger or a step tells its workflow, which records it for the timeline and for attention.
struct signals_dropped {
  static constexpr message_traits traits{.name = "signals_dropped", .protocol = 4};

  std::string message{};
  std::int64_t count = 1;
  /// The run and step that announced the events; 0 and empty for a trigger.
  std::int64_t instance_id = 0;
  std::int64_t run_id = 0;
  std::string step_id{};
  /// The trigger that keeps the same report in `why_dropped`, if any.
  std::string trigger_uuid{};

  bool operator==(const signals_dropped&) const = default;

  template <class Self = signals_dropped>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "message", &Self::message), field(2, "count", &Self::count),
                      field(3, "instance_id", &Self::instance_id),
                      field(4, "run_id", &Self::run_id), field(5, "step_id", &Self::step_id),
                      field(450, "trigger_uuid", &Self::trigger_uuid));
  }
};

} // namespace tutti::engine
