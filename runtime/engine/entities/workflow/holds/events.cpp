#include "runtime/engine/bookkeeping/keys/merged_events.hpp"
#include "runtime/engine/entities/workflow/holds/holder.hpp"

#include <algorithm>
#include <utility>

// With `hold_triggers`, the events of triggers without keys are collected in one batch, instead of
// queuing a run each. A burst of events, or a long pause, then causes one run.
//
// The batch starts when it has the events of a complete trigger, its quiet period or maximum wait
// has passed, and the queue has room. It also starts when it reaches the number of events that a
// run can list, so that none is lost.
namespace tutti::engine {

status trigger_holder::on(const start_run& request) {
  const auto& by = request.request.initiator;
  // Only the start of a signal trigger joins the batch. A start with `first_signal_id_map` is a
  // finished batch itself.
  if (!holds_ || ctx_.client != 0 || by.type != model::initiator_type::signal || !request.signals
      || by.first_signal_id_map)
    return admission_.on(request);
  const auto active = TUTTI_TRY(versions_.definition_of(state_.active_version));
  const auto& definition = active->workflow;
  // Admission rejects and reports what a pause drops.
  if (!is_batch_input(definition, by.trigger_uuid.value_or(""))
      || is_dropped_by_pause(request, state_, definition))
    return admission_.on(request);
  auto batch = TUTTI_TRY(read_batch());
  // With `start_on_resume: false`, an event during a pause is listed, but does not help to complete
  // the batch.
  add_to_batch(batch, request, !state_.paused || definition.start_on_resume.value_or(true));
  // A queued run is better than one that cannot list its events.
  if (const auto& signals = *batch.request.signals;
      signals.events.size() >= merged_events_max
      && progress_of_batch(batch, definition).is_complete())
    send(workflow_entity(state_.workflow_id), take_batch(std::move(batch), definition));
  else
    store_batch(batch, definition);
  return unit{};
}

status trigger_holder::on_timer() {
  const auto due = std::exchange(holds_->due, 0);
  mark_changed();
  const auto has_room = TUTTI_TRY(queue_.has_room_for_trigger());
  if (!has_room || !has_startable_events() || holds_->start_time > std::max(due, ctx_.now)
      || versions_.is_purging(state_.active_version))
    return unit{};
  const auto active = TUTTI_TRY(versions_.definition_of(state_.active_version));
  auto batch = TUTTI_TRY(read_batch());
  const auto request = take_batch(std::move(batch), active->workflow);
  const auto drops = state_.drops;
  TUTTI_TRY(admission_.start(request, {}));
  out_.answer.reset();
  // Nobody waits for this start, so a rejection goes to the timeline, unless admission has already
  // recorded it as a drop.
  if (const auto refusal = std::exchange(out_.refusal, std::nullopt);
      refusal && drops == state_.drops)
    timeline_.note_refused_trigger(request, *refusal);
  return unit{};
}

bool trigger_holder::has_startable_events() const {
  return holds_->start_time != 0
         && !state_.snapshot.properties.signal_trigger_disabled.value_or(false);
}

result<event_batch> trigger_holder::read_batch() const {
  if (holds_->event_count == 0)
    return event_batch{};
  auto batch = TUTTI_TRY(read_row<event_batch>(event_batch_key(state_.workflow_id)));
  if (!batch || !batch->request.signals)
    return error{ec::corrupt,
                 "the held events of workflow [" + state_.workflow_id + "] have no row"};
  return std::move(*batch);
}

void trigger_holder::store_batch(const event_batch& batch, const model::workflow& definition) {
  write_row(event_batch_key(state_.workflow_id), batch);
  holds_->event_count = std::ssize(batch.request.signals->events);
  touch();
  if (!progress_of_batch(batch, definition).is_complete()) {
    holds_->complete_since = holds_->start_time = 0;
    return;
  }
  if (holds_->complete_since == 0)
    holds_->complete_since = ctx_.now;
  const auto period = definition.quiet_period.value_or(model::quiet_period{});
  const auto newest = batch.request.request.request_time.value_or(ctx_.now);
  holds_->start_time = std::min(newest + period.duration_ms(),
                                holds_->complete_since + period.max_wait_ms());
}

start_run trigger_holder::take_batch(event_batch batch, const model::workflow& definition) {
  auto progress = progress_of_batch(batch, definition);
  invariant(progress.is_complete(), "held events start a run only for a complete trigger");
  batch.request.request.initiator.trigger_uuid = std::move(progress.trigger_uuid);
  erase_batch();
  return std::move(batch.request);
}

void trigger_holder::erase_batch() {
  if (holds_->event_count != 0)
    erase_row(event_batch_key(state_.workflow_id));
  if (holds_->due != 0)
    disarm(timer_kind::held_starts, holds_->due);
  holds_->event_count = holds_->complete_since = holds_->start_time = holds_->due = 0;
  mark_changed();
}

/// The events pass to the triggers of another version, as far as those read their signals.
status trigger_holder::update_batch(const model::workflow& definition) {
  const auto count = holds_->event_count;
  if (count == 0)
    return unit{};
  auto batch = TUTTI_TRY(read_batch());
  remove_unread_events(batch, definition);
  auto kept = std::ssize(batch.request.signals->events);
  // The quiet period may have become shorter.
  if (const auto due = std::exchange(holds_->due, 0); due != 0)
    disarm(timer_kind::held_starts, due);
  if (kept > 0 && model::batches_events(definition)) {
    store_batch(batch, definition);
  } else if (progress_of_batch(batch, definition).is_complete()) {
    send(workflow_entity(state_.workflow_id), take_batch(std::move(batch), definition));
  } else {
    erase_batch();
    kept = 0;
  }
  if (kept < count)
    timeline_.record_drops({.message = "Held signal events were dropped, because their trigger was "
                                       "changed or the workflow was disabled",
                            .count = count - kept});
  return unit{};
}

} // namespace tutti::engine
