#pragma once

#include "actors/executors/process/job.hpp"
#include "runtime/base/error.hpp"
#include "runtime/engine/messages/outcome.hpp"
#include "runtime/jobs/order.hpp"

#include <cstdint>
#include <string>

/// Between the words of steps and those of the process runner.
namespace tutti::actors {

/// Too many wait: the step offers it again.
engine::job_update refused_job(const std::string& uuid, engine::time_ms now);
engine::job_update unfit_job(const std::string& uuid, const error& why, engine::time_ms now);
/// It may have run on a node that is gone.
engine::job_update lost_job(const std::string& uuid, engine::time_ms now);
/// It had begun, and no node knows of it.
engine::job_update vanished_job(const std::string& uuid, engine::time_ms now);
/// Its step wanted its end before it had begun.
engine::job_update unstarted_job(const std::string& uuid, engine::time_ms now);

worker::job_spec spec_of(const engine::launch_job& job, const worker::job_limits& limits,
                         std::int64_t grace_ms);

/// What the runner's events mean to a step.
engine::job_update to_update(const std::string& step_uuid, const worker::job_event& event,
                             engine::time_ms now, model::job_file_report stored = {});

/// `spec_of`, with the bundle, the environment and the files of the job.
worker::job_spec staged_spec_of(const jobs::launch_order& order, const worker::job_limits& limits,
                                std::int64_t grace_ms);

/// Its process has finished, and `obstacle` keeps its results from being stored.
engine::job_update storing_job(const std::string& uuid, engine::time_ms start_time,
                               std::string obstacle);

} // namespace tutti::actors
