#pragma once

#include "actors/api/api_parts.hpp"

namespace tutti::http {

/// Adds `used_by` to each element of a list of secrets or connections.
status add_credential_users(const api_deps& deps, const request& req, access::resource kind,
                            boost::json::array& elements);

} // namespace tutti::http
