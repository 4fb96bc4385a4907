#pragma once

#include "runtime/engine/rows/row_reader.hpp"

#include <string>
#include <vector>

namespace tutti::sim {

/// At any moment, the search index of a shard has the rows of its retained runs, and no others.
void check_search_index(const engine::row_reader& shard, std::vector<std::string>& violations);

} // namespace tutti::sim
