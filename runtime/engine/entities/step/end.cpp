#include "runtime/base/failure_reasons.hpp"
#include "runtime/engine/entities/step/gates/wait_timeout.hpp"
#include "runtime/engine/entities/step/key_reports.hpp"
#include "runtime/engine/entities/step/processor.hpp"
#include "runtime/engine/entities/step/questions.hpp"
#include "runtime/engine/entities/step/retry.hpp"
#include "runtime/engine/messages/action_note.hpp"
#include "runtime/engine/rules/graph/approvals/asked_again.hpp"
#include "runtime/engine/rules/graph/step_outcomes.hpp"
#include "runtime/engine/rules/job/identity_token.hpp"
#include "runtime/engine/state/step_failure.hpp"
#include "runtime/engine/state/timing.hpp"
#include "runtime/engine/state/warnings.hpp"

#include <utility>

namespace tutti::engine {

using model::step_status;

// How attempts end: by themselves, by a timeout, or told to.

/// A timed-out job is ended first: the next attempt must not run beside it. (The original leaves
/// it running, a weakness: spec 04b §6.)
void step_processor::on_timeout() {
  changed_ = true;
  if (executors().is_cleaning_up())
    return executors().on_cleanup_timeout();
  if (mem_.state.waits_for(wait_kind::past) || mem_.state.waits_for(wait_kind::signals))
    return fail_at_once(wait_timeout_text(mem_), failure_reason::wait_timeout);
  if (mem_.state.ending)
    return;
  terminate_run how{stop_kind::time_out, "maestro", false, std::string{step_timeout_reason}};
  how.own_timeout = true;
  if (!cancel_work(how))
    fail(step_status::timeout_failed, {}, failure_reason::step_timeout);
}

// -- ends -----------------------------------------------------------------------------------------

void step_processor::succeed() {
  if (driver().has_running_calls()) {
    mem_.state.skip.reset();
    return fail_at_once("The function has returned before all its calls had finished, so they are "
                        "being stopped. Wait for each call, or cancel it and wait");
  }
  if (const auto* warning = fatal_warning(mem_)) {
    mem_.state.skip.reset();
    return fail_at_once("fail_on_warning is set, and the step has a warning: " + warning->message,
                        failure_reason::warning_as_error);
  }
  if (auto& skip = mem_.state.skip) {
    auto text = describe_requested_skip(mem_);
    if (!text) {
      skip.reset();
      return fail_at_once(text.error().message, failure_reason::invalid_step);
    }
    note(model::log_level::info, std::move(*text));
    skip->reason.clear();
    if (skip->self)
      return end(step_status::unsatisfied);
  }
  move(step_status::finishing);
  const auto has_outputs = announce_outputs();
  if (broken_ || mem_.state.state.status != step_status::finishing)
    return;
  report_datasets(false);
  if (!has_outputs && mem_.state.pending_writes.value_or(0) == 0)
    end(step_status::succeeded);
}

namespace {

/// `1m`, `1h 30m`: whole seconds; hours are the largest unit (spec 04b §3.1).
std::string pause_text(std::int64_t ms) {
  auto left = (ms + 999) / 1000;
  std::string out;
  for (auto [seconds, unit] : {std::pair{3600, "h"}, {60, "m"}, {1, "s"}}) {
    if (auto n = left / seconds; n > 0)
      out += (out.empty() ? "" : " ") + std::to_string(n) + unit;
    left %= seconds;
  }
  return out.empty() ? "0s" : out;
}

} // namespace

/// A failure that the system may try again (spec 04b §5.2).
void step_processor::fail(step_status kind, const std::string& why, failure_info info) {
  mem_.state.default_retry = false;
  if (info.reason.empty())
    info.reason = kind == step_status::platform_failed ? failure_reason::platform_error
                                                       : failure_reason::job_failed;
  mem_.state.failure = std::move(info);
  if (has_outlived_identity_token(mem_, ctx_.now, ctx_.options->identity_token_max_lifetime_ms))
    note(model::log_level::warn, "The step has run for longer than its identity token is valid. If "
                                 "it lost access, raise the option identity-token-max-lifetime.");
  if (!why.empty())
    note(model::log_level::error, why);
  auto pause = next_retry_delay_ms(mem_.state.retry, kind);
  if (pause && retry_delay_ms_)
    pause = retry_delay_ms_;
  if (!pause) {
    if (kind == step_status::timeout_failed)
      note(model::log_level::info, "Step instance is timed out.");
    fail_for_good(kind == step_status::timeout_failed ? step_status::timed_out
                                                      : step_status::fatally_failed);
    return;
  }
  note(model::log_level::info, "Retrying task in [" + pause_text(*pause) + "]");
  clear_timer(timer_kind::step_timeout, mem_.state.timeout_due);
  clear_timer(timer_kind::sleep, mem_.state.wake_due);
  gates().leave();
  move(kind);
  step_attempt{*this}.wait_for(wait_kind::retry);
  mem_.state.wake_due = ctx_.now + *pause;
  set_timer(timer_kind::retry, mem_.state.wake_due);
  out_.at_rest = true;
}

/// A failure that another attempt would only repeat.
void step_processor::fail_at_once(const std::string& why, failure_info info) {
  mem_.state.default_retry = false;
  if (info.reason.empty())
    info.reason = failure_reason::invalid_step;
  mem_.state.failure = std::move(info);
  note(model::log_level::error, why);
  fail_for_good(step_status::fatally_failed);
}

/// FATALLY_FAILED obeys the failure mode, TIMED_OUT does not (spec 04b §8).
void step_processor::fail_for_good(step_status kind) {
  if (executors().start_cleanup(kind))
    return;
  auto mode = mem_.definition().failure_mode.value_or(model::failure_mode::fail_after_running);
  mem_.state.retry.retryable = false;
  if (kind != step_status::fatally_failed || mem_.state.ignore_failure_mode
      || mode != model::failure_mode::ignore_failure || driver().has_running_calls()
      || must_be_approved(*mem_.run, mem_.id.step_id)) {
    end(kind);
    return;
  }
  move(kind);
  note(model::log_level::info, "Step is failed but marked as COMPLETED_WITH_ERROR because its "
                               "failure mode is IGNORE_FAILURE.");
  stamp(mem_.state.state, step_status::completed_with_error, ctx_.now);
  end(step_status::completed_with_error);
}

void step_processor::internal_failure(const error& why) {
  detail(why, "marked as INTERNALLY_FAILED");
  end(step_status::internally_failed);
}

void step_processor::end(step_status as) {
  const auto awaits_calls = driver().has_running_calls();
  if (!awaits_calls)
    executors().on_end();
  if (!awaits_calls && mem_.state.state.status != as)
    move(as);
  clear_timer(timer_kind::step_timeout, mem_.state.timeout_due);
  // A pending retry never gets here: it makes the next attempt first.
  clear_timer(timer_kind::sleep, mem_.state.wake_due);
  mem_.state.external = false;
  mem_.state.ending.reset();
  gates().leave();
  step_attempt{*this}.wait_for(wait_kind::none);
  if (awaits_calls)
    return driver().end_after_calls(as);
  add_exit_code(as);
  if (as != step_status::succeeded)
    driver().warn_about_skipped_cleanups();
  if (as != step_status::succeeded && !mem_.state.pending_writes)
    report_datasets(true);
  if (model::is_complete(as))
    evaluate_conditions(as != step_status::unsatisfied);
  report_past_state(mem_, is_passed_over_, out_);
  tell_client();
  tell_instance();
  out_.at_rest = true;
}

void step_processor::evaluate_conditions(bool satisfied) {
  auto& successors = mem_.definition().transition.successors;
  if (successors.empty())
    return;
  static const model::param_map none;
  // It was skipped before its parameters were evaluated: conditions get those that they need.
  std::optional<model::param_map> early;
  for (auto& [to, condition] : successors) {
    if (!satisfied) {
      mem_.state.conditions.set(to, false);
      continue;
    }
    if (condition == "true") {
      mem_.state.conditions.set(to, true);
      continue;
    }
    step_functions host{mem_, ctx_, false};
    auto in = scope();
    in.host = &host;
    if (!mem_.state.state.wait_permit_time && !early) {
      auto merged = merge_step_params(in);
      early = merged ? std::move(*merged) : none;
    }
    auto value = early ? evaluate_early_condition(to, condition, in, *early)
                       : evaluate_condition(to, condition, in, mem_.params ? *mem_.params : none);
    if (host.broken()) {
      broken_ = host.broken();
      return;
    }
    if (!value) {
      // A condition that cannot be evaluated fails the step after it had succeeded (04b §7).
      // Clients see the results of those before it; the run does not.
      detail(value.error(), "marked as INTERNALLY_FAILED");
      stamp(mem_.state.state, step_status::internally_failed, ctx_.now);
      return;
    }
    mem_.state.conditions.set(to, *value);
  }
  if (early)
    keep_used(std::move(*early));
}

/// Of a step that was skipped early, the params that its conditions needed are kept (spec 04b §7).
void step_processor::keep_used(model::param_map early) {
  model::param_map used;
  for (auto& [name, x] : early)
    if (x.evaluated_time)
      used.append(name, std::move(x));
  if (used.empty())
    return;
  mem_.params = std::make_shared<const model::param_map>(std::move(used));
  mem_.state.has_params = true;
  params_changed_ = true;
}

void step_processor::tell_instance() {
  step_ended news;
  news.step_id = mem_.id.step_id;
  news.attempt = mem_.state.attempt;
  news.status = mem_.state.state.status;
  news.start_time = mem_.state.state.start_time.value_or(0);
  news.end_time = mem_.state.state.end_time.value_or(ctx_.now);
  news.conditions = mem_.state.conditions;
  news.leaves = leaves_of(mem_.state);
  news.failure_mode
    = mem_.definition().failure_mode.value_or(model::failure_mode::fail_after_running);
  news.ignore_failure_mode = mem_.state.ignore_failure_mode;
  if (!model::is_complete(news.status) || news.status == step_status::completed_with_error)
    news.failure = failure_with_cause(mem_.state);
  news.cause = job_error_line(mem_.state);
  news.failure_log = mem_.state.failure_log;
  news.details = outcome_details_of(mem_.state, mem_.run->workflow->rules != nullptr);
  news.waits = waits_of_step(mem_.state, news.end_time);
  news.params = mem_.params;
  news.step_uuid = mem_.state.step_uuid;
  send(run_of(mem_.id), std::move(news));
}

// -- stop, kill, timeout --------------------------------------------------------------------------

/// The status that an action leads to: an ancestor's action stops, whatever it is (04d §2.2).
void step_processor::end_by(const terminate_run& how) {
  if (executors().start_cleanup(step_status::stopped)) {
    mem_.state.ending = how;
    return;
  }
  if (how.from_ancestor || how.kind == stop_kind::stop) {
    end(step_status::stopped);
    return;
  }
  if (how.kind == stop_kind::time_out) {
    mem_.state.failure = is_own_timeout(how) ? failure_reason::step_timeout
                                             : failure_reason::run_timeout;
    end(step_status::timed_out);
    return;
  }
  if (how.kind == stop_kind::skip) {
    end(step_status::skipped);
    return;
  }
  mem_.state.failure = failure_reason::killed;
  if (how.of_step) {
    fail_for_good(step_status::fatally_failed);
    return;
  }
  mem_.state.ignore_failure_mode = true;
  end(step_status::fatally_failed);
}

/// What runs has ended because it was told to: the step follows.
void step_processor::end_as_asked() {
  auto how = *mem_.state.ending;
  if (mem_.state.loop)
    note(model::log_level::info, "Stopped all iterations because foreach step is terminated");
  if (!is_own_timeout(how))
    return end_by(how);
  mem_.state.ending.reset();
  fail(step_status::timeout_failed, {}, failure_reason::step_timeout);
}

void step_processor::on(const terminate_step& x) {
  const auto& how = x.how;
  if (mem_.state.attempt == 0 || (over() && !model::is_retryable(mem_.state.state.status)))
    return;
  if (mem_.state.ending && !outranks(how, *mem_.state.ending))
    return;
  carry_out(how);
}

/// @pre the attempt has not ended, or waits for the next one
void step_processor::carry_out(const terminate_run& how) {
  changed_ = true;
  if (auto status = mem_.state.state.status; model::is_retryable(status)) {
    // One more attempt is made and ended at once (spec 04b §15 (d)).
    clear_timer(timer_kind::retry, mem_.state.wake_due);
    const auto failed_params = mem_.params;
    begin_next_attempt(status);
    // The job that cancels open external work runs with the params of the attempt that failed.
    if (const auto& work = mem_.state.external_id; work && !work->id.empty() && failed_params) {
      mem_.params = failed_params;
      mem_.state.has_params = params_changed_ = true;
    }
    mem_.state.step_uuid = ctx_.make_uuid();
    move(step_status::created);
    // Only from there a step can be skipped (spec 04b §15 (e)).
    if (how.kind == stop_kind::skip)
      move(step_status::initialized);
  }
  if (how.kind != stop_kind::time_out)
    note(model::log_level::info,
         action_note(how.caller, to_string(how.kind),
                     how.reason.empty() ? "manual workflow instance API call" : how.reason));
  driver().stop_calls(how);
  if (!cancel_work(how))
    end_by(how);
}

} // namespace tutti::engine
