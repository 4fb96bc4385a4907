#include "runtime/engine/entities/step/executors/pod.hpp"

#include "runtime/base/error_excerpt.hpp"
#include "runtime/base/failure_reasons.hpp"
#include "runtime/engine/entities/output_data/address.hpp"
#include "runtime/engine/entities/step/executors/job_outcome.hpp"
#include "runtime/engine/entities/step/executors/job_outputs.hpp"
#include "runtime/engine/entities/step/status.hpp"
#include "runtime/engine/rules/job/built_in_variables.hpp"
#include "runtime/engine/rules/job/credentials.hpp"
#include "runtime/engine/rules/job/file_params.hpp"
#include "runtime/engine/rules/job/isolation.hpp"
#include "runtime/engine/rules/job/notebook.hpp"
#include "runtime/engine/rules/job/pod.hpp"
#include "runtime/engine/rules/job/worker.hpp"
#include "runtime/engine/state/saved_log.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/stored.hpp"
#include "runtime/params/coerce.hpp"

#include <boost/json/value.hpp>

#include <utility>

// Runs an attempt as a *plain* pod: a Kubernetes pod with the user's own command and no Tutti
// executor inside. The step emits a request for the pod, and follows the `pod_update` messages of
// the node that watches it. `state.external` is true while the pod may be running, and
// `state.ending` holds a stop or timeout that waits for the pod's deletion.
//
// Such a pod has two ways to return outputs. It can *print* them to its log between markers, or
// *upload* them to the API, where an `output_data` entity keeps them. So an attempt ends in two
// stages: `on_pod_ended` stores the pod's result and asks for the uploads, and the handler of
// `output_data_told` judges both.
namespace tutti::engine {

using model::step_status;

namespace {

constexpr auto no_kubernetes
  = "Steps of this type require Kubernetes, which is not configured on this node: set the tuttid "
    "option kubernetes-api, or run tuttid in a pod with a service account";

constexpr auto missing_pod_outputs
  = "The pod's command has output markers, but its log has no outputs";

constexpr auto rotated_pod_log
  = "Kubernetes no longer serves the start of the pod's log, and no node followed it throughout, "
    "so outputs may be lost: print the outputs last, or upload them. If there are none, print {} "
    "between the markers";

constexpr auto unwatched_pod_log
  = "No node saw the start of the pod's log, and the rest has no outputs. If Kubernetes rotated "
    "the log, they are lost: print the outputs last, or upload them. If there are none, print {} "
    "between the markers";

/// The job type under which the uploads of pods are stored.
constexpr auto pod_job_type = "Kubernetes";

status check_pod_upload(const model::output_data& upload, bool is_rescheduled) {
  if (!upload.params)
    return unit{};
  if (upload.params->contains(outcome_key))
    return bad_request("tutti_outcome cannot be uploaded; print it between the output markers");
  if (is_rescheduled
      && upload.params->size() > (upload.params->contains("tutti_external_id") ? 1U : 0U))
    return bad_request("A rescheduled call cannot upload outputs; pass them on in state");
  return unit{};
}

/// Describes the pod's end as that of a process, so that `judge_attempt` serves both. Kubernetes
/// gives the exit code only as a part of the message, so any failure has code 1.
job_update report_of_finished_pod(const pod_state& pod) {
  job_update report;
  report.phase = job_update::phase_type::ended;
  report.exit_code = pod.succeeded ? 0 : 1;
  report.out_of_memory = pod.out_of_memory;
  report.message = pod.message;
  report.files.lost_output = pod.lost_output;
  if (pod.has_failed_container)
    report.excerpt = error_excerpt({}, pod.last_lines);
  return report;
}

bool pod_command_prints_outputs(const model::param_map& params) {
  const auto* settings = params.find("kubernetes");
  return settings != nullptr && settings->evaluated_result
         && model::json_text(*settings->evaluated_result).find("MAESTRO_OUTPUT_START")
              != std::string::npos;
}

/// Why outputs that the pod has printed may be lost; empty if its log was not rotated.
/// @pre no outputs were found
std::string loss_by_log_rotation(const pod_state& pod, const step_memory& step) {
  if (pod.last_log_start <= pod.first_log_start)
    return {};
  if (pod.first_log_start != 0)
    return rotated_pod_log;
  // The pod may just have been silent. Without a default, whoever reads a lost output fails.
  const auto& declared = step.definition().params;
  const auto has_defaults = declared
                            && declared->size() > (declared->contains("kubernetes") ? 1U : 0U);
  return has_defaults || (step.params && pod_command_prints_outputs(*step.params))
           ? unwatched_pod_log
           : "";
}

job_update report_of_lost_pod(const pod_update& update) {
  job_update report;
  report.phase = update.phase == pod_update::phase_type::refused
                   ? job_update::phase_type::failed_to_start
                   : job_update::phase_type::lost;
  report.reason = update.reason;
  report.message = update.message.empty() ? "The pod was deleted" : update.message;
  return report;
}

} // namespace

void pod_executor::start() {
  if (!ctx_.options->kubernetes)
    return attempt_.fail_at_once(no_kubernetes);
  if (!external_work_.inherit() || !external_work_.check_unmasked() || !check_pod_files())
    return;
  auto& pod = pod_.emplace();
  if (mem_.definition().type == model::step_type::notebook) {
    auto script = notebook_script(mem_);
    if (!script)
      return attempt_.internal_failure(script.error());
    pod.script = std::move(*script);
  }
  attempt_.arm_long_timeout();
  attempt_.set_external(true);
  order_pod();
}

step_wait pod_executor::current_wait() const {
  if (!pod_ || attempt_.current_status() != model::step_status::starting)
    return {};
  return {.kind = wait_kind::pod, .obstacle = pod_->message};
}

/// Fails the attempt, and returns false, if the step has a code bundle, which a plain pod cannot
/// get. A push cannot check this, because it cannot always tell that a step will run in a pod.
bool pod_executor::check_pod_files() {
  if (!bundle_of(mem_.definition()).empty()) {
    attempt_.fail_at_once("A step that runs in a pod without an executor cannot have a bundle",
                          failure_reason::invalid_files);
    return false;
  }
  if (mem_.params
      && (!input_files_of(*mem_.params).empty() || !output_files_of(*mem_.params).empty()))
    attempt_.note(model::log_level::warn,
                  "The step runs in a pod, so input_files and output_files are ordinary params");
  return true;
}

/// Requests the pod. A repeated request finds the existing pod by its name.
void pod_executor::order_pod() {
  std::optional<account> user;
  if (const auto& rules = ctx_.options->run_as; rules && !pod_->created) {
    auto chosen = pod_account(mem_, *rules);
    if (!chosen)
      return attempt_.fail_at_once(model::isolation_refusal + chosen.error().message,
                                   failure_reason::isolation_unavailable);
    user = std::move(*chosen);
  }
  auto default_env = built_in_variables(mem_, ctx_);
  for (const auto& [name, value] : attempt_.parent_ids())
    default_env.set(name, value);
  set_call_variables(default_env, mem_.state.call);
  auto order = make_pod(mem_, user, ctx_.options->kubernetes_pod_rules.get(), default_env);
  if (!order)
    return attempt_.internal_failure(order.error());
  pod_->name = order->name;
  order->credentials = credentials_of(mem_);
  attempt_.mark_changed();
  attempt_.emit(std::move(*order));
  attempt_.rest();
}

void pod_executor::resume() {
  if (mem_.state.ending)
    remove_pod();
  else
    order_pod();
}

bool pod_executor::cancel(const terminate_run& how) {
  if (!mem_.state.external)
    return false;
  attempt_.begin_ending(how);
  remove_pod();
  return true;
}

/// Requests the deletion of the pod. The update `deleted` follows, even if no pod was ever created.
void pod_executor::remove_pod() {
  const auto kill = mem_.state.ending && mem_.state.ending->kind == stop_kind::kill;
  attempt_.emit(end_remote{mem_.state.step_uuid, pod_->name, true, kill});
}

void pod_executor::on(const pod_update& x) {
  using phase = pod_update::phase_type;
  // Ignore a late or duplicate update.
  if (attempt_.over() || !pod_ || !mem_.state.external || x.step_uuid != mem_.state.step_uuid)
    return;
  attempt_.mark_changed();
  // The timeout can expire while no member watches the pod. If the pod turns out to have finished,
  // the timeout is withdrawn and its result is read, because a retry would repeat finished work.
  const auto has_unread_result = x.phase == phase::deleted && x.has_ended;
  const auto has_result = x.phase == phase::succeeded || x.phase == phase::failed
                          || x.phase == phase::gone;
  if (const auto& ending = mem_.state.ending;
      ending && is_own_timeout(*ending) && (has_unread_result || has_result))
    attempt_.cancel_ending();
  if (has_unread_result && !mem_.state.ending) {
    pod_->created = true;
    return order_pod();
  }
  switch (x.phase) {
    case phase::created:
    case phase::running:
      pod_->created = true;
      pod_->message.clear();
      if (pod_->first_log_start == 0)
        pod_->first_log_start = x.log_start;
      if (attempt_.current_status() == step_status::starting)
        attempt_.move(step_status::running);
      attempt_.rest();
      break;
    case phase::waiting:
      pod_->message = x.message;
      if (x.has_ended) {
        // The job has finished in time, however long it takes to read its log.
        pod_->created = true;
        attempt_.cancel_timeout();
      }
      attempt_.rest();
      break;
    case phase::succeeded:
    case phase::failed:
      on_pod_ended(x);
      break;
    default:
      on_pod_lost(x);
  }
}

/// Stops watching the pod, without deleting it.
void pod_executor::leave_pod() {
  attempt_.set_external(false);
  attempt_.emit(end_remote{mem_.state.step_uuid, pod_->name, false});
}

/// Stores the result of the pod, and asks for its uploads. The attempt ends when they arrive.
void pod_executor::on_pod_ended(const pod_update& x) {
  auto& pod = *pod_;
  pod.created = pod.ended = true;
  pod.succeeded = x.phase == pod_update::phase_type::succeeded;
  pod.last_lines = x.last_lines;
  pod.message = x.message;
  pod.outputs_json = x.outputs_json;
  pod.masked_outputs = x.masked_outputs;
  pod.out_of_memory = x.out_of_memory;
  pod.has_failed_container = !pod.succeeded && x.reason.empty() && x.warning.empty();
  pod.last_log_start = x.log_start;
  logs_ = x.logs;
  attempt_.cancel_timeout();
  if (pod.succeeded)
    pod.lost_output = x.warning;
  else if (!x.warning.empty())
    attempt_.note(model::log_level::warn, x.warning);
  leave_pod();
  if (attempt_.current_status() == step_status::starting)
    attempt_.move(step_status::running);
  ask_uploads(mem_.state.ending.has_value());
  if (mem_.state.ending)
    return attempt_.end_as_asked();
  attempt_.rest();
}

/// Ends the attempt of a pod that was deleted, or could not be created.
void pod_executor::on_pod_lost(const pod_update& x) {
  if (x.logs)
    attempt_.write_row(worker_log_key(mem_.id, mem_.state.attempt, lost_log_position),
                       model::encode(saved_log_part{*x.logs, ctx_.now}));
  leave_pod();
  if (pod_->created)
    ask_uploads(mem_.state.ending.has_value());
  if (!x.warning.empty())
    attempt_.note(model::log_level::warn, x.warning);
  // A retry after a timeout could run beside a pod that never confirmed its end.
  if (mem_.state.ending && x.no_retry && x.phase == pod_update::phase_type::deleted)
    return attempt_.end_as_asked_for_good();
  if (mem_.state.ending)
    return attempt_.end_as_asked();
  apply_verdict(attempt_, judge_attempt({.report = report_of_lost_pod(x),
                                         .place = job_ending::place_type::plain_pod,
                                         .is_pod_invalid = x.no_retry}));
}

/// Asks the `output_data` entity for what the pod has uploaded. With `forget`, the step is being
/// stopped and does not need the uploads.
void pod_executor::ask_uploads(bool forget) {
  const auto& job_id = pod_->name;
  const auto workflow_id = ctx_.options->checks_rights() ? mem_.run->defining_workflow() : "";
  attempt_.send(!workflow_id.empty() ? workflow_upload_entity(pod_job_type, workflow_id, job_id)
                                     : output_data_entity(pod_job_type, job_id),
                ask_output_data{mem_.id, mem_.state.step_uuid, forget, workflow_id});
}

/// Ends the attempt, now that the uploads are known. Printed outputs override uploaded ones.
void pod_executor::on(const output_data_told& x) {
  // A pod that was lost may have uploaded an external id for the next attempt.
  if (pod_ && !pod_->ended && x.step_uuid == mem_.state.step_uuid
      && model::is_retryable(attempt_.current_status()))
    return take_external_id_output(model::json_text(x.what));
  if (attempt_.over() || !pod_ || !pod_->ended || x.step_uuid != mem_.state.step_uuid
      || attempt_.current_status() != step_status::running)
    return;
  attempt_.mark_changed();
  const auto printed = std::exchange(pod_->outputs_json, {});
  const auto uploaded = x.what.params || x.what.artifacts ? model::json_text(x.what)
                                                          : std::string{};
  for (const auto* outputs : {&uploaded, &printed}) {
    take_artifacts(attempt_, *outputs);
    take_external_id_output(*outputs);
  }
  const auto request = without_output(printed, "tutti_external_id");
  // The job can ask to be called again later, as a sensor does. Its work in other systems then
  // stays open; an empty ID closes it.
  const auto continues = requested_outcome(attempt_, request) == outcome_kind::rescheduled;
  if (pod_->succeeded && mem_.state.external_id && !continues)
    external_work_.record({});
  auto report = report_of_finished_pod(*pod_);
  if (pod_->succeeded && printed.empty() && uploaded.empty() && pod_->lost_output.empty()) {
    report.files.lost_output = loss_by_log_rotation(*pod_, mem_);
    if (report.files.lost_output.empty() && mem_.params && pod_command_prints_outputs(*mem_.params))
      attempt_.note(model::log_level::info, missing_pod_outputs);
  }
  const auto verdict
    = judge_attempt({.report = report, .place = job_ending::place_type::plain_pod});
  if (verdict.has_failed()) {
    attempt_.set_failure_log(pod_->last_lines);
    take_outputs_of_failure(attempt_, uploaded, {});
    take_outputs_of_failure(attempt_, printed, std::exchange(pod_->masked_outputs, {}));
  }
  apply_verdict(attempt_, verdict);
  if (verdict.has_failed())
    return;
  if (const auto valid = check_pod_upload(x.what, continues); !valid)
    return attempt_.fail_at_once(valid.error().message, failure_reason::invalid_outputs);
  if (!continues && x.what.params && !x.what.params->empty() && !take_outputs(attempt_, uploaded))
    return;
  if (const auto next = conclude_job(attempt_, continues ? request : printed,
                                     std::exchange(pod_->masked_outputs, {}))
                          .reschedule)
    reschedule(*next);
}

/// Deletes the finished pod, because a sensor would leave thousands.
void pod_executor::reschedule(const reported_outcome& request) {
  attempt_.emit(end_remote{
    .step_uuid = mem_.state.step_uuid, .pod = pod_->name, .remove = true, .discard = true});
  call_log log{.size = {.stdout_bytes = std::ssize(pod_->last_lines)},
               .pod_lines = pod_->last_lines};
  pod_.reset();
  logs_.reset();
  attempt_.reschedule(request, ctx_.now - mem_.state.queued_since(ctx_.now), std::move(log));
}

/// Stores the ID of the work that the job has started in another system, so that a retry can resume
/// it. A plain pod has no supervisor to report the ID, so it is an output.
void pod_executor::take_external_id_output(const std::string& outputs_json) {
  constexpr std::string_view name = "tutti_external_id";
  if (outputs_json.find(name) == std::string::npos)
    return;
  const auto outputs = merge_outputs({}, without_output(outputs_json, outcome_key),
                                     attempt_.scope());
  if (const auto* output = outputs ? outputs->find(name) : nullptr;
      output && output->evaluated_result)
    external_work_.record(params::to_text(*output->evaluated_result));
}

} // namespace tutti::engine
