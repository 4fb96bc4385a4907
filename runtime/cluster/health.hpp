#pragma once

#include "runtime/cluster/placement.hpp"

#include <cstddef>
#include <map>
#include <string>
#include <vector>

/// How safe the data of a cluster is, in numbers and in sentences for its operator.
namespace tutti::cluster {

struct health {
  std::size_t replicas_wanted = 0;
  /// Of the shard with the fewest: copies that answer, have the log and take more. 0: no shard has
  /// a leader that could tell.
  std::size_t copies_min = 0;
  std::vector<shard_no> incomplete; ///< have fewer such copies than they should
  std::vector<std::string> warnings;
};

/// `shards` are those that have a leader.
health assess_health(const std::vector<node_view>& nodes, const std::vector<shard_view>& shards,
                     const placement_rules& rules);

/// Shards without a leader that wait for the same nodes.
struct outage {
  std::vector<shard_no> shards;
  std::vector<node_no> nodes; ///< unreachable, and with a replica of these shards
  /// How many of `nodes` must return. 0: no reachable node has a replica, so the replicas are not
  /// known and `nodes` are all unreachable ones.
  std::size_t needed = 0;
};

/// `voters` has each shard without a leader, with its voters if they are known. A shard whose
/// majority is reachable is in an election, and is left out.
std::vector<outage> find_outages(const std::vector<node_view>& nodes,
                                 const std::map<shard_no, std::vector<node_no>>& voters);

/// Which nodes to bring back, as a sentence.
std::string outage_warning(const outage& what);

/// What it means that the nodes which are leaving go; empty if enough stay for all copies.
std::string removal_warning(const std::vector<node_view>& nodes, const placement_rules& rules);

} // namespace tutti::cluster
