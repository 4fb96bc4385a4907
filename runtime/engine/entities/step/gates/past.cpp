#include "runtime/engine/entities/step/gates/past.hpp"

#include "runtime/engine/entities/step/gates/wait_timeout.hpp"

#include <fmt/format.h>

#include <algorithm>

// The gate of `depends_on_past`: the attempt waits until the previous run has completed the same
// step. It asks its workflow (workflow/keys/past.cpp), and asks again on a timer until the past is
// complete. If the past has failed or is missing, the step waits for its repair. A function
// that returns true lets the attempt pass, except `on_timer`, which returns whether the timer was
// this gate's.
namespace tutti::engine {

namespace {

/// A step asks again after a tenth of the time that it has waited, within these bounds. If the
/// workflow will wake it (`is_watched`), it uses the maximum, only to notice that the earlier run
/// can no longer get a slot.
constexpr std::int64_t past_check_pause_min_ms = 200;
constexpr std::int64_t past_check_pause_max_ms = 10'000;
/// A repair may take days. The workflow wakes the step as soon as an earlier key gets a run.
constexpr std::int64_t repair_check_pause_max_ms = 900'000;

std::int64_t past_check_pause_ms(const past_step_checked& response, std::int64_t waited_ms) {
  return std::clamp(waited_ms / 10,
                    response.is_watched ? past_check_pause_max_ms : past_check_pause_min_ms,
                    response.failure.empty() ? past_check_pause_max_ms : repair_check_pause_max_ms);
}

} // namespace

bool past_gate::enter() {
  // Clients know no other status for this wait.
  attempt_.move(model::step_status::waiting_for_signals);
  // An invalid timeout fails the step even if it would not have to wait.
  if (const auto timeout_ms = wait_timeout_ms(mem_); !timeout_ms) {
    attempt_.internal_failure(timeout_ms.error());
    return false;
  }
  const auto& spec = mem_.run->spec;
  const auto has_previous_run = spec.has_past_key || spec.past_instance_id != 0;
  if (mem_.definition().depends_on_past != true || !has_previous_run
      || mem_.state.is_automatic_retry())
    return true;
  mem_.state.awaits_past = true;
  attempt_.wait_for(wait_kind::past);
  request_check();
  arm_wait_timeout(attempt_);
  return false;
}

bool past_gate::on_timer(wait_kind kind) {
  if (kind == wait_kind::past)
    request_check();
  return kind == wait_kind::past;
}

void past_gate::request_check() {
  mem_.state.wake_due = 0;
  attempt_.mark_changed();
  attempt_.send(workflow_entity(mem_.id.workflow_id),
                check_past_step{.step = mem_.id,
                                .step_uuid = mem_.state.step_uuid,
                                .instance_id = mem_.run->spec.past_instance_id,
                                .waits = true,
                                .past_steps = mem_.definition().past_steps});
}

bool past_gate::on(const past_step_checked& response) {
  auto& state = mem_.state;
  if (!state.waits_for(wait_kind::past) || response.step_uuid != state.step_uuid)
    return false;
  if (response.instance_id != 0)
    state.awaited_instance = response.instance_id;
  state.past_obstacle.clear();
  attempt_.wait_for(wait_kind::past);
  if (response.complete) {
    state.awaits_past = false;
    attempt_.cancel_wake();
    return true;
  }
  if (!response.failure.empty()) {
    // A failure without an instance is about a date that has no run.
    const auto has_run = response.instance_id != 0 || !mem_.run->spec.has_past_key;
    auto obstacle = has_run ? fmt::format("run {} {}. Complete or skip the step there",
                                          awaited_instance(state, mem_.run->spec), response.failure)
                            : response.failure + ". Run the workflow for that date";
    state.past_obstacle = obstacle;
    state.awaited_instance = response.instance_id;
    attempt_.wait_for(wait_kind::past, std::move(obstacle));
  }
  attempt_.wake_after(past_check_pause_ms(response, ctx_.now - state.wait->since));
  attempt_.rest();
  return false;
}

} // namespace tutti::engine
