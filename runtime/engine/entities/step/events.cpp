#include "runtime/engine/bookkeeping/sink/identity.hpp"
#include "runtime/engine/bookkeeping/sink/record.hpp"
#include "runtime/engine/definition/environment.hpp"
#include "runtime/engine/entities/step/processor.hpp"
#include "runtime/engine/state/step_failure.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/trial_ids.hpp"

#include <algorithm>

/// Reports an attempt's changes of status to *sinks*, the outside systems that receive events, such
/// as an OpenLineage server. One event lists all statuses that a decision has entered. `parent_ids`
/// builds the environment variables that tell a job which attempt it belongs to.
namespace tutti::engine {

namespace {

event_result attempt_event_result(const model::step_runtime_state& state) {
  using enum model::step_status;
  if (!is_terminal(state.status) || state.status == unsatisfied || state.status == disabled)
    return event_result::none;
  if (state.status == stopped || state.status == skipped)
    return state.start_time ? event_result::aborted : event_result::none;
  return state.status == succeeded ? event_result::succeeded : event_result::failed;
}

} // namespace

void step_processor::record_status_event() {
  const auto& attempt = mem_.state;
  const auto before = attempt.attempt == before_.attempt ? before_.status
                                                         : model::step_status::not_created;
  if (attempt.state.status != (entered_.empty() ? before : entered_.back()))
    entered_.push_back(attempt.state.status);
  if (entered_.empty())
    return;
  auto event = event_of_run(*mem_.run, event_path_of(*mem_.run, mem_.id.step_id, attempt.attempt),
                            ctx_);
  if (!event)
    return;
  event->kind = event_kind::attempt;
  event->step_uuid = attempt.step_uuid;
  event->step_instance_id = attempt.step_instance_id;
  event->statuses.emplace_back(to_string(before));
  for (const auto entered : entered_)
    event->statuses.emplace_back(to_string(entered));
  event->time = attempt.state.modify_time.value_or(ctx_.now);
  event->start_time = attempt.state.start_time.value_or(event->time);
  event->result = is_terminal(before) ? event_result::none : attempt_event_result(attempt.state);
  // Each attempt must start once for the sink. One that fails before it starts does so together
  // with its result. A return to STARTING, after a lost worker or for a later call, does not count.
  event->starts = attempt.state.start_time
                    ? before != model::step_status::running && !attempt.is_past_first_call()
                        && std::ranges::count(entered_, model::step_status::starting) > 0
                    : event->result != event_result::none;
  if (event->result == event_result::failed) {
    event->failure = failure_text(attempt);
    event->excerpt = job_error_line(attempt);
  }
  if (event->result != event_result::none) {
    constexpr std::size_t listed_max = 200;
    const auto report = model::data_report_of(attempt.artifacts).value_or(model::data_report{});
    for (std::size_t i = 0; i < std::min(report.reads.size(), listed_max); ++i)
      event->inputs.push_back(report.reads[i].id());
    for (std::size_t i = 0; i < std::min(report.writes.size(), listed_max); ++i)
      event->outputs.push_back(report.writes[i].id());
  }
  record_event(std::move(*event), ctx_, out_);
}

model::string_map step_processor::parent_ids() const {
  model::string_map variables;
  if (const auto& properties = mem_.run->properties(); properties.trial)
    variables.set("TUTTI_TRIAL", model::trial_user_name(properties.owner));
  else if (ctx_.sinks)
    variables = parent_variables(event_path_of(*mem_.run, mem_.id.step_id, mem_.state.attempt),
                                 *ctx_.sinks, ctx_.options->cluster_name);
  if (auto name = model::environment_of(mem_.run->defining_workflow()); !name.empty())
    variables.set("TUTTI_ENV", std::move(name));
  if (const auto& values = mem_.run->workflow->workflow.environment;
      values && to_string(mem_.definition().type) == "Python")
    variables.set("TUTTI_ENV_PARAMS", environment_values_json(*values, mem_.run->params()));
  return variables;
}

} // namespace tutti::engine
