#include "tools/ctl/document_kinds.hpp"

#include "actors/api/templates/checks.hpp"
#include "actors/api/workflows/template_body.hpp"
#include "actors/api/workflows/yaml_definition.hpp"
#include "actors/executors/scheduler/process_language.hpp"
#include "runtime/dsl/connection_reader.hpp"
#include "runtime/dsl/document.hpp"
#include "runtime/dsl/project_file.hpp"
#include "runtime/dsl/signals/declaration_reader.hpp"
#include "runtime/dsl/sink_reader.hpp"
#include "runtime/dsl/sources/reader.hpp"
#include "runtime/dsl/template_reader.hpp"
#include "runtime/dsl/yaml_json.hpp"
#include "runtime/model/json.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <array>

namespace tutti::ctl {

namespace {

template <auto Read>
status check_with(std::string_view text) {
  const auto document = Read(text);
  return document ? status{unit{}} : document.error();
}

status check_template_text(std::string_view text) {
  const auto request = TUTTI_TRY(dsl::read_template(text, http::assume_template));
  TUTTI_TRY(http::check_template(*request.definition, text, {}, *actors::process_language(), {}));
  return unit{};
}

/// `send_template` stores it.
constexpr document_kind template_document{
  .key = "template", .route = {}, .name_field = {}, .check = check_template_text};

constexpr std::array document_kinds{
  document_kind{.key = "connection",
                .route = "/api/v3/connections",
                .name_field = "name",
                .check = check_with<dsl::read_connection>},
  document_kind{.key = "signal",
                .route = "/api/v3/signal-declarations",
                .name_field = "name",
                .check = check_with<dsl::read_signal_declaration>},
  document_kind{.key = "source",
                .route = "/api/v3/sources",
                .name_field = "signal",
                .check = check_with<dsl::read_source>},
  document_kind{.key = "sink",
                .route = "/api/v3/sinks",
                .name_field = "name",
                .check = check_with<dsl::read_sink>},
};

/// A JSON definition has a map under its root key. Only a workflow and a template have more keys.
bool is_json_data(std::string_view text) {
  boost::json::error_code failure;
  boost::json::stream_parser parser;
  // JSON Lines are judged by their first line.
  parser.write_some(text, failure);
  if (!parser.done())
    return false;
  const auto root = parser.release();
  const auto map_at = [&](std::string_view key) {
    const auto* value = root.is_object() ? root.get_object().if_contains(key) : nullptr;
    return value ? value->if_object() : nullptr;
  };
  if (!root.is_object())
    return true;
  for (const auto* key : {"workflow", "Workflow", "template", "definition"})
    if (map_at(key) || root.get_object().contains("tutti"))
      return false;
  for (const auto& kind : document_kinds)
    if (const auto* map = map_at(kind.key))
      return root.get_object().size() > 1 || !map->contains(kind.name_field);
  // This is a workflow under a misspelled key.
  return std::ranges::none_of(root.get_object(), [&](const auto& entry) {
    return map_at(entry.key()) && map_at(entry.key())->contains("jobs");
  });
}

} // namespace

bool is_data_document(std::string_view text, bool is_json) {
  if (is_json)
    return is_json_data(text);
  const auto* kind = document_kind_of(text);
  dsl::report ignored;
  const auto root = kind && kind != &template_document ? dsl::load_tree(text, ignored)
                                                       : std::nullopt;
  if (!root)
    return false;
  // In a damaged definition, lines have lost their indentation, but the name is still there.
  const auto& value = root->find(kind->key)->value;
  const auto has_name = value.find(kind->name_field) || root->find(kind->name_field);
  return value.kind == dsl::node_kind::scalar || value.kind == dsl::node_kind::list
         || (root->entries.size() > 1 && !has_name);
}

bool is_maestro_template(std::string_view text) {
  const auto kind = dsl::document_kind_in(text);
  return kind && *kind == template_document.key && !dsl::is_template_document(text);
}

status check_maestro_template(std::string_view text, bool is_json) {
  const auto document = TUTTI_TRY(is_json ? model::parse_text(text) : dsl::yaml_to_json(text));
  auto request = TUTTI_TRY(model::from_json<model::job_template_create_request>(document));
  const auto checked = TUTTI_TRY(http::template_from_body(std::move(request), {}));
  TUTTI_TRY(http::check_template(*checked.definition, {}, {}, *actors::process_language(), {}));
  return unit{};
}

const document_kind* document_kind_of(std::string_view text) {
  // Last first: a source whose key `connection` or `signal` has lost its indentation is still one.
  for (auto kind = document_kinds.rbegin(); kind != document_kinds.rend(); ++kind)
    if (dsl::has_root_key(text, kind->key))
      return &*kind;
  return dsl::is_template_document(text) ? &template_document : nullptr;
}

} // namespace tutti::ctl
