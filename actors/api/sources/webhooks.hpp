#pragma once

#include "actors/api/api_parts.hpp"
#include "runtime/model/sources/source.hpp"

namespace tutti::http {

void add_webhook_routes(route_table& to, const deps_ptr& deps);

/// The secret that verifies the deliveries, if the source's owner may use it.
result<std::string> webhook_secret(const api_deps& deps, const model::source& definition);

} // namespace tutti::http
