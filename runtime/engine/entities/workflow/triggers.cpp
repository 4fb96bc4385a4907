#include "runtime/engine/entities/workflow/triggers.hpp"

#include "runtime/engine/entities/schedule/catch_up.hpp"

#include <set>

// Connects a workflow to the two entities that run its triggers. After a push, an activation or a
// change of properties, it sends them the triggers that are now in force.
//
// The schedule requests runs for the times that are due. They are started in order, up to the first
// that is held or rejected, and the response names those that exist. The schedule repeats the rest
// later; each time has a fixed request ID, so none is lost or started twice.
namespace tutti::engine {

namespace {

start_run scheduled_request(const std::string& trigger_uuid, const due_run& run, time_ms now) {
  start_run out;
  out.version = "active";
  out.uuid = run.request_id;
  out.time_trigger = run.trigger + 1;
  auto& request = out.request;
  request.initiator.type = model::initiator_type::time;
  request.initiator.trigger_uuid = trigger_uuid;
  request.initiator.trigger_time = run.time;
  request.initiator.timezone = run.timezone;
  request.request_time = now;
  request.persist_failed_run = true;
  model::param run_ts;
  run_ts.type = model::param_type::integer;
  run_ts.literal = model::value{run.scheduled_time()};
  request.run_params = model::param_map{{"RUN_TS", std::move(run_ts)}};
  return out;
}

std::size_t bytes_sent_since(const outcome& out, std::size_t first) {
  std::size_t bytes = 0;
  for (auto i = first; i < out.sends.size(); ++i)
    bytes += encode_envelope(out.sends[i]).size();
  return bytes;
}

} // namespace

status workflow_triggers::update() {
  TUTTI_TRY(holder_.update());
  auto ok = update_signal_triggers();
  if (ok)
    ok = versions_.update_catalog();
  if (ok)
    ok = deadlines_.update();
  return ok ? update_schedule() : ok;
}

/// Sends the signal triggers of the active version, unless there are none and were none.
status workflow_triggers::update_signal_triggers() {
  set_signal_triggers request;
  if (state_.active_version != 0) {
    auto definition = TUTTI_TRY(versions_.definition_of(state_.active_version));
    const auto& workflow = definition->workflow;
    if (!state_.snapshot.properties.signal_trigger_disabled.value_or(false))
      request.triggers = listening_triggers(workflow);
    keys_.listen(workflow);
  }
  if (request.triggers.empty() && !has_signal_triggers_)
    return unit{};
  has_signal_triggers_ = !request.triggers.empty();
  touch();
  send(triggers_entity(state_.workflow_id), std::move(request));
  return unit{};
}

status workflow_triggers::on(const start_scheduled& request) {
  auto response = TUTTI_TRY(start_due(request));
  return holder_.respond(request, std::move(response));
}

/// Starts the runs in order, up to the first one that is held, is refused or fills a slice. The
/// schedule asks again for the others.
result<scheduled_started> workflow_triggers::start_due(const start_scheduled& request) {
  scheduled_started response{
    .trigger_uuid = request.trigger_uuid, .due = request.due, .runs = {}, .held_up = {}};
  if (!request.skipped.empty())
    timeline_.note("maestro", request.skipped);
  if (state_.active_version != 0 && versions_.is_purging(state_.active_version)) {
    response.held_up = "retention is removing old copies of the active version";
    return response;
  }
  if (state_.holds && request.due <= state_.holds->rewind_time) {
    response.held_up = "the schedule is being replaced";
    return response;
  }
  const auto superseded = TUTTI_TRY(superseded_count(request));
  std::set<std::string_view> seen; // Equal triggers share their request ids.
  slice_budget budget{request.runs.size()};
  for (const auto& run : request.runs) {
    const auto action = TUTTI_TRY(holder_.action_for(request, run));
    if (action == due_time_action::hold)
      break;
    const auto sent = out_.sends.size();
    const start_origin origin{.is_superseded = response.runs.size() < superseded};
    if (action == due_time_action::start && seen.insert(run.request_id).second)
      TUTTI_TRY(admission_.start(scheduled_request(request.trigger_uuid, run, ctx_.now), origin));
    if (out_.refusal) {
      response.held_up = std::exchange(out_.refusal, std::nullopt)->message;
      break;
    }
    response.runs.push_back(run);
    // The last run, as a rule the only one, is not measured.
    if (&run != &request.runs.back() && !budget.spend(bytes_sent_since(out_, sent)))
      break;
  }
  out_.answer.reset();
  return response;
}

/// How many of the due runs come before the latest one that is new. A run strategy that favors the
/// latest run stops those immediately. 0 under any other strategy.
result<std::size_t> workflow_triggers::superseded_count(const start_scheduled& request) const {
  std::size_t count = 0;
  if (!queue_.favours_latest())
    return count;
  std::set<std::string_view> seen;
  for (std::size_t i = 0; i < request.runs.size() + request.next_requests.size(); ++i) {
    const auto& id = i < request.runs.size() ? request.runs[i].request_id
                                             : request.next_requests[i - request.runs.size()];
    const auto known = TUTTI_TRY(runs_.request_of(id));
    if (!known && seen.insert(id).second)
      count = i;
  }
  return count;
}

/// Sends the time triggers that are in force to the schedule entity, or removes its schedule.
status workflow_triggers::update_schedule() {
  std::vector<model::time_trigger> triggers;
  std::optional<schedule_state> next;
  if (state_.active_version != 0
      && !state_.snapshot.properties.time_trigger_disabled.value_or(false)) {
    const auto definition = TUTTI_TRY(versions_.definition_of(state_.active_version));
    triggers = definition->workflow.time_triggers.value_or(triggers);
    if (!triggers.empty())
      next = holder_.continued_schedule(definition->workflow);
  }
  if (next && !has_schedule_entity_) {
    has_schedule_entity_ = true;
    mark_changed();
  }
  // `schedule_` is set only if an older release has kept the schedule in the workflow. Its progress
  // moves to the schedule entity.
  if (next && schedule_ && schedule_->trigger_uuid == next->trigger_uuid)
    next = schedule_;
  if (const auto own = std::exchange(schedule_, std::nullopt)) {
    if (own->due != 0)
      disarm(timer_kind::time_trigger, own->due);
    if (!next)
      erase_row(rows::schedule(state_.workflow_id));
  }
  if (has_schedule_entity_) {
    if (next)
      next->definitions = std::move(triggers);
    send(schedule_entity(state_.workflow_id), set_schedule{.next = std::move(next)});
  }
  return unit{};
}

} // namespace tutti::engine
