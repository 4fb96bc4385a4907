#pragma once

#include <string_view>

/// Why a request was rejected. See reason.hpp.
/// Include this from source files only, so that a new code recompiles little.
namespace tutti::error_reason {

// Generic: these follow from the HTTP status.
inline constexpr std::string_view bad_request = "bad_request";
inline constexpr std::string_view not_authenticated = "not_authenticated";
inline constexpr std::string_view permission_denied = "permission_denied";
inline constexpr std::string_view server_private = "server_private";
inline constexpr std::string_view not_found = "not_found";
inline constexpr std::string_view method_not_allowed = "method_not_allowed";
inline constexpr std::string_view request_timeout = "request_timeout";
inline constexpr std::string_view conflict = "conflict";
inline constexpr std::string_view precondition_failed = "precondition_failed";
inline constexpr std::string_view too_large = "too_large";
inline constexpr std::string_view unsupported_media_type = "unsupported_media_type";
inline constexpr std::string_view unprocessable = "unprocessable";
inline constexpr std::string_view limit_reached = "limit_reached";
inline constexpr std::string_view unavailable = "unavailable";
inline constexpr std::string_view internal_error = "internal_error";

// Specific.
inline constexpr std::string_view route_not_found = "route_not_found";
inline constexpr std::string_view workflow_not_found = "workflow_not_found";
inline constexpr std::string_view version_not_found = "version_not_found";
inline constexpr std::string_view instance_not_found = "instance_not_found";
inline constexpr std::string_view run_not_found = "run_not_found";
inline constexpr std::string_view step_not_found = "step_not_found";
inline constexpr std::string_view run_expired = "run_expired";
inline constexpr std::string_view template_not_found = "template_not_found";
inline constexpr std::string_view secret_not_found = "secret_not_found";
inline constexpr std::string_view connection_not_found = "connection_not_found";
inline constexpr std::string_view project_not_found = "project_not_found";
inline constexpr std::string_view invalid_definition = "invalid_definition";
inline constexpr std::string_view unknown_step_type = "unknown_step_type";
inline constexpr std::string_view owner_required = "owner_required";
inline constexpr std::string_view invalid_parameter = "invalid_parameter";
inline constexpr std::string_view invalid_state = "invalid_state";
inline constexpr std::string_view state_changed = "state_changed";
inline constexpr std::string_view cursor_expired = "cursor_expired";
inline constexpr std::string_view workflow_busy = "workflow_busy";
inline constexpr std::string_view disk_full = "disk_full";
inline constexpr std::string_view upgrade_pending = "upgrade_pending";

} // namespace tutti::error_reason
