#include "runtime/engine/entities/run/processor.hpp"
#include "runtime/engine/entities/run/progress.hpp"
#include "runtime/engine/rules/graph/evaluation.hpp"
#include "runtime/engine/state/resets.hpp"
#include "runtime/model/rules/settings.hpp"
#include "runtime/model/wording/plain_messages.hpp"

// Decides which steps of a run start, at its launch and whenever a step finishes. There are two
// ways. Normally each step counts its incomplete parents, and starts when none is left, so the end
// of a step visits only its children. If the workflow has trigger rules or a step was skipped
// (`uses_rules`), `rule_evaluation` decides from the state of the whole graph instead.
//
// A step that its conditions exclude is started too, with `satisfied` unset, so that it records its
// status. A run that is loaded from rows repeats these decisions, because it may have crashed
// between the end of a step and the start of the next.
//
// `at` is the position of a step in the definition. In a restarted run, `in_dag` marks the steps
// that take part, and a *dormant* step is an incomplete one that this restart leaves alone. A run
// with a `verdict` has a fixed result, and starts only hooks.
namespace tutti::engine {

using model::step_status;

void run_processor::start_all_ready() {
  if (mem_.uses_rules && !mem_.state.verdict)
    start_by_rules();
  for (std::size_t i = 0; i < mem_.steps.size() && !mem_.uses_rules && !mem_.state.verdict; ++i)
    if (mem_.steps[i].in_dag && mem_.steps[i].parents_left == 0 && !mem_.steps[i].dormant)
      start_ready(i);
  end_if_done();
}

void run_processor::start_by_rules() {
  const rule_evaluation rules{*mem_.run, current_briefs(mem_), mem_.state.lookups};
  for (const auto at : rules.needed_lookups())
    request_approval_lookup(at);
  for (std::size_t at = 0; at < mem_.steps.size(); ++at) {
    const auto& verdict = rules.verdict(at);
    if (verdict.decision != rule_decision::run && verdict.decision != rule_decision::skip)
      continue;
    // Stored, counting from 1, so that a reloaded run knows of the start before the step has a row.
    auto& started = mem_.state.started_by_rules;
    (started ? *started : started.emplace()).add(static_cast<std::int64_t>(at) + 1);
    changed_ = true;
    if (verdict.decision == rule_decision::run && verdict.needs_transition) {
      start_ready(at);
      continue;
    }
    start_step request;
    if (const auto& ending = mem_.state.ending;
        ending && (ending->kind == stop_kind::kill || !model::outlasts_stop(definition_at(at))))
      request.ending = ending;
    request.satisfied = verdict.decision == rule_decision::run;
    if (!request.satisfied)
      request.skip = step_skip{.self = true,
                               .reason = rules.reason(at),
                               .skips_approval = rules.hides_approval(at)};
    send_start(at, std::move(request));
  }
}

/// A trigger rule can depend on the results of single iterations, so a loop reports them before it
/// ends. Reports of an attempt that a restart has replaced are ignored.
status run_processor::on(const loop_progressed& progress) {
  if (!mem_.run || over())
    return unit{};
  const auto at = mem_.run->workflow->position(progress.step_id);
  if (at == compiled_workflow::npos || mem_.steps[at].ended
      || is_to_begin_again(mem_, progress.step_id, progress.attempt)
      || is_held_by_reset(mem_, progress.step_id)
      || is_discarded(mem_.state, progress.step_id, progress.attempt))
    return unit{};
  mem_.steps[at].brief.details = outcome_details{.iterations = progress.iterations};
  start_all_ready();
  return unit{};
}

/// Repeats the actions that follow from the states of the steps. After a load, the rows can show
/// the end of a step that the run has not acted on yet.
void run_processor::act_on_loaded_steps() {
  if (!mem_.run || !mem_.state.launched || over())
    return;
  auto& steps = mem_.run->workflow->workflow.steps;
  for (std::size_t i = 0; i < mem_.steps.size(); ++i)
    if (mem_.steps[i].ends_all)
      fail_immediately(steps[i].id);
  for (std::size_t i = 0; i < mem_.steps.size(); ++i)
    start_hooks_of_step(i);
  for (const auto& event : mem_.state.events)
    start_hooks_of_event(event);
  start_all_ready();
}

/// Starts a step whose parents are complete, and tells it whether their conditions select it. If a
/// condition cannot be evaluated, the step is started only to be killed.
void run_processor::start_ready(std::size_t at) {
  auto& step = mem_.steps[at];
  if (step.started || step.dormant)
    return;
  auto selected = is_selected(mem_, at, ctx_);
  if (!selected && selected.error().code != ec::bad_request) {
    broken_ = selected.error();
    return;
  }
  start_step request;
  request.satisfied = !selected || *selected;
  request.ending = mem_.state.ending;
  if (!selected) {
    mem_.state.ended_by = model::plain_error(selected.error().message);
    note(model::log_level::error, mem_.state.ended_by);
    request.ending = terminate_run{.kind = stop_kind::kill, .caller = "maestro", .reason = {}};
  }
  send_start(at, std::move(request));
}

void run_processor::send_start(std::size_t at, start_step&& request) {
  auto& step = mem_.steps[at];
  invariant(!step.started, "a run starts a step once");
  step.started = true;
  step.brief.status = step_status::created;
  ++mem_.running;
  request.run = mem_.run;
  request.upstream = mem_.params;
  // `fresh` spares the step a read of its rows. A run that was reloaded cannot promise that,
  // because it may have sent the same request before.
  request.fresh = !mem_.from_rows;
  if (const auto* reset = find_reset(mem_.state, definition_at(at).id)) {
    request.again = reset->next;
    request.fresh = false;
  }
  send(step_at(at), std::move(request));
}

status run_processor::on(const step_ended& x) {
  if (!mem_.run || over() || ends_discarded_attempt(x))
    return unit{};
  auto at = mem_.run->workflow->position(x.step_id);
  if (at == compiled_workflow::npos || mem_.steps[at].ended
      || is_to_begin_again(mem_, x.step_id, x.attempt))
    return unit{};
  auto& step = mem_.steps[at];
  step.ended = true;
  step.brief = {x.status, x.attempt, x.start_time, x.end_time, x.details};
  step.brief.has_warnings = !x.leaves.warnings.empty();
  if (definition_at(at).runs_on) // A hook is no leaf.
    mem_.leaves.warnings.add(x.leaves.warnings);
  mem_.uses_rules = mem_.uses_rules || (x.details && x.details->has_skip());
  --mem_.running;
  if (definition_at(at).runs_on) {
    end_if_done();
    return unit{};
  }
  step.failure = x.failure;
  step.cause = x.cause;
  step.failure_log = x.failure_log;
  step.waits = x.waits;
  mem_.leaves.add(x.leaves);
  remember_params(x);
  start_hooks_of_step(at);
  auto fatal = x.status == step_status::fatally_failed && !x.ignore_failure_mode;
  if (fatal && x.failure_mode == model::failure_mode::fail_immediately)
    fail_immediately(x.step_id);
  limit_leaves();
  if (is_complete(x.status)) {
    release_children(mem_, at, x.conditions);
    for (auto child : mem_.run->workflow->dag.children[at])
      if (!mem_.uses_rules && mem_.steps[child].in_dag && mem_.steps[child].parents_left == 0)
        start_ready(child);
  }
  // After a change of version, a step that is not run again can lie between this one and others
  // that are now ready. So all steps are checked, as they are with rules.
  if (mem_.run->version_changed() || mem_.uses_rules)
    start_all_ready();
  end_if_done();
  return unit{};
}

/// Keeps the params of a finished step in memory, to pass them to later steps, which may start
/// before its rows are applied.
void run_processor::remember_params(const step_ended& x) {
  // Only a complete step is final: any other may be restarted in this run, with other values.
  // A step with a trigger rule can read the status of those too.
  const auto has_rules = mem_.run->workflow->rules != nullptr;
  if ((is_complete(x.status) || has_rules)
      && ((x.params && !x.params->empty()) || x.status == step_status::skipped
          || mem_.run->workflow->asks_of_steps)) {
    // Steps that were started hold the old list, so a new one is made.
    auto next = mem_.params ? std::make_shared<step_params>(*mem_.params)
                            : std::make_shared<step_params>();
    if (has_rules)
      std::erase_if(*next, [&](const auto& known) { return known.step_id == x.step_id; });
    next->push_back({x.step_id, x.params, x.status, x.end_time, x.attempt, x.step_uuid});
    mem_.params = std::move(next);
  }
}

} // namespace tutti::engine
