#pragma once

#include <string_view>

/// The reason codes of the engine's run warnings. docs/reference/failures.md lists them.
namespace tutti::warning_reason {

inline constexpr std::string_view step_warning = "step_warning";
inline constexpr std::string_view start_warning = "start_warning";
inline constexpr std::string_view template_mismatch = "template_mismatch";
inline constexpr std::string_view call_order = "call_order";
inline constexpr std::string_view data_report = "data_report";
inline constexpr std::string_view decimal_comma = "decimal_comma"; ///< reported by Copy
inline constexpr std::string_view cleanup_skipped = "cleanup_skipped";
inline constexpr std::string_view isolation_ignored = "isolation_ignored";
inline constexpr std::string_view local_call = "local_call"; ///< reported by a Python driver

} // namespace tutti::warning_reason
