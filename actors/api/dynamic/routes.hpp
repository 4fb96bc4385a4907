#pragma once

#include "actors/api/api_parts.hpp"

namespace tutti::http {

/// The calls of dynamic workflows.
void add_call_routes(route_table& to, const deps_ptr& deps);

} // namespace tutti::http
