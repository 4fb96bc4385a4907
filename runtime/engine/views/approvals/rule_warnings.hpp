#pragma once

#include "runtime/engine/views/rows.hpp"

#include <string>
#include <vector>

namespace tutti::engine::views {

/// For a push: the steps whose trigger rules let them run without the approval in a subworkflow. A
/// run cannot prevent that, because it does not know the definitions of its subworkflows.
std::vector<std::string> bypassed_approval_warnings(const shard_reader& from,
                                                    const std::vector<model::step>& steps);

} // namespace tutti::engine::views
