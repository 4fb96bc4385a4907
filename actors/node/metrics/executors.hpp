#pragma once

#include "actors/executors/pool/pool_handle.hpp"
#include "actors/node/metrics/exposition.hpp"

namespace tutti::actors::metrics {

/// The executors and their queue, for the whole cluster.
void add_executors(exposition& out, pool_handle& pool, engine::time_ms now);

} // namespace tutti::actors::metrics
