#pragma once

#include <string>
#include <string_view>

namespace tutti::client {

/// The text with everything but letters, digits and `-._~` percent-encoded: fit for a path
/// segment or a query value.
inline std::string percent_encode(std::string_view text) {
  constexpr std::string_view digits = "0123456789ABCDEF";
  constexpr std::string_view plain = "-._~";
  std::string encoded;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    const bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
    if (letter || plain.find(c) != std::string_view::npos)
      encoded += c;
    else
      (encoded += '%') += {digits[byte >> 4U], digits[byte & 15U]};
  }
  return encoded;
}

} // namespace tutti::client
