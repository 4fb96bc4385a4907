#include "runtime/engine/rules/restart/restart_warnings.hpp"

#include "runtime/engine/rules/graph/carried_leaves.hpp"
#include "runtime/engine/rules/graph/restart_path.hpp"
#include "runtime/engine/rules/params/changed_params.hpp"
#include "runtime/engine/rules/params/param_receivers.hpp"
#include "runtime/engine/rules/restart/approvals/actions.hpp"
#include "runtime/engine/rules/restart/start_over.hpp"
#include "runtime/engine/state/fingerprint.hpp"
#include "runtime/model/step_types/python/driver.hpp"

#include <fmt/format.h>

#include <algorithm>

// Words the warnings of a restart. A restart keeps completed work even if the params or the version
// have changed, because repeating it could repeat side effects. The result can then mix old and
// new, so each kind of mismatch gets one warning that lists the steps and says how to run them
// again. A second group explains params that were given to a step but will not reach what the user
// probably meant. Nothing here changes the decision.
namespace tutti::engine {

namespace {

/// Params given to a loop or subworkflow step that are meant for the steps in it, and miss them.
params::reference_set not_passed_down(const model::workflow& definition,
                                      const model::restart_config& restart) {
  params::reference_set out;
  for (const auto& step : definition.steps) {
    const auto* given = restart.step_restart_params->find(step.id);
    if (given == nullptr || !has_runs_below(step.type))
      continue;
    const auto own = params::step_references(step);
    const auto in_body = params::body_references(step);
    for (const auto& entry : *given)
      if (const auto& name = entry.first; !(step.params && step.params->contains(name))
                                          && (in_body.contains(name) || !own.contains(name)))
        out.insert(name);
  }
  return out;
}

class restart_warning_list {
public:
  restart_warning_list(const restart_difference& difference, const restart_decision& decision)
    : diff_(difference),
      decision_(decision),
      workflow_(*difference.next->workflow),
      steps_(workflow_.workflow.steps) {}

  std::vector<std::string> write() && {
    // An iteration gets fewer warnings, because its instance warns about the work that loops keep.
    const auto is_instance = diff_.next->loop == nullptr;
    const auto& spec = decision_.spec;
    if (is_instance && spec.restart)
      out_ = step_param_warnings(workflow_.workflow, *spec.restart);
    if (is_instance && spec.partial)
      add_kept_work();
    step_set answered;
    for (const auto& gate : diff_.gates)
      if (is_instance && !spec.partial && was_executed(status_of(gate.at)))
        answered.add(gate.at);
    add(answered, "The approval steps [{0}] ask again, because all steps run again.");
    add(decision_.with_old_values, "The steps [{0}] ran or were left out under the old params, and "
                                   "stay as they are. To change that, restart from the beginning.");
    for (const auto& note : decision_.approval_notes)
      out_.push_back(note.second);
    if (is_instance)
      add(decision_.outdated, "In version {1}, the steps [{0}] call another function or have other "
                              "arguments, or follow such a step, so they run again.");
    return std::move(out_);
  }

private:
  void add_kept_work() {
    const auto& changed = diff_.since_previous.params;
    // `kept` steps do not run again. `continued` steps are incomplete, and may resume earlier work.
    const auto kept = (decision_.with_results - decision_.in_dag).where([&](auto at) {
      return status_of(at) != model::step_status::unsatisfied;
    });
    const auto continued
      = decision_.with_results.where([&](auto at) { return !is_complete(status_of(at)); });
    add(continued_downstream(),
        "The downstream loops and subworkflows [{0}] keep their results unless their params or "
        "definitions have changed. To run them in any case, restart the step from the beginning.");
    add(kept.where([&](auto at) { return may_use_params(steps_[at], changed); })
          | continued.where([&](auto at) { return continues_under(at, changed); }),
        "The params [{2}] have changed, but the completed work of the steps [{0}] used the old "
        "values and is kept. To run them again, restart them by name or from the beginning.");
    add(kept & diff_.edited,
        "Version {1} changes the completed steps [{0}] or a file in their bundle, but they keep "
        "their results. To run them again, restart them by name or from the beginning.");
    const auto calls
      = continued.where([&](auto at) { return steps_[at].job_template.has_value(); });
    add(calls & diff_.edited_loops,
        "The templates of the steps [{0}] have changed, but their completed jobs keep their "
        "results. To run all jobs again, restart the step from the beginning.");
    const auto loops = continued - diff_.other_calls - calls;
    add(loops & diff_.extended_loops,
        "Version {1} adds steps to the loops [{0}], but iterations that are kept do not run them. "
        "To run them in all iterations, restart the loop from the beginning.");
    add(
      (loops & diff_.edited_loops) - diff_.extended_loops,
      "Version {1} changes steps in the loops [{0}], but iterations that are kept have the results "
      "of the old steps. To run all iterations again, restart the loop from the beginning.");
    const auto drivers = continued.where([&](auto at) {
      return decision_.steps[at].verdict == restart_verdict::run
             && model::step_types::python::is_driver(steps_[at]);
    });
    if (!changed_arguments(diff_.since_previous).empty())
      add(drivers,
          "The params [{2}] have changed, so the dynamic steps [{0}] repeat all their calls.");
  }

