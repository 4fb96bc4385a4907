#pragma once

#include "actors/background/background_task.hpp"
#include "actors/executors/files/log_archive.hpp"

#include <deque>
#include <filesystem>
#include <mutex>

namespace tutti::files {

/// The logs that a member has yet to upload, because the blob store did not take them when their
/// attempts ended. A digest is known before the upload, so the attempts refer to their blobs
/// already. Each log is the file `DIGEST`, which counts once `DIGEST.ref` exists. Thread-safe.
class deferred_logs {
public:
  struct dependencies {
    std::filesystem::path directory{};
    std::shared_ptr<engine::blob_client> blobs{};
    std::int64_t reserve_bytes = 0; ///< stay free on the disk
    std::function<std::int64_t()> now{};
    /// Whether an upload can succeed, as far as the node knows.
    std::function<bool()> is_ready{};
    /// Whether a log of that time has outlived its retention.
    std::function<bool(std::int64_t)> has_expired{};
  };

  /// Finds the logs of an earlier server.
  explicit deferred_logs(dependencies deps);

  /// Continues their uploads. @pre the dependencies can be called
  void start();

  /// Blocks on the local disk only. Fails if too many logs wait.
  result<model::log_archive> add(const actors::log_reader& read, const std::string& uuid,
                                 const model::blob_scope& scope);

  std::int64_t now() const { return deps_.now(); }

  void stop() { task_.stop(); }

private:
  struct entry {
    model::blob_ref blob{};
    std::int64_t time = 0;
  };

  status check_capacity(std::int64_t bytes);
  result<model::log_archive> write(const actors::log_reader& read, const std::string& uuid,
                                   const model::blob_scope& scope);
  void enqueue(entry waiting);
  void remove_files(const std::string& name) const;
  /// Returns false if the upload must be retried.
  bool upload(const entry& waiting) const;
  background_task::time_point step(background_task::time_point now);

  dependencies deps_;
  std::mutex mutex_;
  std::deque<entry> queue_;
  background_task::time_point retry_at_{}; ///< only for the task
  /// Starts on demand.
  background_task task_{"deferred-logs", [this](auto now) { return step(now); }};
};

} // namespace tutti::files
