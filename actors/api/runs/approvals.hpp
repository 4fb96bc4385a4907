#pragma once

#include "actors/api/api_parts.hpp"

namespace tutti::http {

/// The list of open approvals, and the actions that answer one.
void add_approval_routes(route_table& to, const deps_ptr& deps);

} // namespace tutti::http
