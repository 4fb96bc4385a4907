#pragma once

#include "actors/api/api_parts.hpp"

namespace tutti::http {

void add_environment_routes(route_table& to, const deps_ptr& deps);

} // namespace tutti::http
