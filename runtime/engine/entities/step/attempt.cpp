#include "runtime/base/failure_reasons.hpp"
#include "runtime/engine/definition/nested_approvals.hpp"
#include "runtime/engine/entities/step/key_reports.hpp"
#include "runtime/engine/entities/step/processor.hpp"
#include "runtime/engine/entities/step/questions.hpp"
#include "runtime/engine/entities/step/retry.hpp"
#include "runtime/engine/entities/step/subworkflow.hpp"
#include "runtime/engine/entities/step/use_reports.hpp"
#include "runtime/engine/rules/graph/restart_path.hpp"
#include "runtime/engine/state/resets.hpp"
#include "runtime/engine/state/timing.hpp"

#include <optional>
#include <string>

namespace tutti::engine {

using model::step_status;

// The way of an attempt from CREATED to what it does, and from one attempt to the next.

void step_processor::on(const start_step& x) {
  // A repeated order finds the attempt that the first one made.
  if (mem_.state.attempt >= (x.again ? x.again->attempt : 1))
    return;
  if (x.again) {
    // The run may have more steps or another version by now, and other results upstream.
    auto run = x.run ? result<run_ptr>{x.run} : load_run(run_of(mem_.id), *ctx_.rows);
    if (!run) {
      broken_ = run.error();
      return;
    }
    mem_.run = std::move(*run);
    mem_.known_position = compiled_workflow::npos;
    mem_.upstream = x.upstream;
  }
  if (mem_.state.attempt != 0) {
    begin_by_hand(x);
  } else {
    mem_.state.attempt = 1;
    mem_.state.retry = x.hook_params.empty() ? initial_retry() : initial_hook_retry();
    mem_.state.hook_params = x.hook_params;
    mem_.state.step_instance_id = static_cast<std::int64_t>(mem_.position()) + 3;
  }
  mem_.state.satisfied = x.satisfied;
  mem_.state.skip = x.skip;
  mem_.state.again = x.again;
  // A step that nobody chose has nothing to stop, and no restart must take it for incomplete.
  if (x.ending && x.satisfied) {
    mem_.state.step_uuid = ctx_.make_uuid();
    move(step_status::created);
    end_by(*x.ending);
    return;
  }
  begin_attempt();
}

/// The attempt after one that had ended for good (spec 04b §5.1, §5.2).
void step_processor::begin_by_hand(const start_step& x) {
  auto retry = mem_.state.retry;
  const auto has_other_inputs = x.again->cause == again_cause::follows
                                || earlier_version_of(mem_.run->spec, mem_.id.step_id, mem_.state)
                                     != nullptr;
  begin_next_attempt(mem_.state.state.status);
  mem_.state.retry = retry;
  ++mem_.state.retry.manual_retries;
  mem_.state.retry.retryable = false;
  // A step that is reset has all its retries, as in a new run.
  if (x.again->cause != again_cause::failed) {
    mem_.state.retry = initial_retry();
    mem_.state.default_retry = true;
  }
  // The upstream step that runs again accounts for the time since the earlier attempts.
  if (x.again->cause == again_cause::follows)
    mem_.state.earlier_waits.clear();
  if (has_other_inputs) {
    mem_.state.dependencies.reset();
    mem_.state.matched.clear();
  }
}

/// A restart says that the step is to be passed over (spec 04b §3.2 (b)).
bool step_processor::is_skipped() const {
  auto* skipped = skipped_steps(*mem_.run, mem_.state.again);
  // Skipping an approval would bypass its approvers, so it asks again.
  return skipped && skipped->contains(mem_.id.step_id) && !contains_approval(mem_.definition());
}

/// Takes a CREATED attempt as far as it gets (spec 04b §3.2).
void step_processor::begin_attempt() {
  mem_.state.step_uuid = ctx_.make_uuid();
  move(step_status::created);
  if (const auto& again = mem_.state.again; again && again->attempt == mem_.state.attempt)
    note(model::log_level::info, again->cause == again_cause::follows
                                   ? "User [" + again->caller + "] has restarted step ["
                                       + *again->restart.restart_path.back().step_id
                                       + "], which resets this step."
                                   : restart_note(again->caller));
  const auto& skip = mem_.state.skip;
  // The steps after the loop or subworkflow would take its success for an approval.
  if (skip && skip->skips_approval) {
    mem_.state.ignore_failure_mode = mem_.state.satisfied = true;
    const std::string subject
      = contains_approval(mem_.definition())
          ? "An approval in a loop or subworkflow"
          : "Inside a loop or subworkflow, a subworkflow that may have an approval";
    return fail_at_once(subject + " cannot be skipped, but " + skip->reason
                          + ". Restart the step to ask, or give it a condition with `if`",
                        failure_reason::invalid_step);
  }
  if (!mem_.state.satisfied) {
    note(model::log_level::info,
         skip ? "The step is skipped because " + skip->reason + "."
              : "Step condition is unsatisfied because no predecessors can reach it.");
    end(step_status::unsatisfied);
    return;
  }
  if (is_skipped()) {
    note(model::log_level::info, "Step is skipped because of a user skip action.");
    end(step_status::skipped);
    return;
  }
  if (passes_condition() && prepare())
    gates().enter_first();
}

/// CREATED to INITIALIZED; false if the step failed on the way.
bool step_processor::prepare() {
  auto& definition = mem_.definition();
  if (definition.timeout) {
    auto timeout = step_timeout_ms(definition, *mem_.run);
    if (!timeout) {
      internal_failure(timeout.error());
      return false;
    }
    mem_.state.timeout_ms = *timeout;
  }
  if (definition.retry_policy && mem_.state.default_retry) {
    mem_.state.retry = retry_of(definition, *mem_.run);
    mem_.state.default_retry = false;
  }
  if (!gates().get<signal_gate>().take_dependencies())
    return false;
  report_initial_uses(mem_, out_);
  move(step_status::initialized);
  return true;
}

step_gates step_processor::gates() {
  return {step_attempt{*this}, mem_, out_};
}

void step_processor::on(const bypass_signals& x) {
  if (!gates().get<signal_gate>().bypass(x))
    return;
  gates().continue_after<signal_gate>();
  out_.answer = signals_bypassed{
    mem_.id, mem_.state.attempt, mem_.state.state,
    model::log_event(ctx_.now, model::log_level::info,
                     "User [" + x.caller + "] take action [BYPASS_STEP_DEPENDENCIES] on the step")};
}

/// The workflow responds in the same way about the past and about the turn of a call.
void step_processor::on(const past_step_checked& response) {
  if (!mem_.state.waits_for(wait_kind::call_turn))
    gates().on(response);
  else if (response.step_uuid == mem_.state.step_uuid)
    on_call_turn(response);
}

/// Another step wants to know where the values below this one lie.
void step_processor::on(const ask_values& x) {
  send(x.asker, place_of_values(mem_, x));
  out_.at_rest = mem_.state.attempt == 0 || over();
}

// -- timers ---------------------------------------------------------------------------------------

void step_processor::set_timer(timer_kind kind, time_ms due) {
  arm(kind, due, mem_.state.attempt);
}

void step_processor::wake_after(std::int64_t pause_ms) {
  clear_timer(timer_kind::sleep, mem_.state.wake_due);
  changed_ = true;
  mem_.state.wake_due = ctx_.now + pause_ms;
  set_timer(timer_kind::sleep, mem_.state.wake_due);
}

/// Where a timeout was asked for; steps that wait for a timer or for children have no other.
void step_processor::arm_timeout() {
  if (mem_.state.timeout_ms == 0)
    return;
  mem_.state.timeout_due = ctx_.now + mem_.state.timeout_ms;
  set_timer(timer_kind::step_timeout, mem_.state.timeout_due);
}

void step_processor::clear_timer(timer_kind kind, std::int64_t& due) {
  if (due != 0)
    disarm(kind, due, mem_.state.attempt);
  due = 0;
}

void step_processor::on(const timer_fired& x) {
  if (x.generation != mem_.state.attempt)
    return;
  auto status = mem_.state.state.status;
  switch (x.kind) {
    case timer_kind::sleep:
      if (mem_.state.wake_due == x.due)
        on_wake();
      break;
    case timer_kind::step_timeout:
      if (mem_.state.timeout_due == x.due && !over() && !executors().defer_timeout()) {
        mem_.state.timeout_due = 0;
        on_timeout();
      }
      break;
    case timer_kind::retry:
      if (mem_.state.waits_for(wait_kind::retry) && mem_.state.wake_due == x.due)
        start_next_attempt(status);
      break;
    default:
      break;
  }
}

/// The next attempt after a retryable failure (spec 04b §5.1).
void step_processor::start_next_attempt(step_status failure) {
  begin_next_attempt(failure);
  begin_attempt();
}

/// What an attempt takes over from the one before, which ended as `failure`.
void step_processor::begin_next_attempt(step_status failure) {
  step_state next;
  executors().carry_over(next, failure);
  next.attempt = mem_.state.attempt + 1;
  next.step_instance_id = mem_.state.step_instance_id;
  next.satisfied = mem_.state.satisfied;
  next.again = mem_.state.again;
  next.hook_params = std::move(mem_.state.hook_params);
  next.client = mem_.state.client;
  next.dependencies = std::move(mem_.state.dependencies);
  next.matched = std::move(mem_.state.matched);
  next.earlier_waits = waits_of_step(mem_.state, ctx_.now);
  next.retry = mem_.state.retry;
  next.default_retry = false;
  count_retry(next.retry, failure);
  mem_.state = std::move(next);
  mem_.params = nullptr;
}

} // namespace tutti::engine
