#pragma once

#include "actors/api/api_parts.hpp"

#include <functional>

namespace tutti::http {

/// Runs a call on a thread that may block for seconds.
using deployment_threads = std::function<void(std::function<void()>)>;

void add_deployment_routes(route_table& table, const deps_ptr& deps,
                           const deployment_threads& threads);

} // namespace tutti::http
