#pragma once

#include "actors/api/api_parts.hpp"
#include "runtime/model/projects/project.hpp"

#include <string>

/// The records of environments. All functions may wait for another node.
namespace tutti::http {

/// Fails if there is no such environment, or with `for_change`, if it is being deleted.
result<model::project> require_environment(const api_deps& deps, const std::string& name,
                                           bool for_change);

/// Creates or changes an environment, and starts its lifetime again. `settings` has the fields of
/// `PUT /environments/{environment}`. A dry run stores nothing, and its project need not exist.
/// `of_file` is what the project file of a deployment declares.
result<model::project> open_environment(const api_deps& deps, const request& req,
                                        const std::string& name,
                                        const boost::json::object& settings, bool dry_run,
                                        const model::declared_environments* of_file = nullptr);

/// `PROJECT@trial-USER` for the caller.
std::string personal_environment(const request& req, std::string_view project);

/// Marks the environment. The sweeper then deletes what it owns, and finally its record.
result<model::project> close_environment(const api_deps& deps, const request& req,
                                         const std::string& name);

result<bool> has_own_template(const api_deps& deps, const std::string& environment,
                              const std::string& job_type);

} // namespace tutti::http
