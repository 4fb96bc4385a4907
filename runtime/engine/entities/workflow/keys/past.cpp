#include "runtime/engine/entities/workflow/keys/past.hpp"

#include "runtime/engine/state/call_turn.hpp"
#include "runtime/engine/state/run_date.hpp"

#include <algorithm>
#include <cstdlib>
#include <utility>

// The workflow's side of `depends_on_past`: a step asks whether the same step has completed for the
// previous key. A *key* names a unit of work, such as one day (`state/keys.hpp`). Keys with the
// same values form a *chain* in the order of their logical times, and instances without a time in
// the order of their numbers. The order of the starts does not matter, so a backfill and the
// schedule can share a chain.
//
// The check walks back along the chain, and ignores keys that never ran or skipped the step.
// The response, `past_step_checked`, has one of three meanings:
// - `complete`: the step may start.
// - `failure`: the past has failed or is missing. The step then waits for a *repair*, which is
//   a later run that completes the earlier key.
// - Neither: the step waits for an unfinished run.
//
// A waiting step is stored in the earlier key's record, and is checked again when that record
// changes (`is_watched`). If the record cannot tell, the question goes to the earlier run itself.
//
// The main risk is a deadlock. A *slot* is one of the runs that the run strategy allows at a time,
// and the earlier run may be queued for the slot that the waiting run occupies. A step therefore
// waits for a queued run only if that run will get a slot, or can borrow this one (past_slots.cpp).
namespace tutti::engine {

namespace {

constexpr std::size_t past_waiters_max = 100;
/// The walk gives up after passing over this many keys, and lets the step start.
constexpr int passed_keys_max = 10'000;
/// A stop of several runs reaches them one by one. For this long after the earlier run was stopped,
/// a step does not report that stop, because its own stop may be on the way.
constexpr time_ms shared_stop_delay_ms = 5000;

std::string past_failure_text(const key_record& previous) {
  return std::string{previous.last->state == time_state::stopped ? "was stopped" : "has failed"}
         + (previous.key.is_dated() ? " for " + previous.key.text() : "")
         + " without completing this step";
}

bool has_started_run(const key_record& record) {
  return record.last && !record.last->is_cancelled;
}

/// The state of the step for a key. A key that has no unfinished run, and has never launched one,
/// is ignored.
past_state past_state_of(const key_record& record, const std::string& step_id) {
  if (record.active_count == 0 && !has_started_run(record))
    return past_state::passed_over;
  const auto* known = record.steps.find(step_id);
  return known ? known->state : past_state::open;
}

/// Whether a run can succeed without completing all its steps.
bool can_hide_failed_steps(const model::workflow& definition) {
  return definition.result_from == model::result_source::leaves;
}

/// Stores the request in the record, unless its list is full. Returns whether a change of the
/// record will wake the step.
bool add_past_waiter(key_record& record, const check_past_step& request) {
  auto& waiters = record.waiters;
  if (std::ranges::count(waiters, request) == 0 && waiters.size() < past_waiters_max)
    waiters.push_back(request);
  return std::ranges::count(waiters, request) > 0;
}

/// Marks the step as open in its own key, so that later keys wait until it reports again. `basis`
/// says whether the step has built on the latest result of the previous key (past_repairs.cpp).
void reopen_past_step(key_record& own, const entity_id& step) {
  auto& known = own.steps[step.step_id];
  if (known.instance_id != step.instance_id || known.run_id != step.run_id)
    known = {.instance_id = step.instance_id, .run_id = step.run_id, .basis = known.basis};
  if (known.state == past_state::open && known.basis == past_basis::outdated)
    known.basis = past_basis::renewing;
}

} // namespace

status past_dependencies::on(const check_past_step& request) {
  const auto summary = TUTTI_TRY(runs_.summary_of({request.step.instance_id, request.step.run_id}));
  // A waiter that its predecessor has woken may have been stopped meanwhile.
  if (!summary || is_terminal(summary->status))
    return unit{};
  auto* own = records_.find(past_key_of(*summary));
  // The records decide if the key is in a chain. While old runs are still being migrated to
  // records, the previous instance that the request names decides instead.
  if (own && own->past_position != 0 && (state_.keys.is_complete() || request.instance_id == 0))
    return check_past_keys(request, *own, summary->version_id);
  return check_past_instance(request, request.instance_id);
}

/// Handles a step that wants to call a subworkflow with `depends_on_past`, which takes its calls in
/// the order of their dates. The check travels up through the workflows above the caller. Each one
/// notes an obstacle if its queued runs may need the waiting run's slot. The top-level workflow
/// then routes the check through its running instances of earlier dates.
status past_dependencies::on(check_call_turn check) {
  invariant(!check.is_past_top, "the top-level workflow is the last one on the route");
  if (check.route.empty()) {
    check.route = TUTTI_TRY(earlier_running(check));
    check.is_past_top = true;
  } else if (state_.run_limit || (state_.queued_count > 0 && queue_.free_slots() == 0)) {
    check.obstacle = "it may need the slot of this run of [" + state_.workflow_id + "]";
  }
  pass_call_turn(std::move(check), out_);
  return unit{};
}

/// The running instances of earlier times with the same params, the latest time last. A queued run
/// does not count, since it may need the slot of the run that would wait for it.
result<std::vector<entity_id>> past_dependencies::earlier_running(const check_call_turn& check) {
  constexpr std::size_t route_max = 100;
  const auto own = TUTTI_TRY(runs_.summary_of({check.top_step.instance_id, check.top_step.run_id}));
  const auto* record = own ? records_.find(own->key) : nullptr;
  std::vector<entity_id> route;
  if (!own || !record || !record->key.is_dated())
    return route;
  std::multimap<std::string, run_ref> by_key;
  for (const auto& run : mem_.running) {
    if (check.awaited_instance != 0 && run.first != check.awaited_instance)
      continue;
    const auto summary = TUTTI_TRY(runs_.summary_of(run));
    const auto* other = summary && summary->key < own->key ? records_.find(summary->key) : nullptr;
    if (other && other->key.is_dated() && other->key.series == record->key.series)
      by_key.emplace(other->key.id(), run);
    if (by_key.size() > route_max)
      by_key.erase(by_key.begin());
  }
  route.reserve(by_key.size());
  for (const auto& [key, run] : by_key)
    route.push_back(instance_entity(state_.workflow_id, run.first, run.second));
  return route;
}

/// Checks what can delay the step before the previous keys are read, in this order: an earlier run
/// of the same key, an earlier key that borrows the slot, an earlier time that a backfill has yet
/// to create, and a time that has no run.
status past_dependencies::check_past_keys(const check_past_step& request, key_record& own,
                                          std::int64_t version) {
  const auto& step = request.step;
  const auto earlier = TUTTI_TRY(earlier_run_of_key(own, step));
  if (earlier != 0) {
    send(step, past_step_checked{.step_uuid = request.step_uuid,
                                 .instance_id = earlier,
                                 .is_watched = add_past_waiter(own, request)});
    return unit{};
  }
  reopen_past_step(own, step);
  auto* borrower = TUTTI_TRY(lend_slot(own, step.step_id));
  if (borrower) {
    send(step, past_step_checked{.step_uuid = request.step_uuid,
                                 .instance_id = borrower->active.front().instance_id,
                                 .is_watched = add_past_waiter(*borrower, request)});
    return unit{};
  }
  const auto is_early = TUTTI_TRY(has_uncreated_past(own));
  auto missing = TUTTI_TRY(missing_past_text(own, version));
  if (is_early || (!missing.empty() && !request.past_steps)) {
    // The run of a missing time wakes the waiters of the key before it.
    if (auto* previous = is_early ? nullptr : records_.previous_in_chain(own))
      add_past_waiter(*previous, request);
    send(step, past_step_checked{.step_uuid = request.step_uuid,
                                 .failure = is_early ? std::string{} : std::move(missing)});
    return unit{};
  }
  return check_previous_keys(request, own, version);
}

/// Walks back to the first key that decides, and responds. Leaving the loop means that the past is
/// complete.
status past_dependencies::check_previous_keys(const check_past_step& request, key_record& own,
                                              std::int64_t version) {
  const auto& step = request.step;
  auto* previous = records_.previous_in_chain(own);
  for (auto count = 0; previous && count < passed_keys_max;
       previous = records_.previous_in_chain(*previous), ++count) {
    const auto is_coming = TUTTI_TRY(awaits_active_run(*previous, step.step_id));
    if (is_coming)
      return await_previous_key(request, *previous, true);
    const auto state = past_state_of(*previous, step.step_id);
    const auto has_run = previous->active_count > 0 || has_started_run(*previous);
    if (state == past_state::passed_over && !(request.past_steps && has_run))
      continue;
    if (state != past_state::open)
      break;
    // The key has not reported the step as complete. Only a successful run makes up for that, and
    // only if a success implies that all steps have completed.
    if (previous->active_count > 0 || previous->last->state != time_state::succeeded)
      return await_previous_key(request, *previous, false);
    const auto definition = TUTTI_TRY(versions_.definition_of(version));
    if (!can_hide_failed_steps(definition->workflow))
      break;
    add_past_waiter(*previous, request);
    return check_past_instance(request, previous->last->instance_id);
  }
  auto& basis = own.steps[step.step_id].basis;
  basis = std::max(basis, past_basis::current);
  // `past_steps` names further steps that must have completed. Records know only the steps with
  // `depends_on_past`, so the earlier run has to check them.
  if (const auto* run = previous ? previous->current_run() : nullptr;
      run && request.past_steps && !request.past_steps->empty()) {
    add_past_waiter(*previous, request);
    return check_past_instance(request, run->instance_id);
  }
  send(step, past_step_checked{.step_uuid = request.step_uuid, .complete = true});
  return unit{};
}

/// Responds to a step whose previous key has not completed it.
/// @param is_coming a run of that key has yet to execute the step
status past_dependencies::await_previous_key(const check_past_step& request, key_record& previous,
                                             bool is_coming) {
  const auto has_run = has_started_run(previous);
  const auto* run = is_coming || !has_run ? previous.current_run() : &*previous.last;
  past_step_checked response{.step_uuid = request.step_uuid,
                             .instance_id = run ? run->instance_id : 0,
                             .is_watched = add_past_waiter(previous, request)};
  if (!is_coming && has_run && run->state == time_state::stopped
      && std::abs(ctx_.now - run->end_time) < shared_stop_delay_ms) {
    send(request.step, std::move(response));
    return unit{};
  }
  // The earlier run decides if the record does not know the step. It also decides for a failed
  // instance without a date, which nothing can repair once retention has removed it.
  if (!previous.steps.contains(request.step.step_id)
      || (!is_coming && has_run && previous.key.kind == key_kind::sequence))
    return check_past_instance(request, response.instance_id);
  const auto removed = TUTTI_TRY(expiry_of(state_, response.instance_id, *ctx_.rows));
  if (!is_coming) {
    response.failure = has_run ? past_failure_text(previous) : "is still queued";
    if (has_run && removed.has_value()) {
      response.instance_id = 0;
      response.failure.insert(0, "a deleted run ");
    }
  }
  send(request.step, std::move(response));
  return unit{};
}

/// The runs of one key execute the step one after the other. Returns the running instance before
/// that of the step if it has yet to complete the step, or else 0.
result<std::int64_t> past_dependencies::earlier_run_of_key(const key_record& own,
                                                           const entity_id& step) {
  const auto* known = own.steps.find(step.step_id);
  if (own.active_count < 2 || !known
      || (known->instance_id == step.instance_id && known->run_id == step.run_id))
    return std::int64_t{0};
  const auto id = own.key.id();
  std::int64_t earlier = 0;
  auto is_finished = false;
  for (const auto& run : mem_.running) {
    if (run.first >= step.instance_id || run.first < earlier)
      continue;
    const auto summary = TUTTI_TRY(runs_.summary_of(run));
    if (!summary || past_key_of(*summary) != id)
      continue;
    earlier = run.first;
    is_finished = known->state != past_state::open && known->instance_id == run.first
                  && (known->run_id == run.second || summary->is_partial);
  }
  return is_finished ? 0 : earlier;
}

/// Whether a backfill is about to create the run of an earlier time.
result<bool> past_dependencies::has_uncreated_past(const key_record& own) {
  if (!own.key.is_dated() || queue_.is_full())
    return false;
  for (const auto id : state_.backfills.busy) {
    const auto backfill = TUTTI_TRY(backfill_rows_.get(id));
    if (backfill->creates_runs() && backfill->pending_from < own.key.time)
      return true;
  }
  return false;
}

/// The failure message if the time just before this key has no started run. Empty if no time is
/// missing, if the key is the first, or if that time was left out on purpose.
result<std::string> past_dependencies::missing_past_text(const key_record& own,
                                                         std::int64_t version) {
  if (!own.key.is_dated() || own.may_follow_gap || own.success)
    return std::string{};
  const auto* previous = records_.previous_in_chain(own);
  if (!previous)
    return std::string{};
  std::optional<work_key> missing;
  if (previous->active_count == 0 && !has_started_run(*previous) && !previous->may_follow_gap) {
    missing = previous->key;
  } else if (own.is_scheduled) {
    const auto definition = TUTTI_TRY(versions_.definition_of(version));
    missing = key_rule{definition->workflow}.scheduled_between(previous->key, own);
  }
  return missing ? "no run has started for " + missing->text() : std::string{};
}

/// Whether a run of the key has yet to execute the step, and will get a slot for that.
result<bool> past_dependencies::awaits_active_run(const key_record& previous,
                                                  const std::string& step_id) {
  if (previous.active.empty())
    return previous.active_count > 0;
  const auto& run = previous.active.back();
  const auto* state = previous.steps.find(step_id);
  if (state && state->state != past_state::open && state->instance_id == run.instance_id
      && (state->run_id == run.run_id || run.is_partial))
    return false;
  if (run.state == time_state::running || state_.paused)
    return true;
  return will_get_slot(previous);
}

/// Whether the queued run of that key can launch while the step waits. It can if a slot is free, or
/// if a run of that key or an earlier one is running: such a run cannot be waiting for it, and will
/// free a slot.
result<bool> past_dependencies::will_get_slot(const key_record& queued) {
  const auto left = TUTTI_TRY(slots_left_for(queued.active.back()));
  if (left > 0 && !queue_.is_blocked())
    return true;
  const auto id = queued.key.id();
  for (const auto& other : mem_.running) {
    const auto summary = TUTTI_TRY(runs_.summary_of(other));
    if (summary && past_key_of(*summary) <= id)
      return true;
  }
  return false;
}

result<bool> past_dependencies::awaits_backfill(const run_summary& queued) {
  const auto* own = state_.backfills.queued > 0 ? records_.find(past_key_of(queued)) : nullptr;
  const auto* previous = own && own->past_position != 0 ? records_.previous_in_chain(*own)
                                                        : nullptr;
  if (!previous || previous->active.empty() || previous->active.back().state != time_state::queued)
    return false;
  const auto& run = previous->active.back();
  const auto summary = TUTTI_TRY(runs_.summary_of({run.instance_id, run.run_id}));
  return summary && summary->backfill_key != 0;
}

/// Leaves the decision to the latest run of that instance.
status past_dependencies::check_past_instance(check_past_step request, std::int64_t instance_id) {
  request.instance_id = instance_id;
  const auto run = TUTTI_TRY(runs_.latest_run(request.instance_id));
  const auto summary = TUTTI_TRY(run ? runs_.summary_of(*run)
                                     : result<std::optional<run_summary>>{std::nullopt});
  // An instance that retention has removed holds nothing up.
  auto is_complete = !summary;
  if (summary && summary->status == model::run_status::succeeded) {
    const auto definition = versions_.definition_of(summary->version_id);
    is_complete = definition && !can_hide_failed_steps((*definition)->workflow);
  }
  if (is_complete) {
    send(request.step, past_step_checked{.step_uuid = request.step_uuid, .complete = true});
    return unit{};
  }
  auto [instance, run_id] = *run;
  // A queued run may need the slot of the run that would wait for it. An older instance cannot be
  // waiting for it, and frees a slot; a resumed workflow may have a free one.
  const auto is_older = [&](run_ref other) { return other.first < request.instance_id; };
  // A queued run may need the slot of the run that would wait for it. Waiting is safe if an older
  // instance is running, which will free a slot, or if the workflow is paused. Otherwise the run
  // before the queued restart decides, and a queued first run is a failure.
  if (summary->queued && !state_.paused && std::ranges::none_of(mem_.running, is_older))
    --run_id; // The run before the restart decides.
  if (run_id == 0)
    send(request.step, past_step_checked{.step_uuid = request.step_uuid,
                                         .failure = "is still queued",
                                         .instance_id = instance});
  else
    send(instance_entity(state_.workflow_id, instance, run_id), std::move(request));
  return unit{};
}

} // namespace tutti::engine
