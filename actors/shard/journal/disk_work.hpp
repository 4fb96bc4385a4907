#pragma once

#include "storage/journal/node_store.hpp"

#include <memory>
#include <vector>

namespace tutti::actors {

/// Each write of an open group builds on the one before. Once one is not made, those that are
/// queued behind it must not be made either. Used only by the thread that writes for the group.
struct write_fence {
  storage::shard_id shard = 0;
  bool closed = false;
};

/// What the disk has to do next, for any number of groups.
struct disk_work {
  struct picture {
    storage::shard_id shard = 0;
    std::shared_ptr<storage::shard_snapshot> rows;
  };

  /// To be put in the place of their shards, before `parts`.
  std::vector<picture> pictures;
  /// One batch.
  std::vector<storage::shard_write> parts;
  bool sync = false;
  /// Of the groups in `parts`.
  std::vector<std::shared_ptr<write_fence>> fences;
  /// Shards whose copies are to be erased. On a full disk they stay.
  std::vector<storage::shard_id> drops;
};

/// Does the work. A shard whose picture or part fails while the store goes on is added to
/// `refused`, and the others are written without it; any other failure is the disk's.
status perform(storage::node_store& store, disk_work& work,
               std::vector<storage::shard_id>& refused);

} // namespace tutti::actors
