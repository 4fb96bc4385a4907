#pragma once

#include "runtime/engine/state/step.hpp"

namespace tutti::model::step_types {

struct descriptor;

} // namespace tutti::model::step_types

namespace tutti::engine {

/// What an executor needs to run a step as a process, from its evaluated parameters:
/// `command` (text for the default shell, or a list = argv) or `script` (text, run by `interpreter`
/// or by that shell), `env` (STRING_MAP), `working_dir`; `node_labels` (STRING_MAP, or
/// STRING_ARRAY of `key=value` and words) and `job_memory_mb` (LONG) say on which nodes. All other
/// parameters of the step and of the workflow reach the process as environment (where the name
/// allows it) and as a JSON file. A notebook step runs `papermill` in place of a command. Error:
/// bad_request when neither or both of command and script are there, or a type is wrong; too_large
/// when no process can be given so much.
/// `unset` gets the names of the params that are too long for the environment.
result<launch_job> make_job(const step_memory& memory, const engine_options& options,
                            std::vector<std::string>* unset = nullptr);

/// The command, variables and working directory of a process type that runs in a pod.
/// @pre `type.make_command`
result<launch_job> make_pod_job(const step_memory& mem, const model::step_types::descriptor& type);

/// The params of the step and the workflow as variables. `unset` gets those that are too long.
model::string_map param_variables(const step_memory& mem, std::vector<std::string>& unset);

/// The content of `$TUTTI_PARAMS`: `params_json` with the long ranges written out.
std::string all_params_json(const launch_job& job);

} // namespace tutti::engine
