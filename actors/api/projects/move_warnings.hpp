#pragma once

#include "actors/api/api.hpp"

#include <string>
#include <vector>

namespace tutti::http {

/// The calls that lose their permission when a workflow gets a new owner: those of its callers,
/// and its own calls by a computed ID. @pre the caller is an admin of the workflow
result<std::vector<std::string>> move_warnings(const api_deps& deps, const std::string& workflow_id,
                                               const std::string& new_owner);

} // namespace tutti::http
