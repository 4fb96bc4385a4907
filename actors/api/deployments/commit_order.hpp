#pragma once

#include "actors/api/deployments/consequence.hpp"
#include "actors/api/deployments/manifest.hpp"

/// Signs that a deployment does not build on the latest one. The server has no Git history.
namespace tutti::http {

/// Reports another repository or directory, or else an older commit.
std::optional<deployment_consequence> compare_commits(const engine::deployment& base,
                                                      const model::git_info& next);

/// The paths that `base` has changed, and that `next` has as they were `before`. A branch that
/// lacks the deployed commit shows up like this, whatever the times of its commits.
std::vector<std::string> undone_paths(const deployment_manifest& before,
                                      const deployment_manifest& base,
                                      const deployment_manifest& next);

} // namespace tutti::http
