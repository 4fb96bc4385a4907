#pragma once

#include "runtime/base/error.hpp"

#include <cstdint>
#include <string>

namespace tutti::config {

/// How many files a backup, restore or verification transfers at a time.
inline constexpr std::int64_t default_backup_concurrency = 32;
inline constexpr std::int64_t backup_concurrency_max = 256;

/// Continuous backup.
struct backup_options {
  /// An absolute path or `s3://BUCKET/PREFIX`. Empty: none.
  std::string backup_to{};
  std::int64_t backup_interval_ms = 10'000;
  std::int64_t backup_retention_ms = 7LL * 86'400'000;
  std::int64_t backup_concurrency = default_backup_concurrency;
  std::int64_t backup_verify_bytes = std::int64_t{8} << 20U;
};

/// Checks the values, and that the options fit together.
status validate_backup(const backup_options& options);

} // namespace tutti::config
