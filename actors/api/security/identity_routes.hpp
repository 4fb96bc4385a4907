#pragma once

#include "actors/api/api_parts.hpp"

namespace tutti::http {

/// The discovery document and the keys with which other systems verify identity tokens.
void add_identity_routes(route_table& to, const deps_ptr& deps);

/// Names the steps that would get no identity token, or one that expires before their timeout.
std::vector<std::string> identity_warnings(const api_deps& deps, const model::workflow& definition);

/// Names the identity tokens that break a documented rule of AWS or Google Cloud.
std::vector<std::string> provider_warnings(const api_deps& deps,
                                           const model::workflow_create_request& body);

} // namespace tutti::http
