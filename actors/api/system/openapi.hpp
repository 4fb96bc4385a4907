#pragma once

#include "actors/http/routes.hpp"

namespace tutti::http {

/// Serves the OpenAPI document of the table, with routes that are added later. The table says which
/// operations exist; the files in `openapi/` describe them. @pre the table is not moved afterwards
void add_openapi_routes(route_table& to);

} // namespace tutti::http
