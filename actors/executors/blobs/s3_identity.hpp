#pragma once

#include "actors/executors/blobs/s3_settings.hpp"

#include <atomic>
#include <chrono>
#include <mutex>

namespace tutti::blobs {

/// The temporary credentials of a role. They are fetched on first use, and again before they
/// expire. Thread-safe.
class s3_identity {
public:
  s3_identity(identity_settings settings, s3_route route);

  /// Blocks only while there are no valid credentials. `ec::unavailable` if a retry may help.
  result<s3_credentials> credentials(const std::atomic<bool>& stopping);

  /// S3 has rejected the credentials with this key, so they are replaced early.
  void discard(const std::string& access_key_id);

private:
  using clock = std::chrono::steady_clock;

  /// @pre `refresh_lock_` is held
  void refresh(const std::atomic<bool>& stopping);

  identity_settings settings_;
  s3_route route_;
  std::mutex refresh_lock_;
  std::mutex lock_; ///< guards what follows
  result<s3_credentials> current_ = error{};
  clock::time_point fetch_time_{};
  clock::time_point refresh_time_{};
  std::chrono::system_clock::time_point expiration_{};
};

} // namespace tutti::blobs
