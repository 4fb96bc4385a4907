#include "actors/api/templates/checks.hpp"

#include "actors/api/api_parts.hpp"
#include "actors/api/workflows/definition_advice.hpp"
#include "runtime/access/step_rights.hpp"
#include "runtime/base/error_reasons.hpp"
#include "runtime/dsl/places.hpp"
#include "runtime/engine/rules/job/file_checks.hpp"
#include "runtime/engine/rules/params/arguments.hpp"
#include "runtime/engine/rules/params/param_schema.hpp"
#include "runtime/engine/rules/params/template_arguments.hpp"
#include "runtime/engine/rules/params/template_credentials.hpp"
#include "runtime/engine/rules/params/unpassed_params.hpp"
#include "runtime/model/ids.hpp"
#include "runtime/model/step_types/connections.hpp"
#include "runtime/model/step_types/descriptor.hpp"
#include "runtime/model/step_types/python/driver.hpp"
#include "runtime/model/template_calls.hpp"

#include <fmt/format.h>

#include <algorithm>

// Validates a job template when it is pushed, and links a pushed workflow to the templates that it
// calls. A template with jobs is turned into a sample workflow, which gets the checks of an
// ordinary definition, plus those of the template's params and outputs. So its author sees a
// mistake, with the line, before any user does. A template in Maestro's form is accepted as Maestro
// would, with warnings about the parts that no step can use.
namespace tutti::http {

namespace {

error located_template_error(error failure, std::string_view yaml) {
  if (failure.code != ec::bad_request)
    return failure;
  if (failure.details.empty())
    failure.details.push_back(failure.message);
  failure.fields = dsl::location_fields(dsl::locate(yaml, failure.details));
  failure.reason = error_reason::invalid_definition;
  return failure;
}

status first_of_template_problems(const std::vector<std::string>& problems) {
  if (problems.empty())
    return unit{};
  return error{ec::bad_request, problems.front(), problems};
}

/// Checks what the users of a template see: its params and its outputs.
status check_template_interface(const model::job_template_definition& definition,
                                const model::param_map& params) {
  if (definition.inherit_from || definition.tags)
    return bad_request("a template with jobs has no inherit_from or tags; use them in its jobs");
  for (const auto* name : {"condition", "loop_index", "loop_params"})
    if (params.contains(name) || (definition.outputs && definition.outputs->contains(name)))
      return bad_request(fmt::format("the name [{}] is reserved; choose another one", name));
  for (const auto& name : definition.required.value_or(std::vector<std::string>{}))
    if (!params.contains(name))
      return bad_request(fmt::format("the required param [{}] is not in params", name));
  for (const auto& [name, reference] : definition.outputs.value_or(model::string_map{})) {
    const auto source = model::parse_output_source(reference);
    if (!source || std::ranges::none_of(*definition.steps, [&](const auto& step) {
          return step.id == source->step_id;
        }))
      return bad_request(fmt::format("the output [{}] must be \"${{NAME@JOB}}\", with a job of the "
                                     "template that is outside loops",
                                     name));
    if (params.contains(name) || engine::is_call_setting(name) || model::reference_id_flaw(name))
      return bad_request(
        fmt::format("the output [{}] needs a valid name that no param has; rename it", name));
  }
  return unit{};
}

/// Rejects what a job in a template cannot have, and checks its arguments if it calls another
/// template.
status check_template_job(const model::step& step, const params::expression_evaluator& language,
                          const engine::template_reader& find) {
  if ((step.runs_on && step.runs_on != model::run_result::approval) || step.depends_on_past)
    return bad_request("step [" + step.hook_for.value_or(step.id)
                       + "]: a template has no hooks and no depends_on_past; set them on the job "
                         "that uses it, or use trigger_rule");
  if (model::step_types::python::is_driver(step) || step.job_template)
    return bad_request("step [" + step.id
                       + "]: a template cannot have python.dynamic or job_template");
  if (!model::is_unlinked_call(step) || !find || !step.params)
    return unit{};
  const auto version = step.sub_type_version.value_or("default");
  const auto callee = TUTTI_TRY(find(*step.sub_type, version));
  if (!callee || !callee->definition)
    return unit{};
  const auto problems = engine::check_arguments(model::as_workflow(*callee->definition),
                                                *step.params, &language);
  if (problems.empty())
    return unit{};
  return bad_request(
    engine::template_problem(step.id, *step.sub_type, version, problems.front().message));
}

/// Checks the sample workflow like a pushed one. Its required params have only placeholders, so
/// nothing is evaluated except constant defaults.
status check_template_jobs(const model::job_template_definition& definition,
                           model::workflow_create_request& sample, const model::limits& limits,
                           const params::expression_evaluator& language) {
  auto& body = sample.workflow;
  auto defaults = body.params.value_or(model::param_map{});
  TUTTI_TRY(check_template_interface(definition, defaults));
  TUTTI_TRY(engine::bind_credential_names(body.steps, [&](const auto& name) -> result<std::string> {
    if (!defaults.contains(name))
      return bad_request(fmt::format(
        "a connection or secret is named by [{}], which is no param of the template", name));
    return std::string{"sample"};
  }));
  if (auto size = size_mistake(sample, limits.definition_max_bytes))
    return bad_request(std::move(*size));
  TUTTI_TRY(first_of_template_problems(model::violations(sample, limits)));
  TUTTI_TRY(model::check_graph(body, true));
  TUTTI_TRY(first_of_template_problems(unsupported_parts(body, language, true)));
  TUTTI_TRY(first_of_template_problems(engine::check_file_params(body).strict_errors));
  TUTTI_TRY(engine::check_param_schema(body, language));
  for (const auto& name : definition.required.value_or(std::vector<std::string>{}))
    defaults.erase(name);
  const auto problems = engine::check_arguments(body, defaults, &language);
  if (problems.empty())
    return unit{};
  return bad_request(problems.front().message
                     + "; correct the default, or remove it to require the param");
}

/// Warnings about the parts that a template in Maestro's form may store, but that no step can use.
std::vector<std::string> unusable_template_parts(const model::job_template_definition& definition) {
  const auto type = *definition.step_type;
  const auto params = definition.params.value_or(model::param_map{});
  std::vector<std::string> parts;
  // Maestro's clients store NoOp templates, and get Maestro's response for them.
  if (model::step_types::find(type) && !model::step_types::runs_job(type)
      && type != model::step_type::noop)
    parts.push_back(fmt::format("the params of a {} template", to_string(type)));
  if (params.contains(model::bundle_param))
    parts.emplace_back("a bundle");
  if (type == model::step_type::notebook
      && !model::step_types::template_connections(type, params).empty())
    parts.emplace_back("notebook.connection");
  for (auto& part : parts)
    part = fmt::format("in this form, {} cannot reach a step; write the template with the root key "
                       "\"template\" and jobs",
                       part);
  return parts;
}

} // namespace

result<std::vector<std::string>> check_template(const model::job_template_definition& definition,
                                                std::string_view yaml, const model::limits& limits,
                                                const params::expression_evaluator& language,
                                                const engine::template_reader& find) {
  if (!definition.steps)
    return unusable_template_parts(definition);
  model::workflow_create_request sample;
  sample.workflow = model::as_workflow(definition);
  auto ok = check_template_jobs(definition, sample, limits, language);
  for (const auto* step : access::all_steps(*definition.steps))
    ok = ok ? check_template_job(*step, language, find) : ok;
  if (ok)
    ok = first_of_template_problems(engine::unpassed_param_errors(sample.workflow, find));
  if (!ok)
    return located_template_error(ok.error(), yaml);
  std::vector<std::string> warnings;
  for (auto& hint : located_hints(&sample, {}, yaml, language))
    warnings.push_back(std::move(hint.message));
  return warnings;
}

result<std::vector<std::string>> link_pushed(model::workflow& definition, std::string_view yaml,
                                             const engine::link_context& context) {
  engine::add_defaults_beside_templates(definition, context.find);
  if (const auto linked = engine::link_templates(definition, context); !linked)
    return located_template_error(linked.error(), yaml);
  std::vector<std::string> warnings;
  if (context.allows_missing)
    return warnings;
  std::vector<std::string> errors;
  for (const auto* step : access::all_steps(definition.steps)) {
    // Maestro lets a step of its own types have any params, and a `sub_type` without a template.
    const auto is_error = step->strict_template.value_or(false)
                          || step->type >= model::step_type::shell;
    std::ranges::move(engine::ignored_template_settings(definition, *step, nullptr, context.find),
                      std::back_inserter(is_error ? errors : warnings));
  }
  if (const auto ok = first_of_template_problems(errors); !ok)
    return located_template_error(ok.error(), yaml);
  return warnings;
}

} // namespace tutti::http
