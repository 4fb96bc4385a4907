#pragma once

#include "runtime/engine/run/param_rules.hpp"
#include "runtime/engine/step/state.hpp"

#include <optional>
#include <string>
#include <string_view>

/// The inside of `decide` for steps, shared by the files that hold its parts.
namespace tutti::engine {

/// One call of `decide`.
class step_judge {
public:
  step_judge(step_memory& memory, const surroundings& around) : mem_(memory), around_(around) {}

  outcome handle(const message& what);

  bool changed() const { return changed_; }

  bool params_changed() const { return params_changed_; }

  /// Rows could not be read; what was decided does not count.
  const std::optional<error>& broken() const { return broken_ ? broken_ : failed_lookup_; }

private:
  bool over() const { return model::is_terminal(mem_.state.state.status); }

  void move(model::step_status to);
  void note(model::log_level level, std::string text);
  /// As clients know it: a headline, and the failure with its kind below.
  void detail(const error& why, std::string headline);
  step_scope scope() const;

  // -- messages (step_core, step_jobs, step_children, step_end) -----------------------------------

  void on_start(const start_step& x);
  void on_terminate(const terminate_run& how);
  void on_act(const act_on_step& x);
  void on_hold(const hold_attempt& x);
  void on_timer(const timer_fired& x);
  void on_job(const job_update& x);
  void on_pod(const pod_update& x);
  void on_output_data(const output_data_told& x);
  void on_answer(const http_answered& x);
  void on_iterations(const iterations_ended& x);
  void on_restart_iteration(const restart_iteration& x);
  void on_child(const child_news& x);
  void on_ask(const ask_values& x);
  void on_values(const values_told& x);
  void on_resume();
  void on_signal(const signal_came& x);
  void on_announced(const signal_announced& x);
  void on_bypass(const bypass_signals& x);
  void on_permits(const permits_given& x);

  // -- the way of an attempt (step_attempt) -------------------------------------------------------

  void begin_attempt();
  void begin_by_hand(const start_step& x);
  bool is_skipped() const;
  bool prepare();
  bool pass_gates();
  bool evaluate_params();
  void forget_answers();
  void run_attempt();
  void begin_work();
  void begin_sleep();
  void begin_next_attempt(model::step_status failure);
  void retry_after(model::step_status failure);
  void arm(timer_kind kind, time_ms due);
  void arm_timeout();
  void arm_long_timeout();
  void disarm(timer_kind kind, std::int64_t& due);

  // -- breakpoints (step_breakpoint) --------------------------------------------------------------

  bool meets_breakpoint();
  void leave_breakpoint();
  // -- signals (step_signals) ---------------------------------------------------------------------

  bool take_dependencies();
  result<model::signal_dependency>
  evaluate_dependency(const model::signal_dependency_definition& x);
  bool has_signals();
  void forget_signals();
  void go_on_behind_signals();
  void take_dynamic_outputs();
  bool announce_outputs();
  result<std::vector<model::signal_output>> all_outputs();
  result<model::signal_output> evaluate_output(const model::signal_output_definition& x);

  // -- permits (step_permits) ---------------------------------------------------------------------

  bool asks_for_permits();
  void give_back_permits();

  // -- jobs (step_jobs) ---------------------------------------------------------------------------

  void begin_job();
  void send_launch(bool again = false);
  void order_job_again();
  void end_job();
  void on_job_started();
  void on_job_refused();
  void on_job_ended(const job_update& x);

  // -- pods, and what jobs of any kind report (step_pods) -----------------------------------------

  void begin_pod();
  void order_pod();
  void resume_pod();
  void remove_pod();
  void leave_pod();
  void on_pod_ended(const pod_update& x);
  void on_pod_lost(const pod_update& x);
  void ask_uploads(bool forget);
  bool take_outputs(const std::string& outputs_json);
  void take_artifacts(const std::string& outputs_json);
  void fail_by_job(const std::string& why);

  // -- HTTP calls (step_http) ---------------------------------------------------------------------

  void begin_calls();
  void next_call();
  void order_call();
  void on_call_timer();
  void resume_call();
  void fail_call(const error& why);
  void call_after(std::int64_t pause_ms);
  void on_call_queued(const http_answered& x);
  void end_call_wait();
  void judge_answer(const http_answered& x);
  void drop_call();

  // -- children (step_children) -------------------------------------------------------------------

  void begin_child();
  void order_child(bool replacement);
  void on_child_refused(const child_news& x);
  void on_child_ended();
  void begin_while();
  void go_round();
  void on_while_iteration(const iterations_ended& x);
  void begin_foreach();
  void on_foreach_iterations(const iterations_ended& x);
  void finish_foreach();
  /// Whether runs that belong to this attempt have not ended.
  bool has_children() const;
  void end_children(const terminate_run& how);
  void refuse_leaves();
  bool too_many_leaves() const;

  // -- ends (step_end) ----------------------------------------------------------------------------

  void succeed();
  void fail(model::step_status kind, const std::string& why);
  void fail_for_good(model::step_status kind);
  void fail_at_once(const std::string& why);
  void internal_failure(const error& why);
  void end(model::step_status as);
  void end_by(const terminate_run& how);
  void end_as_asked();
  void end_outside();
  void carry_out(const terminate_run& how);
  void on_timeout();
  void evaluate_conditions(bool satisfied);
  void keep_used(model::param_map early);
  void tell_instance();

  // -- clients (step_action) ----------------------------------------------------------------------

  void refuse(std::uint64_t client, error why);
  step_acted acted(bool with_state) const;
  void tell_client();

  step_memory& mem_;
  const surroundings& around_;
  outcome out_;
  bool changed_ = false;
  bool params_changed_ = false;
  std::optional<error> broken_;
  /// A param of another step could not be read, which is not the same as a missing one.
  mutable std::optional<error> failed_lookup_;
  std::vector<model::param> dynamic_outputs_; ///< signals that the job asked for when it ended
};

/// The legal transitions of one attempt (spec 04b §3), in one place.
bool is_legal_step(model::step_status from, model::step_status to);

/// Sets a status and the time that belongs to it.
void stamp(model::step_runtime_state& state, model::step_status to, time_ms now);

/// The attempt's own timeout, which may be tried again; no order from above.
bool is_own_timeout(const terminate_run& how);

/// Whether an order to end an attempt takes the place of the one that is being carried out.
bool outranks(const terminate_run& next, const terminate_run& now);

/// Tells a step's own timeout, which may be tried again, from that of its run.
inline constexpr std::string_view step_timeout_reason = "The step reached its timeout.";

} // namespace tutti::engine
