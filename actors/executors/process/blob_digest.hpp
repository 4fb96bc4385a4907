#pragma once

#include <string>
#include <string_view>

namespace tutti::worker {

/// SHA-256 in lower-case hexadecimal, for the supervisor, which does not link OpenSSL. The node
/// verifies the digest when it stores the blob.
std::string blob_digest(std::string_view bytes);

} // namespace tutti::worker
