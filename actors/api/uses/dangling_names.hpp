#pragma once

#include "actors/api/api.hpp"
#include "runtime/engine/messages/uses.hpp"
#include "runtime/model/response/declare.hpp"

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace tutti::http {

struct dangling_name {
  engine::use use{};
  std::string message{};
  static void describe(response_fields<dangling_name>& out);
};

/// Whether the object exists after a deployment. Nothing if the deployment leaves it alone.
using planned_existence = std::function<std::optional<bool>(const engine::use&)>;

/// The first use of each subworkflow, template, connection and secret that does not exist; at most
/// 100. Credentials count only if the caller may view them. Signals exist once they are sent.
result<std::vector<dangling_name>> find_dangling_names(const api_deps& deps, const request& req,
                                                       const model::workflow& definition,
                                                       const planned_existence& planned = {});

} // namespace tutti::http
