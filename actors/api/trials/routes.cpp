#include "actors/api/trials/routes.hpp"

#include "actors/api/environments/bodies.hpp"
#include "actors/api/environments/store.hpp"
#include "actors/api/runs/unknown_params.hpp"
#include "actors/api/security/permissions.hpp"
#include "actors/api/security/workflow_checks.hpp"
#include "actors/api/trials/callers.hpp"
#include "actors/http/errors.hpp"
#include "runtime/dsl/dsl.hpp"
#include "runtime/engine/definition/trial.hpp"
#include "runtime/engine/rules/params/template_link.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/trial_ids.hpp"
#include "runtime/model/validate.hpp"
#include "runtime/params/timed_evaluator.hpp"
#include "runtime/views/rows.hpp"
#include "runtime/views/trials.hpp"

// This directory has the routes and the permission rules of trials, with which a user tries
// something out without changing the real workflow.
//
// This file has the routes that start a trial of one step, a connection test, or the preview of a
// Copy step's source. Each builds a small workflow, and starts it as a trial that belongs to the
// caller and expires. A step trial takes its inputs from an earlier run. Tests and previews
// (*probes*) have one generated job. They run as ordinary steps instead of inside the server, so
// they see the same drivers, sandbox and permissions as a real step would.
namespace tutti::http {

namespace {

using trial_maker = result<engine::start_trial> (*)(const api_deps&, const request&);

void set_trial_caller(const api_deps& deps, const request& req, engine::start_run& start) {
  start.request.initiator = {};
  start.request.initiator.type = model::initiator_type::manual;
  start.request.initiator.user = model::user{req.user, {}, false};
  start.uuid = start.request.request_id.value_or(deps.make_uuid());
}

// -- one step -------------------------------------------------------------------------------------

/// The run that `instance_id` and `run_id` name, in the workflow that the trial tries.
result<engine::views::run_name> earlier_run_of(const api_deps& deps, param_reader& read,
                                               const engine::workflow_state& trial) {
  const auto* named = read.text("workflow_id");
  engine::views::run_name run;
  run.workflow_id = named ? *named : model::trial_base_id(trial.workflow_id).value_or("");
  // The server may have put the trial into the caller's personal environment by itself. The caller,
  // who has named no environment, then means an instance of production.
  if (const auto environment = model::environment_of(run.workflow_id);
      !named && read.asked().environment.empty()
      && environment == personal_environment(read.asked(), model::base_project_of(environment)))
    run.workflow_id = std::string{model::plain_name(run.workflow_id)};
  run.run_id = read.int64("run_id").value_or(0);
  const auto* instance_text = read.text("instance_id");
  const auto instance = TUTTI_TRY(instance_text
                                    ? number_or_latest(*instance_text)
                                    : bad_request("the parameter 'instance_id' is missing"));
  if (read.refusal())
    return bad_request("run_id must be a number");
  const auto owner = access::facts_from(0, trial.snapshot.properties).owner;
  if (!model::is_trial_id_of(trial.workflow_id,
                             model::name_used_by(trial.workflow_id, run.workflow_id), owner))
    return bad_request("workflow [" + trial.workflow_id + "] is not a trial of [" + run.workflow_id
                       + "] by its owner");
  TUTTI_TRY(require_on_workflow(read.asked(), access::role::view, run.workflow_id));
  const auto source = TUTTI_TRY(engine::views::read_workflow(deps.rows, run.workflow_id));
  run.instance_id = instance == 0 && source ? source->latest_instance_id : instance;
  return run.run_id == 0 ? latest_of(deps, std::move(run)) : run;
}

result<engine::start_trial> make_step_trial(const api_deps& deps, const request& req) {
  param_reader read{req};
  const auto id = read.required_text("workflowId");
  const auto* step_id = read.text("step_id");
  if (!step_id)
    return bad_request("the parameter 'step_id' is missing");
  auto body = TUTTI_TRY(read_body<model::workflow_start_request>(req, "WorkflowStartRequest"));
  if (auto found = model::violations(body, deps.limits()); !found.empty())
    return error{ec::bad_request, validation_failure, std::move(found)};
  const auto version = read.required_text("version");
  const auto stored = TUTTI_TRY(engine::views::workflow_definition(deps.rows, id, version));
  const auto state = TUTTI_TRY(engine::views::read_workflow(deps.rows, id));
  if (!state || !state->trial)
    return bad_request("workflow [" + id + "] is not a trial; store one with POST " + trials_path);
  // Read the stored version again, because its JSON form lacks the values of an environment.
  auto definition = TUTTI_TRY(engine::views::read_version(
    deps.rows, id, stored.at("metadata").at("workflow_version_id").as_int64()));
  if (!definition)
    return error{ec::not_found, "the trial [" + id + "] has just been deleted; store it again"};
  const auto source = TUTTI_TRY(earlier_run_of(deps, read, *state));
  auto trial = engine::views::single_step_trial(deps.rows, std::move(definition->workflow),
                                                *step_id, source);
  TUTTI_TRY(trial);
  trial->request.properties = state->snapshot.properties;
  trial->start.request = std::move(body);
  trial->start.request.persist_failed_run = false;
  if (auto& params = trial->start.request.run_params) {
    TUTTI_TRY(check_param_rights(req, id, version, *params));
    TUTTI_TRY(check_param_names(deps, id, version, *params));
  }
  set_trial_caller(deps, req, trial->start);
  return trial;
}

// -- connection tests and previews ----------------------------------------------------------------

/// Rejects what a push of the definition would reject.
status check_probe(const api_deps& deps, const request& req,
                   const model::workflow_create_request& definition) {
  // Limit the time for expressions, because this runs on a request thread.
  std::optional<params::timed_evaluator> brief;
  if (deps.slow)
    brief.emplace(*deps.language, deps.slow->short_time());
  auto verdict = judge_push(definition, deps.limits(), brief ? *brief : *deps.language, deps.now(),
                            engine::views::templates_of(deps.rows), req.user,
                            deps.default_params.get());
  if (brief && brief->over())
    return bad_request("the expressions of the source take too long for a preview");
  if (verdict.invalid || verdict.unfit)
    return verdict.invalid ? *verdict.invalid : *verdict.unfit;
  // This also records the caller's groups, with which the step runs.
  return check_probe_rights(req, definition.workflow.id, *definition.properties);
}

/// A trial of one job, which gets the sandbox, drivers and permissions of any step of the caller.
result<engine::start_trial> make_probe(const api_deps& deps, const request& req,
                                       const std::string& workflow_id, boost::json::object job,
                                       const boost::json::value* workflow_params = nullptr) {
  using boost::json::object;
  job["retry"] = object{{"errors", 0}, {"platform", 0}};
  object workflow{{"id", workflow_id}, {"timeout", "10min"}};
  if (workflow_params)
    workflow["params"] = *workflow_params;
  workflow["jobs"].emplace_array().emplace_back(object{{"job", std::move(job)}});
  auto definition = TUTTI_TRY(
    dsl::read_workflow(model::to_text(object{{"tutti", 2}, {"workflow", std::move(workflow)}})));
  TUTTI_TRY(engine::link_templates(definition.workflow,
                                   {.find = templates_in_environment(deps, req.environment)}));
  TUTTI_TRY(place_pushed(deps, req, definition, true));
  engine::start_trial trial{.is_probe = true};
  trial.request = engine::as_trial(std::move(definition), req.user, engine::probe_lifetime_ms);
  TUTTI_TRY(avoid_taken_trial_id(req, trial.request.workflow));
  TUTTI_TRY(check_probe(deps, req, trial.request));
  set_trial_caller(deps, req, trial.start);
  return trial;
}

result<engine::start_trial> make_connection_test(const api_deps& deps, const request& req) {
  const auto* name = find_value(req.query, "name");
  if (!name)
    return bad_request("the parameter 'name' is missing");
  boost::json::object job{{"id", "test"}};
  job["python"] = boost::json::object{{"function", "tutti._data.connection_test:check"},
                                      {"connection", *name}};
  return make_probe(deps, req, "connection-test", std::move(job));
}

result<boost::json::object> preview_job_of(const boost::json::object& fields) {
  std::size_t known_count = 0;
  for (const auto* name : {"from", "bundle", "params", "copy", "template", "job_params"})
    known_count += fields.count(name);
  const auto* source = fields.if_contains("from");
  if (!source || !source->is_object() || fields.size() != known_count)
    return bad_request("the body must have the field 'from', with the source of a Copy step, and "
                       "no others except 'bundle', 'params', 'copy', 'template' and 'job_params'");
  const auto* others = fields.if_contains("copy");
  if (others && (!others->is_object() || others->get_object().contains("from")))
    return bad_request("'copy' must be an object with the settings of a Copy step, except 'from'");
  auto settings = others ? others->get_object() : boost::json::object{};
  settings["from"] = *source;
  settings["preview"] = true;
  // With the explicit type, a template of another step type is rejected. It would ignore `preview`
  // and do its real work.
  boost::json::object job{{"id", "preview"}, {"type", "Copy"}};
  job["copy"] = std::move(settings);
  if (const auto* bundle = fields.if_contains("bundle")) {
    if (!bundle->is_string() || !bundle->get_string().starts_with("blob:sha256:"))
      return bad_request("'bundle' must name a blob of the workflow, as blob:sha256:DIGEST");
    job["bundle"] = *bundle;
  }
  if (const auto* name = fields.if_contains("template"))
    job["sub_type"] = *name;
  if (const auto* values = fields.if_contains("job_params"))
    job["params"] = *values;
  return job;
}

/// A preview can read any query or path, so its route requires `edit`, as writing the step would.
result<engine::start_trial> make_preview(const api_deps& deps, const request& req) {
  const auto body = TUTTI_TRY(read_json_body(req, "PreviewRequest"));
  const auto* fields = body.if_object();
  auto job = TUTTI_TRY(preview_job_of(fields ? *fields : boost::json::object{}));
  const auto id = param_reader{req}.required_text("workflowId");
  auto trial = make_probe(deps, req, id + "-preview", std::move(job),
                          body.get_object().if_contains("params"));
  if (trial && body.get_object().contains("bundle"))
    trial->bundle_workflow_id = id;
  return trial;
}

void start_trial_of(const api_deps& deps, result<engine::start_trial> trial, const responder& to) {
  if (!trial)
    return to(to_response(trial.error()));
  auto entity = engine::workflow_entity(trial->request.workflow.id);
  deps.ask(std::move(entity), engine::make_message(std::move(*trial)),
           [to](result<engine::answer> got) {
             auto* run = got ? std::get_if<engine::started>(&*got) : nullptr;
             // A repeated request ID has started nothing, so name the run of the first request.
             if (run && run->known_instance_id != 0) {
               run->instance_id = run->known_instance_id;
               run->run_id = run->known_run_id;
             }
             to(got ? answer_of(*got) : to_response(got.error()));
           });
}

} // namespace

bool is_trial_push(const request& req) {
  // The path is `/api/v3/trials`.
  constexpr std::size_t position = 2;
  return req.segments.size() > position && req.segments[position] == "trials";
}

void add_trial_routes(route_table& to, const deps_ptr& deps) {
  const auto add = [&](need required, std::string path, body_kind kind, trial_maker make) {
    to.add(required, {"POST", std::move(path),
                      [deps, make](const request& req, const responder& answer) {
                        start_trial_of(*deps, make(*deps, req), answer);
                      },
                      kind, true});
  };
  add(needs::edit_workflow, workflow_path + "/versions/{version}/actions/start-step",
      body_kind::json, make_step_trial);
  add(needs::edit_workflow, workflow_path + "/actions/preview", body_kind::json, make_preview);
  add(needs::named(access::role::run, access::resource::connection, "name"),
      "/api/v3/connections/actions/test", body_kind::any, make_connection_test);
  add_read(to, needs::view_workflow, instance_path + "/test-result", [deps](param_reader& read) {
    const auto run = latest_of(*deps, instance_name(read));
    return run ? engine::views::probe_result(deps->rows, *run) : run.error();
  });
}

} // namespace tutti::http
