#include "runtime/engine/rules/restart/step_overrides.hpp"

#include "runtime/base/error_reasons.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/engine/rules/graph/carried_leaves.hpp"
#include "runtime/engine/rules/params/changed_params.hpp"

#include <fmt/format.h>

namespace tutti::engine {

status check_overrides_reach_step(const model::step& step, const model::param_map& overrides,
                                  const model::param_map& workflow_params) {
  const auto own = params::step_references(step);
  const auto in_body = params::body_references(step);
  const auto defines = [&](const std::string& name) {
    return step.params && step.params->contains(name);
  };
  const auto reject = [&](const std::string& name, const std::string& cause) {
    return with_reason(
      bad_request(fmt::format("Cannot set [{}] for step [{}] alone: {}. Restart the run with the "
                              "param, and name no step.",
                              name, std::string_view{step.id}, cause)),
      error_reason::invalid_parameter);
  };
  for (const auto& entry : overrides) {
    const auto& name = entry.first;
    if (has_runs_below(step.type) && !defines(name)
        && (in_body.contains(name) || (!own.contains(name) && workflow_params.contains(name))))
      return reject(name, "it passes on only the params that it defines, so the steps in it would "
                          "get the old value");
    model::param_map derived;
    reset_derived_params(derived, workflow_params, {name});
    for (const auto& stale : derived)
      if (!overrides.contains(stale.first) && !defines(stale.first)
          && (own.contains(stale.first) || in_body.contains(stale.first)))
        return reject(name, fmt::format("it reads [{}], which the workflow has derived from the "
                                        "old value",
                                        stale.first));
  }
  return unit{};
}

} // namespace tutti::engine
