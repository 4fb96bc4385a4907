#pragma once

#include "actors/executors/files/parked_uploads.hpp"
#include "actors/executors/pool/log_archive.hpp"

#include <atomic>
#include <filesystem>
#include <memory>
#include <set>

namespace tutti::actors {

/// Stores the long logs of an executor's finished jobs as blobs. Thread-safe.
class log_uploads {
public:
  struct dependencies {
    std::filesystem::path runs_directory{};
    std::shared_ptr<engine::blob_client> blobs{};
    files::parked_uploads* parked = nullptr;
    std::int64_t storage_timeout_ms = 0;
    std::function<log_reader(const std::string& job)> logs_of{};
    std::function<void(std::function<void()>)> call_aside{};
    std::function<void(std::chrono::milliseconds, std::function<void()>)> call_later{};
    /// Neither may block. The first is never called for a job after the second.
    std::function<void(const std::string& job, const std::string& obstacle)> on_delayed{};
    std::function<void(const std::string& job, model::log_archive)> on_stored{};
  };

  explicit log_uploads(dependencies deps) : deps_(std::move(deps)) {}

  void store(const std::string& job, const model::blob_scope& scope, bool has_succeeded);

  /// The job gets one more try, and then keeps only the end of its logs.
  void abandon(const std::string& job);

  /// Ends the waits between tries.
  void stop() { stopping_ = true; }

private:
  struct upload {
    std::string job{};
    model::blob_scope scope{};
    files::parked_uploads::clock::time_point deadline{};
    bool is_retry = false;
  };

  void attempt(const upload& next);
  result<model::log_archive> send(const upload& next) const;

  dependencies deps_;
  std::atomic<bool> stopping_{false};
  std::mutex mutex_;
  std::set<std::string> may_wait_; ///< the open uploads that are not abandoned
  std::set<std::string> in_first_try_;
};

} // namespace tutti::actors
