#include "runtime/engine/job/holding.hpp"

#include <utility>

namespace tutti::engine {

worker_order holding_order(std::string type, worker_job job, job_holding holding) {
  return {.kind = worker_order::kind_type::withdraw,
          .type = std::move(type),
          .job = std::move(job),
          .labels = {std::move(holding.worker)},
          .since = holding.lease_ms};
}

std::optional<job_holding> holding_in(const worker_order& order) {
  if (order.kind != worker_order::kind_type::withdraw || order.labels.empty())
    return std::nullopt;
  return job_holding{order.labels.front(), order.since};
}

} // namespace tutti::engine
