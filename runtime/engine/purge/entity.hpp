#pragma once

#include "runtime/engine/purge/state.hpp"

#include <variant>

namespace tutti::engine {

/// Judges a message and folds the consequences into `memory`. Each call looks at no more than
/// `deletion_rows_max` rows.
result<outcome> decide(purge_memory& memory, const message& what, const surroundings& around);

} // namespace tutti::engine
