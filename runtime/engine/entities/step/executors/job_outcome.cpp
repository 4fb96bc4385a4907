#include "runtime/engine/entities/step/executors/job_outcome.hpp"

#include "runtime/base/failure_reasons.hpp"
#include "runtime/base/masker.hpp"
#include "runtime/engine/entities/step/cache.hpp"
#include "runtime/engine/entities/step/executors/job_outputs.hpp"
#include "runtime/engine/state/warnings.hpp"
#include "runtime/params/masked.hpp"

// Ends an attempt after its job has finished, in the same way for processes, pods and workers. In
// the output `tutti_outcome`, a job can request more than a plain success: to skip its step or
// downstream steps, or to be *rescheduled*. A rescheduled job is called again later within the same
// attempt, and gets the `state` that it has returned.
namespace tutti::engine {

namespace {

/// Rejects a request to reschedule if the attempt has used all its calls, or if a secret was masked
/// in the state.
status check_reported_outcome(const step_state& state, const reported_outcome& reported,
                              const params::masked_outputs& masked) {
  if (reported.kind != outcome_kind::rescheduled)
    return unit{};
  if (state.call && state.call->number >= attempt_calls_max)
    return bad_request("the step has reached the limit of " + std::to_string(attempt_calls_max)
                       + " calls");
  for (const auto& place : masked)
    if ((place.key == outcome_key || place.key.empty())
        && reported.state_json.find(mask_text) != std::string::npos)
      return bad_request("state contains the secret [" + place.secret
                         + "], so the next call would get *** in its place. "
                         + params::masked_advice);
  return unit{};
}

} // namespace

void apply_verdict(step_attempt attempt, const attempt_verdict& verdict) {
  using kind = attempt_verdict::kind_type;
  switch (verdict.kind) {
    case kind::user_failure:
      return fail_by_job(attempt, verdict.message, verdict.failure);
    case kind::platform_failure:
      return attempt.fail(model::step_status::platform_failed, verdict.message, verdict.failure);
    case kind::non_retryable:
      return attempt.fail_at_once(verdict.message, verdict.failure);
    case kind::succeeded:
      return;
  }
}

job_conclusion conclude_job(step_attempt attempt, const std::string& outputs_json,
                            const params::masked_outputs& masked) {
  auto read = read_reported_outcome(outputs_json, false, attempt.context().now);
  if (read && *read)
    if (const auto valid = check_reported_outcome(attempt.memory().state, **read, masked); !valid)
      read = valid.error();
  if (!read) {
    attempt.fail_at_once("The job's tutti_outcome is invalid: " + read.error().message,
                         failure_reason::invalid_outputs);
    return {};
  }
  auto& reported = *read;
  if (reported && reported->kind == outcome_kind::rescheduled) {
    take_warnings(attempt, reported->outputs_json);
    return {.is_accepted = true, .reschedule = std::move(reported)};
  }
  if (!take_outputs(attempt, reported ? reported->outputs_json : outputs_json, masked))
    return {};
  if (reported && (reported->kind == outcome_kind::skipped || !reported->skip_downstream.empty()))
    attempt.request_skip({.self = reported->kind == outcome_kind::skipped,
                          .reason = std::move(reported->reason),
                          .steps = std::move(reported->skip_downstream)});
  // Only a plain, complete success is cached. The stored outputs include the warnings, so that a
  // cache hit raises them again.
  if ((!reported || reported->kind == outcome_kind::succeeded) && !fatal_warning(attempt.memory()))
    attempt.cache().store(outputs_json, !masked.empty());
  attempt.succeed();
  return {.is_accepted = true};
}

outcome_kind requested_outcome(const step_attempt& attempt, const std::string& outputs_json) {
  const auto read = read_reported_outcome(outputs_json, false, attempt.context().now);
  if (!read)
    return outcome_kind::failed;
  return *read ? (*read)->kind : outcome_kind::succeeded;
}

} // namespace tutti::engine
