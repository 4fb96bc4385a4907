#pragma once

#include "actors/shard/journal/node_groups.hpp"
#include "actors/shard/entity/duration_histogram.hpp"
#include "actors/shard/messages/shard_messages.hpp"
#include "storage/journal/node_store.hpp"

#include <caf/actor_system.hpp>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>

namespace tutti::actors {

struct log_counters {
  std::atomic<std::uint64_t> commits{0};  ///< batches
  std::atomic<std::uint64_t> bytes{0};    ///< of rows
  std::atomic<std::uint64_t> write_us{0}; ///< time spent in the store
  std::atomic<std::uint64_t> failures{0};
  duration_histogram sync_times; ///< of the writes to the store
};

/// Who waits for the disk.
enum class disk_mode : std::uint8_t {
  /// The log itself: the shortest way to a commit, if nobody else waits for signs of life.
  inside,
  /// An actor beside it, on a thread of its own, and another one for snapshots.
  beside,
};

/// The logs of the other nodes. Called on the writer's thread; anything sent may get lost.
class log_peers {
public:
  virtual ~log_peers() = default;

  virtual void send_mail(wire::raft_mail mail) = 0;
  virtual void send_rest(const wire::rest_word& what) = 0;
  /// Asks the leader of a shard for `wire::index_told`.
  virtual void ask_index(raft::node_no leader, storage::shard_id shard, const std::string& context)
    = 0;
  /// This node leads the shard in that term.
  virtual void announce_lead(storage::shard_id shard, storage::term_no term) = 0;
};

struct log_writer_deps {
  std::shared_ptr<storage::node_store> store;
  std::shared_ptr<log_counters> counters;
  /// Steady clock in microseconds, for the counters.
  std::function<std::uint64_t()> steady_us;
  /// Tells the node whether writes are possible; called on the writer's thread.
  std::function<void(const error* why)> on_health;
  group_settings groups{};
  disk_mode disk = disk_mode::inside;
  /// Of consensus; only groups of several members have ticks.
  std::chrono::milliseconds tick{100};
  /// A disk beside the log that finishes no write for so long, and for two election timeouts, is
  /// treated like a full one until it does: other nodes take the leads.
  std::chrono::milliseconds disk_patience{10'000};
  /// Null on a node alone. Outlives the writer.
  log_peers* peers = nullptr;
};

/// The log of a node: drives the replicas of all its shards. What they want on the disk at a time
/// is one synced write. Owns all writing to the store, so a real node detaches it.
///
/// Full disk: proposals are refused, their shards step down (memory that ran ahead dies), and lead
/// again once there is room. Any other failure of a write is final for this process: reads go on,
/// nothing is acknowledged any more.
wire::log_actor spawn_log_writer(caf::actor_system& system, log_writer_deps deps, bool own_thread);

} // namespace tutti::actors
