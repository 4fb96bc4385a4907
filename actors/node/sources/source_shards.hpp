#pragma once

#include "storage/journal/node_store.hpp"

#include <map>
#include <memory>

namespace tutti::actors {

/// Caches which shards have sources, until their next write. Not thread-safe.
class source_shards {
public:
  /// Also true if the shard cannot be read.
  bool may_have_sources(const std::shared_ptr<const storage::read_view>& rows,
                        storage::shard_id shard);

private:
  struct last_scan {
    storage::log_index applied = 0;
    bool has_sources = false;
  };

  std::map<storage::shard_id, last_scan> scans_;
};

} // namespace tutti::actors
