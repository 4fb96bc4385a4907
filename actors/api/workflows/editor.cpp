#include "actors/api/workflows/editor.hpp"

#include "runtime/dsl/schema.hpp"
#include "runtime/dsl/write.hpp"

namespace tutti::http {

namespace json = boost::json;

namespace {

/// The request that would make this version again, with the properties of today.
result<model::workflow_create_request> request_of_version(const json::value& stored) {
  const auto snapshot
    = model::from_json<model::properties_snapshot>(stored.at("properties_snapshot"));
  auto workflow = model::from_json<model::workflow>(stored.at("workflow"));
  if (!snapshot || !workflow)
    return error{ec::internal, "the stored version cannot be read: "
                                 + (snapshot ? workflow.error() : snapshot.error()).message};
  model::workflow_create_request out;
  out.workflow = *std::move(workflow);
  out.properties = snapshot->properties;
  out.properties->tags.reset(); // A push must not set them.
  return out;
}

engine::views::json_result version_as_yaml(const api_deps& deps, param_reader& read) {
  const auto id = read.required_text("workflowId");
  const auto stored = engine::views::workflow_definition(deps.rows, id,
                                                         read.required_text("version"));
  if (!stored)
    return stored.error();
  const auto asked = request_of_version(*stored);
  if (!asked)
    return asked.error();
  const auto yaml = dsl::write_workflow(*asked);
  if (!yaml)
    return yaml.error();
  return json::value(
    json::object{{"workflow_id", id},
                 {"workflow_version_id", stored->at("metadata").at("workflow_version_id")},
                 {"yaml", *yaml}});
}

} // namespace

void add_editor_routes(route_table& to, const deps_ptr& deps) {
  add_read(to, needs::login, "/api/v3/schemas/workflow",
           [](param_reader&) { return dsl::json_schema(); });
  add_read(to, needs::view_workflow, workflow_path + "/versions/{version}/yaml",
           [deps](param_reader& read) { return version_as_yaml(*deps, read); });
}

} // namespace tutti::http
