#pragma once

#include "runtime/model/definition.hpp"

#include <string>
#include <vector>

namespace tutti::engine {

struct subworkflow_call {
  std::string workflow_id{};
  std::string step_id{};
};

/// The first step that calls each workflow by a literal ID, also in loops. At most 100.
std::vector<subworkflow_call> subworkflow_calls(const model::workflow& definition);

} // namespace tutti::engine
