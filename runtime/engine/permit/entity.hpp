#pragma once

#include "runtime/engine/permit/state.hpp"

#include <variant>

namespace tutti::engine {

/// Judges a message and folds the consequences into `memory`. `rows` must show what this entity
/// wrote before, applied or not.
result<outcome> decide(permits_memory& memory, const message& what, const surroundings& around);

} // namespace tutti::engine
