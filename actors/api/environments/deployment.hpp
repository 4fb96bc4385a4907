#pragma once

#include "actors/api/api_parts.hpp"
#include "runtime/model/projects/project.hpp"
#include "runtime/plans/deployment_plan.hpp"

#include <string>
#include <vector>

/// What a deployment does with the classes in its project file. The functions may block.
namespace tutti::http {

/// Empty if the file has errors.
model::declared_environments environments_in_file(std::string_view project_file, bool is_stored);

struct class_update {
  engine::deployment_batch batch{};
  std::vector<std::string> patterns{}; ///< of the classes that it adds, changes or removes
};

/// It has no writes if nothing has changed, or if the target is an environment.
result<class_update> plan_class_update(const api_deps& deps,
                                       const engine::deployment_target& target,
                                       model::declared_environments of_file);

/// An edit of the classes that has no effect, and connections that a class cannot give.
status add_environment_warnings(const api_deps& deps, const request& req,
                                const model::project& environment,
                                const model::declared_environments& of_file,
                                std::vector<std::string>& warnings);

/// A connection that the class replaces, or whose secrets the environment lacks.
status add_environment_warnings(const api_deps& deps, const model::project& environment,
                                const model::connection& connection,
                                std::vector<std::string>& warnings);

} // namespace tutti::http
