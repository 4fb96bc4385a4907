#pragma once

#include "runtime/base/error.hpp"

#include <string>

namespace tutti::config {

/// The defaults for the settings of S3 locations.
struct s3_options {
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

/// Where a node keeps the values and files of runs.
struct blob_options : s3_options {
  /// A directory or an S3 location. Empty: the data directory.
  std::string blob_store{};
};

bool is_s3_url(const std::string& location);

/// Checks the options of the identity and the encryption, which commands also take as flags.
/// Errors put `prefix` before each name.
status validate_s3(const s3_options& options, const std::string& prefix = "s3-");

/// Checks the value of the option `name` if it is an S3 location.
status validate_s3_location(const std::string& name, const std::string& location,
                            const s3_options& defaults);

/// Checks the values, and that the options fit together. Backups use the S3 options too.
status validate_blobs(const blob_options& options, bool backs_up_to_s3 = false);

} // namespace tutti::config
