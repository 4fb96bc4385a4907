#include "runtime/base/masker.hpp"
#include "runtime/engine/job/credentials.hpp"
#include "runtime/engine/job/isolation.hpp"
#include "runtime/engine/job/process_spec.hpp"
#include "runtime/engine/step/processor.hpp"
#include "runtime/model/step_types/descriptor.hpp"

// A step that would end with an open external id first runs its process once more, to cancel that
// work. The attempt keeps its status and its permits until then, so no restart can overlap with it.
namespace tutti::engine {

namespace {

/// Includes the time that the job waits for a slot.
constexpr std::int64_t cancel_timeout_ms = 300'000;

std::string cancel_failure(const job_update& update) {
  if (update.phase != job_update::phase_type::ended)
    return update.message.empty() ? "its process was lost" : update.message;
  if (update.signal == 0 && update.exit_code == 0)
    return {};
  return (update.signal != 0 ? "signal " + std::to_string(update.signal)
                             : "exit code " + std::to_string(update.exit_code))
         + (update.message.empty() ? "" : ": ") + update.message;
}

} // namespace

bool step_processor::is_cancelling() const {
  const auto& work = mem_.state.external_id;
  return work && !work->cancel_uuid.empty() && mem_.state.external;
}

/// Returns false if the attempt can end now. Otherwise `finish_cancel_job` ends it: as `ending`
/// says if that is set, and else as `failure`.
bool step_processor::start_cancel_job(model::step_status failure) {
  auto& work = mem_.state.external_id;
  if (!work || work->id.empty() || !work->cancel_uuid.empty() || mem_.state.external || !mem_.params
      || active_executor() != model::step_types::executor_kind::process || chooses_pod()
      || work->id.find(mask_text) != std::string::npos)
    return false;
  work->cancel_uuid = ctx_.make_uuid();
  work->cancel_then = failure;
  work->seq = 0;
  reset_placement();
  changed_ = true;
  if (!launch_cancel_job(false))
    return false;
  note(model::log_level::info, "Running the job once more to cancel [" + work->id + "]");
  mem_.state.external = true;
  clear_timer(timer_kind::sleep, mem_.state.wake_due);
  time_out_after(cancel_timeout_ms);
  return true;
}

bool step_processor::launch_cancel_job(bool again) {
  auto job = make_job(mem_, *ctx_.options);
  if (!job || !isolate(*job, mem_, ctx_.options->run_as.get()))
    return false;
  job->step_uuid = mem_.state.external_id->cancel_uuid;
  job->env.set("TUTTI_CANCEL", "1");
  job->files.outputs.clear();
  job->credentials = credentials_of(mem_);
  job->share = current_share();
  job->again = again;
  job->find_only = mem_.state.external_id->cancel_started;
  dispatch(std::move(*job));
  return true;
}

void step_processor::on_cancel_job_update(const job_update& update) {
  auto& work = *mem_.state.external_id;
  take_external_id(update);
  if (update.phase == job_update::phase_type::started) {
    work.cancel_started = true;
    changed_ = true;
    return;
  }
  // The executor asks for a rejected job again when it has capacity.
  if (update.phase == job_update::phase_type::refused)
    return;
  const auto failure = cancel_failure(update);
  // A job that reports an id keeps it open for a restart.
  if (failure.empty() && !update.external_id) {
    note(model::log_level::info, "Cancelled [" + work.id + "]");
    record_external_id({});
  }
  finish_cancel_job(failure);
}

void step_processor::finish_cancel_job(const std::string& failure) {
  const auto& work = *mem_.state.external_id;
  if (!failure.empty())
    note(model::log_level::warn, "Failed to cancel [" + work.id + "]: " + failure);
  // This also terminates a job that still runs.
  out_.effects.emplace_back(forget_job{work.cancel_uuid});
  mem_.state.external = false;
  changed_ = true;
  if (mem_.state.ending)
    end_by(terminate_run{*mem_.state.ending});
  else
    fail_for_good(work.cancel_then);
}

} // namespace tutti::engine
