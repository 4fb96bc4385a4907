#pragma once

#include "actors/admin/backup/change_buffer.hpp"
#include "actors/node/threads/call_pool.hpp"

#include <future>

namespace tutti::actors {

class node;

} // namespace tutti::actors

namespace tutti::backup {

struct replica_frame;

/// Reads the replicas of any member, and serves those of this node to the others. Thread-safe; the
/// calls block.
class replica_access {
public:
  /// `describe` returns the state of continuous backup on this node, and must not wait.
  replica_access(actors::node& owner, std::shared_ptr<change_buffer> buffer,
                 std::function<std::string()> describe);
  replica_access(const replica_access&) = delete;
  replica_access& operator=(const replica_access&) = delete;
  ~replica_access();

  /// Has everything that was committed before the call.
  result<std::unique_ptr<storage::shard_snapshot>> snapshot(std::uint64_t node, shard_no shard);

  /// See `backup_source::changes`. Without cursors, it only makes the node record its changes.
  result<change_page> changes(std::uint64_t node, std::vector<change_cursor> cursors,
                              bool is_current);

  /// What `describe` returns on that node.
  result<std::string> describe(std::uint64_t node);

  /// This node and the members that it reaches, in ascending order.
  std::vector<std::uint64_t> reachable_nodes() const;

  /// Releases the snapshots of members that have stopped reading them.
  void close_abandoned_snapshots();

  /// Makes all current and later requests to other members fail.
  void stop();

private:
  class remote_snapshot;

  struct served_snapshot {
    std::unique_ptr<storage::shard_snapshot> rows{};
    std::chrono::steady_clock::time_point last_use{};
  };

  status catch_up(shard_no shard) const;
  result<replica_frame> call(std::uint64_t node, replica_frame request);
  void on_frame(std::uint64_t peer, bool is_request, std::string_view payload);
  void respond(std::uint64_t peer, const replica_frame& request);
  status serve(const replica_frame& request, replica_frame& response);
  status open_snapshot(shard_no shard, replica_frame& response);
  status read_snapshot_chunk(std::uint64_t handle, replica_frame& response);

  actors::node& node_;
  std::shared_ptr<change_buffer> buffer_;
  std::function<std::string()> describe_;
  std::mutex lock_;
  bool stopping_ = false;
  std::uint64_t last_number_;
  std::map<std::uint64_t, std::promise<std::string>> calls_;
  std::map<std::uint64_t, served_snapshot> snapshots_;
  std::size_t queued_requests_ = 0;
  std::optional<actors::call_pool> pool_; ///< starts with the first request
};

} // namespace tutti::backup
