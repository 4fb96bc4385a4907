#pragma once

#include "actors/executors/blobs/s3_settings.hpp"

#include <ctime>
#include <map>

namespace tutti::blobs {

/// By their names in lower case.
using s3_headers = std::map<std::string, std::string>;

struct unsigned_request {
  std::string method{};
  std::string url{}; ///< percent-encoded, with the query sorted by name
  s3_headers headers{};
  std::string body_sha256{};
};

/// The headers of a request, with those that AWS Signature Version 4 adds.
///
/// libcurl can sign requests too, but before 8.10 it misorders headers of which one name starts
/// with the other, as those for server-side encryption do.
s3_headers sign_s3_request(unsigned_request request, const s3_credentials& keys,
                           const std::string& region, std::time_t now);

} // namespace tutti::blobs
