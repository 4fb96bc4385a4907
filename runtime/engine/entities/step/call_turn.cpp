/// A subworkflow step waits until the runs of earlier dates have called a workflow that has
/// `depends_on_past`. It holds no permits meanwhile, since those runs may need them.
///
/// The step asks with a `check_call_turn` message, which follows a *route* of entities. It first
/// goes up through the workflows and steps above the caller, which note an *obstacle* if waiting
/// could deadlock. After the top-level workflow (`is_past_top`), it visits the running instances of
/// earlier dates. Each passes it on, or denies the turn because it has yet to make its own call.

#include "runtime/engine/state/call_turn.hpp"

#include "runtime/engine/entities/step/processor.hpp"
#include "runtime/engine/entities/step/subworkflow.hpp"
#include "runtime/engine/entities/step/workflow_limit.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace tutti::engine {

void request_call_turn(const step_memory& memory, outcome& out) {
  check_call_turn check{.caller = memory.id,
                        .step_uuid = memory.state.step_uuid,
                        .top_step = memory.id,
                        .awaited_instance = memory.state.awaited_instance};
  const auto add_workflow = [&](const std::string& id) {
    if (!is_inline(id))
      check.route.push_back(workflow_entity(id));
  };
  for (const auto& above : memory.run->initiator().ancestors) {
    auto step = step_entity(above.workflow_id, above.instance_id, above.run_id, above.step_id);
    if (check.route.empty())
      check.top_step = step;
    add_workflow(above.workflow_id);
    check.route.push_back(std::move(step));
  }
  add_workflow(memory.id.workflow_id);
  pass_call_turn(std::move(check), out);
}

/// Handles the check as a step above the caller or, past the top, as the same top-level step of an
/// earlier run. If that step makes the call itself, it lets the check pass once it has its
/// subworkflow run. If the call is nested deeper, it denies the turn while it is unfinished.
void step_processor::on(const check_call_turn& request) {
  auto check = request;
  const auto& state = mem_.state;
  out_.at_rest = over();
  if (!check.is_past_top) {
    if (holds_scarce_permits(mem_, *ctx_.options))
      check.obstacle = "it may need the permits of step [" + mem_.id.step_id + "]";
    return pass_call_turn(std::move(check), out_);
  }
  if (check.caller != check.top_step || !state.child || state.child->instance_id == 0)
    return deny_call_turn(check, mem_.id.instance_id, out_);
  pass_call_turn(std::move(check), out_);
}

/// Handles the response: asks again, waits, or continues with the call. With a `failure`, the step
/// can neither wait nor call in order, so it fails.
void step_processor::on_call_turn(const past_step_checked& response) {
  constexpr time_ms pause_min_ms = 100;
  constexpr time_ms pause_max_ms = 10'000;
  auto& state = mem_.state;
  invariant(!state.child, "a step that waits for its turn has no subworkflow");
  changed_ = true;
  state.awaited_instance = response.instance_id;
  // The check has covered only the instance that was in the way before, so all are checked again.
  if (!response.complete && response.instance_id == 0)
    return request_call_turn(mem_, out_);
  if (!response.complete && response.failure.empty()) {
    gates().get<permit_gate>().leave();
    const auto waited = ctx_.now - state.state.execute_time.value_or(ctx_.now);
    return wake_after(std::clamp(waited / 50, pause_min_ms, pause_max_ms));
  }
  clear_timer(timer_kind::sleep, state.wake_due);
  if (!response.complete)
    return fail_at_once(
      fmt::format("The subworkflow has depends_on_past, and would start before that of run {}, "
                  "which has an earlier date. The step cannot wait for that run, because {}. "
                  "Restart this run after that one, and set depends_on_past on the calling step of "
                  "the top-level workflow",
                  response.instance_id, response.failure));
  state.turn = call_turn::reached;
  if (state.permits == permit_state::held)
    gates().continue_after<permit_gate>();
  else
    gates().enter_again<permit_gate>();
}

} // namespace tutti::engine
