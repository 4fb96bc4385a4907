#include "runtime/engine/views/approvals/rule_checks.hpp"

#include "runtime/engine/run/rules/rule_graph.hpp"
#include "runtime/model/rules/settings.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace tutti::engine::views {

namespace {

/// The step runs only if one of these has succeeded. Empty if its rule demands no such success.
std::vector<std::uint32_t> alternative_parents(const compiled_workflow& workflow, std::size_t at,
                                               model::trigger_rule rule) {
  using enum model::trigger_rule;
  auto parents = workflow.dag.parents[at];
  if (rule == all_done_setup_success)
    std::erase_if(parents, [&](auto parent) {
      return workflow.workflow.steps[parent].lifecycle != model::step_lifecycle::setup;
    });
  else if (rule != one_success && rule != none_failed_min_one_success
           && rule != all_done_min_one_success)
    parents.clear();
  return parents;
}

/// The first step that can run although the step `gate` has not succeeded, or null.
const model::step* bypassing_step(const compiled_workflow& workflow, std::size_t gate) {
  if (!workflow.rules)
    return nullptr;
  const auto& steps = workflow.workflow.steps;
  const auto reached = steps_from(workflow, {steps[gate].id});
  const auto is_reached = [&](std::size_t at) { return reached[at]; };
  // One iteration of a loop can satisfy a rule.
  const auto proves_approval = [&](std::size_t at) {
    return reached[at] && (at != gate || steps[at].type != model::step_type::foreach);
  };
  for (const auto at : workflow.rules->order) {
    const auto rule = model::rule_of(steps[at]).value_or(model::trigger_rule::all_success);
    const auto& constraints = workflow.rules->constraints[at];
    if (at == gate || !reached[at] || rule == model::trigger_rule::all_success
        || std::ranges::any_of(constraints.required, is_reached)
        || std::ranges::any_of(constraints.setups, is_reached))
      continue;
    if (const auto parents = alternative_parents(workflow, at, rule);
        parents.empty() || !std::ranges::all_of(parents, proves_approval))
      return &steps[at];
  }
  return nullptr;
}

} // namespace

// NOLINTNEXTLINE(misc-no-recursion): the nesting of loops is limited
status check_rules_against_approvals(const shard_reader& from,
                                     const std::vector<model::step>& steps,
                                     const pending_workflows& pending) {
  if (std::ranges::none_of(steps, model::has_rule_settings)
      || std::ranges::none_of(steps, waits_for_subworkflow))
    return unit{};
  model::workflow marked;
  marked.steps = steps;
  const auto called = approval_marker{from, &pending}.mark(marked.steps, nullptr);
  if (!called)
    return called.error();
  // An invalid graph has its own error.
  const auto workflow = compile(std::move(marked));
  for (std::size_t at = 0; workflow && at < steps.size(); ++at) {
    if (!(*called)[at].has_approval)
      continue;
    if (const auto* step = bypassing_step(**workflow, at))
      return bad_request(fmt::format(
        "step [{0}] could run without the approval in the subworkflow of step [{1}], because of "
        "its trigger rule; add requires_success: [{1}], or run [{1}] before the setup or `try`",
        std::string_view{step->id}, std::string_view{steps[at].id}));
    if (const auto& body = steps[at].steps)
      if (auto ok = check_rules_against_approvals(from, *body, pending); !ok)
        return ok;
  }
  return unit{};
}

} // namespace tutti::engine::views
