#pragma once

#include "actors/api/api_parts.hpp"

/// Routes over all workflows and runs.
namespace tutti::http {

void add_survey_routes(route_table& to, const deps_ptr& deps);
void add_bulk_pause_routes(route_table& to, const deps_ptr& deps);
void add_event_routes(route_table& to, const deps_ptr& deps);

} // namespace tutti::http
