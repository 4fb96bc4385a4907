#include "runtime/engine/workflow/processor.hpp"

namespace tutti::engine {

/// Only what the workflow has can get a breakpoint; the rest is done by the
/// breakpoints of this shard (breakpoint_core.hpp).
status workflow_processor::on(const change_breakpoint& x) {
  auto& state = mem_.state;
  if (!x.remove) {
    if (state.latest_version == 0)
      return refuse(no_such_workflow());
    auto version = resolve("default");
    auto known = version ? definition_of(*version) : result<workflow_ptr>{version.error()};
    if (!known)
      return known.error();
    if (!has_step((*known)->workflow.steps, x.step_id))
      return refuse({ec::bad_request, "Breakpoint can't be set as stepId [" + x.step_id
                                        + "] is not present for the workflowId ["
                                        + state.workflow_id + "]"});
  }
  auto order = x;
  order.client = ctx_.client;
  tell_breakpoints(std::move(order));
  return unit{};
}

void workflow_processor::tell_breakpoints(change_breakpoint order) {
  auto& id = mem_.state.workflow_id;
  auto home = shard_of(workflow_entity(id), ctx_.options->shards);
  send(breakpoints_entity(id, home), std::move(order));
}

} // namespace tutti::engine
