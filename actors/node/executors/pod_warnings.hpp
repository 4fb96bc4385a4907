#pragma once

#include "runtime/model/definition.hpp"

#include <string>
#include <vector>

namespace tutti::actors {

/// Adds a warning for each step or hook that names an image, but would get no pod on this node.
void warn_about_missing_pods(const std::vector<model::step>& steps, bool has_executor_pods,
                             std::vector<std::string>& warnings);

} // namespace tutti::actors
