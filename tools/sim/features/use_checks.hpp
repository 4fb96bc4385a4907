#pragma once

#include "runtime/engine/rows/row_reader.hpp"

#include <string>
#include <vector>

namespace tutti::sim {

/// The index of uses equals a scan of the default versions, and has no other keys.
void check_use_index(const engine::row_reader& shard, std::vector<std::string>& violations);

} // namespace tutti::sim
