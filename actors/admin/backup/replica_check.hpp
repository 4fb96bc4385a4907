#pragma once

#include "actors/admin/backup/replica_access.hpp"

#include <atomic>

namespace tutti::backup {

struct replica_findings {
  std::int64_t replicas = 0; ///< that were read completely
  std::vector<std::string> problems{};
};

/// Reads every replica of every shard, and compares the replicas of each shard with each other.
/// Rows that change between the snapshots of two replicas are read, but not compared.
result<replica_findings> check_replicas(actors::node& owner, replica_access& replicas,
                                        const std::atomic<bool>& stopping);

} // namespace tutti::backup
