#include "runtime/engine/rules/graph/run_graph.hpp"

#include "runtime/engine/rules/graph/approvals/asked_again.hpp"
#include "runtime/engine/rules/graph/evaluation.hpp"
#include "runtime/engine/rules/graph/restart_path.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/model/rules/settings.hpp"

#include <algorithm>

namespace tutti::engine {

using model::run_status;
using model::step_status;

namespace {

/// The complete steps that even a restart with a new version repeats, because they depend on the
/// outcome of a step that runs again.
std::vector<std::string> steps_to_decide_again(const run_context& run) {
  std::vector<std::string> ids;
  if (!starts_with_rules(run))
    return ids;
  auto first = run.spec.start_steps;
  std::erase_if(first, [&](const auto& id) { return asks_again(run.spec, id); });
  const auto reached = steps_from(*run.workflow, first);
  for (const auto& kept : run.spec.carried) {
    const auto at = run.workflow->position(kept.step_id);
    if (at == compiled_workflow::npos || !reached[at] || kept.run_id == 0)
      continue;
    const auto rule = model::rule_of(run.workflow->workflow.steps[at]);
    if ((rule && rule != model::trigger_rule::all_success)
        || (kept.details && kept.details->propagates_skip) || !is_complete(kept.status))
      ids.push_back(kept.step_id);
  }
  return ids;
}

/// Takes complete steps out of the graph of a run, where a new step in front of them has brought
/// them in. A complete step that the restart names stays, with all behind it. An approval that asks
/// again stays alone. A step that the user keeps stays out, unless the restart starts it.
void leave_out_complete_steps(const run_context& run, std::vector<bool>& in_dag) {
  auto named = run.spec.start_steps;
  const auto* requested = restarted_step(run.spec);
  std::erase_if(named, [&](const auto& id) {
    const auto* earlier = find_carried(run.spec, id);
    return !earlier || !model::is_complete(earlier->status)
           || (asks_again(run.spec, id) && !(requested && *requested == id));
  });
  const auto undecided = steps_to_decide_again(run);
  named.insert(named.end(), undecided.begin(), undecided.end());
  std::ranges::copy(repeated_steps(run.spec), std::back_inserter(named));
  auto again = steps_from(*run.workflow, named);
  for (const auto& id : run.review().kept_steps)
    if (const auto at = run.workflow->position(id);
        at != compiled_workflow::npos && std::ranges::count(run.spec.start_steps, id) == 0)
      again[at] = false;
  for (const auto& earlier : run.spec.carried)
    if (const auto at = run.workflow->position(earlier.step_id);
        at != compiled_workflow::npos && model::is_complete(earlier.status))
      in_dag[at] = again[at] || asks_again(run.spec, earlier.step_id);
}

} // namespace

std::vector<bool> dag_of_run(const run_context& run) {
  const auto& workflow = *run.workflow;
  if (run.spec.partial) {
    auto in = steps_from(workflow, run.spec.start_steps);
    if (run.version_changed())
      leave_out_complete_steps(run, in);
    return in;
  }
  std::vector<bool> in(workflow.dag.size(), true);
  for (std::size_t at = 0; workflow.has_hooks && at < in.size(); ++at)
    in[at] = !workflow.workflow.steps[at].runs_on;
  return in;
}

bool is_in_dag(const run_context& run, std::string_view step_id) {
  auto at = run.workflow->position(step_id);
  return at != compiled_workflow::npos && dag_of_run(run)[at];
}

namespace {

/// Dormant roots that nobody has begun, and all behind them: as they were before this run.
std::vector<bool> left_alone(const run_context& run, const std::vector<step_brief>& steps,
                             const std::vector<bool>& in_dag) {
  auto out = dormant_roots(run, in_dag);
  std::vector<std::uint32_t> open;
  for (std::uint32_t i = 0; i < out.size(); ++i) {
    out[i] = out[i] && (i >= steps.size() || steps[i].status == step_status::not_created);
    if (out[i])
      open.push_back(i);
  }
  while (!open.empty()) {
    auto at = open.back();
    open.pop_back();
    for (auto child : run.workflow->dag.children[at])
      if (in_dag[child] && !out[child]) {
        out[child] = true;
        open.push_back(child);
      }
  }
  return out;
}

} // namespace

std::vector<carried_step> aggregated_view(const run_context& run,
                                          const std::vector<step_brief>& steps,
                                          const std::vector<bool>& in_dag) {
  auto view = run.spec.carried;
  auto& definitions = run.workflow->workflow.steps;
  auto brief_of = [&](std::size_t at) { return at < steps.size() ? steps[at] : step_brief{}; };
  auto put = [&](std::uint32_t at, const carried_step& x) {
    auto old = std::find_if(view.begin(), view.end(),
                            [&](auto& y) { return y.step_id == definitions[at].id; });
    if (old == view.end())
      view.push_back(x);
    else
      *old = x;
  };
  // New entries come by status, then by ordinal; those without a step come last (as recorded).
  auto order = client_order(*run.workflow, in_dag);
  auto same = left_alone(run, steps, in_dag);
  std::erase_if(order, [&](auto at) { return same[at]; });
  auto rank = [&](std::uint32_t at) {
    auto status = brief_of(at).status;
    return status == step_status::not_created ? 255 : static_cast<int>(status);
  };
  std::stable_sort(order.begin(), order.end(), [&](auto a, auto b) { return rank(a) < rank(b); });
  for (auto at : order) {
    auto brief = brief_of(at);
    if (brief.status == step_status::not_created)
      put(at, {definitions[at].id, 0, step_status::not_created, 0, 0});
    else
      put(at, {definitions[at].id, run.spec.run_id, brief.status, brief.start_time, brief.end_time,
               std::move(brief.details), brief.has_warnings});
  }
  for (std::uint32_t at = 0; at < definitions.size(); ++at)
    if (!definitions[at].runs_on && std::none_of(view.begin(), view.end(), [&](auto& x) {
          return x.step_id == definitions[at].id;
        }))
      view.push_back({definitions[at].id, 0, step_status::not_created, 0, 0});
  return view;
}

run_status aggregated_status(const run_context& run, run_status own,
                             const std::vector<step_brief>& steps,
                             const std::vector<bool>& in_dag) {
  if (model::is_fresh(run.policy()) || own != run_status::succeeded
      || (run.loop && !run.spec.restart))
    return own;
  auto open = false;
  auto timed_out = false;
  auto stopped = false;
  for (auto& step : aggregated_view(run, steps, in_dag)) {
    if (step.status == step_status::not_created)
      open = true;
    else if (step.status == step_status::timed_out)
      timed_out = true;
    else if (step.status == step_status::stopped)
      stopped = true;
    else if (!is_complete(step.status))
      return run_status::failed;
  }
  if (timed_out)
    return run_status::timed_out;
  if (stopped)
    return run_status::stopped;
  return open ? run.spec.baseline_status.value_or(own) : own;
}

} // namespace tutti::engine
