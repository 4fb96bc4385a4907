#pragma once

#include "actors/executors/process/step_files.hpp"

namespace tutti::step {

/// Gives this process a new, read-only root with nothing in it but the mounts of the plan, a few
/// devices, its own /proc and the job's files.
/// @pre it has new mount and process namespaces, and `order.sandbox`; with `has_folder`, the
///      working directory is the run folder
status enter_sandbox_root(const worker::step_order& order, const worker::job_secrets& secrets,
                          bool has_folder);

} // namespace tutti::step
