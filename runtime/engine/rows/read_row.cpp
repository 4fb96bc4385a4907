#include "runtime/engine/rows/read_row.hpp"

namespace tutti::engine {

error corrupt_row(std::string_view key, const error& cause) {
  constexpr std::string_view hex = "0123456789abcdef";
  std::string shown;
  for (auto c : key) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte > ' ' && byte < 0x7f && c != '%')
      shown += c;
    else
      shown += {'%', hex[byte >> 4U], hex[byte & 0xfU]};
  }
  return {ec::corrupt, "row [" + shown + "]: " + cause.message};
}

} // namespace tutti::engine
