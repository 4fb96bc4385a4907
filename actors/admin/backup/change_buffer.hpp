#pragma once

#include "actors/admin/backup/format.hpp"
#include "storage/journal/node_store.hpp"

#include <chrono>
#include <condition_variable>
#include <deque>
#include <map>
#include <mutex>

namespace tutti::backup {

/// Asks for the entries of a shard after an index. Sent between nodes: append only.
struct change_cursor {
  shard_no shard = 0;
  std::uint64_t after = 0;

  bool operator==(const change_cursor&) const = default;

  template <class Self = change_cursor>
  static constexpr auto fields() {
    return field_list(model::field(1, "shard", &Self::shard),
                      model::field(2, "after", &Self::after));
  }
};

/// Sent between nodes: append only.
struct change_page {
  std::vector<shard_entry> entries{}; ///< those of one shard are consecutive
  std::vector<shard_no> gaps{};       ///< shards whose next entry is not available
  bool has_more = false;

  bool operator==(const change_page&) const = default;

  template <class Self = change_page>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "entries", &Self::entries), field(2, "gaps", &Self::gaps),
                      field(3, "has_more", &Self::has_more));
  }
};

/// The latest log entries that the replicas of a node have applied, in memory. It records only
/// while somebody reads it. Thread-safe.
class change_buffer {
public:
  static constexpr std::size_t default_capacity_bytes = std::size_t{64} << 20U;

  explicit change_buffer(std::size_t capacity_bytes = default_capacity_bytes)
    : capacity_bytes_(capacity_bytes) {}

  /// Call it after each write to the store.
  void observe(const std::vector<storage::shard_write>& parts);

  /// Records from now on, until ten minutes after the last call of this function or of `read`.
  void activate();

  /// Unless it has more, the page reaches at least as far as `store` did before the call.
  result<change_page> read(const std::vector<change_cursor>& cursors,
                           const storage::read_view& store);

private:
  struct shard_log {
    std::uint64_t last_index = 0; ///< also known while nothing is recorded
    std::deque<shard_entry> entries{};
  };

  void record(const storage::shard_write& part);
  void evict_oldest();

  std::size_t capacity_bytes_;
  std::mutex lock_;
  std::condition_variable observed_;
  std::chrono::steady_clock::time_point active_until_{};
  std::map<shard_no, shard_log> shards_;
  std::deque<shard_no> arrival_order_;
  std::size_t bytes_ = 0;
};

} // namespace tutti::backup
