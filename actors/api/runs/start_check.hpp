#pragma once

#include "actors/api/api_parts.hpp"

namespace tutti::http {

/// Lets a copy of the workflow decide a start or a backfill, and fails if it rejects the request.
/// Changes nothing.
status check_start(const api_deps& deps, const std::string& workflow_id,
                   const engine::message& request);

} // namespace tutti::http
