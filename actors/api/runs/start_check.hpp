#pragma once

#include "actors/api/api_parts.hpp"

namespace tutti::http {

/// Reads the body and the version of a request to start a run, and checks the caller's permissions.
result<engine::start_run> read_start(const api_deps& deps, const request& req,
                                     bool rejects_unknown_params = true);

/// Lets a copy of the workflow decide a start or a backfill, and fails if it rejects the request.
/// Changes nothing.
status check_start(const api_deps& deps, const std::string& workflow_id,
                   const engine::message& request);

} // namespace tutti::http
