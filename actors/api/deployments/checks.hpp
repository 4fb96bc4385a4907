#pragma once

#include "actors/api/api.hpp"
#include "actors/api/deployments/draft.hpp"

#include <boost/json/array.hpp>

namespace tutti::http {

/// Checks the names of the objects, and compares them with the server. Errors of files go to the
/// draft.
status compare_deployment(const api_deps& deps, const request& req, deployment_draft& draft);

/// Makes all checks of the objects' pushes. Writes nothing. Returns a `DeploymentChange` for each
/// object that is not unchanged. @pre the draft is compared
result<boost::json::array> check_deployment(const api_deps& deps, const request& req,
                                            deployment_draft& draft);

} // namespace tutti::http
