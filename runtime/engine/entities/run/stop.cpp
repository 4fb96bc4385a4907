#include "runtime/base/not_found.hpp"
#include "runtime/engine/entities/run/processor.hpp"
#include "runtime/engine/state/downtime.hpp"
#include "runtime/model/rules/settings.hpp"

#include <algorithm>

namespace tutti::engine {

using model::run_status;

namespace {

/// How long a run that is being stopped waits for its teardowns.
constexpr std::int64_t teardown_timeout_ms = 3'600'000;

bool awaits_teardowns(const instance_memory& mem, const terminate_run& how) {
  return how.kind != stop_kind::kill && !mem.state.verdict
         && std::ranges::any_of(mem.run->workflow->workflow.steps, model::outlasts_stop);
}

/// A user's action on this very run: not that of a run strategy, an ancestor or the whole workflow.
bool is_direct_action(const terminate_run& x) {
  return !x.from_ancestor && x.reason.empty();
}

} // namespace

/// The sentences that clients of Maestro see.
model::timeline_event run_processor::ended_in_queue(const terminate_run& x, run_status as,
                                                    const std::string& asked) const {
  if (x.caller == strategy_caller)
    return model::log_event(ctx_.now, model::log_level::info, "[\"" + x.reason + "\"]");
  return model::log_event(ctx_.now, model::log_level::warn,
                          "Workflow instance status becomes [" + std::string{to_string(as)}
                            + "] due to reason [" + (x.reason.empty() ? asked : x.reason) + "]");
}

status run_processor::on(const terminate_run& x) {
  auto& id = mem_.id;
  if (!mem_.run && ctx_.client == 0)
    return not_here_yet();
  if (!mem_.run)
    return refuse(
      run_not_found(id.workflow_id, id.instance_id, id.run_id,
                    "Workflow instance run " + to_string(id) + " has not been created yet"));
  auto target = x.kind == stop_kind::kill && !x.from_ancestor ? run_status::failed
                                                              : run_status::stopped;
  instance_acted done{id.workflow_id,
                      id.instance_id,
                      id.run_id,
                      mem_.state.status,
                      false,
                      model::log_event(ctx_.now, model::log_level::info,
                                       "User [" + x.caller + "] take an action to "
                                         + std::string{to_string(x.kind)}
                                         + " the running workflow instance run")};
  if (over()) {
    done.completed = mem_.state.status == target;
    if (!done.completed)
      return refuse({ec::bad_request, "Cannot " + std::string{to_string(x.kind)}
                                        + " workflow instance run " + to_string(id)
                                        + ": it has ended as "
                                        + std::string{to_string(mem_.state.status)}});
    out_.answer = std::move(done);
    return unit{};
  }
  if (!mem_.state.launched) {
    model::append_timeline(mem_.state.timeline, ended_in_queue(x, target, done.event.message));
    move(target);
    mem_.state.end_time = std::max(ctx_.now, mem_.run->spec.create_time);
    if (x.as_begun)
      mem_.state.start_time = mem_.state.end_time;
    tell_parent();
    out_.at_rest = true;
    done.status = target;
    done.completed = true;
  } else if (mem_.state.verdict && !is_direct_action(x)) {
    note(model::log_level::info, "The result of the run is final, so the hooks keep running: "
                                   + (x.reason.empty() ? done.event.message : x.reason));
  } else if (!mem_.state.ending || x.kind == stop_kind::kill) {
    if (!mem_.state.verdict)
      mem_.state.ended_by = done.event.message + (x.reason.empty() ? "" : " (" + x.reason + ")");
    stop_steps(x);
  }
  out_.answer = std::move(done);
  changed_ = true;
  return unit{};
}

/// The workflow timeout: every step that is not complete ends TIMED_OUT.
status run_processor::on(const timer_fired& x) {
  if (x.kind != timer_kind::run_timeout || over() || mem_.state.timeout_due != x.due)
    return unit{};
  mem_.state.timeout_due = 0;
  if (!mem_.state.ending) {
    stop_steps({.kind = stop_kind::time_out,
                .caller = "maestro",
                .reason = "The workflow instance run reached its timeout."});
    if (!mem_.state.verdict)
      mem_.state.ended_by = mem_.state.ending->reason;
  } else if (awaits_teardowns(mem_, *mem_.state.ending)) {
    stop_steps({.kind = stop_kind::kill,
                .caller = "maestro",
                .from_ancestor = true,
                .reason = "The teardowns have not finished in time."});
  }
  changed_ = true;
  return unit{};
}

status run_processor::on(const extend_timeouts& downtime) {
  auto& state = mem_.state;
  const auto extension_ms = downtime.remainder_ms(downtime_counts_from(state));
  if (state.timeout_due == 0 || extension_ms == 0)
    return unit{};
  disarm(timer_kind::run_timeout, state.timeout_due);
  state.timeout_due += extension_ms;
  arm(timer_kind::run_timeout, state.timeout_due);
  state.timeouts_extended_until = downtime.until;
  changed_ = true;
  return unit{};
}

void run_processor::fail_immediately(const std::string& step_id) {
  if (!mem_.state.ending && !mem_.state.verdict)
    stop_steps({.caller = "MAESTRO_TASK",
                .reason = "Stop all steps because step [" + step_id
                          + "] with FAIL_IMMEDIATELY mode is failed."});
}

/// A loop counts its own leaves while it runs; here those of several loops add up.
void run_processor::limit_leaves() {
  const auto most = ctx_.options->leaf_steps_max;
  if (!mem_.run->initiator().ancestors.empty() || mem_.state.ending || mem_.leaves.total() <= most)
    return;
  note(model::log_level::error, "The run has more than " + std::to_string(most)
                                  + " leaf steps (option leaf-steps-max), so it is being stopped");
  stop_steps({.caller = "maestro_end", .reason = "The run has too many leaf steps."});
}

void run_processor::stop_steps(terminate_run how) {
  const auto keeps_teardowns = awaits_teardowns(mem_, how);
  // Until the result is fixed, a running hook reports on a step, and must be able to finish.
  for (std::size_t i = 0; i < mem_.steps.size(); ++i)
    if (mem_.steps[i].started && !mem_.steps[i].ended
        && (mem_.state.verdict || !definition_at(i).runs_on)
        && !(keeps_teardowns && model::outlasts_stop(definition_at(i))))
      send(step_at(i), terminate_step{how});
  if (keeps_teardowns) {
    note(model::log_level::info, "The teardowns still run, unless the run is killed");
    if (mem_.state.timeout_due != 0)
      disarm(timer_kind::run_timeout, mem_.state.timeout_due);
    mem_.state.timeout_due = ctx_.now + teardown_timeout_ms;
    arm(timer_kind::run_timeout, mem_.state.timeout_due);
  }
  mem_.state.ending = std::move(how);
  changed_ = true;
}

} // namespace tutti::engine
