#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace tutti::engine {

enum class restart_verdict : std::uint8_t {
  keep,
  run, ///< when its upstream steps and conditions allow that
  reject,
};

/// What the restart rule (restart/rule.hpp) says about one step. Not stored.
struct step_decision {
  restart_verdict verdict = restart_verdict::keep;
  std::string_view reason{}; ///< a `plan_reason`, or the `error_reason` of a rejection
  std::string message{};
};

} // namespace tutti::engine

/// Why a step has its effect in a plan. Listed in docs/reference/reasons.md.
namespace tutti::engine::plan_reason {

inline constexpr std::string_view requested = "requested";
inline constexpr std::string_view from_beginning = "from_beginning";
inline constexpr std::string_view incomplete = "incomplete";
inline constexpr std::string_view not_started = "not_started";
inline constexpr std::string_view upstream_runs = "upstream_runs";
inline constexpr std::string_view definition_changed = "definition_changed";
inline constexpr std::string_view params_changed = "params_changed";
inline constexpr std::string_view files_changed = "files_changed";
inline constexpr std::string_view approval_required = "approval_required";
inline constexpr std::string_view torn_down = "torn_down";
inline constexpr std::string_view complete = "complete";
inline constexpr std::string_view in_progress = "in_progress";
inline constexpr std::string_view not_selected = "not_selected";
inline constexpr std::string_view upstream_incomplete = "upstream_incomplete";
inline constexpr std::string_view not_requested = "not_requested";
inline constexpr std::string_view run_stopped = "run_stopped";

} // namespace tutti::engine::plan_reason
