#pragma once

#include "runtime/engine/messages/address.hpp"
#include "storage/journal/node_store.hpp"

#include <chrono>
#include <string>
#include <vector>

namespace tutti::actors {

struct workflow_size {
  std::string workflow_id;
  std::uint64_t bytes = 0;
};

/// Estimates which workflows take the most of this node's store, with their loops, largest first.
/// The cost does not depend on the number of workflows or runs: the largest range of keys is halved
/// until it has one owner, for a fixed number of steps and at most until `deadline`.
std::vector<workflow_size> largest_workflows(const storage::node_store& store,
                                             engine::shard_no shards, std::size_t count,
                                             std::chrono::steady_clock::time_point deadline);

} // namespace tutti::actors
