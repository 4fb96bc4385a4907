#include "runtime/engine/run/dry_run.hpp"

#include "runtime/engine/run/spec.hpp"
#include "runtime/params/evaluate.hpp"
#include "runtime/params/fields.hpp"
#include "runtime/params/kinds.hpp"
#include "runtime/params/run_functions.hpp"

#include <algorithm>

namespace tutti::engine {

namespace {

/// Any moment will do: nothing of what is evaluated is kept.
constexpr std::int64_t some_time = 1'600'000'000'000;

/// What params may ask of signals: any trigger could start the run.
params::signal_names names_of(const model::workflow& workflow) {
  params::signal_names out;
  if (workflow.signal_triggers)
    for (auto& trigger : *workflow.signal_triggers) {
      if (trigger.definitions)
        for (auto& x : *trigger.definitions)
          out.signals.push_back(x.first);
      if (trigger.params)
        for (auto& x : *trigger.params)
          out.params.push_back(x.first);
    }
  return out;
}

/// Checks the literals of a step by the validators of its job template, where they are known now:
/// without references.
status check_literals(const template_schema& schema, const model::param_map& merged,
                      const params::step_inputs& step) {
  model::param_map known;
  for (auto& [name, x] : merged) {
    auto* wanted = schema.params.find(name);
    auto* literal = wanted && wanted->validator && x.literal ? &*x.literal : nullptr;
    auto* text = literal ? literal->as<std::string>() : nullptr;
    if (!literal || literal->as<model::param_map>()
        || (text && text->find('$') != std::string::npos))
      continue;
    auto& item = known.append(name, x);
    item.evaluated_result = *literal;
    item.evaluated_time = some_time;
  }
  auto holds = [&](const std::string& condition, const model::param& value) -> result<bool> {
    const model::param_map own{{"param", value}};
    auto good = params::evaluate_condition("validator", condition, step, own, some_time);
    // It may need what only a run has; then it is checked there.
    return good ? good : result<bool>{true};
  };
  return check_template_params(schema, known, holds);
}

/// The first thing that goes wrong.
status try_all(const model::workflow_create_request& request,
               const params::expression_evaluator& language, const template_reader& templates,
               std::string_view caller, const params::operator_defaults* default_params,
               const workflow_limits& limits) {
  auto& workflow = request.workflow;
  params::workflow_inputs inputs;
  inputs.instance.workflow_id = workflow.id;
  inputs.instance.run_ts = some_time;
  inputs.instance.first_trigger_timezone = first_timezone_of(workflow);
  inputs.instance.owner = caller;
  inputs.instance.initiator_user = caller;
  inputs.instance.dry_run = true;
  inputs.definition = workflow.params ? &*workflow.params : nullptr;
  inputs.with_defaults = false;
  inputs.evaluator = &language;
  // A lower limit holds only for runs, whose starts may give smaller values.
  inputs.size_max = std::max(inputs.size_max, static_cast<std::size_t>(limits.params_max_chars));
  inputs.overrides = params::overrides_of(default_params);
  auto dates = params::dry_run_params(inputs.definition, inputs.overrides);
  inputs.run_params = &dates;
  params::dry_run_functions functions{names_of(workflow), {}};
  inputs.host = &functions;
  auto evaluated = params::evaluate_workflow_params(inputs, some_time);
  if (!evaluated)
    return evaluated.error();
  if (workflow.timeout)
    if (auto ok = params::timeout_ms(*workflow.timeout, *evaluated, &inputs.instance); !ok)
      return ok.error();
  for (auto& step : workflow.steps) {
    params::step_inputs step_inputs;
    step_inputs.instance = inputs.instance;
    step_inputs.step.step_id = step.id;
    step_inputs.step.type = step.type;
    step_inputs.definition = step.params ? &*step.params : nullptr;
    step_inputs.workflow_params = &*evaluated;
    step_inputs.with_defaults = false;
    step_inputs.overrides = params::overrides_of(default_params, step.type);
    std::optional<template_schema> schema;
    if (templates && takes_template(step)) {
      auto found = template_of(step, &*evaluated, templates);
      if (!found)
        return found.error();
      schema = std::move(*found);
      step_inputs.template_schema = schema ? &schema->params : nullptr;
    }
    auto merged = params::merge_step_params(step_inputs);
    if (!merged)
      return merged.error();
    step_inputs.evaluator = &language;
    if (schema)
      if (auto ok = check_literals(*schema, *merged, step_inputs); !ok)
        return ok;
  }
  return unit{};
}

} // namespace

status dry_run(const model::workflow_create_request& request,
               const params::expression_evaluator& language, const template_reader& templates,
               std::string_view caller, const params::operator_defaults* default_params,
               const workflow_limits& limits) {
  auto ok = try_all(request, language, templates, caller, default_params, limits);
  if (ok)
    return ok;
  error cause{ec::bad_request, ok.error().message};
  // Of a cycle the details show the way around; other causes say all there is.
  if (ok.error().kind == params::kind::illegal_argument && !ok.error().details.empty()) {
    cause.details = ok.error().details;
    cause.details.insert(cause.details.begin(), cause.message);
  }
  return dry_run_failure(request.workflow.id, std::move(cause));
}

error dry_run_failure(const std::string& workflow_id, error cause) {
  if (cause.details.empty())
    cause.details.push_back(cause.message);
  return {ec::bad_request,
          "BAD_REQUEST - Exception during dry run validation for workflow " + workflow_id
            + " Error=[" + cause.message + "]",
          std::move(cause.details)};
}

} // namespace tutti::engine
