#include "runtime/engine/rules/restart/restart_spec.hpp"

#include "runtime/access/step_rights.hpp"
#include "runtime/engine/rules/graph/restart_path.hpp"
#include "runtime/engine/rules/params/changed_params.hpp"
#include "runtime/engine/rules/params/date_key_check.hpp"
#include "runtime/engine/rules/params/param_lists.hpp"
#include "runtime/engine/rules/params/param_rules.hpp"
#include "runtime/engine/rules/params/param_schema.hpp"
#include "runtime/engine/rules/params/spec_rules.hpp"
#include "runtime/engine/rules/params/supplied_params.hpp"
#include "runtime/engine/rules/params/template_link.hpp"
#include "runtime/engine/rules/restart/mode_change.hpp"
#include "runtime/engine/rules/restart/restart_notes.hpp"
#include "runtime/engine/rules/restart/start_over.hpp"
#include "runtime/engine/rules/restart/version_change.hpp"
#include "runtime/engine/state/child_run.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/engine/state/scheduled_dates.hpp"
#include "runtime/model/signals/input_mapping.hpp"
#include "runtime/model/step_types/python/driver.hpp"
#include "runtime/params/alerting.hpp"

#include <fmt/format.h>

#include <algorithm>

// Builds the spec of the next run of a finished instance. `prepare_restart` copies the previous
// spec, and applies the request's policy, version and params. `build_restart` then compares the two
// runs, lets the restart rule choose the steps, and adds the notes.
//
// A restart keeps the evaluated params of the previous run. Only those that the request changes,
// and those derived from them, are evaluated again; otherwise a param that reads the clock would
// differ from the one that the kept steps have used. For the same reason, it keeps the revisions of
// its templates unless it names a version.
namespace tutti::engine {

namespace {

void take_restart_request(run_spec& spec, const run_context& previous,
                          const restart_instance& request, time_ms now) {
  spec.restart = request.restart;
  spec.run_ts = previous.run_ts();
  spec.uuid = request.uuid;
  spec.request_time = request.request_time != 0 ? request.request_time : now;
  spec.policy = request.policy;
  spec.initiator = {};
  spec.initiator.type = model::initiator_type::manual;
  spec.initiator.user = model::user{request.caller, {}};
  if (request.child) {
    take_order(spec, *request.child);
    spec.run_ts = previous.run_ts();
    spec.initiator = request.initiator;
  }
  spec.run_params = request.run_params;
  spec.review = request.review;
}

/// A parent of another owner may pass inputs only at the start, where its permissions for them are
/// checked. Its restart of the child therefore keeps the earlier inputs. If they have changed, the
/// error tells the parent to start a new instance.
status keep_checked_inputs(run_spec& spec, const run_spec& previous,
                           const restart_instance& request, const model::workflow& definition) {
  const auto& owner = spec.properties.owner;
  // A trial's copy belongs to the parent's owner, but the original may not.
  const auto is_copy = !previous.properties.bundle_workflow_id.empty();
  if (!request.child || !request.child->parent_owner
      || (*request.child->parent_owner == owner && !is_copy))
    return unit{};
  // The start may have dropped inputs that the child does not declare.
  spec.run_params.erase_if([&](const auto& entry) {
    return !previous.run_params.contains(entry.first)
           && !(definition.params && definition.params->contains(entry.first));
  });
  if (inputs_differ(previous.run_params, spec.run_params)) {
    error why{ec::conflict, "The inputs have changed and the subworkflow has another owner, so a "
                            "new instance is started."};
    why.kind = needs_new_instance;
    return why;
  }
  spec.run_params = previous.run_params;
  spec.shown_workflow_id = previous.shown_workflow_id;
  spec.shown_owner = previous.shown_owner;
  spec.signals = previous.signals;
  return unit{};
}

/// The params of the restart `spec`, whose `params` are still those of the run before. A value
/// stays unless something that it is derived from has changed.
result<model::param_map> evaluate_restart_params(const run_spec& spec, const run_spec& previous,
                                                 const model::workflow& definition,
                                                 const surroundings& ctx) {
  const auto definitions = definition.params.value_or(model::param_map{});
  params::workflow_inputs inputs;
  inputs.instance = facts_of(spec, definition, ctx.now);
  inputs.run_params = spec.run_params.empty() ? nullptr : &spec.run_params;
  if (spec.restart && is_target(*spec.restart) && spec.restart->restart_params)
    inputs.restart_params = &*spec.restart->restart_params;
  inputs.with_defaults = false;
  inputs.overrides = params::overrides_of(ctx.options->default_params.get());
  inputs.evaluator = ctx.language;
  workflow_functions functions{spec, ctx};
  inputs.host = functions.get();
  inputs.size_max = static_cast<std::size_t>(ctx.options->params_max_chars);
  auto values = spec.params;
  // The params that the restart sets or withdraws, from which others may be derived.
  params::reference_set given;
  if (spec.is_child && inputs_differ(previous.run_params, spec.run_params)) {
    // A child that restarts from the beginning with other inputs inherits no value.
    if (!spec.partial && !spec.restart) {
      inputs.definition = &definitions;
      return params::evaluate_workflow_params(inputs, ctx.now);
    }
    given = withdrawn_inputs(previous.run_params, spec.run_params);
    for (const auto& name : given)
      reset_param(values, name, definitions);
  }
  for (const auto* source : {inputs.run_params, inputs.restart_params})
    for (const auto& entry : source != nullptr ? *source : model::param_map{})
      given.insert(entry.first);
  if (definition.signal_triggers)
    for (const auto& trigger : *definition.signal_triggers)
      for (const auto& name : model::bound_params_of(trigger))
        given.insert(name);
  // The first evaluation shows which of those params really change. If other params are derived
  // from them, these are reset and a second evaluation computes them again.
  inputs.previous = &values;
  auto made = params::evaluate_workflow_params(inputs, ctx.now);
  if (made) {
    const auto changed = changed_values(spec.params, *made);
    std::erase_if(given, [&](const auto& name) { return !changed.contains(name); });
  }
  if (!reset_derived_params(values, definitions, std::move(given)))
    return made;
  return params::evaluate_workflow_params(inputs, ctx.now);
}

status check_repeated_steps(const restart_instance& request, const model::workflow& definition) {
  if (!request.restart)
    return unit{};
  for (const auto& id : request.restart->repeated_steps) {
    const auto step = std::ranges::find(definition.steps, id, &model::step::id);
    if (step == definition.steps.end() || step->runs_on)
      return bad_request("Cannot backfill step [" + id + "]: the version does not have it");
  }
  return unit{};
}

/// Whether a template call, or a call inside it, could not be linked to its template.
bool is_broken_call(const model::step& call) {
  const auto has_problem = [](const model::step* step) {
    return step->job_template && !step->job_template->problem.empty();
  };
  return has_problem(&call) || std::ranges::any_of(access::all_steps(*call.steps), has_problem);
}

/// A restart keeps the revisions of its templates, but a broken call has none to keep.
void repair_broken_calls(run_spec& spec, const std::vector<model::step>& current) {
  for (auto& call : spec.relinked_calls)
    if (const auto next = std::ranges::find(current, call.id, &model::step::id);
        next != current.end() && is_broken_call(call))
      call = *next;
}

/// New params or files discard the whole history of a dynamic workflow, so no single call can stay.
status check_kept_calls(const restart_difference& difference) {
  const auto& workflow = *difference.next->workflow;
  const auto& review = difference.next->review();
  for (const auto at : difference.ordinary) {
    const auto& step = workflow.workflow.steps[at];
    const auto* old = difference.next->spec.partial && !review.kept_steps.empty()
                        ? difference.since_previous.definition_of(step.id)
                        : nullptr;
    if (old == nullptr || !model::step_types::python::is_driver(step) || review.keeps(step.id))
      continue;
    if (!changed_arguments(difference.since_previous).empty() || change_of_files(*old, step, review)
        || (difference.steps[at].change && model::is_complete(difference.steps[at].result.status)))
      return bad_request(fmt::format(
        "Cannot keep single calls: this restart repeats all calls of the dynamic workflow. To keep "
        "all calls whose arguments are the same, keep the step [{}]",
        std::string_view{step.id}));
  }
  return unit{};
}

void warn_about_changed_templates(run_spec& spec, const model::workflow& kept,
                                  const std::vector<model::step>& current) {
  const auto steps = access::all_steps(kept.steps);
  for (const auto& call : current) {
    const auto* earlier = find_carried(spec, call.id);
    const auto has_same_jobs = [&](const model::step* step) {
      return step->id == call.id && step->steps == call.steps;
    };
    if (!(earlier && model::is_complete(earlier->status))
        && std::ranges::none_of(steps, has_same_jobs))
      spec.warnings.push_back("The template of step [" + std::string{call.id}
                              + "] has changed, but the run keeps its revision. To use the change, "
                                "restart with --version latest.");
  }
}

} // namespace

result<restart_input> prepare_restart(const run_ptr& last, const std::vector<carried_step>& view,
                                      model::run_status last_status,
                                      const restart_instance& request, const surroundings& ctx) {
  using model::run_policy;
  auto step_is_named = request.restart && !request.restart->restart_path.empty()
                       && request.restart->restart_path.back().step_id;
  if (request.policy != run_policy::restart_from_incomplete
      && request.policy != run_policy::restart_from_beginning
      && !(request.policy == run_policy::restart_from_specific && step_is_named))
    return error{ec::bad_request,
                 "restart_policy must be RESTART_FROM_INCOMPLETE or RESTART_FROM_BEGINNING"};
  const auto& previous = *last;
  auto spec = previous.spec;
  if (time_of_unstored_dates(spec))
    spec.params = previous.params();
  const auto& old = previous.workflow->workflow;
  const auto& definition = request.version ? *request.version->definition : old;
  TUTTI_TRY(check_mode_change(previous, view, request, *ctx.rows));
  TUTTI_TRY(take_version(spec, request));
  TUTTI_TRY(check_repeated_steps(request, definition));
  const auto current_calls = TUTTI_TRY(relink_for_run(definition, ctx));
  if (request.version)
    spec.relinked_calls = current_calls;
  else
    repair_broken_calls(spec, current_calls);
  take_restart_request(spec, previous, request, ctx.now);
  TUTTI_TRY(keep_checked_inputs(spec, previous.spec, request, definition));
  spec.timeout_ms = 0;
  spec.explicit_timeout = false;
  spec.partial = request.policy != run_policy::restart_from_beginning;
  spec.start_steps.clear();
  spec.asked_again.clear();
  spec.carried.clear();
  spec.earlier_versions.clear();
  spec.baseline_status = spec.partial ? std::optional{last_status} : std::nullopt;
  restart_input input{.previous = last, .results = view};
  TUTTI_TRY(admit_params(spec, definition, &previous.params(), ctx));
  if (request.version)
    spec.params = params_for_version(spec.params, old, definition);
  auto made = evaluate_restart_params(spec, previous.spec, definition, ctx);
  if (!made)
    return as_clients_know(made.error());
  TUTTI_TRY(check_supplied_run_params(*made, definition, facts_of(spec, definition, ctx.now),
                                      ctx.language, ctx.now));
  spec.params = std::move(*made);
  TUTTI_TRY(set_timeout(spec, definition, ctx.now));
  auto workflow = TUTTI_TRY(request.version ? compile(definition) : previous.workflow);
  input.next = std::make_shared<const run_context>(std::move(spec), std::move(workflow), nullptr);
  return input;
}

result<restart_decision> build_restart(const run_ptr& last, const std::vector<carried_step>& view,
                                       model::run_status last_status,
                                       const restart_instance& request, const surroundings& ctx) {
  auto input = TUTTI_TRY(prepare_restart(last, view, last_status, request, ctx));
  const auto& previous = *last;
  const auto& definition = request.version ? *request.version->definition
                                           : previous.workflow->workflow;
  const auto current_calls = TUTTI_TRY(relink_for_run(definition, ctx));
  const auto linked = input.next->workflow;
  const auto difference = TUTTI_TRY(load_restart_difference(std::move(input), *ctx.rows));
  auto decision = decide_restart(difference);
  TUTTI_TRY(decision.check());
  TUTTI_TRY(check_kept_calls(difference));
  decision.spec.warnings = restart_notes(difference, decision);
  if (previous.spec.run_id == 1)
    TUTTI_TRY(check_date_key(previous.spec, definition));
  warn_about_changed_templates(decision.spec, linked->workflow, current_calls);
  return decision;
}

void renew_properties(run_spec& spec, const model::properties_snapshot& snapshot,
                      const model::workflow& definition, time_ms now) {
  const auto& current = snapshot.properties;
  auto shown = spec.shown_properties.value_or(spec.properties);
  spec.properties.create_time = snapshot.create_time.value_or(0);
  spec.properties.step_concurrency = current.step_concurrency;
  spec.properties.runs_max = runs_at_a_time(current.run_strategy.value_or(model::run_strategy{}));
  if (auto lists = param_access_of(current); lists != spec.properties.param_access) {
    spec.properties.param_access = std::move(lists);
    reapply_param_lists(spec.params, definition, facts_of(spec, definition, now), now);
  }
  spec.shown_properties.reset();
  if (spec.versions == version_history::changed_now) {
    spec.properties.tags = current.tags;
    spec.properties.alerting = current.alerting;
    if (auto& alerting = spec.properties.alerting)
      alerting = params::resolve_alerting(*alerting, spec.params, facts_of(spec, definition, now));
  } else if (shown != spec.properties) {
    // Maestro's clients see the properties of the run before.
    spec.shown_properties = std::move(shown);
  }
}

result<model::param_map> restarted_params(const run_context& run, const model::param_map& changes,
                                          const surroundings& ctx) {
  params::workflow_inputs inputs;
  inputs.instance = facts_of(run);
  inputs.previous = &run.params();
  inputs.restart_params = &changes;
  inputs.with_defaults = false;
  inputs.overrides = params::overrides_of(ctx.options->default_params.get());
  inputs.evaluator = ctx.language;
  workflow_functions functions{run.spec, ctx};
  inputs.host = functions.get();
  inputs.size_max = static_cast<std::size_t>(ctx.options->params_max_chars);
  auto made = params::evaluate_workflow_params(inputs, ctx.now);
  TUTTI_TRY(made);
  const auto ok = check_overriding_params(run.workflow->workflow, changes, *made, nullptr,
                                          ctx.language);
  return ok ? std::move(made) : ok.error();
}

} // namespace tutti::engine
