#include "runtime/engine/index/subworkflows.hpp"

#include "runtime/model/environments/names.hpp"

#include <algorithm>

namespace tutti::engine {

namespace {

// NOLINTNEXTLINE(misc-no-recursion): the depth of a definition is limited
void add_subworkflow_calls(const std::vector<model::step>& steps,
                           std::vector<subworkflow_call>& calls) {
  constexpr std::size_t calls_max = 100;
  for (const auto& step : steps) {
    if (step.steps)
      add_subworkflow_calls(*step.steps, calls);
    const auto* target = step.params && step.type == model::step_type::subworkflow
                           ? step.params->find("subworkflow_id")
                           : nullptr;
    const auto* id = target && target->literal ? target->literal->as<std::string>() : nullptr;
    if (id && !id->empty() && id->find('$') == std::string::npos && calls.size() < calls_max
        && std::ranges::count(calls, *id, &subworkflow_call::workflow_id) == 0)
      calls.push_back({.workflow_id = *id, .step_id = step.id});
  }
}

} // namespace

std::vector<subworkflow_call> subworkflow_calls(const model::workflow& definition) {
  std::vector<subworkflow_call> calls;
  add_subworkflow_calls(definition.steps, calls);
  // An environment runs the workflows of production only as trials.
  std::erase_if(calls, [&](const subworkflow_call& call) {
    return model::name_used_by(definition.id, call.workflow_id) != call.workflow_id;
  });
  return calls;
}

} // namespace tutti::engine
