#pragma once

#include "actors/api/api_parts.hpp"
#include "actors/api/sources/source_checks.hpp"

namespace tutti::http {

/// The permission checks and the warnings of a push.
status check_deployed_source(const api_deps& deps, const request& req,
                             const model::source& definition, std::vector<std::string>& warnings);

/// @pre `checks` outlives the requests
void add_source_routes(route_table& to, const deps_ptr& deps, source_checks& checks);

} // namespace tutti::http
