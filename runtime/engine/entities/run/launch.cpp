#include "runtime/engine/bookkeeping/keys/merged_events.hpp"
#include "runtime/engine/entities/run/processor.hpp"
#include "runtime/engine/entities/run/progress.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/rules/params/template_link.hpp"
#include "runtime/engine/rules/start/build.hpp"
#include "runtime/engine/rules/start/moved_run.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/engine/state/step_failure.hpp"

#include <algorithm>

// Creates and launches a run. `create_run` stores its spec, and the definition if this shard has no
// copy. The run then starts immediately, is stored as already finished (an import, or a run that
// its workflow has stopped or failed), or waits for `launch_run` while it is in its workflow's
// queue.
//
// The spec of a queued run can still change: a deployment can move it to another version, and the
// launch can bring newer signal events. A launch carries the number of moves and waits for all of
// them, so no step starts with a version that is about to be replaced. Repeated messages change
// nothing.
namespace tutti::engine {

using model::run_status;

/// Combines the spec with its compiled definition: from the message if that has one, and otherwise
/// from the copy in this shard.
result<run_ptr> run_processor::context_of(const create_run& x) const {
  if (x.spec.iteration && x.loop)
    return std::make_shared<const run_context>(x.spec, x.loop->body, x.loop);
  if (x.compiled)
    return std::make_shared<const run_context>(x.spec, x.compiled, nullptr);
  if (x.definition) {
    auto made = TUTTI_TRY(compile(*x.definition));
    return std::make_shared<const run_context>(x.spec, made, nullptr);
  }
  return load_context(x.spec, *ctx_.rows);
}

status run_processor::on(const create_run& x) {
  if (mem_.run)
    return unit{};
  mem_.run = TUTTI_TRY(context_of(x));
  set_up_steps(mem_);
  auto& spec = mem_.run->spec;
  write_row(rows::run_spec(spec.workflow_id, spec.instance_id, spec.run_id), spec);
  if (x.definition)
    write_row(rows::definition(spec.workflow_id, spec.internal_id, spec.version_id), *x.definition);
  TUTTI_TRY(store_copied_steps(x.copied_steps));
  if (x.imported) {
    store_imported(*x.imported);
    note(model::log_level::info, x.note);
    return unit{};
  }
  if (x.ended_as) {
    move(*x.ended_as);
    mem_.state.end_time = std::max(ctx_.now, spec.create_time);
    if (*x.ended_as != run_status::failed)
      mem_.state.start_time = mem_.state.end_time;
    if (x.failure)
      model::append_timeline(mem_.state.timeline, *x.failure);
    if (!x.note.empty())
      note(model::log_level::info, x.note);
    tell_step();
    out_.at_rest = true;
    return unit{};
  }
  if (x.failure)
    fail_before_start(*x.failure);
  TUTTI_TRY(x.event ? on(*x.event) : status{unit{}});
  // A run of a single step has copies of the results upstream. The step reads them from rows, so
  // the launch is a separate message, which waits until they are applied.
  if (x.launch && !x.copied_steps.empty())
    send(mem_.id, launch_run{ctx_.now});
  else if (x.launch)
    begin();
  else
    out_.at_rest = true;
  changed_ = true;
  return unit{};
}

void run_processor::fail_before_start(const model::timeline_event& failure) {
  step_state start;
  start.timeline.push_back(failure);
  mem_.state.ended_by = failure_text(start);
  mem_.state.verdict = run_status::failed;
  model::append_timeline(mem_.state.timeline, failure);
}

status run_processor::on(const move_run& request) {
  if (!mem_.run)
    return not_here_yet();
  create_run moved;
  moved.spec = mem_.run->spec;
  moved.spec.version_id = request.version;
  moved.spec.relinked_calls.clear();
  moved.definition = request.definition;
  auto& spec = moved.spec;
  // The definition is stored even if the move is ignored, because other runs of this shard rely on
  // the copy.
  if (request.definition)
    write_row(rows::definition(spec.workflow_id, spec.internal_id, request.version),
              *request.definition);
  out_.at_rest = over() || !mem_.state.launched;
  if (over() || request.move_count <= mem_.state.move_count)
    return unit{};
  invariant(!mem_.state.launched, "a launch waits for the moves before it");
  const auto workflow = TUTTI_TRY(context_of(moved))->workflow;
  spec.relinked_calls = TUTTI_TRY(relink_for_run(workflow->workflow, ctx_));
  const auto evaluated = rebuild_moved_run(spec, request, mem_.run->workflow->workflow,
                                           workflow->workflow, ctx_);
  note(model::log_level::info,
       "A deployment has moved the queued run to version " + std::to_string(request.version) + ".");
  mem_.state.move_count = request.move_count;
  mem_.state.verdict.reset();
  mem_.state.ended_by.clear();
  if (!evaluated)
    fail_before_start(
      failure_event(evaluated.error(), "Failed to move the workflow instance", ctx_.now));
  write_row(rows::run_spec(spec.workflow_id, spec.instance_id, spec.run_id), spec);
  mem_.run = std::make_shared<const run_context>(std::move(spec), workflow, nullptr);
  set_up_steps(mem_);
  return unit{};
}

status run_processor::on(const launch_run& request) {
  if (!mem_.run)
    return not_here_yet();
  // A launched run sends itself this message to continue a restart of its steps (reset.cpp).
  if (mem_.state.launched)
    return release_resets();
  // A run that was stopped meanwhile still takes the events, for its restart.
  if (over() && !request.signals)
    return unit{};
  if (!over() && mem_.state.move_count < request.move_count)
    return postpone();
  if (mem_.run->spec.single_step) {
    const auto stored = load_run_spec(mem_.id, *ctx_.rows);
    if (!stored || !*stored)
      return stored ? postpone() : stored.error();
  }
  // The launch can bring newer signal events, and a new bound on the runs beside this one. The spec
  // can still change: no step has read it, and the params of a workflow cannot read events.
  if (request.signals || request.unlike_runs_max != 0) {
    auto spec = mem_.run->spec;
    apply_launch_events(spec, request);
    spec.properties.set_unlike_runs(request.unlike_runs_max);
    write_row(rows::run_spec(spec.workflow_id, spec.instance_id, spec.run_id), spec);
    mem_.run = std::make_shared<const run_context>(std::move(spec), mem_.run->workflow, nullptr);
  }
  if (over())
    out_.at_rest = true;
  else
    begin();
  return unit{};
}

status run_processor::store_copied_steps(const std::vector<copied_step>& steps) {
  for (const auto& step : steps) {
    auto attempt = TUTTI_TRY(model::decode<step_state>(step.attempt));
    const auto& source = *mem_.run->spec.single_step;
    attempt.step_uuid = ctx_.make_uuid();
    attempt.timeline
      = {model::log_event(ctx_.now, model::log_level::info,
                          "The result is copied from run " + std::to_string(source.instance_id)
                            + " of workflow [" + source.workflow_id + "].")};
    const auto id = step_at(mem_.run->workflow->position(step.summary.step_id));
    write_row(rows::step(id, attempt.attempt), attempt);
    if (attempt.has_params)
      write_row(rows::step_params(id, attempt.attempt), step.params);
  }
  return unit{};
}

void run_processor::begin() {
  mem_.state.launched = true;
  move(run_status::in_progress);
  auto& spec = mem_.run->spec;
  // The workflow may be led by another node, whose clock is ahead.
  mem_.state.start_time = std::max(ctx_.now, spec.create_time);
  if (!spec.iteration && !mem_.state.verdict) {
    note(model::log_level::info, "Workflow instance is dequeued.");
    // Iterations have no timeout of their own: their loop's run has one.
    mem_.state.timeout_due = ctx_.now
                             + (spec.timeout_ms > 0 ? spec.timeout_ms : policy::default_timeout_ms);
    arm(timer_kind::run_timeout, mem_.state.timeout_due);
  }
  if (spec.versions == version_history::changed_now)
    note(model::log_level::info,
         "The restart uses version " + std::to_string(spec.version_id) + " of the definition.");
  if (const auto limit = spec.properties.step_concurrency;
      spec.shown_properties && spec.shown_properties->step_concurrency != limit)
    note(model::log_level::info, "The restart uses the current step_concurrency of the workflow: "
                                   + (limit ? std::to_string(*limit) : "the default") + ".");
  for (const auto& warning : spec.warnings)
    note(spec.run_id == 1 ? model::log_level::warn : model::log_level::info, warning);
  if (spec.partial && spec.start_steps.empty())
    note(
      model::log_level::info,
      "All steps are complete, so none runs again. Restart a step, or restart from the beginning.");
  start_all_ready();
}

} // namespace tutti::engine
