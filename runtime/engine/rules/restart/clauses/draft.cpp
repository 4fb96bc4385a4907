#include "runtime/engine/rules/restart/clauses/draft.hpp"

#include "runtime/base/invariant.hpp"
#include "runtime/engine/rules/graph/carried_leaves.hpp"
#include "runtime/engine/rules/graph/restart_path.hpp"
#include "runtime/engine/rules/graph/run_graph.hpp"

#include <algorithm>

// The working state of the restart rule (../rule.cpp). A clause can start a step, discard its
// result, or reject the restart. `store` writes that into the spec of the next run, and derives the
// steps that run with the same function as the run itself will use, so the decision cannot differ
// from what happens.
namespace tutti::engine {

restart_draft::restart_draft(const restart_difference& difference)
  : diff(difference),
    next(*difference.next),
    steps(next.workflow->workflow.steps),
    graph(next.workflow->dag),
    order(parents_first(graph)),
    decision{.steps = std::vector<step_decision>(steps.size()), .spec = next.spec} {
  if (const auto* step_id = restarted_step(next.spec))
    named = next.workflow->position(*step_id);
  for (const auto& step : diff.steps)
    results.push_back(step.result);
}

void restart_draft::start(std::size_t at, std::string_view reason, std::string message) {
  starts.add(at);
  decision.steps[at] = {restart_verdict::run, reason, std::move(message)};
}

void restart_draft::discard(std::size_t at, std::string_view reason, std::string message) {
  results[at] = {.step_id = id(at)};
  decision.steps[at] = {restart_verdict::run, reason, std::move(message)};
}

void restart_draft::keep_downstream_results() {
  decision.spec.versions = std::max(decision.spec.versions, version_history::changed_earlier);
  store();
}

void restart_draft::withdraw() {
  if (!next.spec.partial)
    return;
  results = matching_results;
  starts = diff.ordinary.where([&](auto at) { return !is_complete(at); });
  decision.changed = {};
  decision.spec.asked_again.clear();
  keep_downstream_results();
}

run_ptr restart_draft::store() {
  auto& spec = decision.spec;
  spec.start_steps.clear();
  for (const auto at : starts)
    spec.start_steps.push_back(id(at));
  spec.carried.clear();
  // Clients see this order.
  if (diff.may_have_other_version)
    for (const auto at : diff.ordinary)
      spec.carried.push_back(results[at]);
  else if (spec.partial)
    for (const auto& known : diff.results)
      spec.carried.push_back(results.at(next.workflow->position(known.step_id)));
  auto run = std::make_shared<const run_context>(spec, next.workflow, next.loop);
  decision.in_dag = step_set{dag_of_run(*run)};
  decision.with_results
    = diff.ordinary.where([&](auto at) { return spec.partial && has_result(at); });
  const auto root = step_set::of(named);
  decision.requested = root.any()
                         ? root | descendants_of(graph, root | decision.changed) | decision.changed
                         : decision.in_dag;
  invariant(!(starts - decision.in_dag).any(), "a run has the steps that its restart starts");
  return run;
}

bool restart_draft::was_skipped(std::size_t at) const {
  const auto& details = results[at].details;
  return status_of(at) == model::step_status::skipped || (details && details->has_skip());
}

const run_difference& restart_draft::since(std::size_t at) const {
  const auto found = diff.since_run.find(results[at].run_id);
  invariant(found != diff.since_run.end(), "the difference covers the run of each result");
  return found->second;
}

params::reference_set restart_draft::item_references(std::size_t loop) const {
  return params::param_references(*steps[loop].params->find("loop_params"));
}

bool restart_draft::reads_result(const params::reference_set& references, std::size_t at) const {
  return reads_output(references, id(at))
         || (has_runs_below(steps[at].type) && references.contains(id(at)));
}

} // namespace tutti::engine
