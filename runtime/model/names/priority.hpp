#pragma once

#include <cstdint>

namespace tutti::model {

/// The param that orders waiting steps. A value beyond the range counts as its nearest end.
inline constexpr char priority_param[] = "priority";
inline constexpr std::int64_t priority_max = 100;

} // namespace tutti::model
