#pragma once

#include "storage/rocks/rocks_db.hpp"

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>

namespace tutti::storage {

/// Gives the space of erased rows back to the file system. RocksDB compacts when it is written to,
/// so on a quiet or full node it would keep that space for ever.
class space_reclaimer {
public:
  /// Both arguments outlive the reclaimer.
  space_reclaimer(rocks_db& at, const rocks_options& options);

  space_reclaimer(const space_reclaimer&) = delete;
  space_reclaimer& operator=(const space_reclaimer&) = delete;
  ~space_reclaimer();

  /// Counts the erasures of a batch that was written. One thread at a time.
  void on_written(const std::vector<shard_write>& parts);

private:
  void add_erased(std::uint64_t count);
  void run();
  bool pause(std::unique_lock<std::mutex>& lock, std::chrono::steady_clock::duration span);
  bool space_is_scarce() const;
  bool is_worth_it(std::uint64_t erased) const;
  bool compact();

  rocks_db& at_;
  const rocks_options& options_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::uint64_t erased_ = 0; ///< rows since the store was opened
  bool stopping_ = false;
  std::thread thread_; ///< begins with the first erasure
};

} // namespace tutti::storage
