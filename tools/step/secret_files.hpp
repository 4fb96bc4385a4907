#pragma once

#include "actors/executors/process/step_files.hpp"

#include <string>

namespace tutti::step {

/// Adds the secret variables to the order, and those that name the secret files.
void add_secret_variables(worker::step_order& order, const worker::job_secrets& secrets);

/// Writes the secret files to `secret_folder(order)`, for the job's user only.
status write_secret_files(const worker::step_order& order, const worker::job_secrets& secrets);

} // namespace tutti::step
