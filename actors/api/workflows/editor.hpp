#pragma once

#include "actors/api/api_parts.hpp"

namespace tutti::http {

/// The JSON Schema of documents, and stored versions as YAML.
void add_editor_routes(route_table& to, const deps_ptr& deps);

} // namespace tutti::http
