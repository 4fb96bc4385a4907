#include "runtime/engine/job/worker.hpp"
#include "runtime/engine/messages/protocol.hpp"
#include "runtime/engine/step/processor.hpp"
#include "runtime/engine/step/questions.hpp"
#include "runtime/model/json.hpp"
#include "runtime/params/coerce.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <cctype>

// The work that a job started in another system, named by `external_id`. Only a job with
// the same inputs inherits the id. An id that no job will get any more is named in the timeline.
namespace tutti::engine {

namespace {

/// Workers keep the id with their fence; all other executors in `step_state::external_id`.
struct external_id_fields {
  std::string& id;
  std::string& inputs_digest;
};

external_id_fields external_id_of(step_state& attempt) {
  if (attempt.worker)
    return {attempt.worker->external_id, attempt.worker->inputs_digest};
  auto& work = attempt.external_id ? *attempt.external_id : attempt.external_id.emplace();
  return {work.id, work.inputs_digest};
}

bool has_identifier(std::string_view text, std::string_view name) {
  const auto continues = [&](std::size_t at) {
    return at < text.size()
           && (std::isalnum(static_cast<unsigned char>(text[at])) != 0 || text[at] == '_');
  };
  for (auto at = text.find(name); at != std::string_view::npos; at = text.find(name, at + 1))
    if (!continues(at - 1) && !continues(at + name.size()))
      return true;
  return false;
}

bool param_mentions(const model::param& param, std::string_view name) {
  if (param.expression)
    return has_identifier(*param.expression, name);
  if (!param.literal)
    return false;
  if (const auto* text = param.literal->as<std::string>())
    return has_identifier(*text, name);
  if (const auto* entries = param.literal->as<model::param_map>())
    return std::any_of(entries->begin(), entries->end(),
                       [&](const auto& entry) { return param_mentions(entry.second, name); });
  return has_identifier(model::to_text(model::to_json(*param.literal)), name);
}

/// The params that identify the attempt or the run, directly or through another param.
std::vector<std::string> attempt_specific_params(const model::param_map& params) {
  const std::vector<std::string> built_in{"step_attempt_id", "step_instance_uuid",
                                          "MAESTRO_STEP_ERROR_RETRIES", "workflow_run_id",
                                          "RUN_POLICY"};
  auto names = built_in;
  for (std::size_t i = 0; i < names.size(); ++i)
    for (const auto& [name, param] : params)
      if (param_mentions(param, names[i])
          && std::find(names.begin() + std::ssize(built_in), names.end(), name) == names.end())
        names.push_back(name);
  names.erase(names.begin(), names.begin() + std::ssize(built_in));
  return names;
}

model::param without_result(model::param param) {
  param.evaluated_result.reset();
  param.evaluated_time.reset();
  if (const auto* entries = param.literal ? param.literal->as<model::param_map>() : nullptr) {
    model::param_map cleared;
    for (const auto& [name, entry] : *entries)
      cleared.append(name, without_result(entry));
    param.literal = model::value{std::move(cleared)};
  }
  return param;
}

/// Evaluates the named params again. Returns whether a value has changed.
bool evaluate_again(model::param_map& params, const std::vector<std::string>& names,
                    const step_scope& in) {
  auto changed = false;
  for (const auto& name : names) {
    auto param = *params.find(name);
    const auto values = evaluate_entries(name, {{"value", without_result(param)}}, in, &params);
    const auto* value = values ? values->find("value") : nullptr;
    if (!value || param.evaluated_result == *value)
      continue;
    param.evaluated_result = *value;
    params.set(name, std::move(param));
    changed = true;
  }
  return changed;
}

} // namespace

/// The number of the attempt or run does not make a job different work. So params that use it count
/// with the values that they would have in the first attempt of the first run.
std::string step_processor::current_inputs_digest() {
  constexpr int passes_max = 8; // Each pass follows at least one reference between these params.
  auto params = mem_.params ? *mem_.params : model::param_map{};
  const auto names = attempt_specific_params(params);
  const std::string no_uuid = "00000000-0000-0000-0000-000000000000";
  step_functions host{mem_, ctx_, false};
  auto in = scope();
  in.host = &host;
  in.attempt = 1;
  in.error_retries = 0;
  in.step_uuid = &no_uuid;
  in.as_first_run = true;
  auto passes = 0;
  while (passes < passes_max && evaluate_again(params, names, in))
    ++passes;
  if (host.broken())
    broken_ = host.broken();
  return worker_inputs_digest(mem_, params);
}

/// Called before an attempt starts its job. Creates the worker state of a worker step.
void step_processor::inherit_external_id() {
  auto& state = mem_.state;
  if (!state.worker && !state.external_id) {
    auto earlier = earlier_external_work(mem_.id, *ctx_.rows);
    if (!earlier) {
      broken_ = earlier.error();
      return;
    }
    if (mem_.definition().type == model::step_type::worker)
      state.worker.emplace();
    else if (earlier->id.empty())
      return;
    const auto inherited = external_id_of(state);
    inherited.id = std::move(earlier->id);
    inherited.inputs_digest = std::move(earlier->inputs_digest);
  }
  const auto work = external_id_of(state);
  if (work.id.empty() || work.inputs_digest == current_inputs_digest())
    return;
  note(model::log_level::warn,
       "The job does not get the external id of an earlier job, because its type, params or "
       "secrets are different. ["
         + work.id + "] may still be running");
  record_external_id({});
}

void step_processor::record_external_id(const std::string& id) {
  const auto work = external_id_of(mem_.state);
  work.id = id;
  changed_ = true;
  if (id.empty())
    work.inputs_digest.clear();
  else if (work.inputs_digest.empty())
    work.inputs_digest = current_inputs_digest();
}

/// A running process repeats its report until the confirmation, which leaves after the commit.
void step_processor::take_external_id(const job_update& update) {
  // An older leader would drop the id from the row.
  if (!update.external_id || !all_speak(protocol_4, ctx_))
    return;
  if (update.phase != job_update::phase_type::started)
    return record_external_id(*update.external_id);
  if (!mem_.state.external_id || mem_.state.external_id->seq < update.external_id_seq) {
    record_external_id(*update.external_id);
    mem_.state.external_id->seq = update.external_id_seq;
  }
  out_.effects.emplace_back(confirm_external_id{update.step_uuid, update.external_id_seq});
}

/// A pod has no supervisor, so it reports the id as an output.
void step_processor::take_external_id_output(const std::string& outputs_json) {
  constexpr std::string_view name = "tutti_external_id";
  if (outputs_json.find(name) == std::string::npos || !all_speak(protocol_4, ctx_))
    return;
  const auto outputs = merge_outputs({}, outputs_json, scope());
  if (const auto* output = outputs ? outputs->find(name) : nullptr;
      output && output->evaluated_result)
    record_external_id(params::to_text(*output->evaluated_result));
}

/// What the next attempt takes over from this one, which ended as `result`.
worker_state step_processor::worker_state_for_retry(model::step_status result) {
  const auto& job = *mem_.state.worker;
  worker_state next{.fence = job.fence,
                    .settled_fence = job.settled_fence,
                    .settled_as = job.settled_as};
  if (result == model::step_status::succeeded || job.external_id.empty())
    return next;
  next.external_id = job.external_id;
  // Release 0.2.0 stores an id without a digest.
  next.inputs_digest = job.inputs_digest.empty() ? current_inputs_digest() : job.inputs_digest;
  return next;
}

void step_processor::note_abandoned_work() {
  if (const auto& work = mem_.state.external_id; work && !work->id.empty())
    note(model::log_level::warn, "The external work [" + work->id + "] may still be running");
  const auto& job = mem_.state.worker;
  // FINISHING follows a reported success, for which release 0.2.0 does not set `end_confirmed`.
  if (job && !job->external_id.empty() && !job->end_confirmed
      && mem_.state.state.status != model::step_status::finishing)
    note(model::log_level::warn, "No worker has confirmed the end of the job, so ["
                                   + job->external_id + "] may still be running");
}

} // namespace tutti::engine
