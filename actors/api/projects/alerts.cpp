#include "actors/api/projects/alerts.hpp"

#include "runtime/engine/definition/trial.hpp"
#include "runtime/engine/state/deployment.hpp"
#include "runtime/model/hooks/conditions.hpp"
#include "runtime/model/hooks/message_hook.hpp"
#include "runtime/model/ids.hpp"
#include "runtime/model/projects/project.hpp"

namespace tutti::http {

result<std::vector<model::step>> read_alert_policy(const api_deps& deps,
                                                   const std::string& project) {
  auto latest = TUTTI_TRY(
    engine::read_latest_deployment(deps.rows.of(engine::deployments_entity(project)), {project}));
  return std::move(latest.alerts);
}

void apply_alert_policy(const std::vector<model::step>& policy,
                        model::workflow_create_request& body) {
  auto& steps = body.workflow.steps;
  std::erase_if(steps, model::is_project_alert);
  if (steps.empty() || !body.properties || body.properties->alerting_disabled.value_or(false))
    return;
  for (const auto& hook : policy)
    if (hook.runs_on != model::run_result::late || !body.properties->due.value_or("").empty())
      steps.push_back(hook);
}

std::optional<engine::envelope> token_notice(const std::string& project,
                                             const std::vector<model::step>& policy,
                                             const std::string& text, const std::string& key) {
  const auto owner = model::project_owner(project);
  model::workflow_create_request request;
  request.workflow.id = project + ".token-expiry";
  request.workflow.steps.emplace_back().id = "notice";
  engine::start_trial trial{.request = engine::as_trial(std::move(request), owner)};
  auto& steps = trial.request.workflow.steps;
  for (auto hook : policy) {
    if (hook.runs_on != model::run_result::failure)
      continue;
    hook.runs_on = model::run_result::success;
    model::replace_literal_entry(hook, "env", model::mail_key::subject,
                                 "A token of the project " + project + " expires");
    model::replace_literal_entry(hook, "env", model::mail_key::text, text);
    model::replace_literal_entry(hook, "hook_body", "text", text);
    model::replace_literal_entry(hook, "hook_body", "status", "TOKEN_EXPIRING");
    steps.push_back(std::move(hook));
  }
  if (steps.size() == 1)
    return std::nullopt;
  trial.start.uuid = model::name_uuid(key);
  trial.start.request.initiator.user = model::user{owner, {}, false};
  auto to = engine::workflow_entity(trial.request.workflow.id);
  return engine::envelope{std::move(to), engine::make_message(std::move(trial))};
}

} // namespace tutti::http
