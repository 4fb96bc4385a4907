#pragma once

#include "actors/executors/http/outbound_proxy.hpp"
#include "config/options/blob_options.hpp"
#include "runtime/base/error.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace tutti::blobs {

struct s3_credentials {
  std::string access_key_id{};
  std::string secret_access_key{};
  std::string session_token{}; ///< empty for a permanent key
};

struct s3_settings {
  /// The URL of the bucket, without a trailing slash.
  std::string bucket_url{};
  std::string host{};
  std::string region{};
  /// Read for each request, so that keys can be rotated. Empty: `credentials` apply.
  std::string credentials_file{};
  s3_credentials credentials{};
  std::string ca_file{};
  std::shared_ptr<const remote::outbound_proxy> proxy{}; ///< may be null
};

struct s3_location {
  std::string bucket{};
  std::string prefix{}; ///< empty, or ends with a slash
};

/// Parses `s3://BUCKET/PREFIX`.
result<s3_location> parse_s3_url(std::string_view url);

/// Completes the options from the `AWS_*` variables, and checks that there are credentials.
result<s3_settings>
s3_settings_of(const config::blob_options& options, const std::string& bucket,
               const std::function<std::optional<std::string>(const std::string&)>& variables);

/// Reads the profile `default`, or the only one, from a file like `~/.aws/credentials`.
result<s3_credentials> read_s3_credentials(const std::string& file);

} // namespace tutti::blobs
