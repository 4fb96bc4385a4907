#pragma once

#include "runtime/engine/rows/batched_reads.hpp"

namespace tutti::actors {

class cluster_rows;

/// The `engine::batched_reads` of a node in a cluster. It runs the view with the rows fetched so
/// far, collects the reads that those cannot answer, fetches them together, and repeats. The number
/// of round trips is thus the depth of the view's dependencies, not the number of its reads.
result<std::vector<engine::shard_no>> run_batched(cluster_rows& rows, std::size_t page_size,
                                                  const engine::repeatable_view& view);

} // namespace tutti::actors
