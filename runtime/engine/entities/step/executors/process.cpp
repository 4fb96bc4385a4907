#include "runtime/engine/entities/step/executors/process.hpp"

#include "runtime/base/failure_reasons.hpp"
#include "runtime/engine/rules/job/built_in_variables.hpp"
#include "runtime/engine/rules/job/credentials.hpp"
#include "runtime/engine/rules/job/events_file.hpp"
#include "runtime/engine/rules/job/isolation.hpp"
#include "runtime/engine/rules/job/mail.hpp"
#include "runtime/engine/rules/job/notebook.hpp"
#include "runtime/engine/rules/job/process_spec.hpp"
#include "runtime/engine/rules/job/resource_request.hpp"
#include "runtime/engine/rules/job/strict_shell.hpp"
#include "runtime/engine/rules/job/variables.hpp"
#include "runtime/model/hooks/message_hook.hpp"
#include "runtime/model/step_types/descriptor.hpp"

#include <algorithm>

// Starts, follows and stops the job of a step that runs a process. The step emits `launch_job`, and
// the node that gets it responds with `job_update` messages: started, refused (its queue is full)
// or ended. `state.external` is true while a job may exist, and `state.ending` holds a stop or
// timeout that waits for the job to end.
//
// Sending a job twice is safe, because nodes find it by the attempt's UUID. So the step simply
// sends it again after a refusal or a change of leader. process.hpp lists the other files of this
// class.
namespace tutti::engine {

using model::step_status;

namespace {

/// A node recalls a job that it has refused when its queue has space. In case the node has
/// forgotten the job, the step sends it again after as long as it has already waited, within these
/// bounds.
constexpr std::int64_t refused_pause_min_ms = 60'000;
constexpr std::int64_t refused_pause_max_ms = 600'000;

} // namespace

void process_executor::start() {
  if (model::step_types::find(mem_.definition().type)->prefers_pod && !ctx_.options->kubernetes)
    if (const auto allowed = check_local_notebook(mem_, *ctx_.options); !allowed)
      return attempt_.fail_at_once(allowed.error().message);
  if (!external_work_.inherit() || !external_work_.check_unmasked())
    return;
  if (model::is_mail_hook(mem_.definition())) {
    const auto call = make_mail_call(mem_, *ctx_.options);
    if (!call)
      return attempt_.fail_at_once(call.error().message);
    if (call->mail->draft)
      attempt_.note(model::log_level::warn, sendmail_attachment_note);
  }
  if (const auto planned = plan_pod(mem_.state.step_uuid); !planned)
    return planned.error().code == ec::unavailable
             ? attempt_.fail(step_status::platform_failed, planned.error().message,
                             failure_reason::start_failed)
             : attempt_.fail_at_once(planned.error().message, planned.error().reason);
  attempt_.set_external(true);
  reset_placement();
  send_launch(false, !mem_.state.is_past_first_call());
}

step_wait process_executor::current_wait() const {
  const auto& state = mem_.state;
  const auto is_starting = attempt_.current_status() == step_status::starting;
  if (!state.external)
    return {};
  if (awaits_pod_executor())
    return {.kind = wait_kind::pod_executor, .obstacle = process_.pod->message};
  if (awaits_pod_status())
    return {.kind = wait_kind::pod_status, .obstacle = process_.pod->interruption};
  // Without a pod, only a job that the executor has returned sets the timer.
  if (state.wake_due != 0)
    return {.kind = wait_kind::slot, .obstacle = std::string{full_queue_obstacle}};
  if (!process_.storage_obstacle.empty())
    return {.kind = wait_kind::storage, .obstacle = process_.storage_obstacle};
  if (is_starting && process_.awaits_environment)
    return {.kind = wait_kind::environment};
  if (state.is_parked)
    return {.kind = wait_kind::parked, .obstacle = state.call ? state.call->reason : ""};
  if (is_starting && process_.pod)
    return {.kind = wait_kind::pod, .obstacle = process_.pod->message};
  return {.kind = is_starting ? wait_kind::slot : wait_kind::none};
}

void process_executor::send_launch(bool again, bool first) {
  // Unset variables are checked only the first time. Later, the process may already be running.
  std::vector<std::string> unset;
  auto job = make_job(mem_, *ctx_.options, first ? &unset : nullptr);
  if (!job && job.error().code == ec::too_large)
    return attempt_.fail_at_once(job.error().message);
  if (!job) {
    attempt_.internal_failure(job.error());
    return;
  }
  for (const auto& name : unset) {
    if (has_fail_fast_code(mem_) ? !can_omit_variable(*job, name) : reads_variable(*job, name))
      return attempt_.fail_at_once(unset_variable_note(name));
    attempt_.note(model::log_level::info,
                  "Param [" + name
                    + "] is too long for an environment variable, and is only in "
                      "the file $TUTTI_PARAMS");
  }
  add_default_variables(*job, attempt_.parent_ids());
  add_default_variables(*job, built_in_variables(mem_, ctx_));
  job->credentials = credentials_of(mem_);
  request_events_file(*job);
  job->share = attempt_.current_share();
  // A step can ask to be called again later, as a sensor does. Those later calls are polls.
  job->share.is_poll = mem_.state.is_past_first_call() && !mem_.state.driver;
  job->again = again;
  // A job that has started, or is being stopped, is only searched for and never started.
  job->find_only = attempt_.current_status() != step_status::starting || mem_.state.ending;
  // `isolate` chooses the account that runs the job. It returns an error, or a note that is
  // usually empty.
  const auto warning = isolate(*job, mem_, ctx_.options->run_as.get());
  if (!warning && !job->find_only)
    return attempt_.fail_at_once(model::isolation_refusal + warning.error().message,
                                 failure_reason::isolation_unavailable);
  if (warning && !warning->empty() && first)
    attempt_.note(model::log_level::warn, *warning);
  if (auto text = first && mem_.params ? resource_warning(mem_.definition(), *mem_.params) : "";
      !text.empty())
    attempt_.note(model::log_level::warn, std::move(text));
  dispatch(std::move(*job));
}

void process_executor::on(const job_update& x) {
  if (x.phase == job_update::phase_type::preparing)
    return on_job_preparing(x);
  if (x.phase == job_update::phase_type::placed)
    return on_job_placed(x);
  const auto is_output = x.phase == job_update::phase_type::started && x.logs;
  if (is_cleaning_up() && x.step_uuid == external_id_->cancel_uuid && !is_output)
    return on_cancel_job_update(x);
  auto known = x.step_uuid == mem_.state.step_uuid && !attempt_.over() && mem_.state.external
               && !is_cleaning_up();
  if (!known) {
    // The update belongs to an attempt that has finished, so the node can forget the job.
    if (x.phase != job_update::phase_type::started)
      attempt_.emit(forget_job{x.step_uuid});
    return;
  }
  if (is_output)
    return save_log(x);
  take_external_id(x);
  attempt_.set_parked(x.is_parked && x.phase == job_update::phase_type::started);
  switch (x.phase) {
    case job_update::phase_type::started:
      on_job_started(x);
      on_job_storing(x);
      break;
    case job_update::phase_type::refused:
      on_job_refused();
      break;
    default:
      on_job_ended(x);
  }
}

/// Stores the ID of the work that the job has started in another system. A running process repeats
/// its report until it is confirmed, and the confirmation is sent only after the commit.
void process_executor::take_external_id(const job_update& update) {
  if (!update.external_id)
    return;
  if (update.phase != job_update::phase_type::started)
    return external_work_.record(*update.external_id);
  if (!external_id_ || external_id_->seq < update.external_id_seq) {
    external_work_.record(*update.external_id);
    external_id_->seq = update.external_id_seq;
  }
  attempt_.emit(confirm_external_id{update.step_uuid, update.external_id_seq});
}

/// Stores the usage of the process, and moves a STARTING attempt to RUNNING.
void process_executor::record_process(const job_update& x) {
  if (x.process)
    process_.usage = x.process;
  const auto& state = mem_.state.state;
  if (state.status != step_status::starting)
    return;
  attempt_.move(step_status::running);
  // The report comes a little late, and maybe from a node with another clock.
  if (x.start_time != 0)
    attempt_.set_execute_time(
      std::min(ctx_.now, std::max(x.start_time, state.start_time.value_or(0))));
}

/// The timeout starts here, so that the wait for a slot or for memory does not count against it.
void process_executor::on_job_started(const job_update& x) {
  if (attempt_.current_status() != step_status::starting)
    return;
  record_process(x);
  attempt_.cancel_wake();
  attempt_.arm_long_timeout();
}

/// Sets the timer to send the job again. The refusal may respond to an earlier request, so it does
/// not prove that nothing runs, and a stop still has to search for the job.
void process_executor::on_job_refused() {
  if (attempt_.current_status() != step_status::starting || mem_.state.wake_due != 0)
    return;
  if (mem_.state.ending)
    return order_job_again();
  const auto waited = ctx_.now - mem_.state.queued_since(ctx_.now);
  attempt_.wake_after(std::clamp(waited, refused_pause_min_ms, refused_pause_max_ms));
  attempt_.rest();
}

void process_executor::on_timer() {
  switch (mem_.state.current_wait()) {
    case wait_kind::pod_status:
      return finish_interrupted_job();
    case wait_kind::pod_executor:
      return on_pod_start_timeout();
    default:
      return order_job_again();
  }
}

bool process_executor::cancel(const terminate_run& how) {
  if (!mem_.state.external)
    return false;
  if ((awaits_pod_executor() || awaits_pod_status()) && !is_cleaning_up()) {
    release_pod();
    attempt_.set_external(false);
    return false;
  }
  attempt_.begin_ending(how);
  if (!is_cleaning_up())
    end_job();
  else if (how.kind == stop_kind::kill)
    finish_cancel_job("the step was killed");
  return true;
}

void process_executor::end_job() {
  // The timer means that the job was refused. No node has it, so none would report its end. The
  // search that `order_job_again` starts ends with such a report.
  if (mem_.state.wake_due != 0)
    order_job_again();
  else
    attempt_.emit(terminate_job{mem_.state.step_uuid});
}

void process_executor::resume() {
  if (is_cleaning_up()) {
    launch_cancel_job(true);
    return;
  }
  if (awaits_pod_status()) {
    request_pod({});
    return;
  }
  // Under a leader of an earlier release, the timeout was armed with the order and not at the
  // start.
  const auto waits = attempt_.current_status() == step_status::starting;
  if (waits)
    attempt_.cancel_timeout();
  else if (mem_.state.timeout_due == 0 && !mem_.state.ending && process_.storage_obstacle.empty())
    attempt_.arm_long_timeout();
  order_job_again();
}

void process_executor::order_job_again() {
  if (!awaits_pod_executor())
    attempt_.cancel_wake();
  send_launch(true, false);
  if (mem_.state.ending)
    attempt_.emit(terminate_job{mem_.state.step_uuid});
}

} // namespace tutti::engine
