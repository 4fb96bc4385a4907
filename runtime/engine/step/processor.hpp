#pragma once

#include "runtime/engine/machine/processor.hpp"
#include "runtime/engine/run/param_rules.hpp"
#include "runtime/engine/step/entity.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace tutti::model::step_types {

enum class executor_kind : std::uint8_t;

} // namespace tutti::model::step_types

/// The inside of `decide` for steps, shared by the files that hold its parts.
namespace tutti::engine {

/// One call of `decide`.
class step_processor : public processor {
public:
  using inbox = step_inbox;

  step_processor(step_memory& memory, const surroundings& ctx)
    : processor(ctx),
      mem_(memory),
      attempt_before_(memory.state.attempt),
      status_before_(memory.state.state.status),
      counted_before_(memory.state.counted),
      external_before_(memory.state.external),
      fence_before_(memory.state.worker ? memory.state.worker->fence : 0) {}

  void on(const start_step& x);
  void on(const terminate_step& x);
  void on(const act_on_step& x);
  void on(const hold_attempt& x);
  void on(const timer_fired& x);
  void on(const job_update& x);
  void on(const pod_update& x);
  void on(const output_data_told& x);
  void on(const http_answered& x);
  void on(const iterations_ended& x);
  void on(const restart_iteration& x);
  void on(const child_news& x);
  void on(const ask_values& x);
  void on(const values_told& x);
  void on(const resume_entity&);
  void on(const signal_came& x);
  void on(const signal_announced& x);
  void on(const bypass_signals& x);
  void on(const permits_given& x);
  void on(const worker_report& x);
  status on(const answer_approval& response);
  void on(const past_step_checked& response);

  status finish();

private:
  bool over() const { return model::is_terminal(mem_.state.state.status); }

  void move(model::step_status to);
  void note(model::log_level level, std::string text);
  /// As clients know it: a headline, and the failure with its kind below.
  void detail(const error& why, std::string headline);
  step_scope scope() const;
  /// A param of a completed step, or null. The pointer is good until the next call.
  const model::param* find_upstream(std::string_view step_id, std::string_view name) const;
  void check_invariants() const;
  void count_status();
  void record_status_event();
  /// The variables that attach the events of a job to this attempt. Empty without sinks.
  model::string_map parent_ids() const;
  void add_parent_ids(launch_job& job) const;

  // -- the way of an attempt (attempt.cpp) --------------------------------------------------------

  void begin_attempt();
  void begin_by_hand(const start_step& x);
  bool is_skipped() const;
  bool prepare();
  bool pass_gates();
  bool evaluate_params();
  void forget_answers();
  void note_gaps();
  void run_attempt();
  void begin_sleep();
  void wake_after(std::int64_t pause_ms);
  void begin_next_attempt(model::step_status failure);
  void start_next_attempt(model::step_status failure);
  void set_timer(timer_kind kind, time_ms due);
  void arm_timeout();
  void arm_long_timeout();
  void clear_timer(timer_kind kind, std::int64_t& due);

  // -- executors (executors.cpp) ------------------------------------------------------------------

  struct executor;
  static executor executor_of(model::step_types::executor_kind kind);
  model::step_types::executor_kind active_executor() const;
  bool chooses_pod() const;
  void begin_work();
  void on_wake();
  /// Returns false if nothing runs, so that the caller ends the attempt.
  bool cancel_work(const terminate_run& how);
  void run_nothing();
  void start_process();
  void on_process_timer();
  bool cancel_process(const terminate_run& how);
  bool cancel_pod(const terminate_run& how);
  bool cancel_call(const terminate_run& how);
  bool cancel_worker_job(const terminate_run& how);
  bool cancel_children(const terminate_run& how);

  // -- breakpoints (breakpoint.cpp) ---------------------------------------------------------------

  bool meets_breakpoint();
  void leave_breakpoint();
  // -- signals (signals.cpp) ----------------------------------------------------------------------

  bool take_dependencies();
  result<model::signal_dependency>
  evaluate_dependency(const model::signal_dependency_definition& x);
  bool has_signals();
  void report_datasets();
  void forget_signals();
  void go_on_behind_signals();
  void take_dynamic_outputs();
  bool announce_outputs();
  result<std::vector<model::signal_output>> all_outputs();
  result<model::signal_output> evaluate_output(const model::signal_output_definition& x);

  // -- `if`, `depends_on_past` and `wait_timeout` (start_conditions.cpp) --------------------------

  bool is_automatic_retry() const;
  bool passes_condition();
  bool begin_waiting();
  void ask_past_instance();
  void stop_waiting();
  void fail_for_wait_timeout();

  // -- steps whose failure is ignored (ignored_failure.cpp) ---------------------------------------

  void take_outputs_of_failure(const std::string& outputs_json,
                               const params::masked_outputs& masked);
  void add_exit_code(model::step_status result);

  // -- permits (permits.cpp) ----------------------------------------------------------------------

  bool asks_for_permits();
  void give_back_permits();

  // -- the order of waiting attempts (priority.cpp) -----------------------------------------------

  job_share current_share();

  // -- jobs (jobs.cpp) ----------------------------------------------------------------------------

