#pragma once

#include "runtime/base/error.hpp"

#include <cstdint>
#include <string>

namespace tutti::config {

/// Continuous backup.
struct backup_options {
  /// An absolute path or `s3://BUCKET/PREFIX`. Empty: none.
  std::string backup_to{};
  std::int64_t backup_interval_ms = 10'000;
  std::int64_t backup_retention_ms = 7LL * 86'400'000;
};

/// Checks the values, and that the options fit together.
status validate_backup(const backup_options& options);

} // namespace tutti::config
