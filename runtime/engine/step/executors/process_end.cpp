#include "runtime/base/failure_reasons.hpp"
#include "runtime/engine/job/credentials.hpp"
#include "runtime/engine/job/reported_failure.hpp"
#include "runtime/engine/job/value_summaries.hpp"
#include "runtime/engine/step/executors/job_outcome.hpp"
#include "runtime/engine/step/executors/job_outputs.hpp"
#include "runtime/engine/step/executors/process.hpp"
#include "runtime/engine/step/status.hpp"
#include "runtime/model/json.hpp"
#include "runtime/params/masked.hpp"

#include <boost/json/value.hpp>

#include <algorithm>
#include <csignal>

// What the end of a process means for its attempt.
namespace tutti::engine {

using model::step_status;

namespace {

/// By which a shell ends.
constexpr std::int32_t command_not_found = 127;

/// Executors and supervisors of older versions report the cause only as text.
std::string_view legacy_start_failure(std::string_view why) {
  const auto has = [&](std::string_view part) { return why.find(part) != std::string_view::npos; };
  if (why.starts_with(secret_refusal))
    return failure_reason::secret_unavailable;
  if (why.starts_with(model::isolation_refusal))
    return failure_reason::isolation_unavailable;
  if (has("must be absolute") || has("NUL") || has("neither a script nor a program")
      || has("has no interpreter"))
    return failure_reason::invalid_command;
  const auto causes = {"No such file", "Not a directory",   "Is a directory", "Permission denied",
                       "too long",     "Exec format error", "Too many levels"};
  return (has("cannot run the program") || has("cannot enter the working directory"))
             && std::any_of(causes.begin(), causes.end(), has)
           ? failure_reason::invalid_command
           : failure_reason::start_failed;
}

/// Whether a failed job blames a service that it depends on. `maestro_retry` takes precedence.
bool reports_platform_failure(std::string_view outputs_json) {
  const auto outputs = model::parse_text(outputs_json);
  const auto has = [&](const char* pointer, bool expected) {
    boost::system::error_code missing;
    const auto* found = outputs->find_pointer(pointer, missing);
    return found != nullptr && found->is_bool() && found->get_bool() == expected;
  };
  return outputs && has("/failure/platform", true)
         && !has("/artifacts/maestro_retry/retryable", false);
}

/// Whether a process could not start because of its definition, so that another attempt is futile.
bool is_definition_mistake(std::string_view reason) {
  return reason == failure_reason::invalid_command || reason == failure_reason::secret_unavailable
         || reason == failure_reason::isolation_unavailable;
}

/// Whether the process ended by itself within its timeout, and only the news of it is late.
/// The duration alone does not show that: a leader whose clock is ahead terminates it early.
bool ended_in_time(const job_update& x, std::int64_t timeout_ms) {
  return x.phase == job_update::phase_type::ended && !x.was_terminated && x.start_time != 0
         && x.time - x.start_time < timeout_ms;
}

/// For a job that was lost or has failed to start.
std::string_view reason_without_exit(const job_update& x) {
  if (x.phase == job_update::phase_type::lost)
    return failure_reason::job_lost;
  return x.reason.empty() ? legacy_start_failure(x.message) : std::string_view{x.reason};
}

/// A job that is skipped or rescheduled does not have to write its output files.
bool fails_for_files(const step_attempt& attempt, const job_update& update) {
  if (update.files.failure == model::file_failure::missing_output)
    return requested_outcome(attempt, update.outputs_json) == outcome_kind::succeeded;
  return update.files.failure != model::file_failure::none;
}

bool closes_external_work(const step_attempt& attempt, const job_update& update) {
  if (update.exit_code != 0 || update.signal != 0)
    return !update.outputs_error.empty();
  const auto kind = requested_outcome(attempt, update.outputs_json);
  return kind == outcome_kind::succeeded || kind == outcome_kind::skipped;
}

} // namespace

void process_executor::on_job_ended(const job_update& x) {
  using phase = job_update::phase_type;
  attempt_.emit(forget_job{x.step_uuid});
  release_pod();
  attempt_.set_external(false);
  attempt_.cancel_wake();
  record_process(x);
  // The files of a step are those of its last call.
  if (x.exit_code != 0 || requested_outcome(attempt_, x.outputs_json) != outcome_kind::rescheduled)
    record_files(x.files);
  process_.logs = x.logs;
  process_.storage_obstacle.clear();
  if (const auto& ending = mem_.state.ending;
      ending && is_own_timeout(*ending) && ended_in_time(x, mem_.state.job_timeout_ms()))
    attempt_.cancel_ending();
  if (mem_.state.ending) {
    attempt_.end_as_asked();
    return;
  }
  if (fails_for_files(attempt_, x))
    return fail_for_files(x.files);
  if (x.phase == phase::lost && process_.pod)
    return fail_for_lost_pod(x);
  if (x.phase == phase::lost || x.phase == phase::failed_to_start) {
    const auto reason = reason_without_exit(x);
    if (is_definition_mistake(reason))
      return attempt_.fail_at_once(x.message, reason);
    return attempt_.fail(step_status::platform_failed,
                         x.message.empty() ? "The process was lost" : x.message, reason);
  }
  if (external_id_ && closes_external_work(attempt_, x))
    external_work_.record({});
  take_artifacts(attempt_, x.outputs_json);
  if (!x.outputs_error.empty()) {
    attempt_.fail_at_once(
      "The process succeeded, but its outputs cannot be used: " + x.outputs_error
        + (x.masked_outputs.empty() ? "" : "; " + params::describe_masked(x.masked_outputs.back())),
      failure_reason::invalid_outputs);
    return;
  }
  if (!may_have_value_summaries(x))
    return conclude(x);
  auto rest = x;
  process_.value_summaries = take_value_summaries(rest);
  conclude(rest);
}

void process_executor::conclude(const job_update& x) {
  if (x.exit_code != 0 || x.signal != 0)
    return fail_for_exit(x);
  if (const auto next = conclude_job(attempt_, x.outputs_json, x.masked_outputs).reschedule)
    reschedule(x, *next);
}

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

void process_executor::fail_for_exit(const job_update& update) {
  auto how = update.signal != 0
               ? "The process was killed by signal " + std::to_string(update.signal)
               : "The process ended with exit code " + std::to_string(update.exit_code);
  auto reported = read_reported_failure(update.outputs_json);
  process_.traceback = std::move(reported.traceback);
  attempt_.set_failure_log(update.failure_log);
  take_outputs_of_failure(attempt_, update.outputs_json, update.masked_outputs);
  const auto& cause = reported.cause.empty() || update.signal != 0 ? update.message
                                                                   : reported.cause;
  if (!cause.empty())
    how += ": " + cause;
  // With cgroup v1, the kernel kills only the largest process, and the pod's status shows nothing.
  if (process_.pod && update.signal == SIGKILL)
    how += ". If it ran out of memory, raise kubernetes.memory";
  auto info = update.signal != 0
                      ? failure_info{failure_reason::killed_by_signal, update.signal, cause}
                      : failure_info{failure_reason::exit_code, update.exit_code, cause};
  if (reported.cause.empty())
    info.excerpt = update.excerpt;
  // The same node would not find it a minute later either.
  if (update.exit_code == command_not_found && mem_.definition().type == model::step_type::notebook)
    attempt_.fail_at_once(
      process_.pod ? "The process ended with exit code 127. Does the step's image have papermill "
                     "and ipykernel?"
                   : how
                       + ". Is papermill installed? Run 'pip install papermill ipykernel', or set "
                         "its path with the server option 'papermill'",
      info);
  else if (reports_platform_failure(update.outputs_json))
    attempt_.fail(step_status::platform_failed, how, {failure_reason::platform_error, 0, cause});
  else
    fail_by_job(attempt_, how, info);
}

} // namespace tutti::engine
