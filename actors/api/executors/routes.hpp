#pragma once

#include "actors/api/api_parts.hpp"

namespace tutti::http {

void add_executor_routes(route_table& table, const deps_ptr& deps);

/// The log of an attempt that runs or has run on an executor. Fails with not_found while the
/// executor has none, or cannot be reached. It blocks.
result<log_text> read_executor_log(const api_deps& deps, engine::views::attempt_brief attempt,
                                   bool of_stderr, std::int64_t offset, std::int64_t limit);

} // namespace tutti::http
