#pragma once

#include "runtime/model/projects/project.hpp"

#include <memory>

namespace tutti::sim {

/// Stands in for the records of a node, with the one project of the feature `projects`.
result<std::shared_ptr<const model::project>> find_simulated_project(std::string_view name);

} // namespace tutti::sim
