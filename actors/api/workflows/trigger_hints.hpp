#pragma once

#include "runtime/model/definition.hpp"

#include <string>
#include <vector>

namespace tutti::http {

/// Adds hints about a workflow that triggers itself, and about params of `start_on` that are pasted
/// into scripts.
void add_trigger_hints(const model::workflow& definition, std::vector<std::string>& hints);

/// Adds hints if `start_on` waits only for the last hour, or if the run strategy lets one of its
/// keys stop the runs of others.
void add_start_on_hints(const model::workflow_create_request& request,
                        std::vector<std::string>& hints);

/// Warns about a number that is added to the date key of `start_on`.
void add_date_key_hints(const model::workflow& definition, std::vector<std::string>& hints);

} // namespace tutti::http
