#include "runtime/engine/rules/params/call_arguments.hpp"

#include "runtime/access/step_rights.hpp"
#include "runtime/base/text.hpp"
#include "runtime/engine/rules/params/arguments.hpp"
#include "runtime/model/strict_params.hpp"
#include "runtime/params/references.hpp"

#include <fmt/format.h>

#include <algorithm>

// Compares the calls of a subworkflow with the callee's definition. It rejects an argument that
// the callee would ignore, and finds the calls that a new version of the callee would break. Only
// problems that the change introduces are reported, and a call that names a fixed version is not
// affected.
namespace tutti::engine {

namespace {

bool callee_declares(const model::workflow& callee, const std::string& name) {
  return callee.params && callee.params->contains(name);
}

/// As in Airflow, a run of a DAG takes any key into its `conf`.
bool callee_reads(const model::workflow& callee, const std::string& name) {
  return callee_declares(callee, "airflow_dag") || reads_param(callee, name);
}

std::vector<argument_problem> problems_of_call(const model::workflow& callee,
                                               const model::param_map& arguments,
                                               const params::expression_evaluator* language) {
  auto problems = check_arguments(callee, arguments, language);
  std::erase_if(problems, [&](const auto& problem) {
    return problem.kind == argument_problem::kind_type::undeclared
           && callee_reads(callee, problem.name);
  });
  return problems;
}

/// The arguments of a call, including the caller's own params, which it passes on too. If the
/// callee drops one of those, that matters only if it has also gained a param that nothing sets,
/// which suggests a rename.
model::param_map arguments_of_call(const model::workflow& caller, const model::step& call,
                                   const model::workflow& before, const model::workflow& after) {
  auto arguments = call.params.value_or(model::param_map{});
  if (!caller.params || !after.params
      || call.explicit_params.value_or(call.type == model::step_type::template_))
    return arguments;
  const auto is_new_and_unset = [&](const auto& entry) {
    return !callee_declares(before, entry.first) && !arguments.contains(entry.first)
           && !caller.params->contains(entry.first);
  };
  const auto may_be_renamed = std::ranges::any_of(*after.params, is_new_and_unset);
  for (const auto& [name, param] : *caller.params)
    if (!arguments.contains(name) && (may_be_renamed || callee_declares(after, name)))
      arguments.append(name, param);
  return arguments;
}

} // namespace

bool reads_param(const model::workflow& definition, const std::string& name) {
  const auto param_reads = [&](const auto& entry) {
    return params::param_references(entry.second).contains(name);
  };
  const auto step_reads = [&](const auto* step) {
    return params::step_references(*step).contains(name);
  };
  return (definition.params && std::ranges::any_of(*definition.params, param_reads))
         || std::ranges::any_of(access::all_steps(definition.steps), step_reads);
}

std::vector<std::string> call_argument_names(const model::step& call) {
  std::vector<std::string> names;
  if (!model::has_strict_arguments(call))
    return names;
  for (const auto& entry : *call.params)
    if (!is_call_setting(entry.first))
      names.push_back(entry.first);
  for (const auto& [name, param] : *call.params)
    for (const auto& reference : params::param_references(param))
      if (reference != name)
        std::erase(names, reference);
  return names;
}

status check_call_argument_names(const model::workflow& callee,
                                 const std::vector<std::string>& arguments) {
  for (const auto& name : arguments)
    if (!callee_declares(callee, name) && !callee_reads(callee, name))
      return bad_request(
        fmt::format("In the call of [{}], {}. Correct the call, or declare the param.",
                    std::string_view{callee.id},
                    undeclared_argument_message(name, callee.params.value_or(model::param_map{}))));
  return unit{};
}

std::vector<std::string> broken_calls(const model::workflow& caller, const std::vector<use>& calls,
                                      const model::workflow& before, const model::workflow& after,
                                      const params::expression_evaluator* language) {
  std::vector<std::string> found;
  for (const auto* step : access::all_steps(caller.steps)) {
    const auto follows_callee = [&](const use& call) {
      return call.step_id == step->id && (call.version.empty() || !is_digit(call.version.front()));
    };
    if (std::ranges::none_of(calls, follows_callee)
        || (step->type != model::step_type::subworkflow
            && step->type != model::step_type::template_))
      continue;
    const auto arguments = arguments_of_call(caller, *step, before, after);
    const auto known = problems_of_call(before, arguments, language);
    for (const auto& problem : problems_of_call(after, arguments, language))
      if (std::ranges::count(known, problem.name, &argument_problem::name) == 0)
        found.push_back(
          fmt::format("in step [{}], {}", std::string_view{step->id}, problem.message));
  }
  return found;
}

} // namespace tutti::engine
