#include "actors/api/runs/start_check.hpp"

#include "actors/api/environments/bodies.hpp"
#include "actors/api/preconditions.hpp"
#include "actors/api/runs/unknown_params.hpp"
#include "actors/api/security/workflow_checks.hpp"
#include "actors/api/trials/callers.hpp"
#include "actors/http/errors.hpp"
#include "runtime/engine/entities/workflow/entity.hpp"
#include "runtime/model/json.hpp"

namespace tutti::http {

result<engine::start_run> read_start(const api_deps& deps, const request& req,
                                     bool rejects_unknown_params) {
  param_reader read{req};
  const auto workflow_id = read.required_text("workflowId");
  auto body = TUTTI_TRY(read_body<model::workflow_start_request>(req, "WorkflowStartRequest"));
  if (auto found = model::violations(body, deps.limits()); !found.empty())
    return error{ec::bad_request, validation_failure, std::move(found)};
  auto& by = body.initiator;
  if (by.type > model::initiator_type::signal)
    return bad_request("initiator.type [" + std::string{to_string(by.type)}
                       + "] is reserved for steps that start runs; use manual");
  place_initiator(req, by);
  engine::start_run start;
  if (by.type == model::initiator_type::manual)
    by.user = model::user{req.user, {}, false};
  if (by.type == model::initiator_type::signal)
    start.signals = TUTTI_TRY(engine::views::signals_of(deps.rows, by));
  start.version = read.required_text("version");
  start.uuid = body.request_id ? *body.request_id : deps.make_uuid();
  start.request = std::move(body);
  TUTTI_TRY(check_start_rights(req, workflow_id, start));
  if (rejects_unknown_params && start.request.run_params)
    TUTTI_TRY(check_param_names(deps, workflow_id, start.version, *start.request.run_params));
  start.trial_user = TUTTI_TRY(trial_user_of(deps, req));
  confine_start(req, workflow_id, start);
  start.expected_version = TUTTI_TRY(read_expected_version(req));
  return start;
}

status check_start(const api_deps& deps, const std::string& workflow_id,
                   const engine::message& request) {
  engine::surroundings around{.now = deps.now(),
                              .make_uuid = deps.make_uuid,
                              .options = deps.engine_options.get(),
                              .language = deps.language.get(),
                              .protocol = deps.protocol ? &deps.protocol : nullptr};
  around.rows = &deps.rows.of(engine::workflow_entity(workflow_id));
  // Pretend that a client waits, so that the decision has a response.
  around.client = 1;
  auto workflow = TUTTI_TRY(engine::load_workflow(workflow_id, *around.rows));
  const auto out = TUTTI_TRY(engine::decide(workflow, request, around));
  if (out.refusal)
    return *out.refusal;
  if (!out.answer)
    return error{ec::unavailable, "cannot check the start: workflow [" + workflow_id
                                    + "] is changing, or passes it on to a trial"};
  return unit{};
}

} // namespace tutti::http
