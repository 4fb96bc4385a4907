#pragma once

#include "runtime/model/environments/definitions.hpp"
#include "runtime/model/projects/project.hpp"

namespace tutti::engine {

/// Makes the environment's copy of a workflow. It has the environment's names and parameter values,
/// sends no notifications, and its triggers are off unless the environment has turned them on.
/// Changes nothing for a project that is no environment.
status adapt_to_environment(const model::project& environment,
                            model::workflow_create_request& request,
                            const model::own_template_test& has_template);

/// The reverse, for a stored version of an environment. What the environment has removed or
/// replaced comes from `written`, the same workflow as it was read from its file. `had_values` says
/// whether the environment had values for params, which an old version does not list.
status undo_environment(model::workflow& stored, const model::workflow& written, bool had_values);

/// Nothing if it has no values, or if not all nodes could store them.
std::optional<model::environment_values> values_for_versions(const model::project& environment);

/// For the Python SDK, which alone sees the arguments of a function. Each name has a list of the
/// values that an argument may be derived from. The first one replaces a default.
std::string environment_values_json(const model::environment_values& values,
                                    const model::param_map& workflow_params);

} // namespace tutti::engine
