#pragma once

#include "runtime/model/definition.hpp"

#include <string>
#include <vector>

namespace tutti::http {

/// Adds a warning for each entry of a step's `kubernetes` map that would fail the step.
void warn_about_pod_entries(const model::step& step, std::vector<std::string>& warnings);

} // namespace tutti::http
