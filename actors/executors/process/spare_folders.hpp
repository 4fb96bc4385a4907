#pragma once

#include "actors/executors/process/run_folder.hpp"

#include <atomic>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace tutti::worker {

/// Emptied run folders that wait for another attempt, since making and removing their inodes costs
/// more than a quick job. They lie among the run folders under names that no attempt can have. Any
/// thread may call.
class spare_folders {
public:
  explicit spare_folders(const std::string& runs_dir);

  /// An unused path for a folder that belongs to no attempt.
  std::string new_path();

  /// Whether the path is that of a spare folder of an earlier daemon.
  bool is_left_over(const std::string& path) const;

  /// Empties the folder, which holds `names`, and keeps it. False if there are enough, or if it
  /// cannot be made as good as new; the caller removes it then.
  bool keep(const std::string& path, const std::vector<std::string>& names);

  std::optional<std::string> take();

private:
  std::string any_prefix_;
  std::string own_prefix_;
  std::atomic<std::uint64_t> path_count_{0};
  std::mutex mutex_;
  std::vector<std::string> paths_; ///< guarded by `mutex_`
};

} // namespace tutti::worker
