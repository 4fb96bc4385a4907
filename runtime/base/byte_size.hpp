#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace tutti {

/// Reads `512`, `64MB` or `2 tb`. The units are B, KB, MB, GB and TB, in powers of 1024.
std::optional<std::int64_t> parse_byte_size(std::string_view text);

} // namespace tutti
