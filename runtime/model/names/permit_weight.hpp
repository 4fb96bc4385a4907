#pragma once

#include "runtime/model/param.hpp"

#include <cstdint>
#include <optional>

namespace tutti::model {

inline constexpr char permit_weight_key[] = "permit_weight";
inline constexpr std::int64_t permit_weight_max = 1'000'000;

/// How many permits of the tag a step takes: 1 by default, and nothing if the field is invalid.
std::optional<std::int64_t> permit_weight(const tag& of);

} // namespace tutti::model
