#include "actors/api/dynamic/call_checks.hpp"

#include "actors/api/environments/bodies.hpp"
#include "actors/api/security/workflow_checks.hpp"
#include "actors/api/workflows/yaml_definition.hpp"
#include "runtime/access/step_rights.hpp"
#include "runtime/engine/definition/nested_approvals.hpp"
#include "runtime/engine/definition/trial.hpp"
#include "runtime/engine/entities/workflow/bundles.hpp"
#include "runtime/engine/rules/params/template_link.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/step_types/python/driver.hpp"
#include "runtime/views/approvals/called_approvals.hpp"

#include <algorithm>

// Validates a step that a running dynamic step (the driver) submits as a call. Such a step never
// went through a push, so it gets the same parsing, template linking, placement and permission
// checks here. It is also limited to what the pushed version covers: its bundles, and the uses that
// the driver declares. Code at run time thus cannot reach more than the person who pushed it was
// allowed to.
namespace tutti::http {

namespace {

/// Checks that the first step is a plain step, and that all others are its hooks.
status check_call_shape(const std::vector<model::step>& steps) {
  const auto& call = steps.front();
  for (const auto& step : steps) {
    if ((step.steps && !step.job_template) || model::step_types::python::is_driver(step))
      return bad_request("a call cannot be a loop or a dynamic step; use a subworkflow");
    if (engine::contains_approval(step))
      return bad_request("a call cannot be an approval; put the approval and the steps that it "
                         "guards into a subworkflow");
    if (step.transition != model::step_transition{} || step.trigger_rule || step.lifecycle
        || step.requires_success || step.depends_on_past)
      return bad_request("a call cannot have transitions, trigger_rule, lifecycle, "
                         "requires_success or depends_on_past");
    if (&step == &call ? step.runs_on.has_value()
                       : !step.runs_on || step.hook_for.value_or("") != std::string_view{call.id})
      return bad_request("only hooks can have runs_on, and each needs hook_for with the call's ID");
  }
  return unit{};
}

/// Validates the call like a pushed definition, and limits it to the bundles of the pushed version.
/// Unlike a push, it does not try out the params, which are about to be evaluated anyway.
status check_call_definition(const api_deps& deps, const model::workflow_create_request& call,
                             const model::workflow& pushed) {
  auto found = model::violations(call, deps.limits());
  if (found.empty())
    found = unsupported_parts(call.workflow, *deps.language, deps.limits().strict_push);
  if (!found.empty())
    return bad_request(found.front());
  const auto retained = engine::bundles_of(pushed);
  for (const auto& digest : engine::bundles_of(call.workflow))
    if (!retained.contains(digest))
      return bad_request("the bundle " + digest + " is not part of the workflow's version");
  return model::check_graph(call.workflow, deps.limits().strict_push);
}

/// Limits the call to the secrets, connections and restricted step types that the driver declares.
/// The owner's permissions are not enough: whoever pushed the driver, or set its params, was
/// checked only against that declaration.
status check_declared_uses(const api_deps& deps, const model::workflow& call,
                           const model::step& driver) {
  const auto& restricted = deps.rights.restricted_step_types;
  const auto declared = access::param_rights({&driver}, restricted);
  for (auto required : access::param_rights(access::all_steps(call.steps), restricted)) {
    if (std::ranges::count(declared, required) != 0)
      continue;
    required.name = std::string{model::plain_name(required.name)};
    return error{ec::forbidden, "step [" + driver.id + "] does not declare ["
                                  + access::scope_text(required)
                                  + "]; add it to python.uses, and push the workflow again"};
  }
  return unit{};
}

result<model::workflow_create_request>
parse_call_steps(const api_deps& deps, const std::string& workflow_id, boost::json::array steps) {
  boost::json::value body;
  auto& workflow = body.emplace_object()["workflow"].emplace_object();
  workflow["tutti"] = 2;
  workflow["id"] = workflow_id;
  workflow["steps"] = std::move(steps);
  std::vector<dsl::mistake> hints;
  // A call gets no defaults of a push. The SDK in the bundle of its version writes those.
  TUTTI_TRY(expand_json_definition(body, engine::views::templates_of(deps.rows), hints));
  return model::from_json<model::workflow_create_request>(body);
}

} // namespace

status read_call_steps(const api_deps& deps, const request& incoming,
                       const engine::run_context& run, const model::step& driver,
                       boost::json::array steps, engine::submitted_call& out) {
  const auto& pushed = run.workflow->workflow;
  const auto count = steps.size();
  auto call = TUTTI_TRY(parse_call_steps(deps, run.spec.workflow_id, std::move(steps)));
  auto& definition = call.workflow;
  if (definition.steps.size() != count)
    return bad_request("expected one step in definition and in each of hooks");
  definition.relaxed_step_ids = pushed.relaxed_step_ids;
  const auto is_trial = run.properties().trial;
  TUTTI_TRY(engine::link_templates(definition, {.find = engine::views::templates_of(deps.rows),
                                                .language = deps.language.get()}));
  auto checked = check_call_shape(definition.steps);
  // The workflow's ID alone selects the environment, whatever the request names.
  if (checked)
    checked = place_pushed(deps, request{}, call, is_trial);
  if (checked)
    checked = check_call_definition(deps, call, pushed);
  if (is_trial)
    engine::isolate_trial(call);
  if (checked && incoming.rights)
    checked = check_declared_uses(deps, definition, driver);
  if (checked)
    checked = check_call_rights(incoming, definition);
  TUTTI_TRY(checked);
  out.steps = definition.steps;
  // Note whether the call can lead to an approval. A subworkflow whose ID is computed might.
  const auto below
    = TUTTI_TRY(engine::views::approval_marker{deps.rows}.mark(definition.steps, nullptr));
  out.has_approval = below.front().has_approval || below.front().has_computed_id;
  return unit{};
}

} // namespace tutti::http
