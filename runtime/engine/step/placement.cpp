#include "runtime/engine/messages/protocol.hpp"
#include "runtime/engine/step/processor.hpp"

// Executors come and go, so a new leader cannot ask all of them for a job as it asks the members.
// Instead, the step commits the executor before the job is sent there.
namespace tutti::engine {

/// Before the first order for a job.
void step_processor::reset_placement() {
  mem_.state.dispatched_at = ctx_.steady_now;
  mem_.state.executor.reset();
  mem_.state.awaits_placement = !ctx_.options->runs_steps && all_speak(protocol_4, ctx_);
}

void step_processor::dispatch(launch_job job) {
  auto& state = mem_.state;
  // This order may start the job on a member, so a proposal that is on its way must not count.
  if (job.again && !job.find_only && !state.executor && all_speak(protocol_4, ctx_)) {
    ++state.dispatch_count;
    changed_ = true;
  }
  job.dispatched_at = state.dispatched_at;
  job.executor = state.executor;
  job.dispatch_count = state.dispatch_count;
  job.awaits_placement = state.awaits_placement;
  out_.effects.emplace_back(std::move(job));
}

void step_processor::on_job_placed(const job_update& proposal) {
  auto& state = mem_.state;
  const auto cancels = is_cancelling();
  const auto is_unstarted = cancels ? !state.external_id->cancel_started
                                    : state.state.status == model::step_status::starting;
  if (!state.external || !is_unstarted || state.executor
      || proposal.step_uuid != (cancels ? state.external_id->cancel_uuid : state.step_uuid)
      || proposal.dispatch_count != state.dispatch_count
      || (!proposal.executor && !state.awaits_placement))
    return;
  state.executor = proposal.executor;
  state.awaits_placement = false;
  state.dispatched_at = ctx_.steady_now;
  ++state.dispatch_count;
  changed_ = true;
  // The members have not had the job yet, so they need not be searched.
  const auto again = proposal.executor.has_value();
  if (cancels) {
    launch_cancel_job(again);
    return;
  }
  clear_timer(timer_kind::sleep, state.wake_due);
  send_launch(again, false);
  if (state.ending && state.external)
    out_.effects.emplace_back(terminate_job{state.step_uuid});
}

} // namespace tutti::engine
