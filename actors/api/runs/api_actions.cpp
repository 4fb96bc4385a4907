#include "actors/api/api_parts.hpp"
#include "actors/api/environments/bodies.hpp"
#include "actors/api/preconditions.hpp"
#include "actors/api/runs/planned_action.hpp"
#include "actors/api/runs/start_check.hpp"
#include "actors/api/runs/unknown_params.hpp"
#include "actors/api/security/workflow_checks.hpp"
#include "actors/api/trials/callers.hpp"
#include "actors/http/errors.hpp"
#include "runtime/base/not_found.hpp"
#include "runtime/base/overload.hpp"

namespace tutti::http {

namespace json = boost::json;
namespace views = engine::views;
using engine::stop_kind;

namespace {

json::value text(std::string_view x) {
  return json::value(json::string_view{x.data(), x.size()});
}

} // namespace

// -- answers --------------------------------------------------------------------------------------

model::instance_run_status run_status_of(engine::start_status x) {
  switch (x) {
    case engine::start_status::duplicated:
      return model::instance_run_status::duplicated;
    case engine::start_status::stopped:
      return model::instance_run_status::stopped;
    default:
      return model::instance_run_status::created;
  }
}

namespace {

std::string_view text_of(engine::start_status x) {
  return model::to_string(run_status_of(x));
}

json::value started_json(const engine::started& x) {
  json::object out{{"workflow_id", text(x.workflow_id)},
                   {"workflow_version_id", x.version_id},
                   {"workflow_instance_id", x.instance_id},
                   {"workflow_run_id", x.run_id},
                   {"workflow_uuid", text(x.uuid)},
                   {"status", text(text_of(x.status))},
                   {"timeline_event", model::to_json(x.event)}};
  if (!x.warnings.empty())
    out["warnings"] = json::array(x.warnings.begin(), x.warnings.end());
  return out;
}

json::value workflow_acted_json(const engine::workflow_acted& x) {
  return json::object{{"workflow_id", text(x.workflow_id)},
                      {"workflow_version_id", x.version_id},
                      {"timeline_event", model::to_json(x.event)}};
}

std::string_view info_of(const engine::instance_acted& x) {
  if (!x.info.empty())
    return x.info;
  return x.completed ? "The action is completed."
                     : "The action is accepted and is still running. Please check it again.";
}

json::value instance_acted_json(const engine::instance_acted& x) {
  return json::object{{"workflow_id", text(x.workflow_id)},
                      {"workflow_instance_id", x.instance_id},
                      {"workflow_run_id", x.run_id},
                      {"workflow_instance_status", text(to_string(x.status))},
                      {"info", text(info_of(x))},
                      {"timeline_event", model::to_json(x.event)},
                      {"completed", x.completed}};
}

/// `StepInstanceActionResponse`.
json::value bypassed_json(const engine::signals_bypassed& x) {
  return json::object{{"workflow_id", text(x.step.workflow_id)},
                      {"workflow_instance_id", x.step.instance_id},
                      {"workflow_run_id", x.step.run_id},
                      {"step_id", text(x.step.step_id)},
                      {"step_attempt_id", x.attempt},
                      {"timeline_event", model::to_json(x.event)},
                      {"step_runtime_state", model::to_json(x.state)}};
}

} // namespace

response answer_of(const engine::answer& x) {
  auto out = json_response(std::visit(
    overload{[](const engine::started& y) { return started_json(y); },
             [](const engine::workflow_acted& y) { return workflow_acted_json(y); },
             [](const engine::instance_acted& y) { return instance_acted_json(y); },
             [](const engine::properties_changed& y) { return model::to_json(y.snapshot); },
             [](const engine::template_stored& y) { return model::to_json(y.what); },
             [](const engine::templates_removed& y) { return json::value(y.count); },
             [](const engine::announced& y) { return model::to_json(y.what); },
             [](const engine::worker_receipt& y) { return json::value(y.message); },
             [](const engine::backfill_changed& y) { return json::value(y.id); },
             [](const engine::bulk_action_changed& y) { return json::value(y.id); },
             [](const engine::triggers_ready& y) { return json::value(y.count); },
             [](const engine::resume_continues&) { return json::value(); },
             [](const engine::signals_bypassed& y) { return bypassed_json(y); },
             [](const engine::tag_permit_changed& y) { return model::to_json(y.what); },
             [](const engine::output_data_stored& y) {
               return json::value(json::string_view{y.job_id});
             },
             // The cluster's routes answer for themselves.
             [](const engine::cluster_changed& y) {
               return json::value(json::object{{"node", y.node}});
             },
             [](const engine::step_acted& y) { return model::to_json(y.what); },
             [](const engine::breakpoint_added& y) { return model::to_json(y.what); },
             [](const engine::breakpoint_removed& y) { return model::to_json(y.what); },
             [](const engine::pushed&) { return json::value(json::object{}); }},
    x));
  // The body of a repeated start is Maestro's, which does not name the run.
  if (const auto* run = std::get_if<engine::started>(&x); run && run->known_instance_id != 0)
    out.headers.emplace_back("Location", workflows_path + "/" + run->workflow_id + "/instances/"
                                           + std::to_string(run->known_instance_id) + "/runs/"
                                           + std::to_string(run->known_run_id));
  return out;
}

void ask(const api_deps& deps, engine::entity_id entity, engine::message_ptr order,
         const responder& to) {
  deps.ask(std::move(entity), std::move(order), [to](result<engine::answer> got) {
    to(got ? answer_of(*got) : to_response(got.error()));
  });
}

void ask_for_event(const api_deps& deps, engine::entity_id entity, engine::message_ptr order,
                   unsigned status, const responder& to) {
  deps.ask(std::move(entity), std::move(order), [to, status](result<engine::answer> got) {
    auto* acted = got ? std::get_if<engine::workflow_acted>(&*got) : nullptr;
    if (acted)
      to(json_response(model::to_json(acted->event), status));
    else
      to(got ? answer_of(*got) : to_response(got.error()));
  });
}

result<views::run_name> latest_of(const api_deps& deps, views::run_name name) {
  auto latest = views::latest_run(deps.rows, name.workflow_id, name.instance_id);
  if (!latest)
    return latest.error();
  if (*latest == 0)
    return run_not_found(name.workflow_id, name.instance_id, 0,
                         "workflow instance [" + name.workflow_id + "]["
                           + std::to_string(name.instance_id)
                           + "][0] not found (either not created or deleted)");
  name.run_id = *latest;
  return name;
}

namespace {

std::string_view status_after(stop_kind kind) {
  return kind == stop_kind::kill ? "FAILED" : "STOPPED";
}

// -- start ----------------------------------------------------------------------------------------

void start(bool dry_run, const api_deps& deps, const request& asked, const responder& to) {
  param_reader read{asked};
  auto requested = read_start(deps, asked, dry_run || requests_validation(asked));
  if (!requested)
    return to(to_response(requested.error()));
  auto& order = *requested;
  const auto with_ids = read.flag("existing_ids", false);
  if (read.refusal())
    return to(*read.refusal());
  if (dry_run) {
    order.request.persist_failed_run = false;
    const auto ok = check_start(deps, read.required_text("workflowId"),
                                *engine::make_message(std::move(order)));
    return to(ok ? json_response(json::object{{"valid", true}}) : to_response(ok.error()));
  }
  deps.ask(engine::workflow_entity(read.required_text("workflowId")),
           engine::make_message(std::move(order)),
           [to, with_ids](result<engine::answer> got) {
             auto* run = got ? std::get_if<engine::started>(&*got) : nullptr;
             if (with_ids && run && run->known_instance_id != 0) {
               run->instance_id = run->known_instance_id;
               run->run_id = run->known_run_id;
             }
             to(got ? answer_of(*got) : to_response(got.error()));
           });
}

// -- stop and kill --------------------------------------------------------------------------------

engine::action_kind kind_of_stop(stop_kind kind) {
  return kind == stop_kind::kill ? engine::action_kind::kill : engine::action_kind::stop;
}

/// An iteration is no business of its workflow: it is told itself.
result<engine::action_command> end_iteration(const api_deps& deps, const views::run_name& name,
                                             stop_kind kind, const std::string& caller) {
  auto latest = latest_of(deps, name);
  if (!latest)
    return latest.error();
  if (name.run_id != 0 && name.run_id != latest->run_id)
    return bad_request("Cannot take the action on run [" + std::to_string(name.run_id)
                       + "] of workflow instance [" + name.workflow_id + "]["
                       + std::to_string(name.instance_id) + "]: the latest run is ["
                       + std::to_string(latest->run_id) + "]");
  return engine::action_command{
    .kind = kind_of_stop(kind),
    .target = name,
    .to = engine::instance_entity(name.workflow_id, name.instance_id, latest->run_id),
    .what = engine::make_message(engine::terminate_run{kind, caller, false, {}})};
}

void end_instance(const deps_ptr& deps, stop_kind kind, bool with_run, const request& asked,
                  const responder& to) {
  param_reader read{asked};
  auto name = instance_name(read);
  if (with_run)
    name.run_id = read.required_int64("workflowRunId");
  if (read.refusal())
    return to(*read.refusal());
  auto action = read_action_request(asked, name);
  if (!action)
    return to(to_response(action.error()));
  if (name.run_id == 0)
    name.run_id = action->options.expected.run_id.value_or(0);
  auto command = engine::is_inline(name.workflow_id)
                   ? end_iteration(*deps, name, kind, asked.user)
                   : engine::action_command{
                     .kind = kind_of_stop(kind),
                     .target = name,
                     .to = engine::workflow_entity(name.workflow_id),
                     .what = engine::make_message(
                       engine::stop_instance{name.instance_id, name.run_id, kind, asked.user})};
  if (!command)
    return to(refused_action(*deps, *action, command.error()));
  plan_or_apply(deps, std::move(*action), std::move(*command), to,
                [deps, to](engine::action_command ready) {
                  ask(*deps, std::move(ready.to), std::move(ready.what), to);
                });
}

/// Answers 202 with the event alone.
void end_workflow(const deps_ptr& deps, stop_kind kind, const request& asked, const responder& to) {
  param_reader read{asked};
  auto id = read.required_text("workflowId");
  auto action = read_action_request(asked, {id, 0, 0});
  if (!action)
    return to(to_response(action.error()));
  auto reason = "All workflow instances of workflow id [" + id + "] are terminated to status ["
                + std::string{status_after(kind)} + "] by the caller [" + asked.user + "]";
  const auto respond = [to, reason](result<engine::answer> got) {
    auto* acted = got ? std::get_if<engine::workflow_acted>(&*got) : nullptr;
    if (!acted)
      return to(got ? answer_of(*got) : to_response(got.error()));
    auto event = acted->event;
    if (!event.reason)
      event.reason = reason;
    to(json_response(model::to_json(event), 202));
  };
  plan_or_apply(deps, std::move(*action),
                {.kind = kind_of_stop(kind),
                 .target = {id, 0, 0},
                 .to = engine::workflow_entity(id),
                 .what = engine::make_message(engine::stop_workflow{kind, asked.user})},
                to, [deps, respond](engine::action_command ready) {
                  deps->ask(std::move(ready.to), std::move(ready.what), respond);
                });
}

void activate(const api_deps& deps, const request& asked, const responder& to) {
  param_reader read{asked};
  auto id = read.required_text("workflowId");
  const auto expected = read_workflow_precondition(asked,
                                                   &engine::workflow_precondition::active_version);
  if (!expected)
    return to(to_response(expected.error()));
  if (auto ok = check_version_rights(asked, id, read.required_text("version")); !ok)
    return to(to_response(ok.error()));
  deps.ask(engine::workflow_entity(id),
           engine::make_message(
             engine::change_activation{read.required_text("version"), asked.user, *expected}),
           [then = behind_triggers(deps, id, to), to](result<engine::answer> got) {
             if (got)
               then(answer_of(*got));
             else
               to(to_response(got.error()));
           });
}

void deactivate(const api_deps& deps, const request& asked, const responder& to) {
  param_reader read{asked};
  const auto expected = read_workflow_precondition(asked,
                                                   &engine::workflow_precondition::active_version);
  if (!expected)
    return to(to_response(expected.error()));
  ask(deps, engine::workflow_entity(read.required_text("workflowId")),
      engine::make_message(engine::change_activation{{}, asked.user, *expected}), to);
}

void pause(const api_deps& deps, bool paused, const request& asked, const responder& to) {
  param_reader read{asked};
  engine::pause_workflow change{paused, asked.user, !paused && read.flag("discard_queued", false)};
  change.schedule_after = read.int64("schedule_after");
  if (read.refusal())
    return to(*read.refusal());
  ask_for_event(deps, engine::workflow_entity(read.required_text("workflowId")),
                engine::make_message(std::move(change)), 200, to);
}

} // namespace

void add_action_routes(route_table& to, const deps_ptr& deps) {
  auto add = [&](need wanted, const char* method, std::string path, auto serve, body_kind kind) {
    to.add(wanted, {method, std::move(path),
                    [deps, serve](request asked, responder answer) { serve(*deps, asked, answer); },
                    kind, true});
  };
  add(needs::run_workflow.also_for_steps(), "POST",
      workflow_path + "/versions/{version}/actions/start", std::bind_front(start, false),
      body_kind::json);
  // Release 0.3.0 would ignore the parameter dry_run, and start the run.
  add(needs::run_workflow.unaudited(), "POST",
      workflow_path + "/versions/{version}/actions/validate-start", std::bind_front(start, true),
      body_kind::json);
  add(needs::edit_workflow, "PUT", workflow_path + "/versions/{version}/actions/activate", activate,
      body_kind::any);
  add(needs::edit_workflow, "PUT", workflow_path + "/actions/deactivate", deactivate,
      body_kind::any);
  for (auto paused : {true, false})
    add(
      needs::run_workflow, "PUT", workflow_path + (paused ? "/actions/pause" : "/actions/resume"),
      [paused](const api_deps& d, const request& asked, const responder& answer) {
        pause(d, paused, asked, answer);
      },
      body_kind::any);
  for (auto [word, kind] : {std::pair{"stop", stop_kind::stop}, {"kill", stop_kind::kill}}) {
    auto action = std::string{"/actions/"} + word;
    add(
      needs::run_workflow, "PUT", workflow_path + action,
      [deps, kind = kind](const api_deps&, const request& asked, const responder& answer) {
        end_workflow(deps, kind, asked, answer);
      },
      body_kind::any);
    for (auto with_run : {false, true})
      add(
        needs::run_workflow, "PUT", (with_run ? run_path : instance_path) + action,
        [deps, kind = kind, with_run](const api_deps&, const request& asked,
                                      const responder& answer) {
          end_instance(deps, kind, with_run, asked, answer);
        },
        body_kind::any);
  }
}

} // namespace tutti::http
