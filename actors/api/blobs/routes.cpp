#include "actors/api/blobs/routes.hpp"

#include "actors/api/blobs/download.hpp"
#include "actors/api/environments/store.hpp"
#include "actors/executors/blobs/blob_service.hpp"
#include "actors/http/errors.hpp"
#include "runtime/base/not_found.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/base/text.hpp"
#include "runtime/engine/messages/blob_reasons.hpp"
#include "runtime/engine/rules/params/param_schema.hpp"
#include "runtime/engine/state/blob.hpp"
#include "runtime/engine/state/deployment.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/model/projects/project.hpp"
#include "runtime/views/instance_tree.hpp"
#include "runtime/views/rows.hpp"

#include <fmt/format.h>

#include <algorithm>

// This directory is the HTTP side of the blob store. Blobs can be far larger than a request or a
// response buffer, so they travel in bounded pieces.
//
// This file has the routes that upload and download blobs: code bundles, file parameters, and the
// large values and files of runs. A blob is addressed by its SHA-256 within a *scope*, which is a
// project, a workflow or an instance. Permissions apply to the scope, so knowing a digest grants no
// access.
//
// A large blob is uploaded in pieces under an upload ID; status 202 returns the next offset. A
// step's token may write only to its own instance, but may read within its tree of subworkflows,
// because values are passed along that tree.
namespace tutti::http {

namespace {

constexpr unsigned status_upload_incomplete = 202;

/// The scope that the path names. The caller must check `params.refusal()` afterwards.
result<model::blob_scope> blob_scope_in_path(param_reader& params) {
  if (const auto* project = find_value(params.asked().path_vars, "project"))
    return engine::project_blob_scope(*project);
  model::blob_scope scope{params.required_text("workflowId")};
  // The scope of a project is stored under the ID `project:NAME`, which must not be reachable here.
  if (model::project_of_owner(scope.workflow_id))
    return bad_request("a workflow ID cannot contain a colon");
  if (!find_value(params.asked().path_vars, "workflowInstanceId"))
    return scope;
  scope.instance_id = params.required_int64("workflowInstanceId");
  if (scope.instance_id < 1)
    return bad_request("the number of an instance must be positive");
  return scope;
}

bool is_upload_id(std::string_view id) {
  constexpr std::size_t id_max_chars = 64;
  return !id.empty() && id.size() <= id_max_chars && std::all_of(id.begin(), id.end(), [](char c) {
    return is_digit(c) || (lower(c) >= 'a' && lower(c) <= 'z') || c == '-' || c == '_';
  });
}

/// Reads what a request says about its piece, without the bytes. The caller must check
/// `params.refusal()` afterwards.
result<blobs::upload_piece> upload_piece_of(param_reader& params) {
  auto scope = TUTTI_TRY(blob_scope_in_path(params));
  const auto& incoming = params.asked();
  if (const auto& step = incoming.caller.step;
      step && scope != model::blob_scope{step->workflow_id, step->instance_id})
    return error{ec::forbidden,
                 fmt::format("the token of a step may write blobs only to its own instance, {}/{}; "
                             "this request needs a user's token and [run on workflow]",
                             step->workflow_id, step->instance_id)};
  const auto size = params.int64("size");
  const auto offset = params.int64("offset");
  const auto* id = params.text("upload");
  const auto body_size = std::ssize(incoming.body);
  if ((offset || id) && !size)
    return bad_request(
      "an upload in pieces needs the parameter size, the length of the whole blob");
  if (size.value_or(body_size) > body_size && !(id && is_upload_id(*id)))
    return bad_request(fmt::format("the body has {} of {} bytes; an upload in pieces needs the "
                                   "parameter upload, with 1 to 64 letters, digits, '-' or '_'",
                                   body_size, size.value_or(0)));
  return blobs::upload_piece{std::move(scope), params.required_text("sha256"), id ? *id : "",
                             size.value_or(body_size), offset.value_or(0)};
}

response upload_response(const blobs::upload_piece& piece, const blobs::upload_progress& progress) {
  boost::json::object body{{"complete", progress.is_complete}};
  if (!progress.is_complete) {
    body["offset"] = progress.next_offset;
    return json_response(body, status_upload_incomplete);
  }
  body["workflow_id"] = piece.scope.workflow_id;
  if (!piece.scope.holds_bundles())
    body["instance_id"] = piece.scope.instance_id;
  body["sha256"] = piece.sha256;
  body["size"] = piece.size;
  return json_response(body);
}

error no_blob_service() {
  return {ec::unavailable, "this node has no blob store"};
}

void put_blob(const api_deps& deps, request incoming, const responder& respond) {
  param_reader params{incoming};
  auto piece = upload_piece_of(params);
  if (params.refusal())
    return respond(*params.refusal());
  if (!piece || !deps.blobs)
    return respond(to_response(piece ? no_blob_service() : piece.error()));
  const auto head = *piece;
  piece->bytes = std::move(incoming.body);
  deps.upload_blob(std::move(*piece), [head, respond](const auto& progress) {
    respond(progress ? upload_response(head, *progress) : to_response(progress.error()));
  });
}

/// Checks the upload of a file for a param. Such files get only half of the workflow's capacity for
/// unused blobs, so that they cannot block the bundle of a push.
status check_param_upload(const api_deps& deps, const request& incoming) {
  constexpr std::int64_t unused_max_bytes = std::int64_t{128} << 20U;
  param_reader params{incoming};
  const model::blob_scope scope{params.required_text("workflowId")};
  if (const auto size = params.int64("size").value_or(std::ssize(incoming.body));
      size > model::param_file_max_bytes)
    return error{ec::too_large,
                 fmt::format("a file of {} bytes exceeds the limit of {} MiB for params", size,
                             model::param_file_max_bytes >> 20U)};
  const auto workflow = TUTTI_TRY(engine::views::read_workflow(deps.rows, scope.workflow_id));
  if (!workflow || workflow->latest_version == 0)
    return workflow_not_found(scope.workflow_id, model::to_string(scope) + " does not exist");
  const auto summary = TUTTI_TRY(engine::read_row<engine::bundle_summary>(
    deps.rows.of(engine::workflow_entity(scope.workflow_id)), engine::blob_summary_key(scope)));
  if (summary && summary->unused_bytes >= unused_max_bytes)
    return error{
      ec::overloaded,
      fmt::format("{} has reached the limit of {} MiB for uploads that no run uses; they "
                  "expire after a day",
                  model::to_string(scope), unused_max_bytes >> 20U)};
  return unit{};
}

void get_blob(const api_deps& deps, const request& incoming, const responder& respond) {
  param_reader params{incoming};
  auto scope = blob_scope_in_path(params);
  auto sha256 = params.required_text("sha256");
  if (params.refusal())
    return respond(*params.refusal());
  if (!scope || !deps.blobs)
    return respond(to_response(scope ? no_blob_service() : scope.error()));
  serve_blob(deps, incoming, std::move(*scope), std::move(sha256), respond);
}

/// Whether the instance is a subworkflow of one that got the blob as a file param. A blob that no
/// instance has used, such as a code bundle, does not count.
result<bool> is_inherited_upload(const api_deps& deps, const model::blob_scope& instance,
                                 const model::upload_ref& upload) {
  if (instance.workflow_id == upload.workflow_id)
    return false;
  const auto run = engine::instance_entity(instance.workflow_id, instance.instance_id, 1);
  const auto spec = TUTTI_TRY(engine::load_run_spec(run, deps.rows.of(run)));
  if (!spec || !engine::check_upload_owner(upload, *spec))
    return false;
  const auto blob = engine::read_row<engine::blob_manifest>(
    deps.rows.of(engine::workflow_entity(upload.workflow_id)),
    engine::blob_manifest_key({upload.workflow_id}, upload.sha256));
  return blob ? result<bool>{*blob && (*blob)->first_instance != 0} : blob.error();
}

} // namespace

result<bool> reads_blob_of_own_tree(const api_deps& deps, const request& incoming,
                                    const route& matched) {
  const auto& step = incoming.caller.step;
  if (!step || matched.method != "GET"
      || (matched.pattern != instance_blob_path && matched.pattern != bundle_path))
    return false;
  param_reader params{incoming};
  const auto scope = blob_scope_in_path(params);
  if (params.refusal() || !scope)
    return false;
  if (scope->holds_bundles())
    return is_inherited_upload(deps, {step->workflow_id, step->instance_id},
                               {scope->workflow_id, params.required_text("sha256")});
  return engine::views::shares_blobs(deps.rows, *scope, {step->workflow_id, step->instance_id});
}

void put_project_blob(const api_deps& deps, request incoming, const responder& respond) {
  put_blob(deps, std::move(incoming), respond);
}

void add_blob_routes(route_table& table, const deps_ptr& deps) {
  const handler get = [deps](const request& incoming, const responder& respond) {
    get_blob(*deps, incoming, respond);
  };
  const handler put = [deps](request incoming, const responder& respond) {
    put_blob(*deps, std::move(incoming), respond);
  };
  const handler put_file = [deps](request incoming, const responder& respond) {
    if (const auto ok = check_param_upload(*deps, incoming); !ok)
      return respond(to_response(ok.error()));
    put_blob(*deps, std::move(incoming), respond);
  };
  // The pieces of one upload would flood the audit log. The push or start that uses it is audited.
  table.add(needs::edit_workflow.unaudited(), {"PUT", bundle_path, put});
  table.add(needs::run_workflow.unaudited(),
            {"PUT", workflow_path + "/uploads/{sha256}", put_file});
  table.add(needs::run_workflow.also_for_steps().unaudited(), {"PUT", instance_blob_path, put});
  for (const auto& path : {bundle_path, instance_blob_path})
    table.add(needs::view_workflow.also_for_steps(), {"GET", path, get, body_kind::any, false, ""});
}

} // namespace tutti::http
