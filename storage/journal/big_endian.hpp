#pragma once

#include <array>
#include <cassert>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace tutti::storage {

/// Writes an unsigned number, most significant byte first: byte order is number order. Returns the
/// position after it.
template <class Unsigned>
char* write_be(char* out, Unsigned value) {
#pragma GCC unroll 8
  for (auto shift = sizeof(Unsigned) * 8; shift > 0; shift -= 8)
    *out++ = static_cast<char>((value >> (shift - 8)) & 0xFF);
  return out;
}

template <class Unsigned>
void append_be(std::string& out, Unsigned value) {
  std::array<char, sizeof(Unsigned)> bytes{};
  write_be(bytes.data(), value);
  out.append(bytes.data(), bytes.size());
}

/// @pre `bytes.size() >= at + sizeof(Unsigned)`
template <class Unsigned>
Unsigned read_be(std::string_view bytes, std::size_t at = 0) {
  assert(bytes.size() >= at + sizeof(Unsigned));
  std::uint64_t value = 0;
  for (std::size_t i = 0; i < sizeof(Unsigned); ++i)
    value = (value << 8) | static_cast<unsigned char>(bytes[at + i]);
  return static_cast<Unsigned>(value);
}

} // namespace tutti::storage
