#pragma once

#include "tools/step/job_start.hpp"

namespace tutti::step {

/// As `start_job`, in the sandbox or container of `order.sandbox`. The process that comes back is
/// not the job's first one: how that has fared is told on `running_job::channel`. The caller
/// removes the job's cgroups, also after a failure.
/// @pre with `has_folder`, the working directory is the run folder
result<running_job> start_sandboxed_job(const worker::step_order& order,
                                        const worker::job_secrets& secrets, bool has_folder = true);

/// Gives `work`, `out` and `tmp` to the job's user. The run folder itself stays the server's, so
/// these are all that a job can write to in it. @pre the working directory is the run folder
status hand_over_folders(const worker::sandbox_plan& plan);

/// Runs an order without a run folder, to find out whether this machine allows it. Waits for it.
status probe(const worker::step_order& order);

} // namespace tutti::step
