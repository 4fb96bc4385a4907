#include "runtime/params/evaluate.hpp"

#include "runtime/base/text.hpp"
#include "runtime/model/step_types/job_templates.hpp"
#include "runtime/model/step_types/settings.hpp"
#include "runtime/params/coerce.hpp"
#include "runtime/params/defaults.hpp"
#include "runtime/params/environment_values.hpp"
#include "runtime/params/limits.hpp"
#include "runtime/params/pass_down.hpp"
#include "runtime/params/window_bounds.hpp"

namespace tutti::params {

namespace {

using model::param_map;
using model::param_source;

bool is_empty(const param_map* x) {
  return !x || x->empty();
}

const expression_evaluator* or_basic(const expression_evaluator* x) {
  return x ? x : &basic_evaluator();
}

/// Whether somebody sets a parameter of the table: then its rules must be there to be checked.
bool mentions(std::span<const system_default> table, std::initializer_list<const param_map*> maps) {
  for (const auto* map : maps)
    if (map)
      for (const auto& x : *map)
        if (find_default(table, x.first))
          return true;
  return false;
}

/// The defaults, with what the operator puts in their places.
param_map overridden(const param_map& defaults, const param_map* overrides) {
  auto out = defaults;
  for (const auto& [name, x] : *overrides)
    out.set(name, x);
  return out;
}

/// The defaults as they are in a run that has changed none: values, not expressions. Those that
/// only an evaluation could tell are left out.
param_map settled_defaults(const instance_facts& instance) {
  param_map out;
  for (const auto& x : system_defaults()) {
    auto known = x.derive(instance, nullptr);
    if (known.is_null())
      continue;
    model::param item;
    item.type = x.type;
    item.literal = std::move(known);
    item.source = param_source::system_default;
    out.append(std::string{x.name}, std::move(item));
  }
  return out;
}

/// Children have the defaults of their parent, whose `workflow_id` they are told then.
bool inherits_defaults(const instance_facts& x) {
  return is_upstream(x.initiator) && !x.shown_workflow_id.empty();
}

/// The caller has named the time zone: only the first run of the tree knows it, so it is kept with
/// the dates that are made of it.
bool names_zone(const instance_facts& x) {
  return x.initiator == model::initiator_type::time && !x.initiator_timezone.empty()
         && x.initiator_timezone != x.first_trigger_timezone;
}

/// Merges maps in order until one fails.
struct layers {
  param_map out;
  status good = unit{};

  void add(const param_map* map, const merge_context& context) {
    if (good && !is_empty(map))
      good = merge(out, *map, context);
  }

  void add_defaults(const param_map& defaults, const param_map* overrides) {
    constexpr merge_context context{param_source::system_default, false, false};
    if (is_empty(overrides)) {
      add(&defaults, context);
      return;
    }
    auto changed = overridden(defaults, overrides);
    add(&changed, context);
  }

  result<param_map> unfinished() {
    if (!good)
      return good.error();
    return std::move(out);
  }

