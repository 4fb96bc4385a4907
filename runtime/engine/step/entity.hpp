#pragma once

#include "runtime/engine/step/state.hpp"

#include <variant>

namespace tutti::engine {

/// Judges a message and folds the consequences into `memory` (see workflow_core.hpp for why).
result<outcome> decide(step_memory& memory, const message& what, const surroundings& around);

} // namespace tutti::engine
