#pragma once

#include "runtime/engine/template/state.hpp"

#include <variant>

namespace tutti::engine {

/// Judges a message and folds the consequences into `memory`. Time and author of a version are in
/// the message.
result<outcome> decide(template_memory& memory, const message& what, const surroundings& around);

} // namespace tutti::engine
