#include "runtime/base/failure_reasons.hpp"
#include "runtime/base/invariant.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/engine/entities/blob/client.hpp"
#include "runtime/engine/entities/step/executors/process.hpp"
#include "runtime/engine/rules/job/executor_pod.hpp"
#include "runtime/engine/rules/job/isolation.hpp"
#include "runtime/engine/rules/job/pod.hpp"
#include "runtime/engine/rules/job/pod_choice.hpp"
#include "runtime/engine/rules/job/pod_grant.hpp"
#include "runtime/model/stored.hpp"

#include <algorithm>

// Manages the *executor pod* of a job: a Kubernetes pod that is created for one job, and runs a
// Tutti executor. That executor connects to the cluster and proposes itself. The step *commits* it
// by storing it in `process_.executor`, and only then sends the job (placement.cpp).
//
// Before that commit the job cannot have started, so a failure of the pod ends the attempt. After
// it, only the report of the job does. The pod's `stage` only rises: requested, created, scheduled,
// running, exited, released.
namespace tutti::engine {

namespace {

using pod_stage = executor_pod_state::stage_type;

constexpr std::int64_t pod_status_timeout_ms = 30'000;

std::string pod_start_timeout_text(const executor_pod_state& pod) {
  const auto text = "The pod [" + pod.name
                    + (pod.stage < pod_stage::scheduled
                         ? "] was not scheduled within kubernetes-schedule-timeout"
                         : "] did not start within kubernetes-start-timeout");
  if (pod.stage == pod_stage::running)
    return text + ": its executor did not connect; check that pods can reach the addresses in the "
           + "server option kubernetes-executor-join";
  return pod.message.empty() ? text : text + ": " + pod.message;
}

} // namespace

status process_executor::plan_pod(const std::string& job_uuid) {
  if (pod_kind_of(mem_, *ctx_.options) != pod_kind::executor) {
    if (mem_.params && has_optional_pod(mem_.definition(), *mem_.params))
      attempt_.note(model::log_level::warn, ignored_pod_note);
    process_.pod.reset();
    return unit{};
  }
  executor_pod_state pod{.job_uuid = job_uuid,
                         .name = executor_pod_name(mem_.id.step_id, job_uuid)};
  TUTTI_TRY(pod_manifest(pod));
  process_.pod = std::move(pod);
  attempt_.mark_changed();
  return unit{};
}

result<std::string> process_executor::pod_manifest(const executor_pod_state& pod) const {
  const auto& options = *ctx_.options;
  if (!has_executor_pods(options))
    return bad_request("The step needs a pod, but this node is not set up for that: set the server "
                       "option kubernetes-executor-image, or remove kubernetes from the step");
  TUTTI_TRY(check_pod_settings(mem_.definition(), *mem_.params));
  std::optional<account> user;
  if (options.run_as) {
    auto chosen = pod_account(mem_, *options.run_as);
    if (!chosen)
      return with_reason({ec::forbidden, model::isolation_refusal + chosen.error().message},
                         failure_reason::isolation_unavailable);
    user = std::move(*chosen);
  }
  return executor_pod_manifest(mem_, pod, user, *options.kubernetes_pod_rules);
}

bool process_executor::request_pod(const launch_job& job) {
  const auto& pod = *process_.pod;
  // A pod that exists is only looked up, even if the node's options have changed since.
  const auto is_created = pod.stage >= pod_stage::created;
  auto manifest = is_created ? std::string{} : pod_manifest(pod);
  if (!manifest) {
    fail_unstarted_pod(manifest.error().message, manifest.error().reason, false);
    return false;
  }
  const pod_grant grant{.step = mem_.id,
                        .job_uuid = pod.job_uuid,
                        .pod_name = pod.name,
                        .scope = blob_scope_of(job.credentials, mem_.id),
                        .bundle = job.files.bundle,
                        .inputs = job.files.inputs};
  attempt_.emit(run_pod{.step_uuid = pod.job_uuid,
                        .name = pod.name,
                        .manifest_json = std::move(*manifest),
                        .created = is_created,
                        .grant = model::encode(grant)});
  return process_.executor.has_value();
}

bool process_executor::awaits_pod_executor() const {
  return process_.pod && process_.pod->stage != pod_stage::released && !process_.executor;
}

void process_executor::release_pod() {
  auto& pod = process_.pod;
  if (!pod || pod->stage == pod_stage::released)
    return;
  pod->stage = pod_stage::released;
  pod->interruption.clear();
  attempt_.mark_changed();
  attempt_.cancel_wake();
  attempt_.emit(
    end_remote{.step_uuid = pod->job_uuid, .pod = pod->name, .remove = true, .discard = true});
}

void process_executor::on(const pod_update& update) {
  using phase = pod_update::phase_type;
  auto& pod = *process_.pod;
  if (update.step_uuid != pod.job_uuid || pod.stage >= pod_stage::exited)
    return;
  if (update.phase == phase::created || update.phase == phase::running
      || update.phase == phase::waiting)
    return on_pod_progress(update);
  // From here on, the pod has finished or is gone.
  pod.message = update.message;
  pod.out_of_memory = update.out_of_memory;
  attempt_.mark_changed();
  if (!process_.executor)
    return fail_unstarted_pod(update.message,
                              update.phase == phase::gone ? failure_reason::job_lost
                                                          : failure_reason::start_failed,
                              !update.no_retry && !update.out_of_memory);
  if (awaits_pod_status())
    return finish_interrupted_job();
  // A pod that is gone from the API may still run on an unreachable node. Its lease then decides.
  if (!update.has_exited)
    return;
  pod.stage = pod_stage::exited;
  attempt_.emit(terminate_job{.step_uuid = pod.job_uuid, .executor_exited = true});
}

void process_executor::on_pod_progress(const pod_update& update) {
  using phase = pod_update::phase_type;
  auto& pod = *process_.pod;
  const auto before = pod;
  // The pod also waits while its creation is retried.
  const auto reached = update.phase == phase::running   ? pod_stage::running
                       : update.is_scheduled            ? pod_stage::scheduled
                       : update.phase == phase::created ? pod_stage::created
                                                        : pod_stage::requested;
  pod.stage = std::max(pod.stage, reached);
  if (update.phase != phase::created || pod.stage != before.stage)
    pod.message = update.message;
  if (pod != before)
    attempt_.mark_changed();
  // One timer limits first the wait for a node, and then the start of the pod. The job that cancels
  // external work has its own timeout instead.
  if (before.stage < pod_stage::scheduled && !is_cleaning_up()
      && has_executor_pods(*ctx_.options)) {
    const auto& rules = *ctx_.options->kubernetes_pod_rules;
    if (pod.stage >= pod_stage::scheduled)
      attempt_.wake_after(rules.start_timeout_ms);
    else if (rules.schedule_timeout_ms > 0 && mem_.state.wake_due == 0)
      attempt_.wake_after(rules.schedule_timeout_ms);
  }
  attempt_.rest();
}

void process_executor::on_pod_start_timeout() {
  // Only a pod that was scheduled is retried, since another may get a better node. One that was
  // never scheduled would wait for the same capacity again.
  fail_unstarted_pod(pod_start_timeout_text(*process_.pod), failure_reason::start_failed,
                     process_.pod->stage >= pod_stage::scheduled);
}

void process_executor::fail_unstarted_pod(const std::string& why, std::string_view reason,
                                          bool is_retryable) {
  if (is_cleaning_up())
    return finish_cancel_job(why);
  release_pod();
  attempt_.set_external(false);
  if (is_retryable)
    attempt_.fail(model::step_status::platform_failed, why, reason);
  else
    attempt_.fail_at_once(why, reason);
}

bool process_executor::await_pod_status(const job_update& report) {
  auto& pod = process_.pod;
  // The wait is only for a job that was terminated without a request of the step, in a pod whose
  // end Kubernetes has not reported yet.
  if (!pod || pod->stage != pod_stage::running || !pod->message.empty() || mem_.state.ending
      || report.phase != job_update::phase_type::lost || !report.was_terminated
      || report.message.empty())
    return false;
  pod->interruption = report.message;
  attempt_.mark_changed();
  attempt_.cancel_timeout();
  attempt_.wake_after(pod_status_timeout_ms);
  return true;
}

bool process_executor::awaits_pod_status() const {
  return process_.pod && !process_.pod->interruption.empty();
}

void process_executor::finish_interrupted_job() {
  job_update report;
  report.phase = job_update::phase_type::lost;
  report.message = std::exchange(process_.pod->interruption, {});
  finish_job(report);
}

void process_executor::check_invariants(const attempt_snapshot& /*before*/) const {
  const auto& pod = process_.pod;
  if (!pod)
    return;
  invariant(!attempt_.over() || pod->stage == pod_stage::released,
            "an attempt that is over has released its pod");
  invariant(!awaits_pod_status() || attempt_.over() || mem_.state.wake_due != 0,
            "the wait for the status of a pod is bounded");
  invariant(!process_.executor || process_.executor->id == pod_executor_id(pod->job_uuid),
            "the job of a pod runs only on the executor in that pod");
}

} // namespace tutti::engine
