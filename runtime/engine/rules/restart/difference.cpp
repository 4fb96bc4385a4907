#include "runtime/engine/rules/restart/difference.hpp"

#include "runtime/engine/rules/restart/start_over.hpp"
#include "runtime/engine/state/fingerprint.hpp"

#include <algorithm>

// Collects the facts on which the restart rule works: each step's earlier result and references,
// and how the new definition differs from the previous one (steps that are added, rewired, changed
// or other calls). Kept results can stem from several earlier runs, so for approvals, the params
// are compared with each of those. All reads happen here; the clauses only compute on the result.
namespace tutti::engine {

namespace {

bool is_traced_expression(const model::step& step) {
  return step.generated.value_or(false) && has_fingerprint(step);
}

/// `unfamiliar` has the IDs of the steps that are new or other calls.
bool is_other_call(const model::step& old, const model::step& step,
                   const params::reference_set& unfamiliar) {
  if (!has_fingerprint(old) || !has_fingerprint(step))
    return false;
  const auto* old_items = old.params->find("loop_params");
  const auto* items = step.params->find("loop_params");
  return are_other_calls(old.params->find(fingerprint_param), step.params->find(fingerprint_param))
         || (old_items != nullptr && items != nullptr
             && (*old_items != *items
                 || params::refers_to_any(params::param_references(*items), unfamiliar)));
}

void compare_definitions(restart_difference& out) {
  const auto& steps = out.next->workflow->workflow.steps;
  const auto& graph = out.next->workflow->dag;
  const auto old = [&](std::size_t at) { return out.since_previous.definition_of(steps[at].id); };
  // The steps that both versions have.
  const auto common = out.ordinary.where(old);
  out.added = out.ordinary - common.where([&](auto at) {
    return !old(at)->runs_on && old(at)->kind == steps[at].kind;
  });
  out.rewired = common.where([&](auto at) {
    return graph.parents[at].empty() || std::ranges::any_of(graph.parents[at], [&](auto parent) {
             return !common[parent] || !old(parent)->transition.successors.contains(steps[at].id);
           });
  });
  // One pass is enough, because an SDK writes a step after those that it reads.
  params::reference_set unfamiliar;
  for (const auto at : out.ordinary)
    if (!common[at] || is_other_call(*old(at), steps[at], unfamiliar))
      unfamiliar.insert(steps[at].id);
  out.other_calls = common.where([&](auto at) { return unfamiliar.contains(steps[at].id); });
}

} // namespace

restart_difference compare_with_previous(restart_input input) {
  restart_difference out{std::move(input)};
  const auto& next = *out.next;
  const auto& steps = next.workflow->workflow.steps;
  for (const auto& step : steps)
    out.steps.push_back(
      {{.step_id = step.id}, params::step_references(step), params::body_references(step)});
  for (const auto& known : out.results)
    if (const auto at = next.workflow->position(known.step_id); at != compiled_workflow::npos)
      out.steps[at].result = known;
  out.ordinary = step_set::all(steps.size()).where([&](auto at) { return !steps[at].runs_on; });
  out.gates = approval_gates(steps);
  if (!next.spec.partial)
    return out;
  out.traced_loops = out.ordinary.where([&](auto at) {
    return steps[at].type == model::step_type::foreach && has_fingerprint(steps[at])
           && steps[at].params->contains("loop_params");
  });
  out.since_previous = compare_runs(out.previous, next);
  // The previous run of an iteration may be older than the previous run of its instance.
  out.may_have_other_version = next.loop ? next.loop->spec.versions != version_history::one_version
                                         : next.spec.versions == version_history::changed_now;
  if (out.may_have_other_version)
    compare_definitions(out);
  const auto inputs = changed_step_inputs(out.since_previous, next);
  if (out.may_have_other_version || !inputs.empty() || !next.review().changed_files.empty())
    for (const auto at : out.ordinary - out.added)
      out.steps[at].change = change_of_step(out.since_previous.definition_of(steps[at].id),
                                            steps[at], inputs, next.review());
  return out;
}

result<restart_difference> load_restart_difference(restart_input input, const row_reader& reader) {
  auto out = compare_with_previous(std::move(input));
  const auto& next = *out.next;
  if (!next.spec.partial || out.gates.empty())
    return out;
  std::set<std::int64_t> run_ids;
  for (const auto& known : out.results)
    run_ids.insert(known.run_id);
  for (const auto& gate : out.gates)
    if (const auto& step = next.workflow->workflow.steps[gate.at]; step.steps) {
      const auto loop = step_entity(next.spec.workflow_id, next.spec.instance_id,
                                    out.previous->spec.run_id + 1, step.id);
      const auto run_id = TUTTI_TRY(run_to_continue(loop, next.spec, reader));
      out.continued_runs[gate.at] = run_id;
      run_ids.insert(run_id);
    }
  for (const auto run_id : run_ids)
    if (run_id != 0)
      out.since_run[run_id] = TUTTI_TRY(difference_since(run_id, next, reader));
  return out;
}

params::reference_set references_through_expressions(const params::reference_set& reader,
                                                     const std::vector<model::step>& steps) {
  params::reference_set out;
  auto unread
    = step_set::all(steps.size()).where([&](auto at) { return is_traced_expression(steps[at]); });
  for (const auto* references = &reader;; references = &out) {
    const auto read
      = unread.where([&](auto at) { return reads_output(*references, steps[at].id); });
    if (!read.any())
      return out;
    for (const auto at : read)
      out.merge(params::step_references(steps[at]));
    unread = unread - read;
  }
}

} // namespace tutti::engine
