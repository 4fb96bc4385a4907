#include "runtime/base/byte_size.hpp"

#include "runtime/base/text.hpp"

#include <charconv>

namespace tutti {

std::optional<std::int64_t> parse_byte_size(std::string_view text) {
  const auto digits = text.substr(0, digits_at(text, 0));
  std::int64_t bytes = 0;
  if (std::from_chars(digits.begin(), digits.end(), bytes).ec != std::errc{})
    return std::nullopt;
  auto suffix = digits == text ? "b" : lower(text.substr(digits.size()));
  suffix.erase(0, suffix.find_first_not_of(' '));
  for (const auto* name : {"b", "kb", "mb", "gb", "tb"}) {
    if (suffix == name)
      return bytes;
    if (__builtin_mul_overflow(bytes, 1024, &bytes))
      break;
  }
  return std::nullopt;
}

} // namespace tutti
