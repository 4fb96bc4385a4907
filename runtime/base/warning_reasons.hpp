#pragma once

#include <string_view>

/// The reason codes of the engine's run warnings. docs/reference/failures.md lists them.
namespace tutti::warning_reason {

inline constexpr std::string_view step_warning = "step_warning";
inline constexpr std::string_view start_warning = "start_warning";
inline constexpr std::string_view data_report = "data_report";
inline constexpr std::string_view cleanup_skipped = "cleanup_skipped";

} // namespace tutti::warning_reason