  void begin_job();
  /// Only the `first` order checks the variables of the job and records warnings.
  void send_launch(bool again, bool first);
  void order_job_again();
  void resume_process();
  void end_job();
  void on_job_started(const job_update& x);
  void record_process(const job_update& x);
  void on_job_refused();
  void fail_for_exit(const job_update& update);
  void on_job_ended(const job_update& x);

  // -- where a job runs (placement.cpp) -----------------------------------------------------------

  void reset_placement();
  void dispatch(launch_job job);
  void on_job_placed(const job_update& proposal);

  // -- files and environments (files.cpp) ---------------------------------------------------------

  void on_job_preparing(const job_update& update);
  void record_files(const model::job_file_report& report);
  void fail_for_files(const model::job_file_report& report);
  bool check_pod_files();

  // -- pods, and what jobs of any kind report (pods.cpp) ------------------------------------------

  void begin_pod();
  void order_pod();
  void resume_pod();
  void remove_pod();
  void leave_pod();
  void on_pod_ended(const pod_update& x);
  void on_pod_lost(const pod_update& x);
  void ask_uploads(bool forget);
  bool take_outputs(const std::string& outputs_json, const params::masked_outputs& masked = {});
  void take_artifacts(const std::string& outputs_json);
  void fail_by_job(const std::string& why, failure_info info);

  // -- outputs that contain a secret (masked_outputs.cpp) -----------------------------------------

  bool check_masked_outputs(const params::masked_outputs& masked);
  void mark_masked_outputs(model::param_map& merged, const params::masked_outputs& masked);
  bool check_external_id();

  // -- HTTP calls (http.cpp) ----------------------------------------------------------------------

  void begin_calls();
  void next_call();
  void order_call();
  void on_call_timer();
  void resume_call();
  void fail_call(const error& why);
  void call_after(std::int64_t pause_ms);
  void on_call_queued(const http_answered& x);
  void end_call_wait();
  bool take_submitted_id(const http_answered& response);
  void judge_answer(const http_answered& x);
  void drop_call();

  // -- mail hooks (mail.cpp) ----------------------------------------------------------------------

  void begin_shell();
  void on_mail_result(const http_answered& x);

  // -- jobs for workers (worker.cpp) --------------------------------------------------------------

  void begin_worker_job();
  void offer_job();
  void tell_broker(worker_order::kind_type kind, std::int64_t lease_ms = 0);
  void void_fence();
  void record_report(const worker_report& x);
  void settle_job(const worker_report& x);
  void release_job(const worker_report& x);
  void on_worker_timer();
  void stop_worker_job();

  // -- their leases and timeouts (lease.cpp) ------------------------------------------------------

  void renew_lease(const worker_report& x);
  void resume_worker_job();
  bool defer_late_lease();
  bool defer_late_timeout();
  void extend_lease(std::int64_t lease_ms);
  void time_out_after(std::int64_t timeout_ms);
  void await_worker();
  bool has_holder() const;
  void check_worker_invariants() const;

  // -- what they start in other systems (external_work.cpp) ---------------------------------------

  std::string current_inputs_digest();
  void inherit_external_id();
  void record_external_id(const std::string& id);
  worker_state worker_state_for_retry(model::step_status result);
  void note_abandoned_work();
  void take_external_id(const job_update& update);
  void take_external_id_output(const std::string& outputs_json);

  // -- the job that cancels such work (cancel_job.cpp) --------------------------------------------

  bool is_cancelling() const;
  bool start_cancel_job(model::step_status failure);
  bool launch_cancel_job(bool again);
  void on_cancel_job_update(const job_update& update);
  void finish_cancel_job(const std::string& failure);

  // -- approvals (approval.cpp) -------------------------------------------------------------------

  void begin_approval();
  void on_approval_timer();
  void close_approval(model::param_map outputs, const std::string& text, std::string_view failure);
  bool cancel_approval(const terminate_run& how);

  // -- children (children.cpp) --------------------------------------------------------------------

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

  // -- ends (end.cpp) -----------------------------------------------------------------------------

  void succeed();
  void fail(model::step_status kind, const std::string& why, failure_info info = {});
  void fail_for_good(model::step_status kind);
  void fail_at_once(const std::string& why, failure_info info = {});
  void internal_failure(const error& why);
  void end(model::step_status as);
  void end_by(const terminate_run& how);
  void end_as_asked();
  void carry_out(const terminate_run& how);
  void on_timeout();
  void evaluate_conditions(bool satisfied);
  void keep_used(model::param_map early);
  void tell_instance();

  // -- clients (action.cpp) -----------------------------------------------------------------------

  step_acted acted(bool with_state) const;
  void tell_client();
  void retry_now(const act_on_step& request);

  step_memory& mem_;
  std::int64_t attempt_before_;
  model::step_status status_before_;
  bool counted_before_;
  bool external_before_;
  std::int64_t fence_before_;
  std::vector<model::step_status> entered_; ///< in this decision; only while there are sinks
  bool changed_ = false;
  bool params_changed_ = false;
  std::optional<error> broken_; ///< a row could not be read, which voids the decision
  /// A param of another step could not be read, which is not the same as a missing one.
  mutable std::optional<error> failed_lookup_;
  mutable std::optional<model::param> upstream_param_; ///< what `find_upstream` made last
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

/// Older versions recognize the timeout of a step by this text, so it must not change.
inline constexpr std::string_view step_timeout_reason = "The step reached its timeout.";

} // namespace tutti::engine
