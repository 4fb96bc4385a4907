#include "actors/api/workflows/editor.hpp"

#include "actors/http/utf8.hpp"
#include "runtime/dsl/dsl.hpp"
#include "runtime/dsl/schema.hpp"
#include "runtime/dsl/strict/schema.hpp"
#include "runtime/dsl/write.hpp"
#include "runtime/engine/bookkeeping/index/version_source.hpp"
#include "runtime/engine/rows/read_row.hpp"

// What an editor needs from the server: the JSON Schema of definitions, and the text of a stored
// version. A push stores the YAML or Python that the user wrote beside the compiled version, so
// comments and layout survive. For a version without such a source, YAML is generated from the
// definition, and marked as generated.
namespace tutti::http {

namespace json = boost::json;

namespace {

/// The request that would push this version again, with the workflow's current properties.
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
  const auto stored
    = TUTTI_TRY(engine::views::workflow_definition(deps.rows, id, read.required_text("version")));
  const auto yaml = TUTTI_TRY(generated_yaml(stored));
  return json::value(
    json::object{{"workflow_id", id},
                 {"workflow_version_id", stored.at("metadata").at("workflow_version_id")},
                 {"yaml", yaml}});
}

/// A version that has no stored source gets generated YAML.
engine::views::json_result source_of_version(const api_deps& deps, param_reader& read) {
  const auto id = read.required_text("workflowId");
  const auto stored
    = TUTTI_TRY(engine::views::workflow_definition(deps.rows, id, read.required_text("version")));
  const auto version = stored.at("metadata").at("workflow_version_id").to_number<std::int64_t>();
  const auto row = TUTTI_TRY(engine::read_row<engine::version_source>(
    deps.rows.of(engine::workflow_entity(id)), engine::version_source_key(id, version)));
  auto source = row.value_or(engine::version_source{.language = "yaml"});
  if (!row)
    source.text = TUTTI_TRY(generated_yaml(stored));
  json::object out{{"workflow_id", id},
                   {"workflow_version_id", version},
                   {"language", source.language},
                   {"generated", !row.has_value()},
                   {"text", source.text}};
  if (!source.name.empty())
    out["name"] = source.name;
  // Stored YAML has a name only if it refers to files, which the client has inlined for the push.
  if (source.language == "yaml" && !source.name.empty())
    out["needs_files"] = true;
  return json::value(std::move(out));
}

result<engine::version_source> read_python_source(const std::string& field) {
  constexpr std::size_t name_bytes_max = 255;
  const auto value = model::parse_text(field);
  const auto string_of = [&](std::string_view name) {
    const auto* found = value && value->is_object() ? value->get_object().if_contains(name)
                                                    : nullptr;
    return found && found->is_string() ? std::string{found->get_string()} : std::string{};
  };
  engine::version_source source{.language = string_of("language"),
                                .name = string_of("name"),
                                .text = string_of("text")};
  if (source.language != "python" || source.text.empty() || source.text.size() > dsl::size_limit
      || source.name.size() > name_bytes_max)
    return bad_request(R"(tutti_source must be {"language": "python", "name": FILE, "text": TEXT},)"
                       " with a name of at most 255 bytes and content of at most 1 MiB");
  return source;
}

} // namespace

result<std::string> generated_yaml(const json::value& stored) {
  const auto definition = TUTTI_TRY(request_of_version(stored));
  return dsl::write_workflow(definition);
}

result<std::optional<engine::version_source>>
take_version_source(std::string_view yaml, std::optional<written_source> written,
                    model::workflow_create_request& body) {
  std::optional<engine::version_source> source;
  if (constexpr std::string_view bom = "\xEF\xBB\xBF"; yaml.starts_with(bom))
    yaml.remove_prefix(bom.size());
  if (written) {
    source
      = {.language = "yaml", .name = std::move(written->name), .text = std::move(written->text)};
  } else if (!yaml.empty() && is_utf8(yaml)) {
    source = {.language = "yaml", .text = std::string{yaml}};
  } else if (const auto* field = body.extras.find("tutti_source")) {
    source = TUTTI_TRY(read_python_source(*field));
    body.extras.erase("tutti_source");
  }
  return source;
}

void add_editor_routes(route_table& to, const deps_ptr& deps) {
  add_read(to, needs::login, "/api/v3/schemas/workflow", [](param_reader& read) {
    return read.flag("strict", false) ? dsl::strict::document_schema() : dsl::json_schema();
  });
  add_read(to, needs::view_workflow, workflow_path + "/versions/{version}/source",
           [deps](param_reader& read) { return source_of_version(*deps, read); });
  add_read(to, needs::view_workflow, workflow_path + "/versions/{version}/yaml",
           [deps](param_reader& read) { return version_as_yaml(*deps, read); });
}

} // namespace tutti::http
