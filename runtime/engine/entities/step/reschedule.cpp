#include "runtime/engine/entities/step/processor.hpp"
#include "runtime/engine/rules/job/reported_outcome.hpp"

#include <algorithm>

// Lets a job *reschedule* itself: it exits and asks to be run again after a delay, as a sensor
// does. Each such run is a *call* of the same attempt. In between, the attempt stays RUNNING and
// its timeout continues, but it has no process and no permits.
namespace tutti::engine {

namespace {

/// Adds the log of the current call, and deletes the one that is no longer among the latest.
void keep_call_log(step_attempt attempt, call_state& call, call_log log) {
  const auto& memory = attempt.memory();
  log.uuid = memory.state.step_uuid;
  log.start = call.log_start;
  call.log_start.stdout_bytes += log.size.stdout_bytes;
  call.log_start.stderr_bytes += log.size.stderr_bytes;
  attempt.write_row(call_log_key(memory.id, memory.state.attempt, call.number), model::encode(log));
  if (call.number - kept_call_logs <= call.first)
    return;
  auto key = call_log_key(memory.id, memory.state.attempt, call.number - kept_call_logs);
  const auto dropped = read_row<call_log>(*attempt.context().rows, key);
  if (!dropped)
    return attempt.discard(dropped.error());
  if (*dropped)
    attempt.emit(erase_job{(*dropped)->uuid});
  attempt.erase_row(std::move(key));
}

} // namespace

void step_attempt::reschedule(const reported_outcome& request, std::int64_t run_ms,
                              std::optional<call_log> log) {
  auto& state = row();
  // A quick job reports only its end, so its timeout has not been set yet.
  if (state.timeout_due == 0)
    time_out_after(
      std::max<std::int64_t>(1, state.job_timeout_ms() - std::max<std::int64_t>(0, run_ms)));
  if (!state.is_past_first_call())
    note(model::log_level::info,
         "The job has rescheduled itself" + (request.reason.empty() ? "" : ": " + request.reason));
  auto& call = state.call ? *state.call : state.call.emplace();
  if (log)
    keep_call_log(*this, call, std::move(*log));
  ++call.number;
  call.state_json = request.state_json;
  call.reason = request.reason;
  call.is_waiting = true;
  // This voids the token and any late report of the finished call.
  state.step_uuid = context().make_uuid();
  processor_->gates().get<permit_gate>().leave();
  wait_for(wait_kind::rescheduled);
  wake_after(request.delay_ms);
  processor_->driver().on_rescheduled();
  rest();
}

/// Records that the job's process is *parked*: it waits without using a slot.
///
/// The attempt then also releases its permits, but only in a later call, which has waited without
/// them before. A first call may rely on them, and so may a step with its own tags or limits.
/// Parking is ignored for the driver of a dynamic workflow, which tracks its own waits, and for a
/// pod, which keeps its capacity.
void step_attempt::set_parked(bool is_parked) {
  const auto& state = memory().state;
  if (state.is_parked == is_parked || state.driver || state.executor_pod)
    return;
  row().is_parked = is_parked;
  const auto& definition = memory().definition();
  const auto has_any = [](const auto& list) { return list && !list->empty(); };
  const auto has_own_limit = has_any(definition.tags) || has_any(definition.limits);
  if (is_parked && state.is_past_first_call() && !has_own_limit)
    processor_->gates().get<permit_gate>().leave();
}

void step_processor::begin_next_call() {
  auto& state = mem_.state;
  invariant(state.is_rescheduled(), "only a rescheduled attempt gets another call");
  const auto timeout_left_ms = state.timeout_due - ctx_.now;
  clear_timer(timer_kind::sleep, state.wake_due);
  clear_timer(timer_kind::step_timeout, state.timeout_due);
  changed_ = true;
  if (timeout_left_ms <= 0)
    return on_timeout();
  state.call->is_waiting = false;
  state.call->queued_time = ctx_.now;
  state.call->timeout_left_ms = timeout_left_ms;
  // The status is set directly, because `move` allows no step back.
  state.state.status = model::step_status::waiting_for_permits;
  gates().enter_again<permit_gate>();
}

} // namespace tutti::engine
