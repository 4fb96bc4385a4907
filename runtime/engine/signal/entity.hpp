#pragma once

#include "runtime/engine/signal/state.hpp"

#include <variant>

namespace tutti::engine {

/// Judges a message and folds the consequences into `memory`.
result<outcome> decide(signal_memory& memory, const message& what, const surroundings& around);

} // namespace tutti::engine
