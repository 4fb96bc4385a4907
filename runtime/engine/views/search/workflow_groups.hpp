#pragma once

#include "runtime/engine/views/survey/survey.hpp"

namespace tutti::engine::views::survey {

/// Counts workflows by their ID up to its last dot, and by health. Reads `visits_max` workflows at
/// most. Trials and other environments do not count.
json_result workflow_groups(const shard_reader& from, const std::string& environment);

} // namespace tutti::engine::views::survey
