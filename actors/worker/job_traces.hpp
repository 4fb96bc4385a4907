#pragma once

#include "actors/worker/step_files.hpp"

namespace tutti::worker {

/// Removes what an ended job had outside its run folder: its cgroups, or its secret files.
void remove_traces(const step_order& order);

} // namespace tutti::worker
