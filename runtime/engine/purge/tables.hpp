#pragma once

#include "runtime/engine/messages/retention.hpp"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

/// Which rows belong to a workflow, and which to a run. A new table is listed in tables.cpp.
namespace tutti::engine {

using key_range = std::pair<std::string, std::string>; ///< [first, second)

/// All rows of a deleted workflow. A purge stores its index in this list: append only.
std::vector<key_range> ranges_of_workflow(const std::string& workflow_id, std::int64_t internal_id);

/// The rows of instances, without their iterations.
std::vector<key_range> ranges_of_runs(const std::string& workflow_id, const instance_span& span);

/// The rows of all iterations below instances. The last two ranges hold the loops themselves.
std::vector<key_range> ranges_of_iterations(std::int64_t internal_id, const instance_span& span);

} // namespace tutti::engine
