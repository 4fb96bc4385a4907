#include "runtime/engine/rules/params/unpassed_params.hpp"

#include "runtime/engine/rules/params/arguments.hpp"
#include "runtime/engine/rules/params/template_arguments.hpp"
#include "runtime/model/template_calls.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace tutti::engine {

namespace {

constexpr std::string_view intended_defaults_param = "tutti_defaults";

/// For each param in scope, what has it, such as `the loop [each]`.
using param_scope = std::map<std::string, std::string>;

void add_to_scope(param_scope& scope, const model::param_map& params, const std::string& holder) {
  for (const auto& entry : params)
    if (!is_call_setting(entry.first))
      scope[entry.first] = holder;
}

param_scope scope_inside_loop(param_scope scope, const model::step& loop) {
  if (!loop.params)
    return scope;
  const auto holder = fmt::format("the loop [{}]", std::string_view{loop.id});
  add_to_scope(scope, *loop.params, holder);
  if (const auto* values = loop.params->find("loop_params"); values && values->literal)
    if (const auto* items = values->literal->as<model::param_map>())
      add_to_scope(scope, *items, holder);
  return scope;
}

/// The link that a call has or would get, with only the name, the version and the params.
std::optional<model::template_link> interface_of_callee(const model::step& call,
                                                        const template_reader& find) {
  if (call.job_template || !find || !model::is_unlinked_call(call))
    return call.job_template;
  model::template_link link;
  link.name = *call.sub_type;
  link.version = call.sub_type_version.value_or("default");
  const auto callee = find(link.name, link.version);
  if (!callee || !*callee || !(*callee)->definition)
    return std::nullopt;
  link.params = (*callee)->definition->params.value_or(model::param_map{});
  return link;
}

std::vector<std::string> unpassed_params_of(const model::param_map& arguments,
                                            const model::param_map& declared,
                                            const param_scope& scope) {
  std::vector<std::string> problems;
  std::vector<std::string> intended;
  if (const auto* param = arguments.find(intended_defaults_param)) {
    if (const auto* names = param->literal ? param->literal->as<std::vector<std::string>>()
                                           : nullptr)
      intended = *names;
    else
      problems.push_back(fmt::format("{} must be a list of names", intended_defaults_param));
  }
  for (const auto& name : intended)
    if (!declared.contains(name) || arguments.contains(name))
      problems.push_back(fmt::format("{} lists [{}], which {}; remove it", intended_defaults_param,
                                     name, arguments.contains(name) ? "is passed" : "is no param"));
  for (const auto& [name, holder] : scope)
    if (declared.contains(name) && !arguments.contains(name)
        && std::ranges::count(intended, name) == 0)
      problems.push_back(fmt::format(
        "the param [{0}] gets the template's default, although {1} has a param of that name. Add "
        "'{0}: ${0}' to the params of the step, or '{2}: [{0}]' if you mean the default",
        name, holder, intended_defaults_param));
  return problems;
}

// NOLINTNEXTLINE(misc-no-recursion): the depth of a definition is limited
void add_unpassed_params(const std::vector<model::step>& steps, const param_scope& scope,
                         const template_reader& find, std::vector<std::string>& errors) {
  for (const auto& step : steps) {
    // The calls inside a template are checked when that template is pushed.
    if (const auto callee = interface_of_callee(step, find)) {
      const auto arguments = step.params.value_or(model::param_map{});
      for (const auto& problem : unpassed_params_of(arguments, callee->params, scope))
        errors.push_back(template_problem(step.id, callee->name, callee->version, problem));
    } else if (step.steps) {
      add_unpassed_params(*step.steps, scope_inside_loop(scope, step), find, errors);
    }
  }
}

} // namespace

std::vector<std::string> unpassed_param_errors(const model::workflow& caller,
                                               const template_reader& find) {
  constexpr std::size_t errors_max = 20;
  param_scope scope;
  if (caller.params)
    add_to_scope(scope, *caller.params, "the caller");
  if (caller.signal_triggers)
    for (const auto& trigger : *caller.signal_triggers)
      for (const auto& key : trigger.key_params.value_or(std::vector<std::string>{}))
        scope.emplace(key, "start_on");
  std::vector<std::string> errors;
  add_unpassed_params(caller.steps, scope, find, errors);
  errors.resize(std::min(errors.size(), errors_max));
  return errors;
}

std::optional<std::string> newly_unpassed_param(const model::workflow& before,
                                                const model::workflow& after) {
  const auto known = unpassed_param_errors(before);
  for (auto& problem : unpassed_param_errors(after))
    if (std::ranges::count(known, problem) == 0)
      return std::move(problem);
  return std::nullopt;
}

} // namespace tutti::engine