  /// The loops and subworkflows downstream of a restarted step that keep their finished work.
  step_set continued_downstream() const {
    const auto* named = restarted_step(decision_.spec);
    // With trigger rules, they always start from the beginning.
    if (named == nullptr || workflow_.rules != nullptr
        || decision_.spec.restart->downstream_policy == model::run_policy::restart_from_beginning)
      return {};
    return (decision_.requested & decision_.with_results).where([&](auto at) {
      return steps_[at].id != *named && status_of(at) == model::step_status::succeeded
             && has_runs_below(steps_[at].type) && steps_[at].type != model::step_type::while_;
    });
  }

  /// Whether an incomplete loop keeps work that may have used a changed param. Params that the step
  /// itself refers to are compared when it starts, and a subworkflow has warnings of its own.
  bool continues_under(std::size_t at, const params::reference_set& changed) const {
    return params::refers_to_any(diff_.steps[at].body_references, changed)
           || (steps_[at].steps && receives_all_params(steps_[at])
               && !std::ranges::includes(diff_.steps[at].own_references, changed));
  }

  model::step_status status_of(std::size_t at) const { return diff_.steps[at].result.status; }

  /// The arguments of `text` are the steps, the version and the changed params.
  void add(const step_set& steps,
           fmt::format_string<std::string, const std::int64_t&, std::string> text) {
    params::reference_set ids;
    for (const auto at : steps)
      ids.insert(steps_[at].id);
    if (!ids.empty())
      out_.push_back(fmt::format(text, name_list(ids), decision_.spec.version_id,
                                 name_list(diff_.since_previous.params)));
  }

  const restart_difference& diff_;
  const restart_decision& decision_;
  const compiled_workflow& workflow_;
  const std::vector<model::step>& steps_;
  std::vector<std::string> out_;
};

} // namespace

std::vector<std::string> restart_warnings(const restart_difference& difference,
                                          const restart_decision& decision) {
  return restart_warning_list{difference, decision}.write();
}

std::vector<std::string> step_param_warnings(const model::workflow& definition,
                                             const model::restart_config& restart) {
  std::vector<std::string> out;
  if (!restart.step_restart_params || !is_target(restart))
    return out;
  params::reference_set given;
  for (const auto& step : *restart.step_restart_params)
    for (const auto& entry : step.second)
      given.insert(entry.first);
  model::param_map derived;
  reset_derived_params(derived, definition.params.value_or(model::param_map{}), given);
  params::reference_set stale;
  for (const auto& entry : derived)
    if (!given.contains(entry.first))
      stale.insert(entry.first);
  if (!stale.empty())
    out.push_back(
      "The params [" + name_list(given) + "] apply to the step only, so the workflow params ["
      + name_list(stale)
      + "] keep their values. To evaluate them again, restart the run with these params.");
  for (const auto& step : definition.steps)
    if (const auto* own = restart.step_restart_params->find(step.id);
        own != nullptr && !own->empty() && step.params && step.params->contains(fingerprint_param)
        && step.params->contains("python"))
      out.push_back("The params of step [" + step.id
                    + "] do not change the arguments of its Python function.");
  if (const auto lost = not_passed_down(definition, restart); !lost.empty())
    out.push_back("A loop or subworkflow step passes on only the params that it defines, so the "
                  "steps in it do not get ["
                  + name_list(lost) + "]. Restart the run with these params instead.");
  return out;
}

} // namespace tutti::engine
