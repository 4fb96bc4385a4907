#pragma once

#include <string_view>

/// Why an attempt or a run did not succeed. See reason.hpp. These codes are stored.
/// Include this from source files only, so that a new code recompiles little.
namespace tutti::failure_reason {

inline constexpr std::string_view exit_code = "exit_code";
inline constexpr std::string_view killed_by_signal = "killed_by_signal";
inline constexpr std::string_view job_failed = "job_failed";
inline constexpr std::string_view http_status = "http_status";
inline constexpr std::string_view connection_failed = "connection_failed";
inline constexpr std::string_view step_timeout = "step_timeout";
inline constexpr std::string_view run_timeout = "run_timeout";
inline constexpr std::string_view wait_timeout = "wait_timeout";
inline constexpr std::string_view job_lost = "job_lost";
inline constexpr std::string_view start_failed = "start_failed";
inline constexpr std::string_view invalid_command = "invalid_command";
inline constexpr std::string_view secret_unavailable = "secret_unavailable";
inline constexpr std::string_view isolation_unavailable = "isolation_unavailable";
inline constexpr std::string_view invalid_outputs = "invalid_outputs";
inline constexpr std::string_view invalid_files = "invalid_files";
inline constexpr std::string_view missing_output_file = "missing_output_file";
inline constexpr std::string_view environment_build_failed = "environment_build_failed";
inline constexpr std::string_view file_transfer_failed = "file_transfer_failed";
inline constexpr std::string_view warning_as_error = "warning_as_error";
inline constexpr std::string_view invalid_step = "invalid_step";
inline constexpr std::string_view evaluation_failed = "evaluation_failed";
inline constexpr std::string_view platform_error = "platform_error";
inline constexpr std::string_view iterations_failed = "iterations_failed";
inline constexpr std::string_view subworkflow_failed = "subworkflow_failed";
inline constexpr std::string_view steps_failed = "steps_failed";
inline constexpr std::string_view stopped = "stopped";
inline constexpr std::string_view killed = "killed";
inline constexpr std::string_view step_failed = "step_failed";

} // namespace tutti::failure_reason
