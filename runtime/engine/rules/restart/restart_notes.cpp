#include "runtime/engine/rules/restart/restart_notes.hpp"

#include "runtime/engine/rules/params/changed_params.hpp"
#include "runtime/engine/rules/restart/approvals/actions.hpp"
#include "runtime/model/step_types/python/driver.hpp"

#include <fmt/format.h>

namespace tutti::engine {

std::vector<std::string> restart_notes(const restart_difference& difference,
                                       const restart_decision& decision) {
  const auto& steps = difference.next->workflow->workflow.steps;
  std::vector<std::string> out;
  const auto add = [&](const step_set& positions, std::string_view before, std::string_view after) {
    params::reference_set ids;
    for (const auto at : positions)
      if (was_executed(difference.steps[at].result.status) && !steps[at].generated.value_or(false))
        ids.insert(steps[at].id);
    if (!ids.empty())
      out.push_back(fmt::format("{} [{}] {}", before, name_list(ids), after));
  };
  if (!difference.next->loop) {
    if (!decision.first_change.empty())
      add(decision.changed, "The finished steps",
          "are outdated, and so are not kept. " + decision.first_change);
    add(decision.outdated, fmt::format("In version {}, the steps", decision.spec.version_id),
        "call another function or have other arguments, or follow such a step, so they run again.");
    step_set answered;
    for (const auto& gate : difference.gates)
      if (!decision.spec.partial)
        answered.add(gate.at);
    add(answered, "The approval steps", "ask again, because all steps run again.");
    const auto continued = (decision.with_results & decision.in_dag) - decision.changed;
    for (const auto at : continued) {
      const auto& change = difference.steps[at].change;
      if (change && steps[at].steps)
        out.push_back(fmt::format("Finished work in [{}] may run again, because {}.",
                                  std::string_view{steps[at].id}, change.cause));
      else if (change && change.reason != plan_reason::definition_changed
               && model::step_types::python::is_driver(steps[at]))
        out.push_back(fmt::format("All calls run again, because {}.", change.cause));
    }
  }
  for (const auto& note : decision.approval_notes)
    out.push_back(note.second);
  return out;
}

} // namespace tutti::engine
