#pragma once

#include "runtime/engine/messages/outcome.hpp"

/// Where a listener sends its requests: to the signal, or through the workflow whose runs the
/// signal stands for (`follow_run_ends`).
namespace tutti::engine {

envelope route_to_signal(const std::string& name, watch_signal request);
envelope route_to_signal(const std::string& name, unwatch_signal request);

/// The workflow that announces the signal for its runs. Nothing for any other signal.
std::optional<entity_id> announcing_workflow(const std::string& name);

} // namespace tutti::engine
