#include "runtime/engine/entities/step/use_reports.hpp"

#include "runtime/engine/definition/called_workflows.hpp"
#include "runtime/engine/definition/uses.hpp"
#include "runtime/engine/entities/step/key_reports.hpp"
#include "runtime/engine/machine/processor.hpp"

// Reports to the *index of uses*, which lists the signals, workflows and templates that each
// workflow refers to. A push indexes the names in the definition. Names that an expression or a job
// computes are known only at run time, so the step reports them.
namespace tutti::engine {

namespace {

/// The calls of a dynamic workflow count for its step, because no definition lists them.
void send_computed_uses(std::vector<use> computed, const step_memory& mem, outcome& out) {
  // No object has such a name, so the step is about to fail.
  constexpr std::size_t name_size_max = 1024;
  std::erase_if(computed, [](const use& used) {
    return used.name.empty() || used.name.size() > name_size_max;
  });
  if (computed.empty() || mem.run->properties().trial)
    return;
  const auto run = reporting_run(mem);
  for (auto& used : computed) {
    used.instance_id = run.instance_id;
    used.step_id = mem.id.step_id;
    if (mem.run->is_call()) {
      used.step_id = defining_step(mem.run->loop->spec).step_id;
      used.origin = use_origin::job;
    }
  }
  send(out, workflow_entity(run.workflow_id), record_uses{std::move(computed)});
}

/// The uses of the signals whose names a push could not know. `evaluated` has the signals of the
/// definition in their order, and then those that the job has added.
template <class Evaluated, class Defined>
std::vector<use> computed_signal_uses(const std::vector<Evaluated>& evaluated,
                                      const std::optional<Defined>& defined, use_role role,
                                      bool is_call) {
  std::vector<use> computed;
  for (std::size_t i = 0; i < evaluated.size(); ++i) {
    const auto is_defined = defined && i < defined->size();
    if (is_call || !is_defined || is_computed_name((*defined)[i].name))
      computed.push_back({.name = evaluated[i].name,
                          .role = role,
                          .origin = is_defined ? use_origin::expression : use_origin::job});
  }
  return computed;
}

} // namespace

void report_initial_uses(const step_memory& mem, outcome& out) {
  const auto& step = mem.definition();
  std::vector<use> computed;
  if (const auto& awaited = mem.state.dependencies; awaited && awaited->dependencies)
    computed = computed_signal_uses(*awaited->dependencies, step.signal_dependencies,
                                    use_role::awaited, mem.run->is_call());
  if (mem.run->is_call() && step.sub_type)
    for (auto& used : uses_of_step(step, mem.run->workflow->workflow))
      if (used.kind == use_kind::job_template)
        computed.push_back(std::move(used));
  send_computed_uses(std::move(computed), mem, out);
}

void report_announced_names(const step_memory& mem, outcome& out) {
  send_computed_uses(computed_signal_uses(*mem.state.outputs->outputs,
                                          mem.definition().signal_outputs, use_role::announces,
                                          mem.run->is_call()),
                     mem, out);
}

void report_called_workflow(const step_memory& mem, outcome& out) {
  if (!mem.run->is_call() && !workflow_called_by(mem.definition()).workflow_id.empty())
    return;
  auto computed = uses_of_step(mem.definition(), mem.run->workflow->workflow);
  std::erase_if(computed, [](const use& used) { return used.kind != use_kind::workflow; });
  for (auto& used : computed)
    used.name = mem.state.child->workflow_id;
  send_computed_uses(std::move(computed), mem, out);
}

} // namespace tutti::engine
