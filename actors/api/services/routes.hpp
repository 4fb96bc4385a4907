#pragma once

#include "actors/api/api_parts.hpp"

namespace tutti::http {

/// Tokens for services: made, listed, revoked.
void add_client_routes(route_table& to, const deps_ptr& deps);

/// The change logs of the shards, by long poll.
void add_change_routes(route_table& to, const deps_ptr& deps);

} // namespace tutti::http
