#pragma once

#include "actors/admin/backup/backup_writer.hpp"
#include "actors/admin/backup/replica_access.hpp"

#include <atomic>

namespace tutti::backup {

/// The shards as one node reaches them: its own replica where it has one, otherwise the leader's.
/// It waits for elections. One thread at a time, except for `read_blob`.
class node_source final : public backup_source {
public:
  node_source(actors::node& owner, replica_access& replicas, const std::atomic<bool>& stopping);

  time_ms now() override;
  result<std::unique_ptr<storage::shard_snapshot>> snapshot(shard_no shard) override;
  result<change_page> changes(const std::vector<change_cursor>& cursors, bool is_current) override;
  result<std::string> read_blob(const model::blob_ref& blob, std::int64_t offset,
                                std::int64_t length) override;

  /// The ID that manifests carry. It is created on first use, and is itself part of the backup.
  result<std::string> source_id();

private:
  result<std::uint64_t> locate(shard_no shard, bool is_current);
  result<change_page> read_changes(const std::vector<change_cursor>& cursors, bool is_current);

  template <class Operation>
  auto with_retries(Operation operation) -> decltype(operation());

  actors::node& node_;
  replica_access& replicas_;
  const std::atomic<bool>& stopping_;
  std::vector<bool> is_local_; ///< by shard, as of its last read barrier
};

} // namespace tutti::backup
