#include "runtime/engine/entities/step/executors/job_outcome.hpp"
#include "runtime/engine/entities/step/executors/job_outputs.hpp"
#include "runtime/engine/entities/step/executors/process.hpp"
#include "runtime/engine/entities/step/retry.hpp"
#include "runtime/engine/entities/step/status.hpp"
#include "runtime/engine/rules/job/reported_failure.hpp"
#include "runtime/engine/rules/job/value_summaries.hpp"

#include <algorithm>

// Turns the last report of a process into the result of its attempt, in three stages.
// `on_job_ended` takes the report. `finish_job` has it judged, which gives a *verdict*: success or
// a kind of failure. `conclude` takes the outputs and applies the verdict. A job can also *request*
// an outcome in its outputs, such as to be skipped, or to be called again later (rescheduled).
namespace tutti::engine {

namespace {

/// Whether the process ended by itself within its timeout, and only its report is late. The
/// duration alone does not show that: a leader whose clock is ahead terminates it early.
bool ended_in_time(const job_update& x, std::int64_t timeout_ms) {
  return x.phase == job_update::phase_type::ended && !x.was_terminated && x.start_time != 0
         && x.time - x.start_time < timeout_ms;
}

/// Whether the work that the job started in another system has finished, so that no retry may
/// resume it. A job that has failed leaves it open, unless its outputs were what failed.
bool closes_external_work(const job_update& update, outcome_kind kind) {
  if (!update.outputs_error.empty())
    return true;
  return update.exit_code == 0 && update.signal == 0
         && (kind == outcome_kind::succeeded || kind == outcome_kind::skipped);
}

} // namespace

job_ending process_executor::ending_of(const job_update& report, outcome_kind requested) const {
  const auto& definition = mem_.definition();
  job_ending ending{.report = report,
                    .is_notebook = definition.type == model::step_type::notebook,
                    .needs_outputs = requested == outcome_kind::succeeded};
  if (const auto& pod = process_.pod) {
    ending.place = job_ending::place_type::executor_pod;
    ending.pod_status = pod->message;
    ending.is_pod_out_of_memory = pod->out_of_memory;
  }
  return ending;
}

void process_executor::on_job_ended(const job_update& x) {
  attempt_.emit(forget_job{x.step_uuid});
  if (awaits_pod_status())
    return;
  settle_log(x);
  record_process(x);
  process_.storage_obstacle.clear();
  if (!await_pod_status(x))
    finish_job(x);
}

void process_executor::finish_job(const job_update& x) {
  release_pod();
  attempt_.set_external(false);
  attempt_.cancel_wake();
  if (const auto& request = mem_.state.ending;
      request && is_own_timeout(*request) && ended_in_time(x, mem_.state.job_timeout_ms()))
    attempt_.cancel_ending();
  const auto requested = requested_outcome(attempt_, x.outputs_json);
  const auto ending = ending_of(x, requested);
  const auto verdict = mem_.state.ending ? attempt_verdict{} : judge_attempt(ending);
  // The files of a step are those of its last call.
  if (x.exit_code != 0 || !x.outputs_error.empty() || requested != outcome_kind::rescheduled)
    record_files(x.files, verdict);
  if (mem_.state.ending)
    return attempt_.end_as_asked();
  if (x.is_lease_expired)
    attempt_.set_retry_delay(backoff_after_lease(mem_.state.retry, mem_.state.job_lease_ms));
  if (!has_job_result(ending))
    return apply_verdict(attempt_, verdict);
  if (external_id_ && closes_external_work(x, requested))
    external_work_.record({});
  take_artifacts(attempt_, x.outputs_json);
  if (!may_have_value_summaries(x))
    return conclude(x, verdict);
  auto rest = x;
  process_.value_summaries = take_value_summaries(rest);
  conclude(rest, verdict);
}

void process_executor::conclude(const job_update& x, const attempt_verdict& verdict) {
  if (verdict.has_failed() && x.outputs_error.empty()) {
    process_.traceback = read_reported_failure(x.outputs_json).traceback;
    attempt_.set_failure_log(x.failure_log);
    take_outputs_of_failure(attempt_, x.outputs_json, x.masked_outputs);
  }
  apply_verdict(attempt_, verdict);
  if (verdict.has_failed())
    return;
  if (const auto next = conclude_job(attempt_, x.outputs_json, x.masked_outputs).reschedule)
    reschedule(x, *next);
}

/// Clears the state of the finished job, and lets the attempt wait for its next call.
void process_executor::reschedule(const job_update& update, const reported_outcome& request) {
  process_.executor.reset();
  process_.pod.reset();
  process_.usage.reset();
  process_.awaits_environment = false;
  if (external_id_)
    external_id_->seq = 0;
  attempt_.reschedule(request, update.start_time != 0 ? update.time - update.start_time : 0,
                      call_log{.size = {update.stdout_bytes, update.stderr_bytes},
                               .archive = std::exchange(process_.logs, std::nullopt)});
}

} // namespace tutti::engine
