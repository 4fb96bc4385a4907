#pragma once

#include "runtime/engine/messages/worker.hpp"

#include <optional>
#include <string>

/// How a step that resumes tells the broker of its node who has its job. It is a `withdraw`, as
/// when a step first hears of a holder, that names the worker in `labels` and has the lease in
/// `since`. Orders are neither stored nor sent to other nodes.
namespace tutti::engine {

struct job_holding {
  std::string worker{};
  /// For so long from now the job is the worker's without a report.
  std::int64_t lease_ms = 0;
};

/// @param job its step and fence
worker_order holding_order(std::string type, worker_job job, job_holding holding);

/// Nothing for any other order.
std::optional<job_holding> holding_in(const worker_order& order);

} // namespace tutti::engine
