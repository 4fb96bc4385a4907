#pragma once

#include "actors/executors/process/step_files.hpp"

#include <sys/types.h>

#include <vector>

/// Changes the sandbox of a warm parent from one job to the next. A short-lived process enters the
/// namespaces of `init`, their process 1, so the parent needs no privileges.
/// @pre for all: `order.sandbox`, no job runs, and the working directory is the run folder
namespace tutti::step {

/// Adds the bundle and the secret files. The sandbox was created with the other files of that job.
status add_first_job_files(pid_t init, const worker::step_order& order,
                           const worker::job_secrets& secrets);

/// Gives the sandbox the directories, bundle, parameters and secret files of a job, and gives
/// `pipes` to the job's user.
status attach_job_files(pid_t init, const worker::step_order& order,
                        const worker::job_secrets& secrets, const std::vector<int>& pipes);

/// Removes them again. Fails if the job has left anything else, such as shared memory.
status detach_job_files(pid_t init, const worker::step_order& order);

} // namespace tutti::step
