#pragma once

#include "actors/api/api_parts.hpp"
#include "runtime/views/restart_point.hpp"

/// Rejects a start, restart or backfill that sets a param which nothing reads.
namespace tutti::http {

/// Maestro's routes accept any name. Tutti's clients use them with the query `validate=true`.
bool requests_validation(const request& req);

/// Passes if the version cannot be read, which the action then reports.
status check_param_names(const api_deps& deps, const std::string& workflow_id,
                         const std::string& version, const model::param_map& supplied);

/// For the params of the run `target` or of its step. Does nothing unless `requests_validation`.
status check_restart_param_names(const api_deps& deps, const request& req,
                                 const engine::views::run_name& target,
                                 const engine::views::restart_point& point);

} // namespace tutti::http
