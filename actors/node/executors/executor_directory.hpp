#pragma once

#include "actors/executors/process/unique_fd.hpp"
#include "runtime/base/error.hpp"

#include <cstdint>
#include <filesystem>

namespace tutti::actors {

/// The data directory of an executor. Nothing in it is needed once its steps have finished.
///
///     <data>/executor-id   a random number, with which members find its jobs after a restart
///     <data>/draining      exists while an administrator has drained it
///     <data>/step-api      the port and key at which its steps reach the API
///     <data>/runs          as on a member, and so are the caches
struct executor_directory {
  std::filesystem::path path{}; ///< absolute
  std::uint64_t id = 0;
  worker::unique_fd lock{}; ///< keeps other processes out

  /// Fails for the directory of a member, or of a running executor.
  static result<executor_directory> open(const std::filesystem::path& path);

  bool is_draining() const;
  status save_draining(bool draining) const;

  /// Readiness is a lock on a file, so it needs no port or disk space, and ends with the process.
  void set_ready(bool is_ready);
  worker::unique_fd ready_lock{};
};

/// Fails unless the executor with this data directory is healthy and connected to a member.
status check_executor_ready(const std::filesystem::path& path);

/// Never 0.
std::uint64_t random_executor_number();

} // namespace tutti::actors
