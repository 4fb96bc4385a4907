#include "runtime/base/error_reasons.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/engine/entities/run/processor.hpp"
#include "runtime/engine/entities/run/progress.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/rules/graph/restart_path.hpp"
#include "runtime/engine/rules/restart/live_restart.hpp"
#include "runtime/engine/state/resets.hpp"

#include <fmt/format.h>

#include <algorithm>

// Restarts steps inside a run that is still running. `decide_live_restart` selects the steps: the
// named one and those that follow it. Each gets a stored `step_reset`, which passes through up to
// three stages: `stopping` while its current attempt is being stopped, `held` when that attempt has
// been discarded, and `released` when it may start again.
//
// The steps are released together, and only when all have stopped and the rows show that. No new
// attempt therefore overlaps a discarded one or reads its outputs. Late messages of a discarded
// attempt are recognized by its number, and ignored.
namespace tutti::engine {

namespace {

/// Describes the next attempt of a step that is reset. Only the step that the request names gets
/// its params and policy. For a step downstream, or an outdated one, the loops and subworkflows
/// inside start from the beginning.
step_again next_attempt_of(std::string step_id, const restart_instance& request, bool is_outdated) {
  const auto& node = request.restart->restart_path.back();
  step_again next{std::move(step_id), 1, {}, {}, request.caller};
  next.cause = node.step_id == next.step_id ? again_cause::named : again_cause::follows;
  if (next.cause == again_cause::named) {
    next.restart = *request.restart;
    next.run_params = request.run_params;
  } else {
    next.restart.restart_path = {node};
    next.restart.restart_policy = model::run_policy::restart_from_specific;
  }
  if (is_outdated || next.cause == again_cause::follows)
    next.restart.downstream_policy = model::run_policy::restart_from_beginning;
  return next;
}

std::string reset_note(const restart_instance& request, bool has_started) {
  const auto& restart = *request.restart;
  return fmt::format("User [{}] {} step [{}]{}.", request.caller,
                     restart.skip_steps && is_target(restart) ? "skips" : "restarts",
                     *restart.restart_path.back().step_id,
                     has_started ? "" : " when the run reaches it");
}

bool has_reset_in(const run_state& run, reset_stage stage) {
  return std::ranges::count(run.resets, stage, &step_reset::stage) > 0;
}

} // namespace

/// Asks the workflow for the version that the restart names. The request comes back with that
/// definition.
status run_processor::request_live_version(const restart_instance& request) {
  if (mem_.run->loop || mem_.run->spec.is_child)
    return refuse(with_reason(
      bad_request(fmt::format("Cannot change the version of {} alone. Restart the step {} with it",
                              to_string(mem_.id), to_string(parent_step(mem_.run->initiator())))),
      error_reason::invalid_state));
  auto lookup = request;
  lookup.version->run = mem_.id;
  lookup.version->client = ctx_.client;
  lookup.version->live_owner = mem_.run->properties().owner;
  send(workflow_entity(mem_.id.workflow_id), std::move(lookup));
  return unit{};
}

/// Accepts or rejects the restart, and resets each step that it selects.
status run_processor::reset_steps(const restart_instance& request) {
  if (request.version && !request.version->definition)
    return request_live_version(request);
  const auto is_stored = TUTTI_TRY(progress_is_applied(mem_, *ctx_.rows));
  if (!is_stored || awaits_approval_lookup())
    return postpone();
  // A rejection must leave the memory as it is, and the rows may be ahead of it.
  auto current = mem_;
  TUTTI_TRY(reload_progress(current, *ctx_.rows));
  auto restart = decide_live_restart(current, request, ctx_);
  if (!restart)
    return restart.error().code == ec::unavailable ? postpone() : refuse(restart.error());
  for (const auto at : restart->steps) {
    const std::string id = restart->run->workflow->workflow.steps[at].id;
    const auto before = current.run->workflow->position(id);
    reset_step(next_attempt_of(id, request, restart->outdated[at]),
               before == compiled_workflow::npos ? step_progress{} : current.steps[before],
               restart->started[at]);
  }
  if (restart->run != mem_.run)
    change_context(restart->run, request);
  // All steps that have started have their rows.
  mem_.state.started_by_rules.reset();
  TUTTI_TRY(reload_progress(mem_, *ctx_.rows));
  const auto& named = *request.restart->restart_path.back().step_id;
  accept_step_restart({named, 0, {}, {}, request.caller, request.uuid});
  auto& text = std::get<started>(*out_.answer).event.message;
  text = reset_note(request, is_held_by_reset(mem_, named));
  note(model::log_level::info, text);
  out_.restart_steps = std::move(restart->decisions);
  // For a launched run, this message calls `release_resets`.
  send(mem_.id, launch_run{ctx_.now});
  act_on_loaded_steps();
  return unit{};
}

/// Stores the spec that the restart has changed, and its new version if it has one.
void run_processor::change_context(run_ptr run, const restart_instance& request) {
  const auto& spec = run->spec;
  write_row(rows::run_spec(spec.workflow_id, spec.instance_id, spec.run_id), spec);
  if (request.version) {
    write_row(rows::definition(spec.workflow_id, spec.internal_id, spec.version_id),
              *request.version->definition);
    note(model::log_level::info,
         fmt::format("Steps that start from now on use version {}.", spec.version_id));
    mem_.state.lookups.reset();
    std::erase_if(mem_.state.resets, [&](const auto& reset) {
      return run->workflow->position(reset.next.step_id) == compiled_workflow::npos;
    });
  }
  mem_.run = std::move(run);
}

/// Creates or updates the reset of one step, and stops or discards its current attempt.
void run_processor::reset_step(step_again next, const step_progress& progress, bool has_started) {
  auto* reset = find_reset(mem_.state, next.step_id);
  // An earlier restart has reset the step, and the step has not started again yet.
  const auto is_pending = reset && (reset->stage != reset_stage::released || !progress.started);
  // A step that has yet to start keeps what an earlier request has asked of it.
  if (next.cause == again_cause::follows && (is_pending || !has_started)) {
    if (reset) {
      reset->next.restart.downstream_policy = next.restart.downstream_policy;
      reset->is_forced = false;
    }
    return;
  }
  if (is_pending) {
    next.attempt = reset->next.attempt;
    if (reset->next.restart.downstream_policy == model::run_policy::restart_from_beginning)
      next.restart.downstream_policy = reset->next.restart.downstream_policy;
    reset->next = std::move(next);
    return;
  }
  if (!reset)
    reset = &mem_.state.resets.emplace_back();
  // A named step that has started before starts again whatever its conditions say.
  reset->is_forced = has_started && next.cause == again_cause::named;
  reset->stage = has_started ? reset_stage::held : reset_stage::released;
  reset->next = std::move(next);
  const auto& id = reset->next.step_id;
  for (auto& again : mem_.state.again)
    if (again.step_id == id)
      again.attempt = 0;
  if (progress.ended)
    return discard_attempts(*reset, progress.brief.attempt);
  if (!progress.started)
    return;
  reset->stage = reset_stage::stopping;
  reset->next.attempt = progress.brief.attempt;
  send(step_entity(mem_.id.workflow_id, mem_.id.instance_id, mem_.id.run_id, id),
       terminate_step{
         {.caller = reset->next.caller,
          .reason = "restart of step " + *reset->next.restart.restart_path.back().step_id,
          .of_step = true}});
}

void run_processor::discard_attempts(step_reset& reset, std::int64_t last) {
  const auto at = mem_.run->workflow->position(reset.next.step_id);
  reset.stage = reset_stage::held;
  reset.next.attempt = last + 1;
  // The outputs of a step are its latest params, so empty ones hide those of the discarded attempt.
  write_row(rows::step_params(step_at(at), last + 1), model::param_map{});
  if (definition_at(at).depends_on_past == true)
    send(workflow_entity(mem_.id.workflow_id), report_step{.instance_id = mem_.id.instance_id,
                                                           .run_id = mem_.id.run_id,
                                                           .step_id = reset.next.step_id,
                                                           .state = past_state::open});
  changed_ = true;
}

/// Whether the end is that of a discarded attempt, and must be ignored. If a reset has waited for
/// it, the reset becomes `held`.
bool run_processor::ends_discarded_attempt(const step_ended& end) {
  auto* reset = find_reset(mem_.state, end.step_id);
  if (reset && reset->stage == reset_stage::stopping && end.attempt >= reset->next.attempt) {
    discard_attempts(*reset, end.attempt);
    if (!has_reset_in(mem_.state, reset_stage::stopping))
      send(mem_.id, launch_run{ctx_.now});
  }
  return is_discarded(mem_.state, end.step_id, end.attempt);
}

status run_processor::release_resets() {
  auto& state = mem_.state;
  if (has_reset_in(state, reset_stage::stopping) || !has_reset_in(state, reset_stage::held))
    return unit{};
  const auto is_stored = TUTTI_TRY(progress_is_applied(mem_, *ctx_.rows));
  if (!is_stored)
    return postpone();
  const auto forced = TUTTI_TRY(release_held_steps(mem_, *ctx_.rows));
  changed_ = true;
  for (const auto at : forced) {
    // After a crash, only this shows that the step has been started.
    for (auto& again : state.again)
      if (definition_at(at).id == again.step_id)
        again.attempt = find_reset(state, again.step_id)->next.attempt;
    start_step start;
    start.ending = state.ending;
    send_start(at, std::move(start));
  }
  act_on_loaded_steps();
  return unit{};
}

} // namespace tutti::engine
