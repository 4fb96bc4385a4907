#pragma once

#include "runtime/model/definition.hpp"

#include <algorithm>
#include <string_view>

namespace tutti::model {

/// Whether the step is a hook that this result starts.
inline bool hook_runs_on(const step& hook, run_result result) {
  return hook.runs_on == result || hook.runs_on == run_result::exit;
}

/// Whether the step is a hook of the whole run that a failure starts.
inline bool is_run_failure_hook(const step& hook) {
  return !hook.hook_for && hook_runs_on(hook, run_result::failure);
}

inline bool has_late_hook(const workflow& definition) {
  return std::any_of(definition.steps.begin(), definition.steps.end(),
                     [](const step& hook) { return hook.runs_on == run_result::late; });
}

/// The param with the last log lines of the failed step. Only hooks that refer to it get it.
inline constexpr char failure_log_param[] = "failure_log";
/// The error in the logs of the failed step, or else its message. Optional in the same way.
inline constexpr char failure_excerpt_param[] = "failure_excerpt";
/// The address of the run in the web UI. Only hooks that refer to it get it.
inline constexpr char run_url_param[] = "run_url";

inline constexpr const char* hook_param_names[]
  = {"run_status",      "run_message", "failed_step",        "failure_message",
     failure_log_param, run_url_param, failure_excerpt_param};

/// What the IDs of the hooks from a project's alert policy start with. Stored.
inline constexpr std::string_view project_alert_prefix = "project_on_";

inline bool is_project_alert(const step& hook) {
  return hook.runs_on && hook.generated && hook.id.starts_with(project_alert_prefix);
}

} // namespace tutti::model
