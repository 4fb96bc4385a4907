#pragma once

#include "actors/api/api.hpp"
#include "actors/api/deployments/draft.hpp"
#include "runtime/plans/workflow_names.hpp"

/// Which stored workflow a file of a project stands for, and which names a project may deploy.
namespace tutti::http {

/// Gives the definition its stored IDs, and the object its name and aliases.
status name_deployed_workflow(const deployment_draft& draft, engine::workflow_names& names,
                              model::workflow& definition, engine::project_object& object);

/// A name is under the prefix of the project, or its object was moved into the project. A rollback
/// skips a workflow that has moved to another project since.
status check_deployed_name(const api_deps& deps, deployment_draft& draft, std::size_t index);

} // namespace tutti::http
