#include "actors/api/api_parts.hpp"
#include "actors/api/runs/planned_action.hpp"
#include "actors/api/runs/unknown_params.hpp"
#include "actors/api/security/workflow_checks.hpp"
#include "actors/http/errors.hpp"
#include "runtime/model/durations.hpp"
#include "runtime/views/across_runs/repeated_restart.hpp"
#include "runtime/views/restart_point.hpp"

/// Restarts of instances and of single steps (spec 05 §4.8, §5.6). Both begin where the way up from
/// what was asked for ends.
namespace tutti::http {

namespace views = engine::views;

model::restart_config restart_of_step(const views::run_name& name, std::string step_id,
                                      const model::step_instance_restart_request& body) {
  using model::run_policy;
  model::restart_config wanted;
  wanted.restart_path.push_back({name.workflow_id, name.instance_id, step_id});
  wanted.restart_policy = run_policy::restart_from_specific;
  wanted.downstream_policy = *body.restart_policy == run_policy::restart_from_specific
                               ? run_policy::restart_from_incomplete
                               : *body.restart_policy;
  wanted.step_restart_params.emplace();
  wanted.step_restart_params->set(std::move(step_id),
                                  body.step_run_params.value_or(model::param_map{}));
  return wanted;
}

namespace {

/// Who restarts, under which request id, when, and what is kept.
template <class Request>
void sign(engine::restart_instance& order, const Request& body, const request& asked,
          const api_deps& deps) {
  order.caller = asked.user;
  order.uuid = body.request_id ? *body.request_id : deps.make_uuid();
  order.request_time = body.request_time.value_or(deps.now());
  order.review.kept_steps = body.keep.value_or(std::vector<std::string>{});
  order.review.changed_files = body.changed_files.value_or(std::vector<std::string>{});
}

status take_version(views::restart_point& point,
                    const std::optional<model::parsable_long>& version) {
  if (!version)
    return unit{};
  const auto* name = std::get_if<std::string>(&version->v);
  return views::choose_version(point, name ? *name : model::written(*version));
}

result<std::optional<engine::started>>
earlier_restart(const api_deps& deps, const action_request& action,
                const std::optional<std::string>& request_id) {
  if (!request_id || action.options.dry_run)
    return std::optional<engine::started>{};
  auto rows = deps.rows;
  rows.visible = action.visible;
  return views::repeated_restart(rows, action.target, *request_id, deps.now());
}

// -- an instance ----------------------------------------------------------------------------------

void restart_instance(const deps_ptr& shared, const request& asked, const responder& to) {
  const auto& deps = *shared;
  param_reader read{asked};
  auto name = instance_name(read);
  if (read.refusal())
    return to(*read.refusal());
  auto action = read_action_request(asked, name);
  if (!action)
    return to(to_response(action.error()));
  auto body = read_body<model::workflow_instance_restart_request>(asked,
                                                                  "WorkflowInstanceRestartRequest");
  if (!body)
    return to(to_response(body.error()));
  if (auto found = model::violations(*body, deps.limits()); !found.empty())
    return to(to_response({ec::bad_request, validation_failure, std::move(found)}));
  if (const auto earlier = earlier_restart(deps, *action, body->request_id); !earlier || *earlier)
    return to(earlier ? answer_of(engine::answer{**earlier}) : to_response(earlier.error()));
  model::restart_config wanted;
  wanted.restart_path.push_back({name.workflow_id, name.instance_id, std::nullopt});
  wanted.restart_policy = wanted.downstream_policy = *body->restart_policy;
  wanted.restart_params = std::move(body->run_params);
  auto point = views::find_restart_point(deps.rows, std::move(wanted));
  if (!point)
    return to(refused_action(deps, *action, point.error()));
  if (auto ok = take_version(*point, body->version); !ok)
    return to(to_response(ok.error()));
  if (auto ok = check_restart_rights(asked, name, *point); !ok)
    return to(to_response(ok.error()));
  if (auto ok = check_restart_param_names(deps, asked, name, *point); !ok)
    return to(to_response(ok.error()));
  sign(point->order, *body, asked, deps);
  plan_or_apply(shared, std::move(*action), engine::restart_command(name, {}, std::move(*point)),
                to, [shared, to](engine::action_command command) {
                  ask(*shared, std::move(command.to), std::move(command.what), to);
                });
}

// -- a step ---------------------------------------------------------------------------------------

response step_restarted(const engine::started& x) {
  model::step_instance_restart_response out;
  out.workflow_id = x.workflow_id;
  out.workflow_version_id = x.version_id;
  out.workflow_instance_id = x.instance_id;
  out.workflow_run_id = x.run_id;
  out.step_id = x.step_id;
  if (x.attempt != 0)
    out.step_attempt_id = x.attempt;
  out.status = run_status_of(x.status);
  out.timeline_event = x.event;
  auto body = model::to_json(out);
  if (!x.warnings.empty())
    body.as_object()["warnings"] = boost::json::array(x.warnings.begin(), x.warnings.end());
  return json_response(body);
}

void send_step_restart(const api_deps& deps, engine::action_command command, const responder& to) {
  deps.ask(std::move(command.to), std::move(command.what), [to](result<engine::answer> got) {
    auto* done = got ? std::get_if<engine::started>(&*got) : nullptr;
    if (done)
      to(step_restarted(*done));
    else
      to(got ? answer_of(*got) : to_response(got.error()));
  });
}

/// `blocking` makes no difference: the answer comes once the restart is on disk, and that is soon.
void restart_step(const deps_ptr& shared, const request& asked, const responder& to) {
  const auto& deps = *shared;
  param_reader read{asked};
  auto name = instance_name(read);
  auto step_id = read.required_text("stepId");
  read.flag("blocking", true);
  const auto any_state = read.flag("any_state", false);
  if (read.refusal())
    return to(*read.refusal());
  auto action = read_action_request(asked, name, step_id);
  if (!action)
    return to(to_response(action.error()));
  auto body = read_body<model::step_instance_restart_request>(asked, "StepInstanceRestartRequest");
  if (!body)
    return to(to_response(body.error()));
  if (auto found = model::violations(*body, deps.limits()); !found.empty())
    return to(to_response({ec::bad_request, validation_failure, std::move(found)}));
  if (const auto earlier = earlier_restart(deps, *action, body->request_id); !earlier || *earlier)
    return to(earlier ? step_restarted(**earlier) : to_response(earlier.error()));
  auto wanted = restart_of_step(name, step_id, *body);
  auto from_root = body->upstream_restart_mode
                   == model::upstream_restart_mode::restart_from_inline_root;
  if (from_root)
    wanted.restart_policy = wanted.downstream_policy;
  auto point = from_root ? views::find_inline_root(deps.rows, std::move(wanted))
                         : views::find_restart_point(deps.rows, std::move(wanted), any_state);
  if (!point)
    return to(refused_action(deps, *action, point.error()));
  if (auto ok = take_version(*point, body->version); !ok)
    return to(to_response(ok.error()));
  if (auto ok = check_restart_rights(asked, name, *point); !ok)
    return to(to_response(ok.error()));
  if (auto ok = check_restart_param_names(deps, asked, name, *point); !ok)
    return to(to_response(ok.error()));
  sign(point->order, *body, asked, deps);
  plan_or_apply(shared, std::move(*action),
                engine::restart_command(name, std::move(step_id), std::move(*point)), to,
                [shared, to](engine::action_command command) {
                  send_step_restart(*shared, std::move(command), to);
                });
}

} // namespace

void add_restart_routes(route_table& to, const deps_ptr& deps) {
  auto add = [&](std::string path, auto serve) {
    to.add(needs::run_workflow,
           {"POST", std::move(path),
            [deps, serve](request asked, responder answer) { serve(deps, asked, answer); },
            body_kind::json, true});
  };
  add(instance_path + "/actions/restart", restart_instance);
  add(instance_path + "/steps/{stepId}/actions/restart", restart_step);
}

} // namespace tutti::http
