#pragma once

#include "actors/http/routes.hpp"

namespace tutti::http {

/// Gives timeline events the field `text`, with their message in plain words, for clients that
/// accept `application/problem+json`. Call it after the last route is added.
void add_event_texts(route_table& table);

} // namespace tutti::http
