#pragma once

#include "runtime/engine/messages/outcome.hpp"
#include "runtime/engine/state/step.hpp"

/// Reports to the index of uses the names that no push has seen. A step that has none sends
/// nothing.
namespace tutti::engine {

/// After the dependencies are evaluated: their signals, and the template of a dynamic call.
void report_initial_uses(const step_memory& mem, outcome& out);

/// @pre the attempt has its outputs
void report_announced_names(const step_memory& mem, outcome& out);

/// @pre the attempt has its child
void report_called_workflow(const step_memory& mem, outcome& out);

} // namespace tutti::engine
