#pragma once

#include "actors/executors/process/step_files.hpp"

#include <string>

namespace tutti::worker {

/// Whether `variable`, as `NAME=value`, is withheld from a warm parent.
bool belongs_to_one_job(std::string_view variable, const warm_start& warm,
                        const job_secrets& secrets);

/// What the warm parent of a job is started with: the job's order without its identity, its
/// parameters and its secrets.
/// @pre `job.warm`
step_order parent_order(const step_order& job, const job_secrets& secrets);

/// Equal for jobs that can be forked from the same parent.
/// @pre `parent` comes from `parent_order`
std::string parent_key(step_order parent);

} // namespace tutti::worker
