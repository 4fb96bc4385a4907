#include "runtime/engine/bookkeeping/index/run_terms.hpp"
#include "runtime/engine/bookkeeping/index/update.hpp"
#include "runtime/engine/bookkeeping/keys/merged_events.hpp"
#include "runtime/engine/entities/step/tags.hpp"
#include "runtime/engine/entities/workflow/admission/admission.hpp"
#include "runtime/engine/rules/start/build.hpp"
#include "runtime/engine/state/child_run.hpp"
#include "runtime/engine/state/run_date.hpp"
#include "runtime/engine/state/step_failure.hpp"
#include "runtime/model/hooks/conditions.hpp"

#include <algorithm>

// The second half of a start or restart: the run has been accepted and has its spec, and is now
// recorded. `admit` builds its summary, links it to its key and backfill, and applies the run
// strategy, which launches it, queues it or stops it immediately. The response and the `create_run`
// for the run's shard are part of the same decision, so an acknowledged run is always created.
//
// A run whose params cannot be evaluated can be recorded as failed (`admit_failed`), so that a
// trigger or a backfill leaves a visible failure instead of a gap.
//
// The *spec* is the full description that goes to the run's shard. The *summary* is the small row
// that the workflow keeps about the run. The *key* names the run's work, such as its scheduled day
// (keys/assignment.cpp). `origin` says whether a backfill, a key or a trial has requested the run.
namespace tutti::engine {

using model::run_status;

namespace {

create_run creation_request(const start_origin& origin) {
  create_run request;
  if (origin.trial && origin.trial->inputs)
    request.copied_steps = origin.trial->inputs->steps;
  return request;
}

void complete(run_spec& spec, time_ms now) {
  spec.create_time = now;
  if (spec.correlation_id.empty())
    spec.correlation_id = spec.workflow_id + ":" + std::to_string(spec.instance_id) + ":"
                          + std::to_string(spec.run_id);
}

} // namespace

/// Records an accepted run, and launches, queues or stops it as the run strategy says.
status run_admission::admit(run_spec&& spec, const model::initiator& by, const start_origin& origin,
                            const std::optional<keyed_start>& key) {
  complete(spec, ctx_.now);
  if (spec.is_child)
    send(child_started(spec));
  const run_ref run{spec.instance_id, spec.run_id};
  const auto definition = TUTTI_TRY(versions_.definition_of(spec.version_id));
  TUTTI_TRY(bundles_.retain(definition->workflow, spec.version_id, spec.instance_id));
  TUTTI_TRY(bundles_.retain_uploads(spec, definition->workflow));
  auto summary = summary_for(spec, definition->workflow);
  TUTTI_TRY(classify_run(spec, summary, definition->workflow, origin, key));
  TUTTI_TRY(assign_limit_key(spec, summary, definition->workflow));
  auto request = creation_request(origin);
  if (auto why = queue_.refusal_of_strategy(spec, origin.is_superseded)) {
    request.ended_as = summary.status = run_status::stopped;
    request.note = std::move(*why);
    summary.start_time = summary.end_time = ctx_.now;
    queue_.add(run, std::move(summary));
    respond_started(spec, start_status::stopped, by);
    return versions_.send_create(std::move(spec), std::move(request));
  }
  TUTTI_TRY(queue_.displace_other_runs(spec));
  request.launch = queue_.place(summary, spec);
  if (request.launch)
    apply_launch_events(spec, keys_.launch_request(run, summary));
  else if (spec.is_child)
    free_tags_above(spec);
  queue_.add(run, std::move(summary));
  respond_started(spec, start_status::created, by);
  TUTTI_TRY(versions_.send_create(std::move(spec), std::move(request)));
  // A restart takes precedence over the queued runs, and may have cleared the failure that blocked
  // them. So they may be able to launch now.
  return queue_.dequeue();
}

/// Prevents a deadlock when a subworkflow run has to queue. The steps that have called it now wait
/// for the runs ahead of it, which may need permits that those steps hold. So the steps return
/// their permits for the tags that this workflow uses, or for all tags if those are unknown.
void run_admission::free_tags_above(const run_spec& queued) {
  auto& tags = state_.step_tags;
  if (tags && tags->empty())
    return;
  for (auto& step : steps_above(queued.initiator))
    send(step.step, return_permits{step, tags});
}

/// Records a run that cannot start as failed, whatever the run strategy. If it has an `on_failure`
/// hook, it first waits for its turn in the queue, which limits the hooks that run at a time. It
/// never stops another run.
status run_admission::admit_failed(run_spec spec, const model::initiator& by,
                                   const start_origin& origin,
                                   const std::optional<keyed_start>& key, const error& why) {
  complete(spec, ctx_.now);
  const auto definition = TUTTI_TRY(versions_.definition_of(spec.version_id));
  auto summary = summary_for(spec, definition->workflow);
  TUTTI_TRY(classify_run(spec, summary, definition->workflow, origin, key));
  auto request = creation_request(origin);
  request.failure = failure_event(why, "Failed to start the workflow instance", ctx_.now);
  const auto& steps = definition->workflow.steps;
  if (std::none_of(steps.begin(), steps.end(), model::is_run_failure_hook)) {
    request.ended_as = summary.status = run_status::failed;
    summary.end_time = ctx_.now;
    add_error_terms(summary, last_error({*request.failure}));
    if (spec.signals)
      run_ends_.set_chain({spec.instance_id, spec.run_id}, spec.signals->chain);
  } else {
    request.launch = queue_.place(summary, spec);
  }
  queue_.add({spec.instance_id, spec.run_id}, std::move(summary));
  respond_started(spec, start_status::created, by);
  return versions_.send_create(std::move(spec), std::move(request));
}

run_summary run_admission::summary_for(const run_spec& spec,
                                       const model::workflow& definition) const {
  run_summary out;
  out.uuid = spec.uuid;
  out.version_id = spec.version_id;
  out.deployment = spec.properties.deployment ? spec.properties.deployment->number : 0;
  out.create_time = ctx_.now;
  out.clearings = state_.clearings;
  const auto date = run_date_of(spec, definition);
  out.run_ts = date.run_ts;
  out.day = date.day;
  out.timezone = date.timezone;
  if (!spec.is_child)
    return out;
  // The parent is the last ancestor that is a real workflow, and not the iteration of a loop.
  for (const auto& above : spec.initiator.ancestors)
    if (!is_inline(above.workflow_id)) {
      out.parent_workflow_id = above.workflow_id;
      out.parent_instance_id = above.instance_id;
    }
  return out;
}

/// Gives a run its backfill, its key, its deadline and its search terms.
status run_admission::classify_run(run_spec& spec, run_summary& summary,
                                   const model::workflow& definition, const start_origin& origin,
                                   const std::optional<keyed_start>& key) {
  invariant(spec.run_id == 1 || (!key && !origin.backfill), "a restart inherits key and backfill");
  TUTTI_TRY(mark_backfill_run(spec, summary, origin));
  const auto events = origin.key ? key_events::of_run : key_events::kept;
  TUTTI_TRY(keys_.assign(spec, summary, definition, key, events));
  plan_run(summary, spec, state_, definition);
  add_start_terms(summary, spec);
  return unit{};
}

/// The `run_limit` of the default version also applies to runs of other versions, so that a restart
/// of an old run cannot bypass it.
status run_admission::assign_limit_key(const run_spec& spec, run_summary& summary,
                                       const model::workflow& definition) {
  auto limit = definition.run_limit;
  if (const auto version = versions_.default_version(); version != spec.version_id) {
    const auto current = TUTTI_TRY(versions_.definition_of(version));
    if (current->workflow.run_limit)
      limit = current->workflow.run_limit;
  }
  if (limit) {
    summary.limit_key = run_limit_key(*limit, spec.params);
    summary.limit_concurrency = limit->concurrency.value_or(1);
  }
  return unit{};
}

/// Marks a run that a backfill creates, or that restarts such a run.
status run_admission::mark_backfill_run(run_spec& spec, run_summary& summary,
                                        const start_origin& origin) {
  if (origin.backfill) {
    summary.backfill_id = spec.backfill_id = origin.backfill->id;
    summary.backfill_key = origin.backfill_key;
    return unit{};
  }
  summary.backfill_id = spec.backfill_id;
  if (spec.backfill_id == 0)
    return unit{};
  const auto previous = TUTTI_TRY(runs_.summary_of({spec.instance_id, spec.run_id - 1}));
  const auto time
    = TUTTI_TRY(backfill_rows_.time_of(spec.backfill_id, previous ? previous->backfill_key : 0));
  // The backfill may be forgotten, or may have given the time another instance.
  if (time && time->instance_id == spec.instance_id) {
    summary.backfill_key = time->key;
    queue_.request_launch();
  }
  return unit{};
}

/// Gives the run its predecessor for `depends_on_past`, which is used until the records of keys are
/// complete. Regular instances follow one another, and so do the instances of each backfill.
///
/// @pre `spec` is a new instance that will be admitted
void run_admission::link_past_instance(run_spec& spec, const model::workflow& definition,
                                       const start_origin& origin) {
  std::int64_t previous = 0;
  if (auto* backfill = origin.backfill) {
    previous = std::exchange(backfill->last_instance, spec.instance_id);
    // A resumed backfill goes back to an earlier time.
    if (std::exchange(backfill->last_instance_key, origin.backfill_key) >= origin.backfill_key)
      previous = 0;
  } else {
    previous = std::exchange(last_regular_instance_, spec.instance_id);
  }
  if (has_past_step(definition))
    spec.past_instance_id = previous;
}

void run_admission::respond_started(const run_spec& spec, start_status how,
                                    const model::initiator& by) {
  out_.answer = started{.workflow_id = spec.workflow_id,
                        .version_id = spec.version_id,
                        .instance_id = spec.instance_id,
                        .run_id = spec.run_id,
                        .uuid = spec.uuid,
                        .status = how,
                        .event = initiator_event(by, ctx_.now),
                        .warnings = spec.warnings};
}

/// Responds to a request that has started the run `known` before. `twin` has the IDs for the
/// response.
void run_admission::respond_duplicate(const run_spec& twin, const rows::run_reference& known,
                                      const model::initiator& by) {
  respond_started(twin, start_status::duplicated, by);
  auto& response = std::get<started>(*out_.answer);
  response.known_instance_id = known.instance_id;
  response.known_run_id = known.run_id;
}

/// A repeated request of a parent finds the run that the first one made.
status run_admission::report_known_child(const start_run& repeated,
                                         const rows::run_reference& known) {
  auto summary = TUTTI_TRY(runs_.summary_of({known.instance_id, known.run_id}));
  run_spec twin;
  twin.workflow_id = state_.workflow_id;
  twin.instance_id = known.instance_id;
  twin.run_id = known.run_id;
  twin.uuid = repeated.uuid;
  twin.version_id = summary ? summary->version_id : 0;
  twin.initiator = repeated.request.initiator;
  send(child_started(twin));
  return unit{};
}

} // namespace tutti::engine
