#include "runtime/engine/rules/job/verdict.hpp"

#include "runtime/base/failure_reasons.hpp"
#include "runtime/base/invariant.hpp"
#include "runtime/engine/rules/job/reported_failure.hpp"
#include "runtime/model/json.hpp"
#include "runtime/params/masked.hpp"

#include <boost/json/value.hpp>

#include <csignal>

// Turns the last report of a job into the result of its attempt. The kind of failure selects the
// retry policy: a *user failure* for an exit code or a signal, a *platform failure* if the job was
// lost or its files could not be transferred, and *non-retryable* if another attempt would fail the
// same way.
//
// `judge_attempt` checks the files first, then whether the process has ended at all, then its
// outputs, and last its exit status. Members, executor nodes and pods all use it, so the same
// failure gets the same retries wherever the job ran.
namespace tutti::engine {

namespace {

using verdict_kind = attempt_verdict::kind_type;
using job_place = job_ending::place_type;

/// The exit code of a shell that cannot find a command.
constexpr std::int32_t command_not_found = 127;

/// Whether a failed job blames a service that it depends on. A job that has declared itself
/// non-retryable in `maestro_retry` does not count.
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

bool fails_for_files(const job_ending& ending) {
  const auto failure = ending.report.files.failure;
  return failure == model::file_failure::missing_output ? ending.needs_outputs
                                                        : failure != model::file_failure::none;
}

attempt_verdict verdict_on_files(const model::job_file_report& files) {
  switch (files.failure) {
    case model::file_failure::invalid_files:
      return {verdict_kind::non_retryable, files.message, failure_reason::invalid_files};
    case model::file_failure::missing_output:
      return {verdict_kind::user_failure, files.message, failure_reason::missing_output_file};
    case model::file_failure::environment_build:
      return {verdict_kind::user_failure, files.message, failure_reason::environment_build_failed};
    default:
      return {verdict_kind::platform_failure, files.message, failure_reason::file_transfer_failed};
  }
}

/// For a job that was lost or could not start.
attempt_verdict verdict_without_exit(const job_ending& ending) {
  const auto& report = ending.report;
  const auto is_lost = report.phase == job_update::phase_type::lost;
  // Kubernetes kills all processes of such a container, including the executor.
  if (is_lost && ending.is_pod_out_of_memory)
    return {verdict_kind::user_failure,
            "The pod exceeded its memory limit and was killed; raise kubernetes.memory",
            {failure_reason::killed_by_signal, SIGKILL, "OOMKilled"}};
  std::string_view reason = is_lost ? failure_reason::job_lost : report.reason;
  if (reason.empty())
    reason = failure_reason::start_failed;
  auto message = report.message.empty() ? "The process was lost" : report.message;
  if (is_lost && !ending.pod_status.empty())
    message.append(". ").append(ending.pod_status);
  return {ending.is_pod_invalid || is_definition_mistake(reason) ? verdict_kind::non_retryable
                                                                 : verdict_kind::platform_failure,
          std::move(message), reason};
}

attempt_verdict describe_process_exit(const job_ending& ending, const std::string& cause) {
  const auto& report = ending.report;
  const auto suffix = cause.empty() ? "" : ": " + cause;
  const auto signal = report.out_of_memory ? SIGKILL : report.signal;
  const auto is_in_pod = ending.place == job_place::executor_pod;
  if (signal != 0)
    return {verdict_kind::user_failure,
            "The process was killed by signal " + std::to_string(signal) + suffix
              + (is_in_pod && signal == SIGKILL
                   ? ". If it ran out of memory, raise kubernetes.memory"
                   : ""),
            {failure_reason::killed_by_signal, signal, cause}};
  const auto message = "The process ended with exit code " + std::to_string(report.exit_code);
  const failure_info failure{failure_reason::exit_code, report.exit_code, cause};
  if (report.exit_code != command_not_found || !ending.is_notebook)
    return {verdict_kind::user_failure, message + suffix, failure};
  // A notebook whose papermill is missing is not retried: the node would not find it later either.
  return {verdict_kind::non_retryable,
          is_in_pod ? message + ". Does the step's image have papermill and ipykernel?"
                    : message + suffix
                        + ". Is papermill installed? Run 'pip install papermill ipykernel', or set "
                          "its path with the server option 'papermill'",
          failure};
}

attempt_verdict verdict_on_failed_exit(const job_ending& ending) {
  const auto& report = ending.report;
  // After a memory kill, the job's own account describes only the consequences.
  const auto excerpt = report.out_of_memory ? std::string{} : report.excerpt;
  if (ending.place == job_place::plain_pod) {
    attempt_verdict verdict{verdict_kind::user_failure,
                            report.message.empty() ? "The pod failed" : report.message,
                            {failure_reason::job_failed, 0, report.message}};
    verdict.failure.excerpt = excerpt;
    return verdict;
  }
  const auto outputs = report.out_of_memory ? std::string_view{} : report.outputs_json;
  const auto own_cause = read_reported_failure(outputs).cause;
  const auto& cause = own_cause.empty() || report.signal != 0 ? report.message : own_cause;
  auto verdict = describe_process_exit(ending, cause);
  if (verdict.kind == verdict_kind::user_failure && reports_platform_failure(outputs))
    return {verdict_kind::platform_failure,
            verdict.message,
            {failure_reason::platform_error, 0, cause}};
  if (own_cause.empty())
    verdict.failure.excerpt = excerpt;
  return verdict;
}

attempt_verdict verdict_on_clean_exit(const job_ending& ending) {
  if (!ending.needs_outputs)
    return {};
  const auto& files = ending.report.files;
  const auto& loss = files.lost_output.empty() ? files.tolerated_loss : files.lost_output;
  if (loss.empty())
    return {};
  return {verdict_kind::non_retryable, loss,
          ending.place == job_place::plain_pod ? failure_reason::invalid_outputs
                                               : failure_reason::invalid_files};
}

} // namespace

bool has_job_result(const job_ending& ending) {
  return ending.report.phase == job_update::phase_type::ended && !fails_for_files(ending);
}

attempt_verdict judge_attempt(const job_ending& ending) {
  const auto& report = ending.report;
  invariant(report.phase != job_update::phase_type::started, "only a finished job is judged");
  if (fails_for_files(ending))
    return verdict_on_files(report.files);
  if (report.phase != job_update::phase_type::ended)
    return verdict_without_exit(ending);
  if (const auto& masked = report.masked_outputs; !report.outputs_error.empty())
    return {verdict_kind::non_retryable,
            "The process succeeded, but its outputs cannot be used: " + report.outputs_error
              + (masked.empty() ? "" : "; " + params::describe_masked(masked.back())),
            failure_reason::invalid_outputs};
  if (report.exit_code != 0 || report.signal != 0 || report.out_of_memory)
    return verdict_on_failed_exit(ending);
  return verdict_on_clean_exit(ending);
}

} // namespace tutti::engine
