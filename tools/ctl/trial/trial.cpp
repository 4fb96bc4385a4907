#include "tools/ctl/trial/trial.hpp"

#include "runtime/base/text.hpp"
#include "runtime/model/json.hpp"
#include "tools/ctl/actions/send_definition.hpp"
#include "tools/ctl/trial/single_step.hpp"

#include <algorithm>
#include <set>

namespace tutti::ctl {

namespace {

/// Each user has a trial workflow of their own.
std::string trial_id(const std::string& workflow_id, std::string user) {
  std::ranges::replace_if(
    user, [](char c) { return !is_digit(c) && (lower(c) < 'a' || lower(c) > 'z'); }, '_');
  return workflow_id + ".trial-" + user;
}

/// Only the server can read YAML that names its job templates.
result<model::workflow_create_request> read_for_trial(const server_link& link,
                                                      const definition_file& file) {
  if (file.json || file.incomplete)
    return file.incomplete ? *file.incomplete : read_request(file);
  const std::string route = "/api/v3/workflows/actions/validate/yaml";
  if (auto checked = send_definition(link, "PUT", route, file, file.text); !checked)
    return checked.error();
  const auto details = link.send("PUT", route + "?details=true", file.text, file.content_type());
  if (!details)
    return details.error();
  return model::from_json<model::workflow_create_request>(member(*details, "definition"));
}

/// Subworkflows that come from the same file run as trials too.
// NOLINTNEXTLINE(misc-no-recursion): as deep as the definition
void redirect_subworkflows(std::vector<model::step>& steps, const std::set<std::string>& ids,
                           const std::string& user) {
  for (auto& step : steps) {
    if (step.steps)
      redirect_subworkflows(*step.steps, ids, user);
    const auto* target = step.params ? step.params->find("subworkflow_id") : nullptr;
    const auto* id = target && target->literal ? target->literal->as<std::string>() : nullptr;
    if (step.kind != model::step_kind::subworkflow || !id || !ids.contains(*id))
      continue;
    step.params->set("subworkflow_id", model::make_param(model::value{trial_id(*id, user)}));
    step.params->erase("subworkflow_version");
  }
}

/// Loops contain the notifications of their approvals.
// NOLINTNEXTLINE(misc-no-recursion): as deep as the definition
void remove_hooks(std::vector<model::step>& steps) {
  std::erase_if(steps, [](const model::step& step) { return step.runs_on.has_value(); });
  for (auto& step : steps)
    if (step.steps)
      remove_hooks(*step.steps);
}

/// The triggers stay in the definition, because the dates of a run depend on them.
void isolate_trial(model::workflow_create_request& request, const std::string& user) {
  constexpr std::int64_t concurrent_trials = 20;
  auto& workflow = request.workflow;
  workflow.id = trial_id(workflow.id, user);
  workflow.trial = true;
  remove_hooks(workflow.steps);
  for (auto& step : workflow.steps) {
    step.depends_on_past.reset();
    if (!step.signal_dependencies)
      step.wait_timeout.reset();
  }
  request.is_active = true;
  auto& properties = request.properties ? *request.properties : request.properties.emplace();
  properties.run_strategy = model::run_strategy{.rule = model::run_rule::parallel,
                                                .workflow_concurrency = concurrent_trials};
  properties.time_trigger_disabled = properties.signal_trigger_disabled = true;
  properties.owner.reset();
  properties.due.reset();
  properties.alerting.reset();
  properties.retention.reset();
}

} // namespace

status make_trial(const invocation& call, const server_link& link, definition_set& definitions,
                  boost::json::object& run_params) {
  std::set<std::string> ids;
  for (auto& file : definitions.files) {
    auto request = read_for_trial(link, file);
    if (!request)
      return request.error();
    if (call.given.has("only") && &file == &definitions.files.back())
      if (auto ok = keep_single_step(call, link, request->workflow, file.bundles, run_params); !ok)
        return ok;
    redirect_subworkflows(request->workflow.steps, ids, call.user);
    ids.insert(request->workflow.id);
    isolate_trial(*request, call.user);
    file.text = model::json_text(*request);
    file.json = file.trial = true;
    file.pins.clear();
  }
  return unit{};
}

} // namespace tutti::ctl
