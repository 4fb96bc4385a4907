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
  /// `keys`, `web-identity`, `container` or `instance`.
  std::string s3_identity = "keys";
  std::string s3_identity_endpoint{};
  /// `default`, or a value of the header `x-amz-server-side-encryption`.
  std::string s3_encryption = "default";
  std::string s3_kms_key{};
};

bool is_s3_url(const std::string& location);

/// Checks the options of the identity and the encryption, which commands also take as flags.
status validate_s3(const blob_options& options);

/// Checks the values, and that the options fit together. Backups use the S3 options too.
status validate_blobs(const blob_options& options, bool backs_up_to_s3 = false);

} // namespace tutti::config
