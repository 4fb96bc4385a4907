#pragma once

#include "actors/api/api_parts.hpp"
#include "actors/api/workflows/written_source.hpp"

namespace tutti::http {

/// The JSON Schema of documents, and stored versions as YAML.
void add_editor_routes(route_table& to, const deps_ptr& deps);

/// YAML that would push a version again. `stored` is the result of `views::workflow_definition`.
result<std::string> generated_yaml(const boost::json::value& stored);

/// The source to store with a pushed version: `written`, else its `yaml`, or else the field
/// `tutti_source` of a JSON request, which this removes from `body`.
result<std::optional<engine::version_source>>
take_version_source(std::string_view yaml, std::optional<written_source> written,
                    model::workflow_create_request& body);

} // namespace tutti::http
