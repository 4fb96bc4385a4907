#pragma once

#include "actors/api/api_parts.hpp"
#include "actors/http/filters.hpp"

namespace tutti::http {

/// `GET /usages`. `rows` has the caller's visibility.
engine::views::json_result list_usages(const api_deps& deps, const request& req,
                                       filter_reader& filters, const engine::shard_reader& rows);

/// Adds `used_by` to each element of a list of secrets or connections.
status add_credential_users(const api_deps& deps, const request& req, engine::use_kind kind,
                            boost::json::array& elements);

} // namespace tutti::http
