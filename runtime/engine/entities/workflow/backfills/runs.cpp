#include "runtime/engine/entities/workflow/backfills/driver.hpp"

#include <algorithm>

// Creates and stops the runs of backfills, and records their results. A backfill has one row for
// each of its *times*, the scheduled times that it runs. A time is pending until its run is
// created, and then has the state of that run. `time.key` orders the times, and the cursors
// `pending_from` and `queued_from` say where the first pending and queued one can be.
//
// A backfill is *busy* while it has runs to create or to stop. Each timer handles one slice of the
// first busy backfill, so a large backfill never blocks its workflow. A pending time becomes an
// ordinary start, unless another start has *served* it: has run the same work.
//
// `save` runs at the end of the workflow's decisions, and copies the state of each changed run to
// the row of its time. The result is therefore committed with the end of the run, and remains after
// retention has removed the run.
namespace tutti::engine {

namespace {

/// Each slice costs a commit and a packet to each shard. A much larger one would use up the time
/// that a decision has for its expressions, and be repeated in the slow lane.
constexpr std::int64_t backfill_starts_per_slice = 25;
constexpr std::int64_t backfill_stops_per_slice = 100;
/// Stopped runs are work for other shards, which must be able to keep up.
constexpr time_ms backfill_stop_pause_ms = 20;
/// The pause while the workflow accepts no run.
constexpr time_ms backfill_retry_ms = 1000;

/// Keeps the workflow's lists and sums in step with one backfill.
void update_backfill_index(backfill_index& index, const backfill_record& before,
                           const backfill_record& now) {
  index.pending += now.pending - before.pending;
  index.queued += now.queued - before.queued;
  if (now.unfinished() == 0)
    std::erase(index.unfinished, now.id);
  else if (const auto at = std::ranges::lower_bound(index.unfinished, now.id);
           at == index.unfinished.end() || *at != now.id)
    index.unfinished.insert(at, now.id);
  // A backfill that creates runs joins the end of the busy list. One that has runs to stop goes
  // first.
  if (now.stopping || !now.creates_runs())
    std::erase(index.busy, now.id);
  else if (std::ranges::count(index.busy, now.id) == 0)
    index.busy.push_back(now.id);
  if (now.stopping && now.queued > 0)
    index.busy.insert(index.busy.begin(), now.id);
}

/// About the size of the message that creates a run. Its spec was measured when the run was queued.
std::size_t creation_bytes(const envelope& creation, run_table& runs) {
  if (const auto* request = creation.what->get_if<create_run>(); request && !request->definition) {
    const auto queued = runs.changed().find({request->spec.instance_id, request->spec.run_id});
    if (queued != runs.changed().end() && queued->second.queued)
      return static_cast<std::size_t>(queued->second.spec_bytes);
  }
  return encode_envelope(creation).size();
}

} // namespace

status backfill_driver::on_timer() {
  index_.armed = false;
  mark_changed();
  queue_.request_launch();
  if (index_.busy.empty())
    return unit{};
  const auto backfill = TUTTI_TRY(ledger_.get(index_.busy.front()));
  return backfill->stopping ? stop_runs(*backfill) : create_runs(*backfill);
}

/// Creates the runs of the next few pending times. `common` is the request that all of them share.
status backfill_driver::create_runs(backfill_record& backfill) {
  if (const auto conflict = backfill_strategy_conflict(state_)) {
    backfill.stop_reason = conflict->message;
    return cancel_pending_times(backfill);
  }
  const auto common = backfill_request_of(backfill);
  const auto times = ledger_.times_in(backfill, time_state::pending, backfill.pending_from,
                                      std::min(backfill.pending, backfill_starts_per_slice));
  if (!common || !times)
    return common ? times.error() : common.error();
  invariant(!times->empty(), "each pending time has a row");
  const auto version = versions_.resolve(common->version);
  slice_budget budget{times->size()};
  for (const auto& time : *times) {
    if (queue_.is_full() || (version && versions_.is_purging(*version))) {
      arm_timer(backfill_retry_ms);
      break;
    }
    backfill.pending_from = time.key;
    const auto sent = out_.sends.size();
    TUTTI_TRY(create_backfill_run(backfill, *common, time));
    // The slice is also limited by the size of the messages that create the runs.
    const auto bytes = out_.sends.size() > sent ? creation_bytes(out_.sends[sent], runs_) : 0;
    if (!backfill.creates_runs() || !budget.spend(bytes))
      break;
  }
  return unit{};
}

status backfill_driver::create_backfill_run(backfill_record& backfill, const start_run& common,
                                            backfill_time time) {
  invariant(time.state == time_state::pending, "only a pending time gets a new instance");
  auto request = backfill_run_request(common, time);
  const auto known = TUTTI_TRY(runs_.request_of(request.uuid));
  const auto is_served = TUTTI_TRY(is_time_served(common, backfill, time));
  // The schedule, or another start, has taken this time meanwhile.
  if (known || is_served) {
    ledger_.remove(backfill, time);
    return unit{};
  }
  // A run whose params cannot be evaluated is stored as failed, so that it leaves no hole. Under
  // `strict_sequential` that failure would block the earlier times that are still unfinished, so
  // the start is rejected instead while there are any.
  request.request.persist_failed_run = queue_.strategy().rule != model::run_rule::strict_sequential
                                       || backfill.queued + backfill.running == 0;
  // Admission reports as it does to a client, through the decision's response and refusal. No
  // client waits here, so both are taken out again.
  auto ok = admission_.start(request, {.backfill = &backfill, .backfill_key = time.key});
  out_.answer.reset();
  TUTTI_TRY(ok);
  if (const auto refusal = std::exchange(out_.refusal, std::nullopt)) {
    // The time stays pending. A deferred backfill creates no runs until its earlier ones have
    // finished. `save` then clears the flag, and the time is retried.
    backfill.deferred = !request.request.persist_failed_run;
    if (backfill.deferred)
      return unit{};
    backfill.stop_reason = "the run for " + time.label + " did not start: " + refusal->message;
    return cancel_pending_times(backfill);
  }
  time.instance_id = state_.latest_instance_id;
  time.run_id = 1;
  time.launched = false;
  ledger_.move(backfill, std::move(time), time_state::queued);
  return unit{};
}

status backfill_driver::stop_runs(backfill_record& backfill) {
  const auto times
    = TUTTI_TRY(ledger_.times_in(backfill, time_state::queued, backfill.queued_from,
                                 std::min(backfill.queued, backfill_stops_per_slice)));
  invariant(!times.empty(), "each queued time has a row");
  slice_budget budget{times.size()};
  for (const auto& time : times) {
    auto summary = TUTTI_TRY(queued_summary_of(time));
    const auto bytes = static_cast<std::size_t>(summary.spec_bytes);
    backfill.queued_from = time.key;
    // `clearings` counts how often a user has cleared all failures of the workflow. A failure
    // blocks the queue only until that count rises.
    queue_.end_queued({time.instance_id, time.run_id}, std::move(summary),
                      backfill_termination(backfill), state_.clearings);
    if (!budget.spend(bytes))
      break;
  }
  if (backfill.queued > std::ssize(times))
    arm_timer(backfill_stop_pause_ms);
  return unit{};
}

result<run_summary> backfill_driver::queued_summary_of(const backfill_time& time) const {
  auto summary = TUTTI_TRY(runs_.summary_of({time.instance_id, time.run_id}));
  invariant(summary && summary->queued, "a queued time has a queued run");
  return std::move(*summary);
}

/// Copies the state of a changed run to the row of its time.
status backfill_driver::record_result(run_ref run, const run_summary& summary) {
  auto stored = TUTTI_TRY(ledger_.time_of(summary.backfill_id, summary.backfill_key));
  auto& time = stored;
  // Ignores a run that no longer stands for the time: the time has another instance or a later run,
  // or is pending again. Such a run's summary still changes when a user unblocks the queue, that
  // is, clears its failure.
  if (!time || time->instance_id != run.first || time->run_id > run.second
      || (time->state == time_state::pending && is_terminal(summary.status)))
    return unit{};
  const auto backfill = TUTTI_TRY(ledger_.get(summary.backfill_id));
  const auto next = time_state_of(summary);
  time->run_id = run.second;
  time->launched = time->launched || next == time_state::running;
  ledger_.move(*backfill, std::move(*time), next);
  return unit{};
}

status backfill_driver::save() {
  const auto before = index_;
  for (const auto& [run, summary] : runs_.changed()) {
    // `regular_from` is where the search for queued runs outside backfills starts (priority.cpp). A
    // restart can queue an instance below it.
    if (summary.backfill_key == 0 && summary.queued && !summary.is_set_aside) {
      index_.regular_from = std::min(index_.regular_from, run.first);
      if (index_.queued > 0 || state_.run_limit)
        queue_.request_launch();
    }
    if (summary.backfill_key != 0)
      TUTTI_TRY(record_result(run, summary));
  }
  for (auto& [id, entry] : ledger_.entries()) {
    auto& backfill = entry.current;
    invariant(entry.stored.id == 0 || entry.stored.is_open()
                || backfill.total() <= entry.stored.total(),
              "only an open backfill gains times");
    // The exception is a run that has borrowed the slot of a later run that waits for it
    // (`depends_on_past`, keys/past_slots.cpp).
    invariant(backfill.spec.concurrency == 0 || backfill.running <= entry.stored.running
                || backfill.running <= backfill.spec.concurrency || past_.has_lent_slot(),
              "a backfill starts no run beyond its concurrency");
    if (backfill.queued + backfill.running == 0)
      backfill.stopping = backfill.deferred = false;
    if (backfill.unfinished() > 0)
      backfill.end_time = 0;
    else if (backfill.end_time == 0)
      backfill.end_time = ctx_.now;
    update_backfill_index(index_, entry.stored, backfill);
  }
  ledger_.save(out_.rows);
  invariant(index_.queued <= state_.queued_count, "queued runs of backfills are in the queue");
  if (!index_.busy.empty())
    arm_timer(1);
  if (queue_.is_launch_due())
    send(workflow_entity(state_.workflow_id), resume_entity{});
  if (index_ != before)
    mark_changed();
  return unit{};
}

void backfill_driver::arm_timer(time_ms pause_ms) {
  if (std::exchange(index_.armed, true))
    return;
  // A timer is identified by its time, so the next one must have another.
  const auto due = ctx_.now + pause_ms;
  index_.due = due == index_.due ? due + 1 : due;
  arm(timer_kind::backfill, index_.due);
}

/// Whether the current run of the time's key is from outside this backfill, and is queued, running
/// or successful. A backfill with a name or params (a `variant`) repeats work on purpose, so its
/// times are never served.
result<bool> backfill_driver::is_time_served(const start_run& common,
                                             const backfill_record& backfill,
                                             const backfill_time& time) {
  const auto version = versions_.resolve(common.version);
  if (!keys_.keeps_records() || !backfill.spec.variant.empty() || !version)
    return false;
  const auto definition = TUTTI_TRY(versions_.definition_of(*version));
  const auto resumed = TUTTI_TRY(admission_.resumed_definition(definition->workflow, &backfill));
  const key_rule rule{resumed ? *resumed : definition->workflow};
  const auto start = rule.key_of(time, {}, backfill.spec.daily);
  const auto* record = start ? keys_.find(start->key.id()) : nullptr;
  const auto* run = record ? record->current_run() : nullptr;
  if (!run || run->state == time_state::failed || run->state == time_state::stopped)
    return false;
  // A run of this same backfill does not serve the time. Two triggers with the same params that
  // fire together are two times with one key, and each needs its run. A run without a summary has
  // been removed by retention, and still counts.
  const auto summary = TUTTI_TRY(runs_.summary_of({run->instance_id, run->run_id}));
  return !summary || summary->backfill_id != backfill.id;
}

} // namespace tutti::engine
