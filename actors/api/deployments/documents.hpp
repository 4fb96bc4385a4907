#pragma once

#include "actors/api/deployments/draft.hpp"
#include "runtime/params/evaluator.hpp"

/// Turns the documents of a manifest into objects. Errors go to the draft.
namespace tutti::http {

/// Also adds what `previous` has deployed and the manifest lacks, as leftovers.
void read_documents(deployment_draft& draft, const deployment_manifest& previous, bool prunes);

/// The checks of a push that need no stored workflow.
void judge_deployed_workflow(deployment_draft& draft, std::size_t index,
                             const params::expression_evaluator& language, engine::time_ms now,
                             const params::operator_defaults* default_params);

/// Fails unless the name is under the prefix of the project.
status check_project_prefix(const std::string& project, const std::string& name);

/// What can be checked without a server. A workflow or source outside the prefix passes, because it
/// may have been moved into the project.
status check_manifest(std::string_view manifest_json, const params::expression_evaluator& language,
                      engine::time_ms now);

} // namespace tutti::http
