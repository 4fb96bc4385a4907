#pragma once

#include "actors/shard/journal/node_resources.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <mutex>
#include <string>

namespace tutti::actors {

/// What a file system has left. A value is absent if the file system has no such limit or does not
/// tell.
struct disk_space {
  std::optional<std::uint64_t> free_bytes;
  std::optional<std::uint64_t> free_inodes;
  std::uint64_t total_bytes = 0;
  std::uint64_t total_inodes = 0;
};

disk_space disk_space_of(const std::filesystem::path& folder);

/// What is left of a disk that is filling up, such as `900 MB free`. Empty if there is enough. This
/// comes well before the node rejects work at `reserve_bytes`.
std::string low_disk_space(const disk_space& space, std::uint64_t reserve_bytes);

std::int64_t resident_bytes();

/// Looks at disk and memory when it is asked, at most every few milliseconds.
///
/// When the disk gets tight, some space is set aside in ballast files, where other programs
/// cannot take it. The first half of the ballast goes when the store stops for lack of space, the
/// rest only for a start of the node or for a client who cleans up.
class resource_watch final : public node_resources {
public:
  resource_watch(std::filesystem::path data, std::uint64_t reserve_bytes,
                 std::int64_t memory_bytes);

  std::optional<error> disk_shortage() override;
  void on_cleanup() override;
  bool memory_is_short() override;

  void on_store_full();

  /// The free space below which the store writes nothing at all.
  std::uint64_t floor_bytes() const;

private:
  using clock = std::chrono::steady_clock;

  void look_at_disk();
  std::optional<error> shortage_of(const disk_space& space) const;
  std::uint64_t ballast_file_bytes() const;
  std::filesystem::path ballast_file(std::uint64_t number) const;
  void fill_ballast();
  void drop_ballast(std::uint64_t files_kept);

  std::filesystem::path data_;
  std::uint64_t reserve_bytes_;
  std::int64_t memory_bytes_;
  std::atomic<clock::time_point> next_memory_look_{};
  std::atomic<bool> memory_short_{false};

  std::mutex mutex_; ///< guards what follows
  clock::time_point next_disk_look_;
  std::optional<error> shortage_;
  std::uint64_t ballast_files_ = 0;
  bool can_allocate_ = true;
};

} // namespace tutti::actors
