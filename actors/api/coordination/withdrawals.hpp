#pragma once

#include "actors/api/api_parts.hpp"
#include "runtime/model/response/declare.hpp"

namespace tutti::http {

struct withdrawal_response {
  std::string signal{};
  std::int64_t seq_id = 0;

  static void describe(response_fields<withdrawal_response>& out);
};

/// `/partitions/actions/withdraw`
void add_withdrawal_route(route_table& to, const deps_ptr& deps);

} // namespace tutti::http
