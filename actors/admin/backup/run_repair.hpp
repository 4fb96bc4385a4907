#pragma once

#include "actors/admin/backup/rows.hpp"
#include "storage/journal/node_store.hpp"

#include <map>

namespace tutti::backup {

enum class run_finding : std::uint8_t {
  /// It continues, and may repeat its latest steps.
  in_progress,
  /// The run is gone. If its workflow knows it, it is recorded as failed.
  lost,
  /// The run exists, but its workflow has lost the start. It is stopped.
  unlisted,
};

struct affected_run {
  std::string workflow_id{};
  std::int64_t instance_id = 0;
  std::int64_t run_id = 0;
  run_finding finding = run_finding::in_progress;
};

/// Reconciles workflows with their runs after shards were taken from different points in time.
class run_repair {
public:
  run_repair(engine::shard_no shards, engine::time_ms now) : shards_(shards), now_(now) {}

  /// Takes every row that is written to the store.
  void observe(const storage::row_op& row);

  /// When a step last changed its status; 0 if none has. The times of files say nothing, because a
  /// survivor keeps writing without a majority, and its directory may have been copied.
  engine::time_ms last_activity() const { return last_activity_; }

  /// Changes the store so that no workflow waits for a run forever or reuses an instance number.
  result<std::vector<affected_run>> repair(storage::node_store& store,
                                           const std::vector<message_counters>& counters) const;

private:
  engine::shard_no shards_;
  engine::time_ms now_;
  engine::time_ms last_activity_ = 0;
  std::map<std::string, std::int64_t> highest_instances_; ///< by workflow, as the runs say
};

} // namespace tutti::backup
