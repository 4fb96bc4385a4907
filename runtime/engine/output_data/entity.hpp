#pragma once

#include "runtime/engine/output_data/state.hpp"

#include <variant>

namespace tutti::engine {

/// Judges a message and folds the consequences into `memory`.
result<outcome> decide(output_data_memory& memory, const message& what, const surroundings& around);

} // namespace tutti::engine
