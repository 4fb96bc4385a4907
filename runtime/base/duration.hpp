#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

/// The duration parser of YAML, options, commands and query filters.
namespace tutti {

/// Milliseconds of `1.5h`, `1h30m`, `1h30`, `2 weeks and 1 day` or `PT5M`. A number without a unit
/// is seconds. Returns nothing unless the whole string is a duration.
std::optional<std::int64_t> whole_duration_ms(std::string_view text);

/// The same, but a number without a unit is rejected.
std::optional<std::int64_t> duration_with_unit_ms(std::string_view text);

} // namespace tutti
