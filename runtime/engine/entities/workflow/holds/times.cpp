#include "runtime/engine/entities/schedule/catch_up.hpp"
#include "runtime/engine/entities/workflow/holds/holder.hpp"

#include <algorithm>
#include <utility>

// With `hold_triggers`, a scheduled time that cannot start immediately is held instead of queued.
// The schedule waits for the response to each request, and applies `catchup` when it continues. So
// the workflow holds all times simply by withholding one response, and sends it when there is room.
// A time that already has a run is skipped.
//
// `passed_time` is the time up to which the schedule needs no more runs. `is_behind` means that
// later times may be held, so a new schedule must continue from there, and not from now.
namespace tutti::engine {

schedule_state trigger_holder::continued_schedule(const model::workflow& definition) const {
  if (!holds_ || !holds_->is_behind)
    return subscribe(definition, ctx_.now);
  auto schedule = subscribe(definition, holds_->passed_time);
  // A response to the earlier schedule must not match this one.
  if (schedule.due != 0)
    schedule.due = std::max(schedule.due, ctx_.now + 1);
  return schedule;
}

/// Makes the schedule continue after `time`, for a resume with `schedule_after`. The current
/// schedule is removed, and the caller sends a new one.
status trigger_holder::rewind(time_ms time) {
  if (!holds_ || holds_->passed_time == 0)
    return refuse(bad_request("schedule_after needs an active version of workflow ["
                              + state_.workflow_id + "] with a schedule and hold_triggers"));
  if (time <= 0 || time > ctx_.now)
    return refuse(bad_request("schedule_after must be a past time, in milliseconds since 1970"));
  holds_->response.reset();
  holds_->passed_time = time;
  holds_->rewind_time = ctx_.now;
  holds_->is_behind = true;
  touch();
  send(schedule_entity(state_.workflow_id), set_schedule{});
  return unit{};
}

result<due_time_action> trigger_holder::action_for(const start_scheduled& request,
                                                   const due_run& run) {
  if (!holds_)
    return due_time_action::start;
  const auto definition = TUTTI_TRY(versions_.definition_of(state_.active_version));
  // Admission rejects the request of a schedule that is no longer in force.
  if (request.trigger_uuid != time_trigger_uuid(definition->workflow)
      || state_.snapshot.properties.time_trigger_disabled.value_or(false))
    return due_time_action::start;
  if (run.time <= holds_->passed_time || has_run_for(definition->workflow, run))
    return due_time_action::pass;
  const auto has_room = TUTTI_TRY(queue_.has_room_for_trigger());
  return has_room ? due_time_action::start : due_time_action::hold;
}

bool trigger_holder::has_run_for(const model::workflow& definition, const due_run& run) {
  backfill_time time;
  time.run_ts = run.scheduled_time();
  time.time_trigger = run.trigger + 1;
  time.timezone = run.timezone.value_or("");
  const auto start = key_rule{definition}.key_of(time, {}, false);
  const auto* record = start ? keys_.find(start->key.id()) : nullptr;
  const auto* existing = record ? record->current_run() : nullptr;
  // The records of release 0.6.0 include the jitter.
  return existing != nullptr && !existing->is_cancelled
         && (record->run_ts == time.run_ts || record->run_ts == run.time);
}

/// Sends the response to the schedule, or withholds it if the first due time is held.
status trigger_holder::respond(const start_scheduled& request, scheduled_started response) {
  if (holds_ && !request.runs.empty() && response.runs.empty() && response.held_up.empty()) {
    holds_->response = std::move(response);
    holds_->response_since = ctx_.now;
    holds_->is_behind = true;
    touch();
    return deadlines_.update();
  }
  if (holds_ && !response.runs.empty()) {
    // The last time itself is not passed yet, because another trigger may have the same time.
    holds_->passed_time = std::max(holds_->passed_time, response.runs.back().time - 1);
    holds_->is_behind = response.runs.size() < request.runs.size()
                        || !request.next_requests.empty();
    response.passed_time = holds_->passed_time;
    mark_changed();
  }
  send(schedule_entity(state_.workflow_id), std::move(response));
  return unit{};
}

void trigger_holder::release_schedule() {
  auto response = std::exchange(holds_->response, std::nullopt);
  if (!response)
    return;
  response->passed_time = holds_->passed_time;
  send(schedule_entity(state_.workflow_id), std::move(*response));
  mark_changed();
}

} // namespace tutti::engine
