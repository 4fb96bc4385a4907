#include "runtime/engine/entities/step/key_reports.hpp"

#include "runtime/engine/bookkeeping/keys/inputs.hpp"
#include "runtime/engine/machine/processor.hpp"
#include "runtime/engine/rules/graph/carried_leaves.hpp"
#include "runtime/engine/rules/graph/restart_path.hpp"
#include "runtime/engine/state/run.hpp"

#include <algorithm>

// What a step reports to its workflow for the record of its run's *key*, the unit of work that the
// run is for, such as one day (`state/keys.hpp`). It reports the signals that it has waited for
// (its *inputs*), the events that it has announced, and its state for `depends_on_past`. The key is
// stale when an input has an event that is newer than the step's read.
//
// When a step waits again in a restart, its new read replaces the earlier one, so that the key
// becomes current. That would be wrong if the restart keeps work that was based on the earlier
// read, which the `may_keep_…` functions detect.
namespace tutti::engine {

namespace {

/// Identifies the step across restarts, by its ID and the steps and iterations that enclose it. The
/// instances of subworkflows are left out, because a restart may create new ones.
std::uint64_t step_path_hash(const step_memory& mem) {
  std::string path;
  const auto add = [&path](const auto& step) {
    if (is_inline(step.workflow_id))
      path += std::to_string(step.instance_id);
    path.append("/").append(step.step_id).append("/");
  };
  for (const auto& above : mem.run->initiator().ancestors)
    add(above);
  add(mem.id);
  return stable_hash(path);
}

/// Whether a restart may keep completed steps inside `earlier`, a loop or subworkflow step of an
/// earlier run. That is this step itself, or one downstream of it.
bool may_keep_nested_work(const step_memory& mem, const carried_step& earlier,
                          const row_reader& reader) {
  const auto& run = *mem.run;
  const auto& id = earlier.step_id;
  const auto is_own = id == mem.id.step_id;
  const auto again = is_own ? mem.state.again : std::nullopt;
  if (restart_below_step(run, again, id).policy == model::run_policy::restart_from_beginning
      || earlier.status == model::step_status::unsatisfied || (!is_own && run.workflow->rules))
    return false;
  if (earlier.status == model::step_status::succeeded)
    return !names_step(run, again, id) || chosen_iterations(run, again, id) != nullptr;
  // *Leaves* are the innermost steps. An attempt without any may have ended before it took over
  // those of an earlier run.
  const auto leaves = leaves_of_carried(mem.run, earlier, reader);
  return !leaves || (leaves->total() == 0 && earlier.run_id > 1)
         || leaves->by_status.contains(
           std::string{model::to_string(model::step_status::succeeded)});
}

/// Whether work that has followed the step's earlier wait may remain part of the result.
bool may_keep_dependent_work(const step_memory& mem, const row_reader& reader) {
  const auto& carried = mem.run->spec.carried;
  if (carried.empty())
    return false;
  const auto& workflow = *mem.run->workflow;
  const auto dependent = steps_from(workflow, {mem.id.step_id});
  return std::ranges::any_of(carried, [&](const carried_step& earlier) {
    const auto at = workflow.position(earlier.step_id);
    return at != compiled_workflow::npos && dependent[at]
           && has_runs_below(workflow.workflow.steps[at].type)
           && may_keep_nested_work(mem, earlier, reader);
  });
}

} // namespace

entity_id top_level_run(const step_memory& mem) {
  const auto& ancestors = mem.run->initiator().ancestors;
  if (ancestors.empty())
    return instance_entity(mem.id.workflow_id, mem.id.instance_id, mem.id.run_id);
  const auto& top = ancestors.front();
  return instance_entity(top.workflow_id, top.instance_id, top.run_id);
}

entity_id reporting_run(const step_memory& mem) {
  auto run = mem.id;
  if (is_inline(run.workflow_id))
    for (const auto& above : mem.run->initiator().ancestors)
      if (!is_inline(above.workflow_id))
        run = instance_entity(above.workflow_id, above.instance_id, above.run_id);
  return run;
}

void report_inputs(const step_memory& mem, const surroundings& ctx, outcome& out) {
  if (!mem.state.dependencies || mem.run->properties().trial)
    return;
  auto inputs = awaited_inputs(mem.state, ctx.now);
  // Only an input that has `reads` replaces the step's earlier read.
  if (!may_keep_dependent_work(mem, *ctx.rows))
    for (auto& input : inputs)
      input.reads = {{.step = step_path_hash(mem), .time = ctx.now, .seq_id = input.read_seq_id}};
  const auto run = top_level_run(mem);
  if (!inputs.empty())
    send(out, workflow_entity(run.workflow_id),
         report_step{
           .instance_id = run.instance_id, .run_id = run.run_id, .inputs = std::move(inputs)});
}

void report_past_state(const step_memory& mem, bool is_passed_over, outcome& out) {
  const auto status = mem.state.state.status;
  if (mem.definition().depends_on_past != true)
    return;
  const auto state = !model::is_complete(status) ? past_state::open
                     : is_passed_over || status == model::step_status::unsatisfied
                       ? past_state::passed_over
                       : past_state::complete;
  // A step that fails without having started leaves an earlier result of its key alone.
  if (state != past_state::open || mem.state.state.wait_signal_time)
    send(out, workflow_entity(mem.id.workflow_id),
         report_step{.instance_id = mem.id.instance_id,
                     .run_id = mem.id.run_id,
                     .step_id = mem.id.step_id,
                     .state = state});
}

void report_outputs(const step_memory& mem, const std::vector<model::signal_output>& outputs,
                    outcome& out) {
  const auto run = top_level_run(mem);
  report_step report{.instance_id = run.instance_id, .run_id = run.run_id};
  for (const auto& output : outputs)
    if (output.params && !output.params->empty())
      report.outputs.push_back({.signal = output.name, .params = *output.params});
  if (!report.outputs.empty())
    send(out, workflow_entity(run.workflow_id), std::move(report));
}

void report_stated_tables(const step_memory& mem, const std::vector<std::string>& tables,
                          outcome& out) {
  const auto run = top_level_run(mem);
  report_step report{.instance_id = run.instance_id, .run_id = run.run_id};
  for (const auto& table : tables)
    report.outputs.push_back({.signal = table});
  if (!report.outputs.empty())
    send(out, workflow_entity(run.workflow_id), std::move(report));
}

} // namespace tutti::engine
