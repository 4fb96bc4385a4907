#pragma once

#include "actors/api/api_parts.hpp"

namespace tutti::http {

void add_worker_routes(route_table& to, const deps_ptr& deps);

/// A sentence for each step type of a definition that no connected worker serves.
std::vector<std::string> unserved_types(const api_deps& deps, const model::workflow& definition);

} // namespace tutti::http
