#include "runtime/engine/rules/start/build.hpp"

#include "runtime/engine/messages/protocol.hpp"
#include "runtime/engine/rules/job/isolation.hpp"
#include "runtime/engine/rules/params/call_arguments.hpp"
#include "runtime/engine/rules/params/param_lists.hpp"
#include "runtime/engine/rules/params/param_rules.hpp"
#include "runtime/engine/rules/params/param_schema.hpp"
#include "runtime/engine/rules/params/spec_rules.hpp"
#include "runtime/engine/rules/params/supplied_params.hpp"
#include "runtime/engine/rules/start/key_params.hpp"
#include "runtime/engine/state/child_run.hpp"
#include "runtime/engine/state/scheduled_dates.hpp"
#include "runtime/engine/state/signal_events.hpp"
#include "runtime/model/hooks/conditions.hpp"
#include "runtime/params/alerting.hpp"
#include "runtime/params/evaluate.hpp"
#include "runtime/params/limits.hpp"

#include <algorithm>
#include <set>

namespace tutti::engine {

namespace {

std::int64_t depth_of(const model::initiator& who) {
  return who.ancestors.empty() ? who.depth : static_cast<std::int64_t>(who.ancestors.size());
}

status check_tags(const model::workflow& definition, const run_spec& spec) {
  if (!spec.runtime_tags)
    return unit{};
  std::set<std::string_view> names;
  if (definition.tags)
    for (auto& x : *definition.tags)
      names.insert(x.name);
  for (auto& x : *spec.runtime_tags)
    if (!names.insert(x.name).second)
      return error{ec::bad_request,
                   "[tag list definition] cannot contain duplicate tag names: [" + x.name + "]"};
  return unit{};
}

/// Gives a scheduled or backfilled run the params and the data interval of its trigger.
void take_time_trigger(run_spec& spec, const model::workflow& definition, std::int64_t position) {
  const auto& triggers = definition.time_triggers;
  if (!triggers || position < 1 || position > std::ssize(*triggers))
    return;
  const auto& trigger = (*triggers)[static_cast<std::size_t>(position - 1)];
  if (position > 1)
    spec.schedule = schedule_to_store(&trigger);
  for (const auto& [name, param] : trigger.params.value_or(model::param_map{}))
    if (!spec.run_params.contains(name))
      spec.run_params.append(name, param);
}

/// Evaluates what can be evaluated of a run that cannot begin: its hook may need an address.
void evaluate_for_hooks(model::param_map& merged, const params::workflow_inputs& in, time_ms now) {
  // Each failure may repeat an expensive expression.
  auto failures_left = 20;
  auto made = merged;
  params::surroundings names;
  names.instance = &in.instance;
  names.host = in.host;
  names.evaluator = in.evaluator ? in.evaluator : &params::basic_evaluator();
  names.now = now;
  for (const auto& x : merged)
    if (failures_left > 0 && !params::evaluation{made, names}.resolve(x.first))
      --failures_left;
  if (params::check_size(made, "workflow", in.instance.workflow_id, in.size_max))
    merged = std::move(made);
}

} // namespace

void add_trigger_params(run_spec& spec, const model::workflow& definition,
                        std::int64_t time_trigger, time_ms now) {
  take_time_trigger(spec, definition, time_trigger);
  align_run_date(spec, definition, now);
}

result<run_spec> outline_run(const start_inputs& in, const surroundings& around) {
  auto& request = in.request->request;
  run_spec spec;
  spec.workflow_id = in.definition->id;
  spec.uuid = in.request->uuid;
  spec.request_time = request.request_time.value_or(around.now);
  spec.internal_id = in.internal_id;
  spec.group_info = around.options->group_info;
  spec.initiator = request.initiator;
  spec.initiator.depth = depth_of(request.initiator);
  spec.run_params = request.run_params.value_or(model::param_map{});
  spec.runtime_tags = request.runtime_tags;
  spec.artifacts = request.artifacts;
  spec.properties.bypass_cache = request.bypass_cache.value_or(false);
  spec.signals = in.request->signals;
  if (spec.signals)
    spec.signals->events = signal_events_of(spec.signals, spec.initiator);
  if (const auto& order = in.request->child) {
    take_order(spec, *order);
    spec.properties.deployment = order->deployment;
    // A member of protocol 7 also lists the arguments of a call in Maestro's format.
    if (around.protocol == nullptr || (*around.protocol)() >= protocol_8)
      TUTTI_TRY(check_call_argument_names(*in.definition, order->arguments));
  }
  auto& props = in.snapshot->properties;
  spec.properties.create_time = in.snapshot->create_time.value_or(0);
  if (props.owner)
    spec.properties.owner = props.owner->name;
  spec.properties.run_as = run_as_of(*in.definition);
  spec.properties.trial = spec.properties.trial || in.definition->trial.value_or(false);
  spec.properties.alerting = props.alerting;
  spec.properties.step_concurrency = props.step_concurrency;
  spec.properties.tags = props.tags;
  spec.properties.param_access = param_access_of(props);
  spec.properties.runs_max = runs_at_a_time(props.run_strategy.value_or(model::run_strategy{}));
  if (auto ok = check_tags(*in.definition, spec); !ok)
    return ok.error();
  if (auto ok = admit_params(spec, *in.definition, nullptr, around); !ok)
    return ok.error();
  restrict_unlisted_run_params(spec);
  add_trigger_params(spec, *in.definition, in.request->time_trigger, around.now);
  restrict_announced_params(spec, *in.definition);
  return spec;
}

status evaluate_run(run_spec& spec, const start_inputs& in, const surroundings& around) {
  params::workflow_inputs inputs;
  inputs.instance = facts_of(spec, *in.definition, around.now);
  inputs.definition = in.definition->params ? &*in.definition->params : nullptr;
  inputs.run_params = spec.run_params.empty() ? nullptr : &spec.run_params;
  inputs.with_defaults = false;
  inputs.overrides = params::overrides_of(around.options->default_params.get());
  inputs.evaluator = around.language;
  workflow_functions functions{spec, around};
  inputs.host = functions.get();
  inputs.size_max = static_cast<std::size_t>(around.options->params_max_chars);
  auto lean = time_of_unstored_dates(spec) ? evaluate_without_dates(spec, inputs, around.now)
                                           : std::nullopt;
  auto made = lean ? result<model::param_map>{std::move(*lean)}
                   : params::evaluate_workflow_params(inputs, around.now);
  if (auto ok = made ? check_supplied_run_params(*made, *in.definition, inputs.instance,
                                                 around.language, around.now)
                     : unit{};
      !ok)
    made = ok.error();
  if (!made) {
    if (auto merged = params::merge_workflow_params(inputs))
      spec.params = std::move(*merged);
    else if (in.definition->params)
      spec.params = *in.definition->params;
    const auto& steps = in.definition->steps;
    if (in.request->request.persist_failed_run
        && (std::any_of(steps.begin(), steps.end(), model::is_run_failure_hook)
            || model::has_late_hook(*in.definition)))
      evaluate_for_hooks(spec.params, inputs, around.now);
    withhold_unchecked_values(spec.params, *in.definition);
    return as_clients_know(made.error());
  }
  spec.params = std::move(*made);
  // A restart has what the first run made of it.
  if (auto& alerting = spec.properties.alerting)
    alerting = params::resolve_alerting(*alerting, spec.params, inputs.instance);
  return set_timeout(spec, *in.definition, around.now);
}

model::timeline_event failure_event(const error& why, std::string headline, time_ms now) {
  model::timeline_event event;
  event.timestamp = now;
  event.type = model::timeline_type::details;
  event.status = to_string(ec::internal);
  event.message = std::move(headline);
  auto kind = why.kind.empty() ? std::string_view{"MaestroInternalError"} : why.kind;
  event.errors = std::vector{std::string{kind} + ": " + why.message};
  for (auto& x : why.details)
    if (x != kind && x != "ERROR")
      event.errors->push_back(x);
  event.retryable = false;
  return event;
}

model::timeline_event initiator_event(const model::initiator& who, time_ms now) {
  std::string text;
  switch (who.type) {
    case model::initiator_type::manual:
      text = "Manually run a new workflow instance by a user ["
             + (who.user ? std::string{who.user->name} : "unknown") + "]";
      break;
    case model::initiator_type::time:
      text = "TIME-based trigger runs a new workflow instance by trigger uuid ["
             + who.trigger_uuid.value_or(std::string{}) + "]";
      break;
    case model::initiator_type::signal:
      text = "SIGNAL-based trigger runs a new workflow instance by trigger uuid ["
             + who.trigger_uuid.value_or(std::string{}) + "]";
      break;
    default:
      text = "Run a new workflow instance by a step of another workflow instance";
      if (!who.ancestors.empty()) {
        auto& up = who.ancestors.back();
        text = "Run a new workflow instance by the step [" + up.workflow_id + "]["
               + std::to_string(up.instance_id) + "][" + std::to_string(up.run_id) + "]["
               + up.step_id + "]";
      }
  }
  return model::log_event(now, model::log_level::info, std::move(text));
}

void store_planned_schedule(run_spec& spec, const model::workflow& planned,
                            const model::workflow& current) {
  spec.schedule = schedule_to_store(schedule_of(spec, planned));
  if (const auto& zone = first_timezone_of(planned); zone != first_timezone_of(current))
    spec.first_timezone = zone.empty() ? "UTC" : zone;
}

} // namespace tutti::engine
