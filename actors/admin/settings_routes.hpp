#pragma once

#include "actors/http/routes.hpp"
#include "actors/http/server.hpp"

namespace tutti::actors {

class node;

void add_settings_routes(http::route_table& table, node& owner);

/// Why a member cannot act for its cluster yet.
std::optional<error> unconfirmed_settings(const node& owner);

/// Rejects changes until the member has confirmed its settings. Reads and the admin shell pass, so
/// that an operator can examine a cluster without a quorum. For threads that may wait.
http::handler with_confirmed_settings(node& owner, http::handler serve);

} // namespace tutti::actors
