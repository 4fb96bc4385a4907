#pragma once

#include "runtime/engine/membership/state.hpp"

#include <variant>

namespace tutti::engine {

/// Judges a `cluster_order` and folds the consequences into `memory`; other messages change
/// nothing. Answers `cluster_changed`.
result<outcome> decide(cluster_memory& memory, const message& what, const surroundings& around);

} // namespace tutti::engine
