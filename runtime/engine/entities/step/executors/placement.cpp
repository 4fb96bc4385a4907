#include "runtime/engine/entities/step/executors/process.hpp"
#include "runtime/engine/rules/job/pod_grant.hpp"

// Executors come and go, so a new leader cannot ask all of them for a job as it asks the members.
// Instead, the step commits the executor before the job is sent there.
//
// A node responds to `launch_job` with a *proposal* (`job_update` with phase `placed`), which names
// an executor, or none if the members are to run the job. The step stores the proposal and sends
// the job again. `dispatch_count` ties a proposal to the request that caused it.
namespace tutti::engine {

/// Forgets where the previous job ran. Called before a job is sent for the first time.
void process_executor::reset_placement() {
  process_.dispatched_at = ctx_.steady_now;
  process_.executor.reset();
  process_.lease_ms = ctx_.options->job_lease_ms;
  process_.awaits_placement = !process_.pod && !ctx_.options->runs_steps;
}

/// Sends the job with its placement. The job of a pod is held back until the pod has an executor.
void process_executor::dispatch(launch_job job) {
  if (process_.pod && !request_pod(job))
    return;
  // This order may start the job on a member, so a proposal that is on its way must not count.
  if (job.again && !job.find_only && !process_.executor) {
    ++process_.dispatch_count;
    attempt_.mark_changed();
  }
  job.dispatched_at = process_.dispatched_at;
  job.executor = process_.executor;
  job.lease_ms = process_.lease_ms;
  job.dispatch_count = process_.dispatch_count;
  job.awaits_placement = process_.awaits_placement;
  attempt_.emit(std::move(job));
  if (const auto& pod = process_.pod; pod && pod->stage == executor_pod_state::stage_type::exited)
    attempt_.emit(terminate_job{.step_uuid = pod->job_uuid, .executor_exited = true});
}

void process_executor::on_job_placed(const job_update& proposal) {
  const auto& state = mem_.state;
  const auto cancels = is_cleaning_up();
  const auto is_unstarted = cancels ? !external_id_->cancel_started
                                    : state.state.status == model::step_status::starting;
  // A pod proposes itself, and nothing else can start its job.
  const auto is_current = process_.pod
                            ? proposal.executor
                                && proposal.executor->id == pod_executor_id(proposal.step_uuid)
                            : proposal.dispatch_count == process_.dispatch_count;
  // Only the first current proposal for a job that has not started counts.
  if (!state.external || !is_unstarted || process_.executor
      || proposal.step_uuid != (cancels ? external_id_->cancel_uuid : state.step_uuid)
      || !is_current || (!proposal.executor && !process_.awaits_placement))
    return;
  process_.executor = proposal.executor;
  process_.awaits_placement = false;
  process_.dispatched_at = ctx_.steady_now;
  ++process_.dispatch_count;
  if (auto& pod = process_.pod) {
    pod->stage = executor_pod_state::stage_type::running;
    pod->message.clear();
  }
  attempt_.mark_changed();
  // The members have not had the job yet, so they need not be searched.
  const auto again = proposal.executor.has_value();
  if (cancels) {
    launch_cancel_job(again);
    return;
  }
  attempt_.cancel_wake();
  send_launch(again, false);
  if (state.ending && state.external)
    attempt_.emit(terminate_job{state.step_uuid});
}

} // namespace tutti::engine
