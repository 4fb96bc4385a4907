#pragma once

#include "actors/api/api_parts.hpp"

namespace tutti::http {

/// The JSON Schema of documents, and stored versions as YAML.
void add_editor_routes(route_table& to, const deps_ptr& deps);

/// `{line, column, message}` for each sentence; line and column are null where it names none.
boost::json::array placed_sentences(const std::vector<std::string>& all);

} // namespace tutti::http
