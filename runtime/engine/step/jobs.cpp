#include "runtime/base/failure_reasons.hpp"
#include "runtime/engine/job/credentials.hpp"
#include "runtime/engine/job/isolation.hpp"
#include "runtime/engine/job/process_spec.hpp"
#include "runtime/engine/job/reported_failure.hpp"
#include "runtime/engine/job/variables.hpp"
#include "runtime/engine/step/processor.hpp"
#include "runtime/model/json.hpp"
#include "runtime/params/masked.hpp"

#include <boost/json/value.hpp>

#include <algorithm>

namespace tutti::engine {

using model::step_status;

// Processes: ordered, heard of, ended.
namespace {

/// The executor calls for a job that found no room when there is some. In case it has forgotten,
/// the job is offered again after the time that it has waited, within these bounds.
constexpr std::int64_t refused_pause_min_ms = 60'000;
constexpr std::int64_t refused_pause_max_ms = 600'000;
/// By which a shell ends.
constexpr std::int32_t command_not_found = 127;

/// Executors and supervisors of older versions report the cause only as text.
std::string_view legacy_start_failure(std::string_view why) {
  const auto has = [&](std::string_view part) { return why.find(part) != std::string_view::npos; };
  if (why.starts_with(secret_refusal))
    return failure_reason::secret_unavailable;
  if (why.starts_with(model::isolation_refusal))
    return failure_reason::isolation_unavailable;
  if (has("must be absolute") || has("NUL") || has("neither a script nor a program")
      || has("has no interpreter"))
    return failure_reason::invalid_command;
  const auto causes = {"No such file", "Not a directory",   "Is a directory", "Permission denied",
                       "too long",     "Exec format error", "Too many levels"};
  return (has("cannot run the program") || has("cannot enter the working directory"))
             && std::any_of(causes.begin(), causes.end(), has)
           ? failure_reason::invalid_command
           : failure_reason::start_failed;
}

/// Whether a failed job blames a service that it depends on. `maestro_retry` takes precedence.
bool reports_platform_failure(std::string_view outputs_json) {
  const auto outputs = model::parse_text(outputs_json);
  const auto has = [&](const char* pointer, bool expected) {
    boost::system::error_code missing;
    const auto* found = outputs->find_pointer(pointer, missing);
    return found != nullptr && found->is_bool() && found->get_bool() == expected;
  };
  return outputs && has("/failure/platform", true)
         && !has("/artifacts/maestro_retry/retryable", false);
}

/// Whether a process could not start because of its definition, so that another attempt is futile.
bool is_definition_mistake(std::string_view reason) {
  return reason == failure_reason::invalid_command || reason == failure_reason::secret_unavailable
         || reason == failure_reason::isolation_unavailable;
}

/// Whether the process ended by itself within its timeout, and only the news of it is late.
bool ended_in_time(const job_update& x, std::int64_t timeout_ms) {
  return x.phase == job_update::phase_type::ended && x.start_time != 0
         && x.time - x.start_time < (timeout_ms > 0 ? timeout_ms : policy::default_timeout_ms);
}

} // namespace

void step_processor::begin_job() {
  mem_.state.external = true;
  reset_placement();
  send_launch(false, true);
}

void step_processor::send_launch(bool again, bool first) {
  // A process that may be running already is not refused any more.
  std::vector<std::string> unset;
  auto job = make_job(mem_, *ctx_.options, first ? &unset : nullptr);
  if (!job && job.error().code == ec::too_large)
    return fail_at_once(job.error().message);
  if (!job) {
    internal_failure(job.error());
    return;
  }
  for (const auto& name : unset) {
    if (reads_variable(*job, name))
      return fail_at_once(unset_variable_note(name));
    note(model::log_level::warn, unset_variable_note(name));
  }
  add_parent_ids(*job);
  job->credentials = credentials_of(mem_);
  job->share = current_share();
  job->again = again;
  job->find_only = mem_.state.state.status != step_status::starting || mem_.state.ending;
  const auto warning = isolate(*job, mem_, ctx_.options->run_as.get());
  if (!warning && !job->find_only)
    return fail_at_once(model::isolation_refusal + warning.error().message,
                        failure_reason::isolation_unavailable);
  if (warning && !warning->empty() && first)
    note(model::log_level::warn, *warning);
  dispatch(std::move(*job));
}

void step_processor::on(const job_update& x) {
  if (x.phase == job_update::phase_type::preparing)
    return on_job_preparing(x);
  if (x.phase == job_update::phase_type::placed)
    return on_job_placed(x);
  if (is_cancelling() && x.step_uuid == mem_.state.external_id->cancel_uuid)
    return on_cancel_job_update(x);
  auto known = x.step_uuid == mem_.state.step_uuid && !over() && mem_.state.external
               && !is_cancelling();
  if (!known) {
    // A late word of an attempt that is over: let the executor forget it.
    if (x.phase != job_update::phase_type::started)
      out_.effects.emplace_back(forget_job{x.step_uuid});
    return;
  }
  take_external_id(x);
  switch (x.phase) {
    case job_update::phase_type::started:
      on_job_started(x);
      break;
    case job_update::phase_type::refused:
      on_job_refused();
      break;
    default:
      on_job_ended(x);
  }
}

void step_processor::record_process(const job_update& x) {
  if (x.process)
    mem_.state.process = x.process;
  auto& state = mem_.state.state;
  if (state.status != step_status::starting)
    return;
  move(step_status::running);
  // The report comes a little late, and maybe from a node with another clock.
  if (x.start_time != 0)
    state.execute_time = std::min(ctx_.now, std::max(x.start_time, state.start_time.value_or(0)));
}

/// The timeout counts from here: waiting for a slot or for memory is not the step's doing.
void step_processor::on_job_started(const job_update& x) {
  if (mem_.state.state.status != step_status::starting)
    return;
  record_process(x);
  clear_timer(timer_kind::sleep, mem_.state.wake_due);
  clear_timer(timer_kind::step_timeout, mem_.state.timeout_due);
  arm_long_timeout();
}

/// The refusal may be that of an earlier order, so it does not prove that nothing runs.
void step_processor::on_job_refused() {
  if (mem_.state.state.status != step_status::starting || mem_.state.wake_due != 0)
    return;
  if (mem_.state.ending)
    return order_job_again();
  const auto waited = ctx_.now - mem_.state.state.start_time.value_or(ctx_.now);
  mem_.state.wake_due = ctx_.now + std::clamp(waited, refused_pause_min_ms, refused_pause_max_ms);
  changed_ = true;
  set_timer(timer_kind::sleep, mem_.state.wake_due);
  out_.at_rest = true;
}

void step_processor::end_job() {
  // No executor has a job that was refused, so none would tell its end.
  if (mem_.state.wake_due != 0)
    order_job_again();
  else
    out_.effects.emplace_back(terminate_job{mem_.state.step_uuid});
}

void step_processor::on_job_ended(const job_update& x) {
  using phase = job_update::phase_type;
  out_.effects.emplace_back(forget_job{x.step_uuid});
  mem_.state.external = false;
  clear_timer(timer_kind::sleep, mem_.state.wake_due);
  record_process(x);
  record_files(x.files);
  mem_.state.logs = x.logs;
  if (auto& ending = mem_.state.ending;
      ending && is_own_timeout(*ending) && ended_in_time(x, mem_.state.timeout_ms))
    ending.reset();
  if (mem_.state.ending) {
    end_as_asked();
    return;
  }
  if (x.files.failure != model::file_failure::none)
    return fail_for_files(x.files);
  if (x.phase == phase::lost || x.phase == phase::failed_to_start) {
    const auto reason = x.phase == phase::lost ? failure_reason::job_lost
                        : x.reason.empty()     ? legacy_start_failure(x.message)
                                               : std::string_view{x.reason};
    if (is_definition_mistake(reason))
      return fail_at_once(x.message, reason);
    return fail(step_status::platform_failed,
                x.message.empty() ? "The process was lost" : x.message, reason);
  }
  if (mem_.state.external_id && ((x.exit_code == 0 && x.signal == 0) || !x.outputs_error.empty()))
    record_external_id({});
  take_artifacts(x.outputs_json);
  if (!x.outputs_error.empty()) {
    fail_at_once(
      "The process succeeded, but its outputs cannot be used: " + x.outputs_error
        + (x.masked_outputs.empty() ? "" : "; " + params::describe_masked(x.masked_outputs.back())),
      failure_reason::invalid_outputs);
    return;
  }
  if (x.exit_code != 0 || x.signal != 0)
    return fail_for_exit(x);
  if (take_outputs(x.outputs_json, x.masked_outputs))
    succeed();
}

void step_processor::fail_for_exit(const job_update& update) {
  auto how = update.signal != 0
               ? "The process was killed by signal " + std::to_string(update.signal)
               : "The process ended with exit code " + std::to_string(update.exit_code);
  auto reported = read_reported_failure(update.outputs_json);
  mem_.state.traceback = std::move(reported.traceback);
  if (mem_.run->workflow->has_hooks)
    mem_.state.failure_log = update.failure_log;
  take_outputs_of_failure(update.outputs_json, update.masked_outputs);
  const auto& cause = reported.cause.empty() || update.signal != 0 ? update.message
                                                                   : reported.cause;
  if (!cause.empty())
    how += ": " + cause;
  const auto info = update.signal != 0
                      ? failure_info{failure_reason::killed_by_signal, update.signal, cause}
                      : failure_info{failure_reason::exit_code, update.exit_code, cause};
  // The same node would not find it a minute later either.
  if (update.exit_code == command_not_found && mem_.definition().type == model::step_type::notebook)
    fail_at_once(how
                   + ". Is papermill installed? Run 'pip install papermill ipykernel', or set "
                     "its path with the server option 'papermill'",
                 info);
  else if (reports_platform_failure(update.outputs_json))
    fail(step_status::platform_failed, how, {failure_reason::platform_error, 0, cause});
  else
    fail_by_job(how, info);
}

void step_processor::resume_process() {
  if (is_cancelling()) {
    launch_cancel_job(true);
    return;
  }
  // Under a leader of an earlier release, the timeout was armed with the order and not at the
  // start.
  const auto waits = mem_.state.state.status == step_status::starting;
  if (waits && mem_.state.timeout_due != 0) {
    clear_timer(timer_kind::step_timeout, mem_.state.timeout_due);
    changed_ = true;
  } else if (!waits && mem_.state.timeout_due == 0 && !mem_.state.ending) {
    arm_long_timeout();
    changed_ = true;
  }
  order_job_again();
}

void step_processor::order_job_again() {
  changed_ = changed_ || mem_.state.wake_due != 0;
  clear_timer(timer_kind::sleep, mem_.state.wake_due);
  send_launch(true, false);
  if (mem_.state.ending)
    out_.effects.emplace_back(terminate_job{mem_.state.step_uuid});
}

} // namespace tutti::engine
