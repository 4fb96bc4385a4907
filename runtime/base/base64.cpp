#include "runtime/base/base64.hpp"

#include <algorithm>
#include <cstdint>

namespace tutti {

namespace {

constexpr const char* base64_digits
  = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

} // namespace

std::string to_base64(std::string_view bytes) {
  std::string out((bytes.size() + 2) / 3 * 4, '=');
  auto* to = out.data();
  std::uint32_t bits = 0;
  std::uint32_t held = 0;
  for (const auto byte : bytes) {
    bits = bits << 8U | static_cast<unsigned char>(byte);
    for (held += 8; held >= 6; held -= 6)
      *to++ = base64_digits[bits >> (held - 6) & 63U];
  }
  if (held != 0)
    *to = base64_digits[bits << (6 - held) & 63U];
  return out;
}

std::optional<std::string> from_base64(std::string_view text) {
  text = text.substr(0, text.find_last_not_of('=') + 1);
  std::string out;
  std::size_t bits = 0;
  std::uint32_t held = 0;
  for (const auto c : text) {
    const auto digit = std::string_view{base64_digits}.find(c == '-' ? '+' : c == '_' ? '/' : c);
    if (digit == std::string_view::npos)
      return std::nullopt;
    bits = bits << 6U | digit;
    held += 6;
    if (held >= 8) {
      held -= 8;
      out += static_cast<char>(bits >> held);
    }
  }
  return held < 6 ? std::optional{std::move(out)} : std::nullopt;
}

} // namespace tutti
