#pragma once

#include "actors/api/api_parts.hpp"

namespace tutti::http {

/// Lists the files and attachments of runs and steps. The blob routes serve their content.
void add_file_routes(route_table& to, const deps_ptr& deps);

} // namespace tutti::http
