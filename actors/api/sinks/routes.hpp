#pragma once

#include "actors/api/api_parts.hpp"

namespace tutti::actors {

class sink_client;

} // namespace tutti::actors

namespace tutti::http {

/// @pre `client` outlives the routes
void add_sink_routes(route_table& to, const deps_ptr& deps, actors::sink_client& client);

} // namespace tutti::http
