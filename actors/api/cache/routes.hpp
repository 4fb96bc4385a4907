#pragma once

#include "actors/api/api_parts.hpp"

namespace tutti::http {

/// Lists and clears the cached results of a workflow.
void add_cache_routes(route_table& table, const deps_ptr& deps);

} // namespace tutti::http
