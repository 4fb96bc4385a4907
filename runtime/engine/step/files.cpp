#include "runtime/engine/job/file_params.hpp"
#include "runtime/engine/step/processor.hpp"

// What an attempt records about its files and its environment.
namespace tutti::failure_reason {

inline constexpr std::string_view invalid_files = "invalid_files";
inline constexpr std::string_view missing_output_file = "missing_output_file";
inline constexpr std::string_view environment_build_failed = "environment_build_failed";
inline constexpr std::string_view file_transfer_failed = "file_transfer_failed";

} // namespace tutti::failure_reason

namespace tutti::engine {

void step_processor::on_job_preparing(const job_update& update) {
  if (update.step_uuid != mem_.state.step_uuid
      || mem_.state.state.status != model::step_status::starting || mem_.state.awaits_environment)
    return;
  mem_.state.awaits_environment = true;
  note(model::log_level::info, "Waiting for the Python environment to be built");
  changed_ = true;
}

void step_processor::record_files(const model::job_file_report& report) {
  mem_.state.files = report.files;
  for (const auto& warning : report.warnings)
    note(model::log_level::warn, warning);
}

void step_processor::fail_for_files(const model::job_file_report& report) {
  switch (report.failure) {
    case model::file_failure::invalid_files:
      return fail_at_once(report.message, failure_reason::invalid_files);
    case model::file_failure::missing_output:
      return fail(model::step_status::user_failed, report.message,
                  failure_reason::missing_output_file);
    case model::file_failure::environment_build:
      return fail(model::step_status::user_failed, report.message,
                  failure_reason::environment_build_failed);
    default:
      return fail(model::step_status::platform_failed, report.message,
                  failure_reason::file_transfer_failed);
  }
}

/// A push cannot always tell that a step will run in a pod.
bool step_processor::check_pod_files() {
  if (!bundle_of(mem_.definition()).empty()) {
    fail_at_once("A step that runs in a pod cannot have a bundle; put the code in its image",
                 failure_reason::invalid_files);
    return false;
  }
  if (mem_.params
      && (!input_files_of(*mem_.params).empty() || !output_files_of(*mem_.params).empty()))
    note(model::log_level::warn,
         "The step runs in a pod, so input_files and output_files are ordinary params");
  return true;
}

} // namespace tutti::engine
