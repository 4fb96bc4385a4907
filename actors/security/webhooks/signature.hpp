#pragma once

#include <cstdint>
#include <string>
#include <string_view>

/// Signatures of webhooks, in both directions. See https://www.standardwebhooks.com.
namespace tutti::auth {

/// The raw 32 bytes.
std::string hmac_sha256(std::string_view key, std::string_view bytes);

/// The value of the header `webhook-signature`: `v1,` and the Base64 of the HMAC-SHA256 of
/// `id.timestamp.body`. A secret of the form `whsec_BASE64` is decoded; any other is the key.
std::string webhook_signature(std::string_view secret, std::string_view id,
                              std::int64_t timestamp_s, std::string_view body);

} // namespace tutti::auth
