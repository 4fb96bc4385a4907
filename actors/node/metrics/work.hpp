#pragma once

#include "actors/node/metrics/exposition.hpp"
#include "actors/node/node.hpp"

namespace tutti::actors::metrics {

/// Adds runs, steps, queues, permits and workers. False if not all could be counted.
bool add_work(exposition& out, node& of, const std::vector<keeper_report>& keepers);

} // namespace tutti::actors::metrics
