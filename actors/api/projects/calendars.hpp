#pragma once

#include "actors/api/api.hpp"
#include "actors/api/deployments/draft.hpp"

/// The calendars of a project, which each push copies into the definitions that name them.
namespace tutti::http {

/// These two use the latest deployment of the object's environment or project.
status resolve_pushed_calendar(const api_deps& deps, model::workflow_create_request& body);
status resolve_pushed_calendar(const api_deps& deps, model::signal_declaration& declaration);

/// Warns of calendars that run out, and of workflows outside the deployment with outdated copies.
status add_calendar_warnings(const api_deps& deps, deployment_draft& draft);

} // namespace tutti::http
