#pragma once

#include <optional>
#include <string>
#include <string_view>

/// Base64 as in RFC 4648.
namespace tutti {

std::string to_base64(std::string_view bytes);

/// Reads the standard and the URL-safe alphabet, with or without padding.
std::optional<std::string> from_base64(std::string_view text);

} // namespace tutti
