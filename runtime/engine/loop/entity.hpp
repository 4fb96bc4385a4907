#pragma once

#include "runtime/engine/loop/state.hpp"

#include <variant>

namespace tutti::engine {

result<outcome> decide(loop_part_memory& memory, const message& what, const surroundings& around);

} // namespace tutti::engine
