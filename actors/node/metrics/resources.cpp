#include "actors/node/metrics/resources.hpp"

namespace tutti::actors::metrics {

void add_resource_gauge(exposition& out, const char* name, const char* help,
                        const model::resources& amounts) {
  constexpr double bytes_per_mb = 1 << 20;
  const auto gauge = out.gauge(name, help);
  gauge.add(model::to_cpus(amounts.cpu_millis), {{"resource", "cpus"}});
  gauge.add(static_cast<double>(amounts.memory_mb) * bytes_per_mb, {{"resource", "memory_bytes"}});
  gauge.add(amounts.gpus, {{"resource", "gpus"}});
}

} // namespace tutti::actors::metrics
