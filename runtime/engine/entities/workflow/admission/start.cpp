#include "runtime/base/error_reasons.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/engine/entities/schedule/catch_up.hpp"
#include "runtime/engine/entities/signal/match.hpp"
#include "runtime/engine/entities/workflow/admission/admission.hpp"
#include "runtime/engine/entities/workflow/aliases.hpp"
#include "runtime/engine/entities/workflow/other_runs.hpp"
#include "runtime/engine/entities/workflow/precondition.hpp"
#include "runtime/engine/entities/workflow/version_names.hpp"
#include "runtime/engine/rules/params/date_key_check.hpp"
#include "runtime/engine/rules/params/template_link.hpp"
#include "runtime/engine/rules/restart/approvals/older_version.hpp"
#include "runtime/engine/rules/restart/restart_spec.hpp"
#include "runtime/engine/rules/start/build.hpp"
#include "runtime/engine/rules/start/calendar_coverage.hpp"
#include "runtime/engine/rules/start/event_values.hpp"
#include "runtime/engine/rules/start/single_step_run.hpp"
#include "runtime/engine/state/backfill.hpp"
#include "runtime/engine/state/call_turn.hpp"
#include "runtime/model/environments/names.hpp"

#include <algorithm>

// Decides whether a workflow accepts a start or a restart; `admit.cpp` then records the run.
// Clients, triggers, parents and backfills all pass through `start`. It resolves the version,
// checks that a trigger is still in force, looks up the request ID, checks the queue limit, and
// evaluates the params. A known request ID gets the response for a duplicate, so a retried request
// starts no second instance.
//
// A restart arrives with a spec that was prepared from an earlier run. It is accepted only if that
// run is still the latest and has finished, so of two concurrent restarts one fails. A request is
// postponed while its deployment is being applied, or the copies of its version are being purged.
//
// A handler that calls `refuse` rejects the request through `out_.refusal`, and still returns a
// good status. That is why calls are followed by `!ok || out_.refusal`.
namespace tutti::engine {

status run_admission::on(const start_run& request) {
  in_demand_ = true;
  // The rest applies to the call of a subworkflow, whose version can depend on the caller's
  // deployment.
  if (!request.child)
    return start_requested(request);
  const auto names = TUTTI_TRY(versions_.names_for(request.child->deployment));
  if (!names)
    return postpone();
  if (auto call = forwarded_call(state_, request)) {
    out_.sends.push_back(std::move(*call));
    return unit{};
  }
  if (state_.latest_version == 0 || !request.child->deployment)
    return start_requested(request);
  const auto version = resolve_version(state_, request.version, *names);
  if (!version)
    return refuse(version.error());
  auto pinned = request;
  pinned.version = std::to_string(*version);
  return start_requested(pinned);
}

/// Checks a parent's permissions, or the version that the client expects, and then calls `start`.
status run_admission::start_requested(const start_run& request) {
  const auto version = versions_.resolve(request.version);
  if (version && versions_.is_purging(*version))
    return postpone();
  if (request.child && request.child->parent_owner && ctx_.options->role_on_workflow)
    return start_for_parent(request);
  if (request.expected_version && version && *version != 0
      && *version != *request.expected_version) {
    // A repeated request gets the response of the first one.
    const auto known = TUTTI_TRY(runs_.request_of(request.uuid));
    if (!known)
      return refuse(
        unexpected_start_version(state_, *version, *request.expected_version, *ctx_.rows));
  }
  return start(request, {});
}

namespace {

bool is_from_start_on(const start_run& request) {
  return request.signals && !request.signals->chain.empty();
}

bool has_trigger(const model::workflow& definition, const model::initiator& by) {
  auto uuid = by.trigger_uuid.value_or("");
  if (by.type == model::initiator_type::time)
    return !uuid.empty() && uuid == time_trigger_uuid(definition);
  auto all = definition.signal_triggers.value_or(std::vector<model::signal_trigger>{});
  return std::any_of(all.begin(), all.end(), [&](auto& x) { return trigger_uuid(x) == uuid; });
}

bool is_disabled(const model::properties& now, model::initiator_type trigger) {
  return (trigger == model::initiator_type::time ? now.time_trigger_disabled
                                                 : now.signal_trigger_disabled)
    .value_or(false);
}

} // namespace

bool is_dropped_by_pause(const start_run& x, const workflow_state& state,
                         const model::workflow& definition) {
  // The start for an earlier event can also arrive during the pause, if it has waited for space in
  // the queue.
  return state.paused && definition.drop_events_while_paused.value_or(false)
         && x.request.initiator.type == model::initiator_type::signal
         && x.request.request_time.value_or(state.pause_time) >= state.pause_time;
}

status run_admission::start(const start_run& x, const start_origin& origin) {
  invariant(!origin.key || origin.key->has_live_start(), "a key runs only for a live start");
  if (state_.latest_version == 0)
    return refuse(no_such_workflow());
  auto number = versions_.resolve(x.version);
  // No client waits for the start of a signal trigger, so its rejection goes to the timeline.
  const auto by_signal = x.request.initiator.type == model::initiator_type::signal
                         && ctx_.client == 0;
  const auto reject = [&](error why) {
    if (by_signal)
      timeline_.note_refused_trigger(x, why);
    return refuse(std::move(why));
  };
  if (!number)
    return reject(number.error());
  // A trial runs in a temporary copy of the workflow, so the request is forwarded to that copy.
  if (!x.trial_user.empty()
      && (!state_.trial
          || !state_.workflow_id.starts_with(model::environment_prefix(x.environment))))
    return trials_.forward(x, *number);
  auto violation = TUTTI_TRY(trigger_violation(x, *number));
  if (violation)
    return reject(std::move(*violation));
  auto known = TUTTI_TRY(runs_.request_of(x.uuid));
  if (known && x.child)
    return report_known_child(x, *known);
  if (known) {
    // A duplicate normally comes from `dedup_expr`, and is noted. With `start_on`, a trigger can
    // find the same match twice, which the user need not know.
    if (by_signal && !is_from_start_on(x))
      timeline_.note_signal("Signal trigger [" + x.request.initiator.trigger_uuid.value_or("")
                            + "] started no run: instance [" + std::to_string(known->instance_id)
                            + "] has the same value of dedup_expr");
    run_spec twin;
    twin.workflow_id = state_.workflow_id;
    twin.uuid = x.uuid;
    twin.version_id = *number;
    // The IDs of the first run are not returned again, as in Maestro.
    respond_duplicate(twin, *known, x.request.initiator);
    return unit{};
  }
  // Nobody would retry a signal's start, so the trigger entity keeps it until the queue has space.
  if (by_signal && queue_.is_full()) {
    send(triggers_entity(state_.workflow_id), hold_start{x});
    return unit{};
  }
  if (queue_.is_full())
    return refuse({ec::overloaded, "workflow [" + state_.workflow_id + "] has "
                                     + std::to_string(state_.queued_count)
                                     + " queued runs, which is the limit; try again later"});
  return create_instance(x, *number, origin);
}

namespace {

result<run_spec> without_fatal_warnings(result<run_spec> spec, const model::workflow& definition) {
  if (spec && !spec->warnings.empty()
      && (definition.fail_on_warning.value_or(false) || spec->properties.inherits_fail_on_warning))
    return bad_request("fail_on_warning is set, and the start has a warning: "
                       + spec->warnings.front());
  return spec;
}

} // namespace

/// Builds the spec of a new instance, evaluates its params and admits it.
status run_admission::create_instance(const start_run& x, std::int64_t version,
                                      const start_origin& origin) {
  auto definition = TUTTI_TRY(versions_.definition_of(version));
  // The calling step handles this error: it waits for the calls of earlier dates, and calls again.
  if (x.child && x.child->may_await_turn && has_past_step(definition->workflow)) {
    error why{ec::conflict,
              "workflow [" + state_.workflow_id + "] takes calls in the order of their dates"};
    why.kind = needs_call_turn;
    return refuse(std::move(why));
  }
  if (auto ok = borrows_bundles(origin.trial) ? unit{} : bundles_.require(definition->workflow);
      !ok || out_.refusal)
    return ok;
  const auto resumed = TUTTI_TRY(resumed_definition(definition->workflow, origin.backfill));
  const auto& scheduled = resumed ? *resumed : definition->workflow;
  start_inputs in{&scheduled, nullptr, &state_.snapshot, state_.internal_id, &x};
  auto spec = without_fatal_warnings(outline_run(in, ctx_), scheduled);
  if (!spec) {
    timeline_.note_refused_trigger(x, spec.error());
    return refuse(spec.error());
  }
  if (origin.key && origin.key->pending && origin.key->pending->is_rerun)
    if (auto ok = key_rule{definition->workflow}.check_rerun(origin.key->key, *spec); !ok)
      return refuse(ok.error());
  if (resumed)
    store_planned_schedule(*spec, scheduled, definition->workflow);
  const auto key = keys_.prepare(*spec, scheduled, origin.key,
                                 origin.backfill && origin.backfill->spec.daily);
  if (origin.trial)
    spec->properties.bundle_workflow_id = origin.trial->bundle_workflow_id;
  // From here on, `good` collects the errors that can be recorded as a failed run
  // (`persist_failed_run`) instead of rejecting the start.
  auto good = origin.trial && origin.trial->inputs
                ? evaluate_single_step_run(*spec, in, *origin.trial->inputs, ctx_)
                : evaluate_run(*spec, in, ctx_);
  if (good)
    good = check_date_key(*spec, definition->workflow);
  // The plan of a backfill has chosen its values from the stored events.
  if (good && !origin.backfill && !(origin.trial && origin.trial->inputs))
    good = check_event_values(*spec, definition->workflow);
  if (good)
    good = check_calendar_coverage(*spec, scheduled, ctx_.now);
  TUTTI_TRY(good ? bundles_.require_uploads(*spec, definition->workflow) : unit{});
  if (out_.refusal)
    good = *std::exchange(out_.refusal, std::nullopt);
  if (!good && !x.request.persist_failed_run)
    return refuse(good.error());
  spec->version_id = version;
  spec->relinked_calls = TUTTI_TRY(relink_for_run(definition->workflow, ctx_));
  spec->workflow_id = state_.workflow_id;
  spec->instance_id = state_.latest_instance_id + 1;
  spec->run_id = 1;
  TUTTI_TRY(versions_.pin(*spec));
  link_past_instance(*spec, definition->workflow, origin);
  if (!good)
    return admit_failed(std::move(*spec), x.request.initiator, origin, key, good.error());
  return admit(std::move(*spec), x.request.initiator, origin, key);
}

/// Refuses the restart if its version can no longer run.
status run_admission::check_restart_version(const run_spec& spec, const workflow_ptr& definition) {
  if (spec.properties.bundle_workflow_id.empty())
    if (auto ok = bundles_.require(definition->workflow); !ok || out_.refusal)
      return ok;
  if (auto ok = bundles_.require_uploads(spec, definition->workflow); !ok || out_.refusal)
    return ok;
  const auto current = version_to_match(spec, state_.active_version, state_.latest_version);
  const auto newer = TUTTI_TRY(versions_.definition_of(current));
  const auto ok = check_older_version(spec, definition, newer->workflow, current);
  return ok ? status{unit{}} : refuse(ok.error());
}

status run_admission::on(const admit_restart& request) {
  auto known = TUTTI_TRY(runs_.request_of(request.spec.uuid));
  out_.client = request.client;
  if (state_.latest_version == 0)
    return refuse(no_such_workflow());
  if (known) {
    auto twin = request.spec;
    twin.run_id = 0;
    respond_duplicate(twin, *known, request.spec.initiator);
    return unit{};
  }
  auto expired = TUTTI_TRY(expiry_of(state_, request.spec.instance_id, *ctx_.rows));
  if (expired)
    return refuse(std::move(*expired));
  auto latest = TUTTI_TRY(runs_.latest_run(request.spec.instance_id));
  auto conflict
    = TUTTI_TRY(unmet_by_workflow(request, latest ? latest->second : 0, mem_, *ctx_.rows));
  if (conflict)
    return refuse(std::move(*conflict));
  auto summary = TUTTI_TRY(latest ? runs_.summary_of(*latest)
                                  : result<std::optional<run_summary>>{std::nullopt});
  if (!summary || !is_terminal(summary->status))
    return refuse(with_reason({ec::bad_request,
                               "Cannot restart workflow instance [" + state_.workflow_id + "]["
                                 + std::to_string(request.spec.instance_id)
                                 + "]: its latest run has not finished; stop it first or wait"},
                              error_reason::invalid_state));
  // The spec still has the number of the run that it was prepared from. If that run is not the
  // latest, another restart was faster.
  if (request.spec.run_id != latest->second)
    return refuse({ec::conflict, "Cannot restart workflow instance [" + state_.workflow_id + "]["
                                   + std::to_string(request.spec.instance_id)
                                   + "]: it was restarted concurrently as run ["
                                   + std::to_string(latest->second) + "]; please try again"});
  if (auto ok = ctx_.options->checks_rights() ? check_restart_rights(request, *summary) : unit{};
      !ok)
    return ok.error().code == ec::unavailable ? postpone() : refuse(ok.error());
  auto spec = request.spec;
  spec.run_id = latest->second + 1;
  if (versions_.is_purging(spec.version_id))
    return postpone();
  const auto definition = TUTTI_TRY(versions_.definition_of(spec.version_id));
  if (auto ok = check_restart_version(spec, definition); !ok || out_.refusal)
    return ok;
  if (spec.versions == version_history::changed_now)
    TUTTI_TRY(versions_.pin(spec));
  renew_properties(spec, state_.snapshot, definition->workflow, ctx_.now);
  // A failed run can block the queue of a strictly sequential workflow. Its restart lifts that
  // block.
  if (blocks(state_, *summary))
    queue_.unblock(*latest, *summary);
  return admit(std::move(spec), request.spec.initiator, {}, std::nullopt);
}

result<std::optional<model::workflow>>
run_admission::resumed_definition(const model::workflow& current, const backfill_record* backfill) {
  if (!backfill || backfill->schedule_version == 0)
    return std::optional<model::workflow>{};
  const auto planned = TUTTI_TRY(versions_.definition_of(backfill->schedule_version));
  return std::optional{with_planned_triggers(current, planned->workflow)};
}

/// The error if a start names a trigger that is not in force. The trigger's version may have been
/// deactivated, or the trigger disabled, while the start was on its way. This also applies to a
/// client that starts a run in the name of a trigger.
result<std::optional<error>> run_admission::trigger_violation(const start_run& x,
                                                              std::int64_t version) {
  auto& by = x.request.initiator;
  if (by.type != model::initiator_type::time && by.type != model::initiator_type::signal)
    return std::optional<error>{};
  auto& id = state_.workflow_id;
  auto what = "Cannot start workflow version [" + id + "][" + std::to_string(version)
              + "] by the trigger [" + by.trigger_uuid.value_or("") + "]: ";
  if (version != state_.active_version)
    return std::optional{error{ec::bad_request, what + "the version is not active"}};
  auto definition = TUTTI_TRY(versions_.definition_of(version));
  if (is_dropped_by_pause(x, state_, definition->workflow))
    return std::optional{error{
      ec::unprocessable, "workflow [" + id + "] is paused, and has drop_events_while_paused"}};
  if (!has_trigger(definition->workflow, by))
    return std::optional{error{ec::conflict, what + "the active version has no such trigger"}};
  if (is_disabled(state_.snapshot.properties, by.type))
    return std::optional{error{ec::unprocessable, "Trigger type [" + std::string{to_string(by.type)}
                                                    + "] is disabled for the workflow [" + id
                                                    + "]"}};
  return std::optional<error>{};
}

} // namespace tutti::engine
