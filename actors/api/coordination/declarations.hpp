#pragma once

#include "actors/api/api_parts.hpp"

namespace tutti::http {

/// `/signal-declarations`: the partitions and the freshness of signals.
void add_declaration_routes(route_table& to, const deps_ptr& deps);

} // namespace tutti::http
