#pragma once

#include "actors/http/server.hpp"
#include "actors/node/threads/call_pool.hpp"

namespace tutti::actors {

/// Moves `serve` to the pool for all that may take long, so that the threads of the connections
/// stay free for health checks. In a cluster any read may wait for another node. The pool outlives
/// the result.
http::handler on_request_threads(http::handler serve, call_pool& pool, bool in_cluster);

} // namespace tutti::actors
