#pragma once

#include <algorithm>
#include <array>
#include <string_view>

namespace tutti::model {

inline constexpr std::array<std::string_view, 7> built_in_source_types{"webhook", "files", "sql",
                                                                       "iceberg", "delta", "kafka",
                                                                       "sqs"};

/// Sources of any other type are checked by the user's workers.
inline bool is_built_in_source(std::string_view type) {
  return std::count(built_in_source_types.begin(), built_in_source_types.end(), type) > 0;
}

} // namespace tutti::model
