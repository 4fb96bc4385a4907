#pragma once

#include "actors/api/api_parts.hpp"
#include "actors/api/sources/source_checks.hpp"

namespace tutti::http {

/// The routes that list, decode and discard the kept messages of a source, and the route that gives
/// a run its events.
void add_source_message_routes(route_table& to, const deps_ptr& deps, source_checks& checks);

} // namespace tutti::http
