#include "runtime/base/failure_reasons.hpp"
#include "runtime/engine/entities/step/loops/dropped.hpp"
#include "runtime/engine/entities/step/loops/failures.hpp"
#include "runtime/engine/entities/step/loops/foreach.hpp"
#include "runtime/engine/entities/step/loops/foreach_again.hpp"
#include "runtime/engine/entities/step/loops/list_copier.hpp"
#include "runtime/engine/entities/step/loops/retry_queue.hpp"
#include "runtime/engine/entities/step/loops/seed.hpp"
#include "runtime/engine/entities/step/loops/template_call.hpp"
#include "runtime/engine/entities/step/loops/while.hpp"
#include "runtime/engine/entities/step/precondition.hpp"
#include "runtime/engine/entities/step/processor.hpp"
#include "runtime/engine/entities/step/subworkflow.hpp"
#include "runtime/engine/entities/step/use_reports.hpp"
#include "runtime/engine/rules/graph/approvals/missing_approvals.hpp"
#include "runtime/engine/rules/graph/step_outcomes.hpp"
#include "runtime/engine/state/call_turn.hpp"
#include "runtime/engine/state/child_run.hpp"
#include "runtime/engine/state/step_failure.hpp"
#include "runtime/engine/state/timing.hpp"
#include "runtime/model/ids.hpp"
#include "runtime/model/trial_ids.hpp"

