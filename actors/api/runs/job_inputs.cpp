#include "actors/api/runs/operations.hpp"
#include "actors/executors/blobs/blob_service.hpp"
#include "runtime/engine/entities/blob/client.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/rules/job/credentials.hpp"
#include "runtime/engine/rules/job/process_spec.hpp"
#include "runtime/engine/rules/job/strict_shell.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/model/step_types/descriptor.hpp"
#include "runtime/views/files.hpp"

// The route `.../attempts/{attempt}/inputs`: describes what the process of a past attempt received,
// so that a client can run the step again locally. It rebuilds the job from the stored params with
// the engine's own `make_job`, so the result cannot drift from what really ran. Files and the
// bundle are returned as digests to download, and secrets only by name.
namespace tutti::http {

namespace {

/// Attempt 0 is the latest one that has params.
result<engine::step_memory> load_evaluated_attempt(const engine::entity_id& step,
                                                   std::int64_t number,
                                                   const engine::row_reader& rows) {
  auto attempt = engine::find_attempt(step, rows, [&](const engine::step_state& one) {
    return one.has_params && (number == 0 || one.attempt == number);
  });
  TUTTI_TRY(attempt);
  if (!*attempt)
    return error{ec::not_found,
                 "step " + to_string(step) + " has no such attempt with evaluated params"};
  auto params = engine::read_row<model::param_map>(
    rows, engine::rows::step_params(step, (*attempt)->attempt));
  auto memory = params ? engine::load_step(step, nullptr, rows) : params.error();
  if (memory) {
    memory->state = std::move(**attempt);
    memory->params
      = std::make_shared<const model::param_map>(std::move(*params).value_or(model::param_map{}));
  }
  return memory;
}

void add_located_inputs(boost::json::object& body, const engine::views::located_inputs& inputs) {
  body["directories"] = boost::json::value_from(inputs.directories);
  auto& files = body["files"].emplace_array();
  for (const auto& input : inputs.files)
    files.push_back(boost::json::object{{"path", input.path},
                                        {"workflow_id", input.scope.workflow_id},
                                        {"instance_id", input.scope.instance_id},
                                        {"sha256", input.file.sha256},
                                        {"size", input.file.size},
                                        {"executable", input.file.executable}});
}

engine::views::json_result job_inputs_of(const api_deps& deps, param_reader& params) {
  const auto step = engine::step_entity(params.required_text("workflowId"),
                                        params.required_int64("workflowInstanceId"),
                                        params.required_int64("workflowRunId"),
                                        params.required_text("stepId"));
  const auto number = TUTTI_TRY(number_or_latest(params.required_text("stepAttempt")));
  const auto memory = TUTTI_TRY(load_evaluated_attempt(step, number, deps.rows.of(step)));
  const auto* type = model::step_types::find(memory.definition().type);
  if (!type || type->executor != model::step_types::executor_kind::process || memory.state.pod)
    return bad_request("step " + to_string(step) + " does not run as a process");
  // The options only name programs of the node, which are not part of the response.
  const auto job = TUTTI_TRY(engine::make_job(memory, engine::engine_options{}));
  const auto inputs
    = TUTTI_TRY(engine::views::locate_inputs(deps.rows, step, job.files.inputs, deps.blobs.get()));
  const auto credentials = engine::credentials_of(memory);
  const auto scope = engine::blob_scope_of(credentials, step);
  boost::json::object body{{"workflow_id", scope.workflow_id},
                           {"instance_id", scope.instance_id},
                           {"params_json", engine::all_params_json(job)}};
  auto& variables = body["env"].emplace_object();
  for (const auto& [name, value] : job.env)
    if (!name.starts_with(engine::shell_variable_prefix))
      variables[name] = value;
  auto& secrets = body["secrets"].emplace_array();
  for (const auto& secret : credentials.secrets)
    secrets.emplace_back(secret.first);
  if (!job.working_dir.empty())
    body["working_dir"] = job.working_dir;
  if (const auto& files = job.files; !files.bundle.empty())
    body["bundle"] = boost::json::object{{"workflow_id", files.bundle_workflow_id.empty()
                                                           ? scope.workflow_id
                                                           : files.bundle_workflow_id},
                                         {"sha256", files.bundle}};
  add_located_inputs(body, inputs);
  return boost::json::value(std::move(body));
}

} // namespace

void add_job_inputs_route(route_table& to, const deps_ptr& deps) {
  add_read(to, needs::view_workflow, attempt_path + "/inputs",
           [deps](param_reader& params) { return job_inputs_of(*deps, params); });
}

} // namespace tutti::http
