#pragma once

#include "runtime/cluster/placement.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

/// Zones and replica groups. A replica group is a set of nodes that hold the same shards, so that
/// failures in different groups never add up. Nodes that are leaving are ignored throughout.
namespace tutti::cluster {

/// Shards are placed in the order of this number, shard 0 first. The parts of a loop are in
/// consecutive shards, so no node or group may get a range of shards. Any section of this order is
/// spread evenly over all shards, because the factor is 2^16 divided by the golden ratio.
constexpr shard_no placement_order(shard_no shard) {
  return static_cast<shard_no>(shard * 40'503U);
}

/// The most replicas of one shard that a zone must hold: 1 if there are enough zones. A node
/// without a zone counts as a zone of its own.
std::size_t zone_limit(const std::vector<node_view>& nodes, std::size_t replicas);

/// The group of each node. Every group can hold `replicas` replicas within the zone limit, there
/// are as many groups as possible, and a node changes its group only to complete another one or
/// because its own is dissolved.
std::map<node_no, std::uint64_t> assign_groups(const std::vector<node_view>& nodes,
                                               std::size_t replicas);

/// The group that should hold each shard; empty if there is only one group. The result does not
/// change while replicas move toward it.
std::map<shard_no, std::uint64_t> assign_shards(const std::vector<node_view>& nodes,
                                                const std::vector<const shard_view*>& shards,
                                                std::size_t replicas);

} // namespace tutti::cluster
