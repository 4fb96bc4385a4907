#pragma once

#include "actors/node/metrics/exposition.hpp"
#include "actors/node/node.hpp"

#include <vector>

namespace tutti::actors::metrics {

/// The sources of the shards that this node leads. False if some could not be read.
bool add_source_metrics(exposition& out, const node& of, const std::vector<keeper_report>& keepers);

} // namespace tutti::actors::metrics
