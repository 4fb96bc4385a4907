#pragma once

#include "tools/sim/life.hpp"

namespace tutti::sim {

/// The durable changes of a simulated node, in the order of their commits.
using commit_history = std::vector<storage::shard_write>;

/// Appends to `history` from now on. It must outlive the last write to the disk.
void record_commits(storage::memory_disk& disk, commit_history& history);

struct drill_options {
  std::uint64_t seed = 1;
  shard_no shards = 3;
  /// The deliberate bug `no-marks`.
  bool skips_marks = false;
};

/// Plays the history again to replicas that lag by random amounts, and backs them up at random
/// times. Each backup must have everything that was committed before its time, and nothing that was
/// never committed. One of them is started: it must run no job until it is resumed, and each
/// message between its shards must arrive once. Returns the violations.
std::vector<std::string> run_backup_drill(const commit_history& history, outside around,
                                          const drill_options& options);

} // namespace tutti::sim
