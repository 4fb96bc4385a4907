#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace tutti::auth {

/// So many unpredictable bytes, in hexadecimal.
std::string random_hex(std::size_t bytes);

/// SHA-256 in URL-safe Base64 without padding.
std::string sha256_text(std::string_view bytes);

/// Takes the same time wherever the two differ.
bool same_secret(std::string_view a, std::string_view b);

} // namespace tutti::auth
