#pragma once

#include "actors/node/metrics/exposition.hpp"
#include "runtime/model/jobs/resources.hpp"

namespace tutti::actors::metrics {

/// A gauge with the label `resource`: `cpus`, `memory_bytes` and `gpus`.
void add_resource_gauge(exposition& out, const char* name, const char* help,
                        const model::resources& amounts);

} // namespace tutti::actors::metrics
