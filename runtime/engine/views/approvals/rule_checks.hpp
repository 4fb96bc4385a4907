#pragma once

#include "runtime/engine/views/approvals/called_approvals.hpp"

#include <vector>

namespace tutti::engine::views {

/// For a push: rejects a trigger rule that lets a step run without the approval in a subworkflow. A
/// run cannot prevent that, because it learns of the approval only when the subworkflow finishes.
status check_rules_against_approvals(const shard_reader& from,
                                     const std::vector<model::step>& steps,
                                     const pending_workflows& pending = {});

} // namespace tutti::engine::views
