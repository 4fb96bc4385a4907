#pragma once

#include "runtime/engine/trigger/state.hpp"

#include <variant>

namespace tutti::engine {

/// Judges a message and folds the consequences into `memory`.
result<outcome> decide(triggers_memory& memory, const message& what, const surroundings& around);

} // namespace tutti::engine
