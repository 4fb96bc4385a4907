#include "actors/api/runs/unknown_params.hpp"

#include "actors/api/security/permissions.hpp"
#include "actors/api/security/workflow_checks.hpp"
#include "config/options/nearest.hpp"
#include "runtime/base/error_reasons.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/model/step_types/descriptor.hpp"
#include "runtime/params/defaults.hpp"
#include "runtime/params/known_params.hpp"
#include "runtime/views/rows.hpp"

#include <algorithm>

namespace tutti::http {

namespace {

using param_names = std::vector<std::string>;

void add_param_names(const model::param_map& params, param_names& names) {
  for (const auto& param : params)
    names.push_back(param.first);
}

std::optional<model::workflow> readable_definition(const api_deps& deps, const std::string& id,
                                                   const std::string& version) {
  auto definition = definition_named(deps, id, version);
  if (!definition || definition->steps.empty())
    return std::nullopt;
  return std::move(*definition);
}

bool is_airflow_dag(const api_deps& deps, const std::string& id) {
  const auto definition = readable_definition(deps, id, "default");
  return definition && definition->params && definition->params->contains("airflow_dag");
}

/// The params that the operator or the workflow's `access_control` adds to the declared ones.
void add_configured_param_names(const api_deps& deps, const std::string& id, param_names& names) {
  if (const auto& defaults = deps.engine_options->default_params)
    add_param_names(defaults->workflow, names);
  if (const auto facts = read_access_facts(deps, id)) {
    const auto allowed = facts->control.allowed_params.value_or(param_names{});
    names.insert(names.end(), allowed.begin(), allowed.end());
    names.insert(names.end(), facts->control.open_params.begin(), facts->control.open_params.end());
  }
}

/// @param known names that are accepted in addition to those of the definition
status reject_unknown_params(const api_deps& deps, const model::workflow& definition,
                             const model::param_map& supplied, param_names known) {
  using params::param_use;
  std::ranges::move(params::known_param_names(definition), std::back_inserter(known));
  const auto is_known = [&](const auto& param) {
    return std::ranges::count(known, param.first) > 0;
  };
  if (std::all_of(supplied.begin(), supplied.end(), is_known))
    return unit{};
  add_configured_param_names(deps, definition.id, known);
  const params::workflow_lookup find_child = [&](const std::string& id) {
    return readable_definition(deps, id, "default");
  };
  for (const auto& param : supplied) {
    const auto& name = param.first;
    const auto use = is_known(param) ? param_use::read
                                     : params::use_of_param(definition, name, find_child);
    if (use == param_use::read)
      continue;
    auto advice = config::did_you_mean(name, known);
    if (use == param_use::possible && advice.empty())
      continue;
    if (use == param_use::hidden)
      advice
        = "; a step has its own value of that name. To set it, move it to the workflow's params";
    else if (advice.empty())
      advice = "; if a program reads it, declare it in the workflow's params";
    return with_reason(bad_request(("the workflow has no param '" + name + "'").append(advice)),
                       error_reason::invalid_parameter, {{"param", name}});
  }
  return unit{};
}

/// The params and settings of the step, also of the steps in it.
// NOLINTNEXTLINE(misc-no-recursion): as deep as the definition
void add_step_param_names(const std::vector<model::step>& steps, const std::string* id,
                          param_names& names) {
  for (const auto& step : steps) {
    const auto is_selected = id == nullptr || step.id == *id;
    if (step.steps)
      add_step_param_names(*step.steps, is_selected ? nullptr : id, names);
    if (!is_selected)
      continue;
    add_param_names(step.params.value_or(model::param_map{}), names);
    if (step.job_template)
      add_param_names(step.job_template->params, names);
    if (const auto* type = model::step_types::find(step.type))
      for (const auto& setting : type->params)
        names.emplace_back(setting.name);
    for (const auto& setting : model::step_types::process_params())
      names.emplace_back(setting.name);
  }
}

} // namespace

bool requests_validation(const request& req) {
  return param_reader{req}.flag("validate", false);
}

status check_param_names(const api_deps& deps, const std::string& workflow_id,
                         const std::string& version, const model::param_map& supplied) {
  const auto definition = supplied.empty() ? std::nullopt
                                           : readable_definition(deps, workflow_id, version);
  return definition ? reject_unknown_params(deps, *definition, supplied, {}) : unit{};
}

status check_restart_param_names(const api_deps& deps, const request& req,
                                 const engine::views::run_name& target,
                                 const engine::views::restart_point& point) {
  if (!requests_validation(req))
    return unit{};
  const auto& config = point.order.restart;
  const auto view = TUTTI_TRY(engine::views::read_run(deps.rows, target));
  const auto id = TUTTI_TRY(pushed_workflow_id(deps, target.workflow_id));
  // A mapped task of a DAG takes any name too, which the body of its loop does not show.
  if (id != target.workflow_id && is_airflow_dag(deps, id))
    return unit{};
  const auto& version = point.order.version;
  const auto other = version ? readable_definition(deps, id, version->name) : std::nullopt;
  const auto& definition = other ? *other : view.run->workflow->workflow;
  // The run also has the params of its loop, its parent or its trigger.
  param_names known;
  add_param_names(view.run->params(), known);
  add_param_names(view.run->spec.run_params, known);
  TUTTI_TRY(reject_unknown_params(
    deps, definition,
    config && config->restart_params ? *config->restart_params : point.order.run_params, known));
  if (!config || !config->step_restart_params)
    return unit{};
  for (const auto& step : *config->step_restart_params) {
    add_step_param_names(definition.steps, &step.first, known);
    TUTTI_TRY(reject_unknown_params(deps, definition, step.second, known));
  }
  return unit{};
}

} // namespace tutti::http
