#pragma once

#include "runtime/base/error.hpp"

#include <string>

namespace tutti::config {

/// Where a node keeps the values and files of runs.
struct blob_options {
  /// A directory or `s3://BUCKET/PREFIX`. Empty: the data directory.
  std::string blob_store{};
  std::string s3_endpoint{};
  std::string s3_region{};
  std::string s3_credentials_file{};
  std::string s3_ca_file{};
};

bool is_s3_url(const std::string& location);

/// Checks the values, and that the options fit together. Backups use the S3 options too.
status validate_blobs(const blob_options& options, bool backs_up_to_s3 = false);

} // namespace tutti::config
