#pragma once

#include "runtime/engine/state/step.hpp"

#include <string>
#include <string_view>
#include <vector>

/// The default shell: `bash -euo pipefail`, or `/bin/sh` where there is no Bash.
namespace tutti::engine {

/// The variables that start the shell have this prefix. The script does not see them.
inline constexpr std::string_view shell_variable_prefix = "TUTTI_SHELL_";

/// Whether the code of a shell step, or the `entrypoint` of a plain pod, has `fail_fast_field`.
bool has_fail_fast_code(const step_memory& step);

/// Runs a script without an interpreter, or a command that is a string, in the default shell, and
/// makes unfinished background work a failure. @pre the job has its code and its variables
void use_strict_shell(launch_job& job, bool is_command_string);

/// The command of a plain pod, without the code, which is its last argument.
std::vector<std::string> strict_pod_shell();

/// What that command, and that of `use_strict_shell`, needs in its environment.
model::string_map strict_shell_variables();

} // namespace tutti::engine
