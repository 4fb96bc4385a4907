#pragma once

#include "runtime/engine/plan/deployment_plan.hpp"

namespace tutti::engine {

/// Warns of the active workflows and the sources of the target that no deployment has applied.
status add_drift_warnings(const shard_reader& from, const deployment_target& target,
                          const std::vector<project_object>& objects,
                          std::vector<std::string>& warnings);

} // namespace tutti::engine
