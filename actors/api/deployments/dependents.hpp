#pragma once

#include "actors/api/api.hpp"
#include "actors/api/deployments/draft.hpp"

namespace tutti::http {

/// Reports the dependents that the changes break, and the names in changed workflows that refer to
/// nothing. `checks_unchanged` looks for such names in all workflows.
/// @pre the draft is compared, and has no failure
status report_dependents(const api_deps& deps, const request& req, deployment_draft& draft,
                         bool checks_unchanged);

} // namespace tutti::http
