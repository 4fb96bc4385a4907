#include "runtime/engine/entities/step/executors/process.hpp"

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

void process_executor::record_files(const model::job_file_report& report,
                                    const attempt_verdict& verdict) {
  process_.files = report.files;
  for (const auto& warning : report.warnings)
    if (warning != verdict.message)
      attempt_.note(model::log_level::warn, warning);
}

} // namespace tutti::engine
