#pragma once

#include "actors/node/metrics/exposition.hpp"
#include "actors/node/node.hpp"

namespace tutti::actors::metrics {

/// The progress of sinks in the shards that this node leads. False if some could not be read.
bool add_sink_metrics(exposition& out, const node& of);

} // namespace tutti::actors::metrics
