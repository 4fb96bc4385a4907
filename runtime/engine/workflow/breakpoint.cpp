#include "runtime/engine/workflow/processor.hpp"

namespace tutti::engine::workflow_rules {

/// Only what the workflow has can get a breakpoint (spec 04d §6); the rest is done by the
/// breakpoints of this shard (breakpoint_core.hpp).
status judge::on_breakpoint(const change_breakpoint& x) {
  auto& state = mem_.state;
  if (!x.remove) {
    if (state.latest_version == 0)
      return refuse(not_found(state.workflow_id));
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
  order.client = around_.client;
  tell_breakpoints(std::move(order));
  return unit{};
}

void judge::tell_breakpoints(change_breakpoint order) {
  auto& id = mem_.state.workflow_id;
  auto home = shard_of(workflow_entity(id), around_.options->shards);
  todo_.out.sends.push_back({breakpoints_entity(id, home), make_message(std::move(order))});
}

} // namespace tutti::engine::workflow_rules