namespace tutti::engine {

using model::step_status;

// Runs that belong to a step: loops and subworkflows.

bool step_processor::has_children() const {
  auto& state = mem_.state;
  if (state.child)
    return !state.child->ended;
  if (state.repeat)
    return state.repeat->running;
  return state.loop && !state.loop->running.empty();
}

namespace {

/// What clients of the original see while iterations are ended.
std::string not_ended_note(const step_memory& mem) {
  auto& id = mem.id;
  auto run = model::run_identity(id.workflow_id, id.instance_id, id.run_id);
  auto step = model::step_identity(id.step_id, mem.state.attempt, mem.state.step_uuid);
  return "Failed to terminate the step " + step + " of the workflow " + run
         + " because [Termination at foreach step " + run + step
         + " is not done and will retry it.]";
}

void fail_to_start_foreach(step_attempt attempt, const error& why) {
  attempt.detail(why, "Failed to start foreach workflow step runtime with an error");
  attempt.fail_for_good(step_status::fatally_failed);
}

/// A launch fails only if the items cannot be read, which voids the decision.
void require_launch(step_attempt attempt, const status& launched) {
  if (!launched)
    attempt.discard(launched.error());
}

} // namespace

void step_processor::end_children(const terminate_run& how) {
  if (mem_.state.loop) {
    note(model::log_level::warn, not_ended_note(mem_));
    terminate_loop(mem_, how, out_);
  }
  if (mem_.state.repeat)
    terminate_while(*mem_.state.repeat, how, out_);
  if (mem_.state.child)
    terminate_subworkflow(*mem_.state.child, how, out_);
}

void step_processor::on(const iterations_ended& x) {
  if (over())
    return;
  if (!x.cause.empty()
      && (!has_cause_below(mem_.state) || mem_.state.cause_iteration == x.cause_iteration)) {
    mem_.state.cause_iteration = x.cause_iteration;
    mem_.state.cause_below = x.cause;
    changed_ = true;
  }
  if (x.path)
    extend_path(mem_.state.path_below, *x.path);
  if (mem_.state.loop)
    on_foreach_iterations(x);
  else if (mem_.state.repeat)
    on_while_iteration(x);
}

// -- limits ---------------------------------------------------------------------------------------

/// Counted where the tree has its root (spec 04a §6).
bool step_processor::too_many_leaves() const {
  return mem_.run->initiator().ancestors.empty()
         && leaves_of(mem_.state).total() > ctx_.options->leaf_steps_max;
}

void step_processor::refuse_leaves() {
  note(model::log_level::error,
       "The loop has run more than " + std::to_string(ctx_.options->leaf_steps_max)
         + " leaf steps (option leaf-steps-max), so its run is being stopped");
  send(run_of(mem_.id),
       terminate_run{stop_kind::stop, "maestro_end", false, "The loop has too many leaf steps."});
}

// -- foreach --------------------------------------------------------------------------------------

void step_processor::on(const list_bytes_read& response) {
  if (const auto ok = list_copier{step_attempt{*this}, mem_.state.list_copies}.on(response); !ok)
    fail_to_start_foreach(step_attempt{*this}, ok.error());
}

/// The step's timer calls it again while lists are being copied.
void step_processor::begin_foreach() {
  const auto has_items = list_copier{step_attempt{*this}, mem_.state.list_copies}.advance();
  if (has_items && !*has_items)
    return;
  std::string discarded;
  auto loop = has_items ? begin_loop(mem_, ctx_, discarded) : has_items.error();
  if (!loop)
    return fail_to_start_foreach(step_attempt{*this}, loop.error());
  if (!discarded.empty())
    note(model::log_level::info, std::move(discarded));
  mem_.state.loop = std::move(*loop);
  move(step_status::running);
  if (mem_.state.list_copies.empty())
    arm_timeout();
  require_launch(step_attempt{*this}, launch_target(mem_, ctx_, out_));
  require_launch(step_attempt{*this}, launch_iterations(mem_, ctx_, out_));
  ask_for_dropped(mem_, ctx_, out_);
  if (loop_is_over(mem_))
    finish_foreach();
}

void step_processor::on_foreach_iterations(const iterations_ended& x) {
  auto& loop = *mem_.state.loop;
  auto failed_before = failure_limit_reached(loop);
  auto too_many_before = too_many_leaves();
  const auto is_watched = has_early_successor(mem_);
  const auto outcomes_before = is_watched ? iteration_outcomes(loop) : 0;
  if (x.first_dropped != 0)
    subtract_dropped(mem_, x, ctx_, out_);
  else
    count_iterations(loop, x);
  changed_ = true;
  if (!too_many_before && too_many_leaves())
    refuse_leaves();
  auto mode = mem_.definition().failure_mode.value_or(model::failure_mode::fail_after_running);
  auto fails = !failed_before && failure_limit_reached(loop) && !mem_.state.ending;
  if (fails && mode != model::failure_mode::fail_immediately) {
    note(model::log_level::warn,
         "Foreach step will be failed after all running steps because of a step failure.");
  } else if (fails && !loop.running.empty()) {
    note(model::log_level::info,
         "An iteration failed, so the others are being stopped (FAIL_IMMEDIATELY)");
    terminate_loop(mem_, {stop_kind::kill, "maestro", true, "An iteration has failed."}, out_);
  }
  require_launch(step_attempt{*this}, launch_iterations(mem_, ctx_, out_));
  if (!loop_is_over(mem_)) {
    if (is_watched && iteration_outcomes(loop) != outcomes_before)
      send(run_of(mem_.id),
           loop_progressed{mem_.id.step_id, mem_.state.attempt, iteration_outcomes(loop)});
    return;
  }
  if (mem_.state.ending)
    end_as_asked();
  else
    finish_foreach();
}

/// A client restarts an iteration, or what is below it, while others run (spec 04c §3.6).
void step_processor::on(const restart_iteration& x) {
  if (auto conflict = unmet_by_step(x.expected, mem_))
    return refuse_client(x.client, std::move(*conflict));
  step_again order{mem_.id.step_id, mem_.state.attempt, x.restart, x.run_params, x.caller};
  auto below = restart_below_step(*mem_.run, order, mem_.id.step_id);
  const auto is_set = is_target(x.restart);
  if (auto why = is_set ? refuse_retries(mem_, x.restart) : refuse_again(mem_, below, ctx_))
    return refuse_client(x.client, std::move(*why));
  const auto what = is_set ? " for some of its iterations"
                           : " for its iteration [" + std::to_string(target_of(below)) + "]";
  if (auto& loop = *mem_.state.loop; is_set) {
    loop.last_run = std::max(loop.inline_run, loop.last_run) + 1;
    queue_retries(loop, x.restart, loop.last_run);
  } else {
    require_launch(step_attempt{*this}, launch_again(mem_, std::move(below), ctx_, out_));
  }
  // Its failure may have been all that kept others from beginning.
  require_launch(step_attempt{*this}, launch_iterations(mem_, ctx_, out_));
  auto event = model::log_event(ctx_.now, model::log_level::info, restart_note(x.caller));
  note(event.level, event.message + what);
  auto& run = mem_.run->spec;
  out_.late_answers.emplace_back(x.client,
                                 started{run.workflow_id, mem_.run->version_id(), run.instance_id,
                                         run.run_id, run.uuid, start_status::created,
                                         std::move(event), mem_.id.step_id, mem_.state.attempt});
}

void step_processor::finish_foreach() {
  auto result = loop_result(*mem_.state.loop);
  if (result == step_status::succeeded) {
    succeed();
    return;
  }
  if (result != step_status::fatally_failed) {
    end(result);
    return;
  }
  fail_for_good(result);
}

// -- while ----------------------------------------------------------------------------------------

void step_processor::begin_while() {
  move(step_status::running);
  std::string discarded;
  auto loop = begin_repeat(mem_, ctx_, discarded);
  if (!loop) {
    detail(loop.error(), "Failed to start while step runtime with an error");
    fail_for_good(step_status::fatally_failed);
    return;
  }
  if (!discarded.empty())
    note(model::log_level::info, std::move(discarded));
  mem_.state.repeat = std::move(*loop);
  if (const auto& link = mem_.definition().job_template)
    note(model::log_level::info,
         "Running the template [" + link->name + "] in version [" + link->version + "], "
           + (link->revision ? "revision " + std::to_string(*link->revision)
                             : "as deployed with the workflow"));
  arm_timeout();
  go_round();
}

/// Runs the next iteration if the condition says so, else ends.
void step_processor::go_round() {
  changed_ = true;
  auto goes_on = launch_next(mem_, scope(), ctx_, out_);
  if (!goes_on) {
    detail(goes_on.error(), "Failed to execute while step runtime with an error");
    fail_for_good(step_status::fatally_failed);
    return;
  }
  if (*goes_on)
    return;
  if (mem_.definition().job_template) {
    const auto taken = take_template_outputs(step_attempt{*this});
    return taken ? succeed() : fail_at_once(taken.error().message, failure_reason::invalid_step);
  }
  note(model::log_level::info, "while step is done at iteration ["
                                 + std::to_string(mem_.state.repeat->last)
                                 + "] because its next condition is false");
  succeed();
}

void step_processor::on_while_iteration(const iterations_ended& x) {
  auto& loop = *mem_.state.repeat;
  auto too_many_before = too_many_leaves();
  if (!count_iteration(loop, x))
    return;
  if (mem_.definition().job_template)
    loop.values = x.values;
  loop.lacks_approval = lacks_approval(x.outcomes);
  loop.has_all_approvals = !approved_iterations(x.outcomes).empty();
  changed_ = true;
  if (!too_many_before && too_many_leaves())
    refuse_leaves();
  auto status = *loop.last_status;
  if (mem_.state.ending) {
    end_as_asked();
    return;
  }
  if (has_stalled_iteration(x))
    return fail_at_once("The loop would repeat iteration [" + std::to_string(loop.last)
                          + "] with the same values: a job has skipped its step, and no other step "
                            "has set a loop param. Output the loop params instead of skipping",
                        failure_reason::invalid_step);
  if (status == model::run_status::succeeded) {
    go_round();
    return;
  }
  auto told = status == model::run_status::failed ? std::string_view{"FATAL_ERROR"}
                                                  : model::to_string(status);
  if (const auto& link = mem_.definition().job_template)
    note(model::log_level::info,
         has_cause_below(mem_.state)
           ? failure_with_cause(mem_.state)
           : "Template " + link->name + " ended as " + std::string{model::to_string(status)});
  else
    note(model::log_level::info, "While step is in [" + std::string{told}
                                   + "] status because its loop instance [" + loop.inline_id + "]["
                                   + std::to_string(loop.last) + "]["
                                   + std::to_string(loop.inline_run) + "] is in ["
                                   + std::string{model::to_string(status)} + "] status");
  if (status == model::run_status::stopped)
    end(step_status::stopped);
  else if (status == model::run_status::timed_out)
    end(step_status::timed_out);
  else
    fail_for_good(step_status::fatally_failed);
}

// -- subworkflow and template ---------------------------------------------------------------------

void step_processor::begin_child() {
  move(step_status::running);
  arm_timeout();
  order_child(false);
}

void step_processor::order_child(bool replacement) {
  std::string discarded;
  auto child = order_subworkflow(mem_, ctx_, out_, replacement, discarded,
                                 mem_.state.turn == call_turn::unchecked);
  if (child) {
    if (!discarded.empty())
      note(model::log_level::info, std::move(discarded));
    mem_.state.child = std::move(*child);
    report_called_workflow(mem_, out_);
    return;
  }
  detail(child.error(), "Failed to execute subworkflow step runtime with an error");
  fail_for_good(step_status::fatally_failed);
}

void step_processor::on(const child_news& x) {
  auto& child = mem_.state.child;
  if (!child || child->request != x.request || over() || child->ended)
    return;
  changed_ = true;
  if (x.phase == child_news::phase_type::refused) {
    on_child_refused(x);
    return;
  }
  if (child->instance_id == 0) {
    if (x.workflow_id != child->workflow_id && !model::trial_base_id(x.workflow_id))
      child->alias = child->workflow_id;
    // The child of a trial runs in another workflow than the step names.
    child->workflow_id = x.workflow_id;
    child->version_id = x.version_id;
    child->instance_id = x.instance_id;
    child->run_id = x.run_id;
    child->uuid = x.uuid;
    note(model::log_level::info, "Started a subworkflow with uuid: " + x.uuid);
  }
  if (!child->sync) {
    // What becomes of it is nobody's business here.
    if (mem_.state.ending)
      end_as_asked();
    else
      succeed();
    return;
  }
  if (x.phase == child_news::phase_type::ended) {
    child->ended = x.status;
    child->leaves = x.leaves;
    if (x.span)
      extend_path(mem_.state.path_below, *x.span);
    child->lacks_approval = x.lacks_approval;
    child->has_all_approvals = x.has_all_approvals;
    if (!mem_.state.ending)
      mem_.state.cause_below = x.why;
    on_child_ended();
  } else if (mem_.state.ending) {
    // The order to end it may have come before it was there.
    terminate_subworkflow(*child, *mem_.state.ending, out_);
  }
}

void step_processor::on_child_refused(const child_news& x) {
  mem_.state.child.reset();
  if (mem_.state.ending) {
    end_as_asked();
    return;
  }
  if (x.why_kind == needs_call_turn) {
    mem_.state.turn = call_turn::awaited;
    mem_.state.awaited_instance = 0;
    step_attempt{*this}.wait_for(wait_kind::call_turn);
    return request_call_turn(mem_, out_);
  }
  if (x.why_kind == needs_new_instance) {
    note(model::log_level::info, x.why);
    order_child(true);
    return;
  }
  auto deleted = old_child_is_deleted(mem_, x, *ctx_.rows);
  if (!deleted) {
    broken_ = deleted.error();
    return;
  }
  if (*deleted) {
    note(model::log_level::info,
         "The earlier subworkflow instance was deleted: starting a new one");
    order_child(true);
    return;
  }
  error why{ec::bad_request, x.why, x.details};
  why.kind = x.why_kind;
  detail(why, "Failed to execute subworkflow step runtime with an error");
  fail_for_good(step_status::fatally_failed);
}

void step_processor::on_child_ended() {
  auto status = *mem_.state.child->ended;
  auto told = status == model::run_status::succeeded ? std::string_view{"DONE"}
              : status == model::run_status::failed  ? std::string_view{"FATAL_ERROR"}
                                                     : model::to_string(status);
  note(model::log_level::info, "Step is in " + std::string{told}
                                 + " status because its subworkflow instance is in "
                                 + std::string{model::to_string(status)} + " status");
  if (mem_.state.ending) {
    end_as_asked();
    return;
  }
  switch (status) {
    case model::run_status::succeeded:
      succeed();
      break;
    case model::run_status::stopped:
      end(step_status::stopped);
      break;
    case model::run_status::timed_out:
      end(step_status::timed_out);
      break;
    default:
      fail_for_good(step_status::fatally_failed);
  }
}

} // namespace tutti::engine
