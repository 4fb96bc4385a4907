#pragma once

#include "runtime/model/definition.hpp"

#include <string>
#include <vector>

namespace tutti::http {

/// Adds hints about a workflow that triggers itself, and about params of `start_on` that are pasted
/// into scripts.
void add_trigger_hints(const model::workflow& definition, std::vector<std::string>& hints);

/// Adds a hint if the run strategy lets one key of `start_on` stop the runs of others.
void add_key_strategy_hint(const model::workflow_create_request& request,
                           std::vector<std::string>& hints);

} // namespace tutti::http
