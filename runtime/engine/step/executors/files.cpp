#include "runtime/engine/step/executors/file_reasons.hpp"
#include "runtime/engine/step/executors/process.hpp"

// What an attempt records about its files and its environment.
namespace tutti::engine {

void process_executor::on_job_preparing(const job_update& update) {
  if (update.step_uuid != mem_.state.step_uuid
      || attempt_.current_status() != model::step_status::starting || process_.awaits_environment)
    return;
  process_.awaits_environment = true;
  attempt_.note(model::log_level::info, "Waiting for the Python environment to be built");
}

/// The process has done its work, so the time that the store takes is not the step's.
void process_executor::on_job_storing(const job_update& update) {
  if (!update.is_storing || update.message.empty() || update.message == process_.storage_obstacle)
    return;
  if (process_.storage_obstacle.empty())
    attempt_.note(model::log_level::warn,
                  "The process has finished, and its results wait for the blob store: "
                    + update.message);
  process_.storage_obstacle = update.message;
  attempt_.cancel_timeout();
  attempt_.mark_changed();
}

void process_executor::record_files(const model::job_file_report& report) {
  process_.files = report.files;
  for (const auto& warning : report.warnings)
    attempt_.note(model::log_level::warn, warning);
}

void process_executor::fail_for_files(const model::job_file_report& report) {
  switch (report.failure) {
    case model::file_failure::invalid_files:
      return attempt_.fail_at_once(report.message, failure_reason::invalid_files);
    case model::file_failure::missing_output:
      return attempt_.fail(model::step_status::user_failed, report.message,
                           failure_reason::missing_output_file);
    case model::file_failure::environment_build:
      return attempt_.fail(model::step_status::user_failed, report.message,
                           failure_reason::environment_build_failed);
    default:
      return attempt_.fail(model::step_status::platform_failed, report.message,
                           failure_reason::file_transfer_failed);
  }
}

} // namespace tutti::engine
