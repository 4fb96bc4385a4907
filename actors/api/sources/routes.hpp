#pragma once

#include "actors/api/api_parts.hpp"
#include "actors/api/sources/source_checks.hpp"

namespace tutti::http {

/// @pre `checks` outlives the requests
void add_source_routes(route_table& to, const deps_ptr& deps, source_checks& checks);

} // namespace tutti::http
