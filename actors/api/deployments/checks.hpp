#pragma once

#include "actors/api/api.hpp"
#include "actors/api/deployments/draft.hpp"

#include <boost/json/array.hpp>

namespace tutti::http {

/// Compares the objects with the server, and makes all checks of their pushes. Writes nothing.
/// Returns a `DeploymentChange` for each object that is not unchanged.
result<boost::json::array> check_deployment(const api_deps& deps, const request& req,
                                            deployment_draft& draft);

} // namespace tutti::http
