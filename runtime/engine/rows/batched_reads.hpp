#pragma once

#include "runtime/engine/messages/address.hpp"
#include "runtime/engine/rows/row_reader.hpp"

#include <cstddef>
#include <functional>
#include <vector>

namespace tutti::engine {

using row_source = std::function<const row_reader&(shard_no)>;

/// Reads many shards, and may be run several times. Only its last run counts: in the others, rows
/// may look absent and reads may fail.
using repeatable_view = std::function<void(const row_source&)>;

/// Runs a view that makes about `page_size` elements. Returns the shards that could not be reached,
/// which the view has seen as empty.
using batched_reads = std::function<result<std::vector<shard_no>>(std::size_t page_size,
                                                                  const repeatable_view& view)>;

} // namespace tutti::engine
