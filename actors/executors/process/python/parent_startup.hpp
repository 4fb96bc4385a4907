#pragma once

#include "actors/executors/process/process_runner.hpp"
#include "actors/executors/process/supervisor_process.hpp"

#include <optional>
#include <string>

namespace tutti::worker {

/// The state of the warm parent in a supervisor's event `ended`, if it has one.
std::optional<warm_state> warm_state_in(const boost::json::object& event);

/// A supervisor that starts a warm parent ahead of its jobs. Its run directory is not among those
/// of the attempts, so no step and no later server finds it.
struct parent_startup {
  /// `recipe` is the order of a `parent_recipe`.
  static result<parent_startup> start(const step_order& recipe, runner_options options);

  /// Whether the supervisor has finished. Sets `state` if the parent runs. Does not wait.
  bool poll();

  std::string directory{};
  supervisor_process process{};
  std::string received{};
  std::optional<warm_state> state{};
};

} // namespace tutti::worker
