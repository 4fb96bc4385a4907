#pragma once

#include <cstdint>
#include <string_view>

namespace tutti::storage {

/// CRC-32C (Castagnoli) of `bytes`.
std::uint32_t crc32c(std::string_view bytes);

/// What `crc32c` uses on a CPU without an instruction for it.
std::uint32_t portable_crc32c(std::string_view bytes);

/// Bytes of a checksum in a record.
inline constexpr std::size_t checksum_size = sizeof(std::uint32_t);

} // namespace tutti::storage
