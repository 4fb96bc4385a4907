#pragma once

#include "runtime/engine/messages/retention.hpp"
#include "storage/journal/node_store.hpp"

#include <string>
#include <vector>

namespace tutti::sim {

/// Whether every shard has begun to apply the policy.
bool retention_is_applied(const storage::read_view& view, engine::shard_no shards,
                          const engine::retention_policy& policy);

/// Laws for the time when all runs have expired: only failures that block a queue are left, nothing
/// is left of the others, and each census has counted right. Appends a sentence per violation.
void check_expired(const storage::read_view& view, engine::shard_no shards,
                   std::vector<std::string>& out);

} // namespace tutti::sim
