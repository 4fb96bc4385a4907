#pragma once

#include "actors/executors/blobs/s3_settings.hpp"

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

/// One signed HTTP request to S3, for `s3_client`.
namespace tutti::blobs {

struct s3_request {
  std::string method = "GET";
  std::string key{}; ///< empty for the bucket
  /// Percent-encoded, and sorted by name: older versions of libcurl sign it as it is.
  std::string query{};
  std::string range{}; ///< `FIRST-LAST`
  std::vector<std::string> headers{};
  std::string body{};
  /// For `PUT`, in place of `body`.
  int file = -1;
  std::int64_t file_size = 0;
  std::string file_sha256{};
  std::size_t response_max_bytes = std::size_t{4} << 20U;
};

struct s3_response {
  long status = 0; ///< 0: there was no complete response
  std::string body{};
  std::int64_t content_length = 0;
  std::string failure{}; ///< why there was none
  bool timed_out = false;
};

/// `handle` is an easy handle of libcurl. Fails only if the request cannot be prepared.
result<s3_response> perform_s3_request(void* handle, const s3_settings& settings,
                                       const s3_request& request,
                                       const std::atomic<bool>& stopping);

} // namespace tutti::blobs
