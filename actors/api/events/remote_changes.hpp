#pragma once

#include "actors/api/api.hpp"
#include "actors/api/events/change_feed.hpp"

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>

namespace tutti::http {

/// Finds the changes in shards that may have no current replica on this node. It reads a shard only
/// after its applied index has moved. Any thread may use it; calls may wait for other nodes.
class remote_changes {
public:
  /// Takes the present as the starting point, unless there is one already.
  void start(const api_deps& deps);

  /// Drops the starting point.
  void stop();

  /// Whether the last call has found no such shard.
  bool empty();

  /// Adds what has happened since the last call. A shard that cannot be read now is read later.
  void collect(const api_deps& deps, applied_changes& into);

private:
  struct position {
    std::uint64_t applied = 0; ///< 0: unknown
    engine::time_ms read_at = 0;
  };

  std::mutex lock_;
  std::optional<engine::time_ms> started_at_;
  engine::time_ms collected_at_ = 0;
  std::map<engine::shard_no, position> positions_;
};

} // namespace tutti::http
