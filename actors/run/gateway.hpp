#pragma once

#include "actors/wire/shard_messages.hpp"

#include <caf/actor_system.hpp>

#include <cstdint>
#include <functional>

namespace tutti::actors {

struct gateway_deps {
  /// Another one at each start of the node; the lower 24 bits count. An answer that is on its way
  /// to a client of an earlier process finds nobody.
  std::uint64_t life = 0;
  engine::shard_no shards = 0;
  std::function<wire::shard_keeper_actor(engine::shard_no)> peer;
  /// Names this node in the numbers of its clients: they travel with letters to other shards, and
  /// whoever leads those answers.
  cluster::node_no node = 0;
  /// Takes an answer to the node whose client it is for.
  std::function<void(cluster::node_no, const wire::reply&)> answer_abroad{};
  /// The node that leads a shard, if it is another one; 0 = this one, or nobody is known. Absent on
  /// a node alone.
  std::function<cluster::node_no(engine::shard_no)> elsewhere{};
  /// Sends a question to another node, whose answer comes back as `wire::reply`; false: it cannot
  /// be reached.
  std::function<bool(cluster::node_no, std::uint64_t number, const engine::entity_id&,
                     const engine::message_ptr&, std::int64_t patience_ms)>
    carry{};
  /// What all nodes of the cluster speak. Absent on a node alone.
  std::function<std::uint64_t()> protocol{};
  /// The members of the cluster were told to somebody by this node.
  std::function<void(const engine::cluster_changed&)> on_members{};
  /// For so long a question that found no leader is asked again; a shard gets a new one meanwhile,
  /// unless this node is cut off. Less than clients wait: they may ask another node then.
  std::int64_t leader_patience_ms = 5'000;
  /// Questions that wait at a time; more are refused.
  std::size_t waiting_max = 10'000;
  /// The same for waits for the end of a run, which last long and so are counted apart.
  std::size_t end_waits_max = 10'000;
  /// After this pause a question is answered `timeout`; what it asked may still happen.
  std::int64_t patience_ms = 30'000;
};

/// Spawns the gateway: the router between whoever asks (HTTP sessions, tests, tools) and the
/// keepers. It keeps only who waits for what.
wire::gateway_actor spawn_gateway(caf::actor_system& system, gateway_deps deps);

} // namespace tutti::actors