  result<param_map> finish() {
    if (good)
      good = clean_up(out);
    if (!good)
      return good.error();
    return std::move(out);
  }
};

/// The first layer of a run's params. Without overrides, it is the same for all runs.
layers workflow_default_layers(const param_map* overrides) {
  const auto merged = [](const param_map* changes) {
    layers first;
    first.add_defaults(workflow_default_params(), changes);
    return first;
  };
  static const auto usual = merged(nullptr);
  return is_empty(overrides) ? usual : merged(overrides);
}

/// Run parameters that the definition does not have come first, so that it can refer to them.
param_map unknown_to(const param_map* definition, const param_map* added) {
  param_map out;
  if (!is_empty(added))
    for (const auto& [name, x] : *added)
      if (!definition || !definition->contains(name))
        out.append(name, x);
  return out;
}

bool is_injected(std::string_view name, const model::param& x) {
  return is_reserved_name(name) && x.mode == model::param_mode::constant
         && x.source == param_source::system_injected;
}

/// On a restart, what the system injected is put in as it is.
void put_injected(param_map& out, const param_map* added) {
  if (is_empty(added))
    return;
  for (const auto& [name, x] : *added)
    if (is_injected(name, x))
      out.set(name, x).source = param_source::restart;
}

param_map without_injected(const param_map* added) {
  param_map out;
  if (!is_empty(added))
    for (const auto& [name, x] : *added)
      if (!is_injected(name, x))
        out.append(name, x);
  return out;
}

std::optional<bool> constant_condition(std::string_view condition) {
  constexpr std::string_view blanks = " \t\n\r\f";
  auto text = trimmed(condition, blanks);
  if (text.ends_with(';')) {
    text.remove_suffix(1);
    text = trimmed(text, blanks);
  }
  if (text == "true" || text == "false")
    return text == "true";
  return std::nullopt;
}

surroundings around_step(const step_inputs& in, std::int64_t now) {
  return {&in.instance,           &in.step, in.workflow_params, &in.upstream, in.host,
          or_basic(in.evaluator), now,      in.while_values,    in.trace};
}

} // namespace

result<param_map> merge_workflow_params(const workflow_inputs& in) {
  layers out;
  merge_context context{run_source(in.instance.initiator, !in.previous),
                        is_upstream(in.instance.initiator), in.previous != nullptr};
  if (in.previous) {
    if (!in.with_defaults && mentions(system_defaults(), {in.run_params, in.restart_params})) {
      out = workflow_default_layers(in.overrides.workflow);
      const auto before = settled_defaults(in.instance);
      out.add(&before, {param_source::system, false, true});
    }
    if (out.good)
      out.good = restore(out.out, *in.previous);
  } else {
    const auto mentioned = mentions(system_defaults(),
                                    {in.definition, in.run_params, in.restart_params});
    if (in.with_defaults || !is_empty(in.overrides.workflow) || mentioned
        || names_zone(in.instance))
      out = workflow_default_layers(in.overrides.workflow);
    out.add(in.definition, {param_source::definition, false, false});
    // The operator's defaults are production's too.
    if (const auto* values = in.instance.environment; out.good && values)
      out.good = replace_defaults(out.out, *values);
    if (mentioned && inherits_defaults(in.instance)) {
      const auto above = settled_defaults(in.instance);
      out.add(&above, context);
    }
  }
  out.add(in.run_params, context);
  out.add(in.restart_params, context);
  return out.finish();
}

namespace {

result<param_map> merge_step_layers(const step_inputs& in) {
  const auto& by_type = type_defaults(in.step.type);
  layers out;
  if (in.with_defaults || !is_empty(in.overrides.step)
      || mentions(step_defaults(),
                  {in.definition, in.template_schema, in.run_params, in.restart_params}))
    out.add_defaults(step_default_params(), in.overrides.step);
  out.add_defaults(by_type, in.overrides.by_type);
  out.add(in.template_schema, {param_source::template_schema, false, false});
  auto fresh = model::is_fresh(in.instance.policy);
  merge_context run{run_source(in.instance.initiator, fresh), false, !fresh};
  if (is_empty(in.run_params) && is_empty(in.restart_params)) {
    out.add(in.definition, {param_source::definition, false, false});
    return out.finish();
  }
  auto run_params = fresh ? *(in.run_params ? in.run_params : &type_defaults({}))
                          : without_injected(in.run_params);
  auto first_run = unknown_to(in.definition, &run_params);
  auto first_restart = unknown_to(in.definition, in.restart_params);
  out.add(&first_run, run);
  out.add(&first_restart, run);
  out.add(in.definition, {param_source::definition, false, false});
  out.add(&run_params, run);
  out.add(in.restart_params, run);
  if (!fresh)
    put_injected(out.out, in.run_params);
  return out.finish();
}

result<param_map> merge_with_template_map_types(step_inputs in) {
  const auto own = model::step_types::with_template_map_types(*in.definition, *in.template_schema);
  in.definition = &own;
  return merge_step_layers(in);
}

} // namespace

result<param_map> merge_step_params(const step_inputs& in) {
  auto out = in.definition && in.template_schema
                 && model::step_types::has_checked_settings(in.step.type)
               ? merge_with_template_map_types(in)
               : merge_step_layers(in);
  if (out)
    TUTTI_TRY(apply_environment(*out, in));
  if (const auto* type = model::step_types::find(in.step.type); type && out)
    model::step_types::escape_verbatim_settings(*type, *out);
  return out;
}

result<param_map> enriched_workflow_params(const param_map* definition,
                                           const default_overrides& overrides) {
  layers out;
  out.add_defaults(workflow_default_params(), overrides.workflow);
  out.add(definition, {param_source::definition, false, false});
  return out.unfinished();
}

result<param_map> enriched_step_params(const param_map* definition,
                                       const param_map* template_schema, model::step_type type,
                                       const default_overrides& overrides) {
  layers out;
  out.add_defaults(step_default_params(), overrides.step);
  out.add(template_schema, {param_source::template_schema, false, false});
  out.add_defaults(type_defaults(type), overrides.by_type);
  out.add(definition, {param_source::definition, false, false});
  return out.unfinished();
}

result<param_map> evaluate_workflow_params(const workflow_inputs& in, std::int64_t now) {
  auto out = merge_workflow_params(in);
  if (!out || (out->empty() && !in.instance.signal_triggers))
    return out;
  auto instance = in.instance;
  if (instance.run_ts == 0)
    instance.run_ts = now;
  surroundings around{&instance, nullptr, nullptr, nullptr, in.host, or_basic(in.evaluator), now};
  TUTTI_TRY(set_window_bounds(*out, in, around));
  auto good = evaluation{*out, around}.evaluate_all();
  if (good)
    good = check_size(*out, "workflow", in.instance.workflow_id, in.size_max);
  if (!good)
    return good.error();
  return out;
}

result<param_map> evaluate_step_params(const step_inputs& in, std::int64_t now) {
  auto out = merge_step_params(in);
  if (!out || out->empty())
    return out;
  auto around = around_step(in, now);
  auto good = evaluation{*out, around}.evaluate_all();
  if (good)
    good = check_step_size(*out, "step", in.step.step_id, in.size_max);
  if (good)
    good = check_environment_use(*out, in);
  if (!good)
    return good.error();
  return out;
}

result<model::value_map> evaluate_entries(std::string_view name, const param_map& entries,
                                          const step_inputs& in, const param_map* own,
                                          std::int64_t now) {
  auto around = around_step(in, now);
  return evaluation{own, around}.evaluate_entries(name, entries);
}

namespace {

result<bool> truth_of(evaluation&& scope, std::string_view successor, std::string_view condition) {
  auto raw = scope.evaluate_expression(successor, condition);
  if (!raw)
    return raw.error();
  auto typed = coerce(successor, model::param_type::boolean, *std::move(raw));
  if (!typed)
    return typed.error();
  return *typed->as<bool>();
}

} // namespace

result<bool> evaluate_condition(std::string_view successor, std::string_view condition,
                                const step_inputs& in, const param_map& own, std::int64_t now) {
  if (auto known = constant_condition(condition))
    return *known;
  auto around = around_step(in, now);
  return truth_of(evaluation{&own, around}, successor, condition);
}

result<bool> evaluate_early_condition(std::string_view successor, std::string_view condition,
                                      const step_inputs& in, param_map& own, std::int64_t now) {
  if (auto known = constant_condition(condition))
    return *known;
  auto around = around_step(in, now);
  return truth_of(evaluation{own, around}, successor, condition);
}

} // namespace tutti::params
