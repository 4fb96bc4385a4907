#pragma once

#include <string_view>

namespace tutti::error_reason {

inline constexpr std::string_view invalid_deployment = "invalid_deployment";
inline constexpr std::string_view deployment_in_progress = "deployment_in_progress";
inline constexpr std::string_view deployment_not_found = "deployment_not_found";
inline constexpr std::string_view breaking_deployment = "breaking_deployment";

} // namespace tutti::error_reason
