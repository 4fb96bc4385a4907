#pragma once

#include "runtime/engine/run/state.hpp"

#include <variant>

namespace tutti::engine {

/// Judges a message and folds the consequences into `memory`.
result<outcome> decide(instance_memory& memory, const message& what, const surroundings& around);

} // namespace tutti::engine
