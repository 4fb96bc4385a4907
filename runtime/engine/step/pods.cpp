#include "runtime/base/failure_reasons.hpp"
#include "runtime/engine/job/credentials.hpp"
#include "runtime/engine/job/isolation.hpp"
#include "runtime/engine/job/notebook.hpp"
#include "runtime/engine/job/pod.hpp"
#include "runtime/engine/messages/protocol.hpp"
#include "runtime/engine/output_data/address.hpp"
#include "runtime/engine/step/processor.hpp"
#include "runtime/model/json.hpp"
#include "runtime/params/masked.hpp"

#include <boost/json/value.hpp>

namespace tutti::engine {

using model::step_status;

// Pods: ordered, heard of, ended. What jobs of any kind have reported.
namespace {

constexpr auto no_kubernetes
  = "Steps of this type require Kubernetes, which is not configured on this node: set the tuttid "
    "option kubernetes-api, or run tuttid in a pod with a service account";

/// Under which uploads of pods are kept.
constexpr auto pod_job_type = "Kubernetes";

} // namespace

void step_processor::begin_pod() {
  if (!ctx_.options->kubernetes)
    return fail_at_once(no_kubernetes);
  inherit_external_id();
  if (broken_ || !check_external_id() || !check_pod_files())
    return;
  auto& pod = mem_.state.pod.emplace();
  if (mem_.definition().type == model::step_type::notebook) {
    auto script = notebook_script(mem_);
    if (!script)
      return internal_failure(script.error());
    pod.script = std::move(*script);
  }
  arm_long_timeout();
  mem_.state.external = true;
  order_pod();
}

void step_processor::order_pod() {
  std::optional<account> user;
  if (const auto& rules = ctx_.options->run_as; rules && !mem_.state.pod->created) {
    auto chosen = pod_account(mem_, *rules);
    if (!chosen)
      return fail_at_once(model::isolation_refusal + chosen.error().message,
                          failure_reason::isolation_unavailable);
    user = std::move(*chosen);
  }
  auto order = make_pod(mem_, user, ctx_.options->kubernetes_pod_rules.get(), parent_ids());
  if (!order)
    return internal_failure(order.error());
  mem_.state.pod->name = order->name;
  order->credentials = credentials_of(mem_);
  changed_ = true;
  out_.effects.emplace_back(std::move(*order));
  out_.at_rest = true;
}

void step_processor::resume_pod() {
  if (mem_.state.ending)
    remove_pod();
  else
    order_pod();
}

/// `deleted` comes back, also where there never was one.
void step_processor::remove_pod() {
  const auto kill = mem_.state.ending && mem_.state.ending->kind == stop_kind::kill;
  out_.effects.emplace_back(end_remote{mem_.state.step_uuid, mem_.state.pod->name, true, kill});
}

void step_processor::on(const pod_update& x) {
  using phase = pod_update::phase_type;
  auto& pod = mem_.state.pod;
  // A late word, or one that came twice.
  if (over() || !pod || !mem_.state.external || x.step_uuid != mem_.state.step_uuid)
    return;
  changed_ = true;
  switch (x.phase) {
    case phase::created:
    case phase::running:
      pod->created = true;
      pod->message.clear();
      if (mem_.state.state.status == step_status::starting)
        move(step_status::running);
      out_.at_rest = true;
      break;
    case phase::waiting:
      pod->message = x.message;
      if (x.has_ended) {
        // The job has kept its time, however long its log takes.
        pod->created = true;
        clear_timer(timer_kind::step_timeout, mem_.state.timeout_due);
      }
      out_.at_rest = true;
      break;
    case phase::succeeded:
    case phase::failed:
      on_pod_ended(x);
      break;
    default:
      on_pod_lost(x);
  }
}

/// The attempt waits for nothing outside any more; the pod stays as it is.
void step_processor::leave_pod() {
  mem_.state.external = false;
  out_.effects.emplace_back(end_remote{mem_.state.step_uuid, mem_.state.pod->name, false});
}

/// Its end counts when it is known what the job has uploaded.
void step_processor::on_pod_ended(const pod_update& x) {
  auto& pod = *mem_.state.pod;
  pod.created = pod.ended = true;
  pod.succeeded = x.phase == pod_update::phase_type::succeeded;
  pod.last_lines = x.last_lines;
  pod.message = x.message;
  pod.outputs_json = x.outputs_json;
  pod.masked_outputs = x.masked_outputs;
  clear_timer(timer_kind::step_timeout, mem_.state.timeout_due);
  if (!x.warning.empty())
    note(model::log_level::warn, x.warning);
  leave_pod();
  if (mem_.state.state.status == step_status::starting)
    move(step_status::running);
  ask_uploads(mem_.state.ending.has_value());
  if (mem_.state.ending)
    return end_as_asked();
  out_.at_rest = true;
}

/// Somebody has deleted it, or it never came to be.
void step_processor::on_pod_lost(const pod_update& x) {
  leave_pod();
  if (mem_.state.pod->created)
    ask_uploads(mem_.state.ending.has_value());
  if (!x.warning.empty())
    note(model::log_level::warn, x.warning);
  // A retry after a timeout could run beside a pod that never confirmed its end.
  if (mem_.state.ending && x.no_retry && x.phase == pod_update::phase_type::deleted)
    return end_by(terminate_run{*mem_.state.ending});
  if (mem_.state.ending)
    return end_as_asked();
  std::string_view reason = x.reason;
  // Executors of older versions report a missing secret only as text.
  if (reason.empty())
    reason = x.message.starts_with(secret_refusal)        ? failure_reason::secret_unavailable
             : x.phase == pod_update::phase_type::refused ? failure_reason::start_failed
                                                          : failure_reason::job_lost;
  if (x.no_retry || reason == failure_reason::secret_unavailable)
    return fail_at_once(x.message, reason);
  fail(step_status::platform_failed, x.message.empty() ? "The pod was deleted" : x.message, reason);
}

/// With `forget` nobody wants to know.
void step_processor::ask_uploads(bool forget) {
  const auto& job_id = mem_.state.pod->name;
  const auto workflow_id = ctx_.options->checks_rights() ? mem_.run->defining_workflow() : "";
  send(!workflow_id.empty() && all_speak(protocol_4, ctx_)
         ? workflow_upload_entity(pod_job_type, workflow_id, job_id)
         : output_data_entity(pod_job_type, job_id),
       ask_output_data{mem_.id, mem_.state.step_uuid, forget, workflow_id});
}

/// What the pod has printed comes after what the job uploaded, and wins.
void step_processor::on(const output_data_told& x) {
  auto& pod = mem_.state.pod;
  // A pod that was lost may have uploaded an external id for the next attempt.
  if (pod && !pod->ended && x.step_uuid == mem_.state.step_uuid
      && model::is_retryable(mem_.state.state.status))
    return take_external_id_output(model::json_text(x.what));
  if (over() || !pod || !pod->ended || x.step_uuid != mem_.state.step_uuid
      || mem_.state.state.status != step_status::running)
    return;
  changed_ = true;
  const auto printed = std::exchange(pod->outputs_json, {});
  const auto uploaded = x.what.params || x.what.artifacts ? model::json_text(x.what)
                                                          : std::string{};
  for (auto* outputs : {&uploaded, &printed}) {
    take_artifacts(*outputs);
    take_external_id_output(*outputs);
  }
  if (pod->succeeded && mem_.state.external_id)
    record_external_id({});
  if (!pod->succeeded) {
    if (mem_.run->workflow->has_hooks)
      mem_.state.failure_log = pod->last_lines;
    take_outputs_of_failure(uploaded, {});
    take_outputs_of_failure(printed, std::exchange(pod->masked_outputs, {}));
    return fail_by_job(pod->message.empty() ? "The pod failed" : pod->message,
                       {failure_reason::job_failed, 0, pod->message});
  }
  if (x.what.params && !x.what.params->empty() && !take_outputs(uploaded))
    return;
  if (take_outputs(printed, std::exchange(pod->masked_outputs, {})))
    succeed();
}

// -- reports of jobs ------------------------------------------------------------------------------

/// Merges the params; false if that has failed the step.
bool step_processor::take_outputs(const std::string& outputs_json,
                                  const params::masked_outputs& masked) {
  if (!check_masked_outputs(masked))
    return false;
  if (outputs_json.empty())
    return true;
  auto merged = merge_outputs(mem_.params ? *mem_.params : model::param_map{}, outputs_json,
                              scope());
  if (!merged) {
    auto why = merged.error();
    if (!masked.empty())
      why.message += "; " + params::describe_masked(masked.front()) + ", which was replaced by ***";
    move(step_status::finishing);
    mem_.state.failure = failure_reason::invalid_outputs;
    internal_failure(why);
    return false;
  }
  mark_masked_outputs(*merged, masked);
  mem_.params = std::make_shared<const model::param_map>(std::move(*merged));
  mem_.state.has_params = !mem_.params->empty();
  params_changed_ = true;
  return true;
}

/// Artifacts count also where the job has failed.
void step_processor::take_artifacts(const std::string& outputs_json) {
  if (outputs_json.find("\"artifacts\"") == std::string::npos)
    return;
  auto outputs = model::parse_text(outputs_json);
  if (!outputs || !outputs->is_object())
    return;
  // See `read_reported_failure`.
  outputs->get_object().erase("failure");
  auto read = model::from_json<model::output_data>(*outputs);
  if (!read || !read->artifacts || read->artifacts->empty())
    return;
  if (!mem_.state.artifacts)
    mem_.state.artifacts.emplace();
  for (auto& [name, x] : *read->artifacts)
    mem_.state.artifacts->set(name, x);
  changed_ = true;
}

/// A failure of what the step ran. The job may have said that another try is no use.
void step_processor::fail_by_job(const std::string& why, failure_info info) {
  auto* artifact = mem_.state.artifacts ? mem_.state.artifacts->find("maestro_retry") : nullptr;
  auto* retry = artifact ? std::get_if<model::retry_artifact>(&artifact->v) : nullptr;
  if (!retry || retry->retryable)
    return fail(step_status::user_failed, why, std::move(info));
  fail_at_once(why + "; the job marked the failure as non-retryable", std::move(info));
}

} // namespace tutti::engine
