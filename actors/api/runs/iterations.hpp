#pragma once

#include "actors/api/api_parts.hpp"

namespace tutti::http {

/// Statuses, durations, causes, search and restart below a loop step.
void add_iteration_routes(route_table& to, const deps_ptr& deps);

/// Maestro's `/views/flatten`.
void add_flatten_routes(route_table& to, const deps_ptr& deps);

} // namespace tutti::http
