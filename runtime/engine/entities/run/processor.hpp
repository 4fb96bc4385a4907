#pragma once

#include "runtime/engine/entities/run/entity.hpp"
#include "runtime/engine/machine/processor.hpp"
#include "runtime/engine/state/step.hpp"

#include <optional>
#include <string>

/// The entity of one run, of an instance or of a loop iteration. It decides which steps start and
/// what the run amounts to; each step is an entity of its own, and reports back with `step_ended`.
///
/// A run is created with its fixed spec, and launched when its workflow admits it. Whenever a step
/// finishes, the steps that have become ready are started. When none is left, the result is fixed,
/// the hooks run, and the workflow or the parent step is notified. Stops, and restarts of steps
/// within a live run, also pass through here. The sections of the class name the files that
/// implement them.
namespace tutti::engine {

/// Handles one message for a run. A parameter `at` is the position of a step in the definition. The
/// `own` result is that of this run's steps, and the `overall` result includes those that a restart
/// has kept from earlier runs.
class run_processor : public processor {
public:
  using inbox = run_inbox;

  run_processor(instance_memory& memory, const surroundings& ctx);

  status on(const step_ended& x);
  status on(const loop_progressed& progress);
  status on(const approvals_looked_up& response);
  status on(const create_run& x);
  status on(const launch_run& x);
  status on(const move_run& request);
  status on(const terminate_run& x);
  status on(const timer_fired& x);
  status on(const extend_timeouts& downtime);
  status on(const act_on_step& x);
  status on(const restart_instance& x);
  status on(const await_end& x);
  status on(const note_run& x);
  status on(const start_event_hooks& request);
  status on(const ask_values& x);
  status on(const check_past_step& request);
  status on(const check_call_turn& check);
  status on(const describe_run& request);
  status finish();

private:
  bool over() const { return is_terminal(mem_.state.status); }

  const model::step& definition_at(std::size_t at) const {
    return mem_.run->workflow->workflow.steps[at];
  }

  entity_id step_at(std::size_t at) const;
  void move(model::run_status to);
  /// Call this before the status changes.
  void record_status_event(model::run_status to);
  void note(model::log_level level, std::string text);
  /// The error for a message that overtook `create_run`; it is delivered again.
  error not_here_yet() const;

  // -- launch.cpp ---------------------------------------------------------------------------------

  result<run_ptr> context_of(const create_run& x) const;
  void store_imported(const imported_result& recorded);
  status store_copied_steps(const std::vector<copied_step>& steps);
  /// The result is fixed, so only its hooks will run.
  void fail_before_start(const model::timeline_event& failure);
  void begin();

  // -- next_steps.cpp -----------------------------------------------------------------------------

  void act_on_loaded_steps();
  void start_all_ready();
  void start_by_rules();
  void start_ready(std::size_t at);
  void send_start(std::size_t at, start_step&& request);
  void remember_params(const step_ended& x);

  // -- approval_lookups.cpp -----------------------------------------------------------------------

  void request_approval_lookup(std::size_t at);
  bool awaits_approval_lookup() const;

  // -- stop.cpp -----------------------------------------------------------------------------------

  void stop_steps(terminate_run how);
  void fail_immediately(const std::string& step_id);
  void limit_leaves();
  model::timeline_event ended_in_queue(const terminate_run& x, model::run_status as,
                                       const std::string& asked) const;

  // -- end.cpp ------------------------------------------------------------------------------------

  void end_if_done();
  void end_run(model::run_status own);
  model::run_status own_result() const;
  model::run_status overall_result(model::run_status own) const;
  bool succeeds_by_leaves() const;
  bool has_ignored_failure() const;
  void tell_parent();
  void tell_step();

  // -- hooks.cpp ----------------------------------------------------------------------------------

  /// Why a run or step has its result, for the params of hooks.
  struct result_cause {
    std::string step_id;
    std::string message;
    std::string sentence; ///< `FAILED at step load: ...`
    std::string log{};
  };

  void start_hooks();
  bool start_hooks_of_event(const start_event_hooks& request);
  void start_hooks_of_step(std::size_t at);
  void start_hook(std::size_t at, model::run_status result, const result_cause& cause);
  bool has_running_steps() const;
  result_cause cause_of(model::run_status overall) const;
  std::string failure_for_parent() const;
  std::optional<bool> hooks_failed() const;

  // -- restart.cpp --------------------------------------------------------------------------------

  std::optional<error> unmet(const std::optional<precondition>& expected,
                             std::string_view step_id) const;
  status adopt_success(const restart_instance& x);
  status restart_step(const restart_instance& x);
  void begin_again(std::size_t at, const step_state& before, const restart_instance& x);
  void accept_step_restart(step_again again);

  // -- reset.cpp ----------------------------------------------------------------------------------

  status reset_steps(const restart_instance& request);
  status request_live_version(const restart_instance& request);
  void change_context(run_ptr run, const restart_instance& request);
  void reset_step(step_again next, const step_progress& progress, bool has_started);
  void discard_attempts(step_reset& reset, std::int64_t last);
  bool ends_discarded_attempt(const step_ended& end);
  status release_resets();

  // -- requests.cpp -------------------------------------------------------------------------------

  result<bool> end_is_applied() const;
  instance_acted ended_answer() const;

  instance_memory& mem_;
  bool changed_ = false;        ///< `finish` writes the state
  std::optional<error> broken_; ///< a failed read, which voids the decision
};

} // namespace tutti::engine
