#pragma once

#include "runtime/model/definition.hpp"

#include <string>
#include <vector>

namespace tutti::http {

/// Adds hints about settings that another limit overrides: the timeout of an approval, and the
/// concurrency of a loop.
void add_capped_setting_hints(const model::workflow_create_request& request,
                              std::vector<std::string>& hints);

} // namespace tutti::http
