#pragma once

#include "runtime/engine/messages/precondition.hpp"
#include "runtime/engine/messages/run_spec.hpp"
#include "runtime/engine/messages/traits.hpp"
#include "runtime/model/restart.hpp"

#include <cstdint>
#include <string>

/// Actions on single steps of a run that goes on (spec 04d §4, 04c §3.6). Part of `message`
/// (message.hpp), whose rules hold here.
namespace tutti::engine {

/// A client's STOP, KILL or SKIP of a step: to the latest run of the instance, which passes it on
/// to the step. RESTART starts the retry for which the step is waiting.
struct act_on_step {
  static constexpr message_traits traits{.name = "act_on_step", .protocol = 2};

  model::step_instance_action action = model::step_instance_action::stop;
  std::string step_id;
  std::string caller;
  /// The answer comes when the step has ended, else when the order is on disk.
  bool waits = true;
  /// From the run to the step: who waits for the answer, a number of the gateway.
  std::uint64_t client = 0;
  std::optional<precondition> expected{};

  template <class self = act_on_step>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "action", &self::action), field(2, "step_id", &self::step_id),
                      field(3, "caller", &self::caller), field(4, "waits", &self::waits),
                      field(5, "client", &self::client), field(500, "expected", &self::expected));
  }
};

/// A run to its foreach step: an iteration that has ended begins again while the others go on. The
/// last two nodes of the path are the step and the iteration.
struct restart_iteration {
  static constexpr message_traits traits{.name = "restart_iteration", .protocol = 2};

  model::restart_config restart;
  model::param_map run_params;
  std::string caller;
  std::uint64_t client = 0; ///< who waits for the answer
  std::optional<precondition> expected{};

  template <class self = restart_iteration>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "restart", &self::restart),
                      field(2, "run_params", &self::run_params), field(3, "caller", &self::caller),
                      field(4, "client", &self::client), field(500, "expected", &self::expected));
  }
};

/// A foreach step to the part of its loop that counts the iteration.
struct run_iteration_again {
  static constexpr message_traits traits{.name = "run_iteration_again", .protocol = 2};

  std::int64_t iteration = 0;
  /// As the iteration alone knows the loop: its run, and the restart that was asked for.
  loop_spec spec;
  model::value_map items{}; ///< its `run_spec::loop_items`. Protocol 6

  template <class self = run_iteration_again>
  static constexpr auto fields() {
    return field_list(model::field(1, "iteration", &self::iteration),
                      model::field(2, "spec", &self::spec),
                      model::field(1075, "items", &self::items));
  }
};

} // namespace tutti::engine
