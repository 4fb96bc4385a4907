#include "runtime/engine/rules/params/param_rules.hpp"

#include "runtime/engine/rules/params/param_schema.hpp"
#include "runtime/engine/rules/params/supplied_params.hpp"
#include "runtime/engine/rules/params/template_arguments.hpp"
#include "runtime/engine/rules/params/template_use.hpp"
#include "runtime/engine/state/scheduled_dates.hpp"
#include "runtime/params/evaluate.hpp"
#include "runtime/params/fields.hpp"
#include "runtime/params/iterations.hpp"
#include "runtime/params/output.hpp"
#include "runtime/params/pass_down.hpp"

#include <algorithm>
#include <set>

namespace tutti::engine {

namespace {

result<std::optional<template_schema>> template_in_scope(const step_scope& in) {
  const auto* all = takes_template(*in.definition) ? &in.run->params() : nullptr;
  return template_of(*in.definition, all, templates_in(*in.rows, in.run->properties().deployment));
}

params::step_inputs inputs_of(const step_scope& in) {
  params::step_inputs out;
  out.instance = facts_of(*in.run);
  if (in.as_first_run) {
    out.instance.run_id = 1;
    out.instance.policy = model::run_policy::start_fresh_new_run;
  }
  out.step.step_id = in.definition->id;
  out.step.attempt = in.attempt;
  out.step.step_instance_id = in.step_instance_id;
  out.step.error_retries = in.error_retries;
  if (in.step_uuid)
    out.step.step_uuid = *in.step_uuid;
  // A call has none of the params of a loop.
  out.step.type = in.definition->job_template ? model::step_type::template_ : in.definition->type;
  if (in.definition->sub_type)
    out.step.sub_type = *in.definition->sub_type;
  out.definition = in.definition->params ? &*in.definition->params : nullptr;
  out.workflow_params = &params_for_lookup(*in.run);
  out.while_values = &in.run->spec.loop_values;
  out.upstream = in.upstream;
  // What the engine adds to every step is derived when it is read, not stored a million times.
  out.with_defaults = false;
  out.overrides = params::overrides_of(in.default_params, out.step.type);
  out.evaluator = in.language;
  out.size_max = static_cast<std::size_t>(in.params_max_chars);
  out.host = in.host;
  out.run_params = in.run_params;
  out.restart_params = in.restart_params;
  out.trace = in.trace;
  return out;
}

result<model::param_map> evaluate_with_template(const step_scope& in, params::step_inputs inputs) {
  if (in.definition->job_template) {
    auto own = TUTTI_TRY(params::evaluate_step_params(inputs, in.now));
    return bind_template_params(*in.definition, std::move(own), std::move(inputs), in.now);
  }
  if (!in.rows || !takes_template(*in.definition))
    return params::evaluate_step_params(inputs, in.now);
  auto schema = template_in_scope(in);
  if (!schema)
    return schema.error();
  if (!*schema)
    return params::evaluate_step_params(inputs, in.now);
  inputs.template_schema = &(*schema)->params;
  auto out = params::evaluate_step_params(inputs, in.now);
  if (!out)
    return out;
  auto holds = [&](const std::string& condition, const model::param& value) {
    auto own = *out;
    own.set("param", value);
    return params::evaluate_condition("validator", condition, inputs, own, in.now);
  };
  if (auto ok = check_template_params(**schema, *out, holds); !ok)
    return ok.error();
  return out;
}

} // namespace

result<model::param_map> evaluate_step_params(const step_scope& in) {
  params::origin_trace trace;
  auto inputs = inputs_of(in);
  inputs.trace = &trace;
  auto out = evaluate_with_template(in, inputs);
  if (out)
    if (auto ok = check_supplied_step_params(*out, *in.definition, inputs, in.now); !ok)
      return ok.error();
  for (const auto* changes : {in.run_params, in.restart_params})
    if (out && changes != nullptr && !in.definition->runs_on)
      if (auto ok = check_overriding_params(in.run->workflow->workflow, *changes, *out,
                                            inputs.definition, in.language);
          !ok)
        return ok.error();
  return out;
}

result<model::param_map> merge_step_params(const step_scope& in) {
  auto inputs = inputs_of(in);
  if (!in.rows || !takes_template(*in.definition))
    return params::merge_step_params(inputs);
  auto schema = template_in_scope(in);
  if (!schema)
    return schema.error();
  if (*schema)
    inputs.template_schema = &(*schema)->params;
  return params::merge_step_params(inputs);
}

std::vector<std::string> ignored_template_settings(const step_scope& in) {
  if (!in.rows || !takes_template(*in.definition))
    return {};
  return ignored_template_settings(in.run->workflow->workflow, *in.definition, &in.run->params(),
                                   templates_in(*in.rows, in.run->properties().deployment));
}

std::vector<model::tag> template_tags(const step_scope& in) {
  std::vector<model::tag> out;
  if (!in.rows || !takes_template(*in.definition))
    return out;
  // What is wrong with a template was told with its params.
  auto schema = template_in_scope(in);
  if (!schema || !*schema)
    return out;
  std::set<std::string_view> own;
  if (in.definition->tags)
    for (auto& tag : *in.definition->tags)
      own.insert(tag.name);
  for (auto& tag : (*schema)->tags)
    if (!own.contains(tag.name))
      out.push_back(std::move(tag));
  return out;
}

result<model::value_map> evaluate_entries(const std::string& name, const model::param_map& entries,
                                          const step_scope& in, const model::param_map* own) {
  return params::evaluate_entries(name, entries, inputs_of(in), own, in.now);
}

result<bool> evaluate_condition(const std::string& successor, const std::string& condition,
                                const step_scope& in, const model::param_map& own) {
  return params::evaluate_condition(successor, condition, inputs_of(in), own, in.now);
}

result<bool> evaluate_early_condition(const std::string& successor, const std::string& condition,
                                      const step_scope& in, model::param_map& own) {
  return params::evaluate_early_condition(successor, condition, inputs_of(in), own, in.now);
}

result<std::int64_t> step_timeout_ms(const model::step& definition, const run_context& run) {
  if (!definition.timeout)
    return std::int64_t{0};
  auto facts = facts_of(run);
  return params::timeout_ms(*definition.timeout, params_for_lookup(run), &facts);
}

model::step_retry retry_of(const model::step& definition, const run_context& run) {
  auto facts = facts_of(run);
  return params::resolve_retry(definition.retry_policy, params_for_lookup(run), &facts).retry;
}

result<model::param_map> merge_outputs(model::param_map own, const std::string& outputs_json,
                                       const step_scope& in) {
  const params::output_rules rules{true, static_cast<std::size_t>(in.params_max_chars),
                                   &in.run->spec.loop_values};
  auto reported = params::outputs_from_json(outputs_json, in.now, &own, rules);
  if (!reported)
    return reported.error();
  for (auto& [name, x] : *reported)
    if (const auto& content = x.evaluated_result ? x.evaluated_result : x.literal)
      x.origin = origin_of_reported(*content, *in.run, &own);
  return params::merge_outputs(std::move(own), *reported, in.definition->id, in.now, rules);
}

result<std::int64_t> iteration_count(const model::value_map& loop_values, std::int64_t max) {
  // Without any loop parameter the body runs once (spec 01 §6.4, a surprise that clients know).
  if (loop_values.empty())
    return std::int64_t{1};
  auto n = params::iteration_count(loop_values);
  if (n && *n > max)
    return error{ec::bad_request, "the loop has " + std::to_string(*n) + " iterations; at most "
                                    + std::to_string(max)
                                    + " are allowed (option foreach-iterations-max)"};
  return n;
}

model::param_map passed_down(const model::param_map& workflow_params, const model::param_map& own,
                             const model::step& definition) {
  params::parent_params parent;
  parent.workflow = &workflow_params;
  parent.step = &own;
  parent.step_definition = definition.params ? &*definition.params : nullptr;
  auto of_call = definition.job_template ? definition.job_template->params : model::param_map{};
  if (definition.job_template) {
    for (const auto& [name, x] : definition.params.value_or(model::param_map{}))
      of_call.set(name, x);
    parent.step_definition = &of_call;
  }
  parent.iteration = true;
  auto down = params::pass_down(parent);
  // An iteration is given values, which are its evaluated parameters as they are.
  for (auto& [name, x] : down) {
    const auto is_own = parent.step_definition && parent.step_definition->contains(name);
    auto* evaluated = is_own ? own.find(name) : nullptr;
    if (!evaluated)
      evaluated = workflow_params.find(name);
    if (evaluated && !x.evaluated_result) {
      x.evaluated_result = evaluated->evaluated_result;
      x.evaluated_time = evaluated->evaluated_time;
    }
  }
  return down;
}

model::param_map child_params(const model::param_map& workflow_params, const model::param_map& own,
                              const model::step& definition, bool explicit_params,
                              const params::operator_defaults* default_params) {
  params::parent_params parent;
  parent.workflow = &workflow_params;
  parent.step = &own;
  parent.step_definition = definition.params ? &*definition.params : nullptr;
  parent.explicit_params = explicit_params;
  if (default_params)
    parent.always_pass_down = default_params->always_pass_down;
  return params::pass_down(parent);
}

result<model::value_map> while_values_of(const model::param_map& evaluated,
                                         const std::string& step_id) {
  return params::while_values(evaluated, step_id);
}

result<bool> evaluate_while(const std::string& condition, step_scope in,
                            const model::param_map& own, const model::value_map& values) {
  // No other step's parameters can be asked for here (spec 02 §6.5).
  in.upstream = nullptr;
  return params::evaluate_condition("condition", condition, inputs_of(in),
                                    params::while_scope(own, values, in.now), in.now);
}

void advance_while(model::value_map& values, const model::param_map& of_step) {
  params::advance_while(values, of_step);
}

} // namespace tutti::engine
