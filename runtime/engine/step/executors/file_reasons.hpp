#pragma once

#include <string_view>

namespace tutti::failure_reason {

inline constexpr std::string_view invalid_files = "invalid_files";
inline constexpr std::string_view missing_output_file = "missing_output_file";
inline constexpr std::string_view environment_build_failed = "environment_build_failed";
inline constexpr std::string_view file_transfer_failed = "file_transfer_failed";

} // namespace tutti::failure_reason
