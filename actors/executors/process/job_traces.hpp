#pragma once

#include "actors/executors/process/run_folder.hpp"
#include "actors/executors/process/step_files.hpp"

namespace tutti::worker {

/// Removes what an ended job had outside its run folder: its cgroups, or its secret files.
void remove_traces(const step_order& order);

/// The same for a job whose supervisor is gone and left no result.
void remove_traces(const run_folder& folder, const std::string& step_uuid);

} // namespace tutti::worker
