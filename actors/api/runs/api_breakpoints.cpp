#include "actors/api/api_parts.hpp"
#include "actors/api/projects/renames.hpp"
#include "actors/api/security/workflow_checks.hpp"
#include "actors/http/errors.hpp"
#include "runtime/engine/messages/action_note.hpp"
#include "runtime/model/environments/names.hpp"

/// Breakpoints and the attempts that they hold (spec 05 §6).
namespace tutti::http {

namespace views = engine::views;

namespace {

const std::string breakpoints_path = workflows_path + "/steps/breakpoints";

/// Asks a workflow for a change of its breakpoints.
void change(const api_deps& deps, std::string workflow_id, engine::change_breakpoint order,
            const responder& to) {
  ask(deps, engine::workflow_entity(std::move(workflow_id)), engine::make_message(std::move(order)),
      to);
}

void add(const api_deps& deps, const request& asked, const responder& to) {
  auto body = read_body<model::step_breakpoint_create_request>(asked,
                                                               "StepBreakpointCreateRequest");
  if (!body)
    return to(to_response(body.error()));
  const auto id
    = stored_workflow_id(deps, model::name_in_environment(asked.environment, body->workflow_id));
  if (!id)
    return to(to_response(id.error()));
  body->workflow_id = *id;
  std::vector<std::string> missing;
  if (body->workflow_id.empty())
    missing.emplace_back("workflowId may not be null");
  if (body->step_id.empty())
    missing.emplace_back("stepId may not be null");
  if (!missing.empty())
    return to(to_response({ec::bad_request, validation_failure, std::move(missing)}));
  if (auto ok = require_on_workflow(asked, access::role::run, body->workflow_id); !ok)
    return to(to_response(ok.error()));
  if (body->workflow_version || body->workflow_instance_id || body->workflow_run
      || body->step_attempt_id)
    return to(to_response({ec::bad_request, "workflowVersion, workflowInstanceId, workflowRunId or "
                                            "stepAttemptId can't be specified for step "
                                            "breakpoint."}));
  change(deps, body->workflow_id, {body->step_id, {asked.user, {}, false}, false, false, 0}, to);
}

void remove_breakpoint(const api_deps& deps, const request& asked, const responder& to) {
  param_reader read{asked};
  auto workflow_id = read.required_text("workflowId");
  auto step_id = read.required_text("stepId");
  auto resume = read.flag("resume", true);
  if (read.refusal())
    return to(*read.refusal());
  change(deps, std::move(workflow_id),
         {std::move(step_id), {asked.user, {}, false}, true, resume, 0}, to);
}

void resume(const api_deps& deps, const request& asked, const responder& to) {
  param_reader read{asked};
  auto name = instance_name(read);
  name.run_id = read.required_int64("workflowRunId");
  auto step_id = read.required_text("stepId");
  auto attempt = read.required_int64("stepAttempt");
  if (read.refusal())
    return to(*read.refusal());
  if (auto ok = views::check_paused(deps.rows, name, step_id, attempt); !ok)
    return to(to_response(ok.error()));
  auto id = engine::step_entity(name.workflow_id, name.instance_id, name.run_id, step_id);
  deps.ask(std::move(id), engine::make_message(engine::hold_attempt{attempt, false, asked.user}),
           [to, now = deps.now(), caller = asked.user, step_id](result<engine::answer> got) {
             auto* done = got ? std::get_if<engine::step_acted>(&*got) : nullptr;
             if (!done)
               return to(got ? answer_of(*got) : to_response(got.error()));
             done->what.timeline_event
               = model::log_event(now, model::log_level::info,
                                  engine::action_note(caller, "RESUME") + " [" + step_id + "]");
             to(json_response(model::to_json(done->what)));
           });
}

} // namespace

void add_breakpoint_routes(route_table& to, const deps_ptr& deps) {
  auto add_change = [&](need wanted, const char* method, std::string path, auto serve,
                        body_kind kind) {
    to.add(wanted, {method, std::move(path),
                    [deps, serve](request asked, responder answer) { serve(*deps, asked, answer); },
                    kind, true});
  };
  add_change(needs::in_handler(access::role::run, access::resource::workflow), "POST",
             breakpoints_path, add, body_kind::json);
  add_change(needs::run_workflow, "DELETE", breakpoints_path, remove_breakpoint, body_kind::any);
  // It has no body, and yet clients of the original must say that it is JSON.
  add_change(needs::run_workflow, "PUT",
             breakpoints_path
               + "/{workflowId}/instances/{workflowInstanceId}/runs/{workflowRunId}/steps/{stepId}"
                 "/attempts/{stepAttempt}/actions/resume",
             resume, body_kind::json);
  add_read(to, needs::view_workflow, breakpoints_path, [deps](param_reader& read) {
    // In this order: the first that is missing is named.
    auto workflow_id = read.required_text("workflowId");
    auto step_id = read.required_text("stepId");
    return views::breakpoints(deps->rows, workflow_id, step_id);
  });
  add_read(to, needs::view_workflow, breakpoints_path + "/paused-step-attempts",
           [deps](param_reader& read) {
             // In this order: the first that is missing is named.
             auto workflow_id = read.required_text("workflowId");
             auto step_id = read.required_text("stepId");
             return views::paused_attempts(deps->rows, workflow_id, step_id);
           });
}

} // namespace tutti::http
