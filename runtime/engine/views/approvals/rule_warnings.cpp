#include "runtime/engine/views/approvals/rule_warnings.hpp"

#include "runtime/engine/views/approvals/called_approvals.hpp"
#include "runtime/model/rules/settings.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace tutti::engine::views {

namespace {

/// The first step that can run although the step `gate` has not succeeded, or null.
const model::step* bypassing_step(const compiled_workflow& workflow, const std::string& gate) {
  const auto& steps = workflow.workflow.steps;
  const auto reached = steps_from(workflow, {gate});
  const auto is_reached = [&](const std::string& id) {
    const auto at = workflow.position(id);
    return at != compiled_workflow::npos && reached[at];
  };
  for (const auto& step : steps)
    if (const auto rule = model::rule_of(step);
        rule && rule != model::trigger_rule::all_success && step.id != gate && is_reached(step.id)
        && !(step.requires_success && std::ranges::any_of(*step.requires_success, is_reached)))
      return &step;
  return nullptr;
}

} // namespace

// NOLINTNEXTLINE(misc-no-recursion): the nesting of loops is limited
std::vector<std::string> bypassed_approval_warnings(const shard_reader& from,
                                                    const std::vector<model::step>& steps) {
  std::vector<std::string> warnings;
  if (std::ranges::none_of(steps, model::has_rule_settings)
      || std::ranges::none_of(steps, waits_for_subworkflow))
    return warnings;
  model::workflow marked;
  marked.steps = steps;
  const auto called = approval_marker{from}.mark(marked.steps, nullptr);
  const auto workflow = compile(std::move(marked));
  for (std::size_t at = 0; called && workflow && at < steps.size(); ++at) {
    const std::string& id = steps[at].id;
    if (const auto* step = (*called)[at].has_approval ? bypassing_step(**workflow, id) : nullptr)
      warnings.push_back(fmt::format(
        "step [{0}] can run without the approval in the subworkflow of step [{1}], because of "
        "its trigger rule; to prevent that, add requires_success: [{1}]",
        std::string_view{step->id}, id));
    if (steps[at].steps)
      std::ranges::move(bypassed_approval_warnings(from, *steps[at].steps),
                        std::back_inserter(warnings));
  }
  return warnings;
}

} // namespace tutti::engine::views
