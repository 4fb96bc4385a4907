#include "runtime/engine/entities/workflow/retention/retention.hpp"
#include "runtime/engine/rows/retention.hpp"
#include "runtime/model/step_types/python/driver.hpp"

#include <algorithm>
#include <set>

// Removes the instances that a workflow's retention policy has expired (decision 22). Instances
// expire roughly in order, so one timer and a cursor suffice. An instance that has to stay, because
// it is unfinished, blocks the queue, or is needed by its parent or the cache, is passed and gets a
// `kept` row. It therefore holds back no later instance. A *reminder* row, or an event, brings it
// up again.
//
// A sweep handles due reminders, then kept instances that need another look, and then moves the
// cursor, all within one budget. It erases the summaries itself, and sends spans of instances to
// the purge entities of the shards that have their rows. The next sweep waits for all their
// responses, so purges cannot pile up.
//
// Shards keep copies of the definitions that their runs use. An instance *pins* its version with a
// row, so that those copies stay while it does (copies.cpp). `own_` is the retention part of the
// workflow's state. Instance 0 is special: its runs execute alerts of the workflow itself, and a
// reminder names such a run by its negated number.
namespace tutti::engine {

namespace {

constexpr std::size_t runs_per_sweep = 2000;
/// A run beyond `max_runs` stays this long, so that a client that waits for it gets its result.
constexpr time_ms result_grace_ms = 5000;
constexpr time_ms sweep_delay_min_ms = 1000;
constexpr time_ms sweep_delay_max_ms = 3'600'000;

/// A sweep comes a little late, so that it finds many runs at once.
time_ms sweep_delay(const retention_policy& policy) {
  return policy.max_runs != 0
           ? sweep_delay_min_ms
           : std::clamp(policy.max_age_ms / 100, sweep_delay_min_ms, sweep_delay_max_ms);
}

bool has_loop_steps(const model::workflow& definition) {
  return std::any_of(definition.steps.begin(), definition.steps.end(), [](const auto& step) {
    return step.steps || model::step_types::python::is_driver(step);
  });
}

result<std::vector<std::string>> first_keys(const row_reader& reader, const std::string& from,
                                            const std::string& to, std::size_t count) {
  std::vector<std::string> keys;
  auto ok = reader.scan(from, to, [&](std::string_view key, std::string_view) {
    keys.emplace_back(key);
    return keys.size() < count;
  });
  TUTTI_TRY(ok);
  return keys;
}

/// The key by which an instance pins its version; empty if it has none. Reads at most two rows for
/// each version that is pinned.
result<std::string> find_version_pin(const row_reader& reader, const workflow_state& state,
                                     std::int64_t instance) {
  const auto& id = state.workflow_id;
  const auto end = rows::version_pin(id, state.latest_version + 1, 0);
  for (auto version = state.retention.lowest_copy; version <= state.latest_version;) {
    const auto keys
      = TUTTI_TRY(first_keys(reader, rows::version_pin(id, version, instance), end, 1));
    if (keys.empty())
      break;
    if (rows::number_at(keys.front(), 1) == instance)
      return keys.front();
    version = std::max(version + 1, rows::number_at(keys.front(), 0));
  }
  return std::string{};
}

} // namespace

/// What one sweep has found so far.
struct retention_sweep {
  std::int64_t last_surplus = 0;   ///< instances up to here are beyond `max_runs`
  std::int64_t last_removable = 0; ///< `min_runs` protects those above
  slice_budget budget{runs_per_sweep};
  time_ms next = model::forever_ms; ///< when the instance after the cursor may expire
  std::set<std::int64_t> revisited;
  std::map<std::int64_t, bool> removed; ///< instance, and whether it may have iterations
  std::map<shard_no, purge_runs> requests;
};

// -- the rule -------------------------------------------------------------------------------------

/// When an instance that ended at `end` expires by age or by number.
time_ms run_retention::expiry_time(const retention_sweep& sweep, std::int64_t instance,
                                   time_ms end) const {
  const auto by_age = end + own_.policy.max_age_ms;
  return instance <= sweep.last_surplus ? std::min(by_age, end + result_grace_ms) : by_age;
}

/// Whether the instance can be removed now. An instance that has to stay gets a reminder, unless an
/// event, such as its end, will cause another check.
bool run_retention::may_remove(const retention_sweep& sweep, const instance_runs& runs) {
  const auto& [run, latest] = runs.back();
  if (!is_terminal(latest.status) || run.first > sweep.last_removable
      || (blocking_epoch(state_) != 0 && blocks(state_, latest)))
    return false;
  auto due = expiry_time(sweep, run.first, latest.end_time);
  if (latest.status == model::run_status::failed || latest.status == model::run_status::timed_out)
    due = std::max(due, latest.end_time + own_.policy.keep_failed_ms);
  // The longer ago the run has finished, the less often it is checked: from 5 seconds up to a day.
  const auto recheck
    = ctx_.now + std::clamp(ctx_.now - latest.end_time, result_grace_ms, 24 * sweep_delay_max_ms);
  // A subworkflow run stays until its parent releases it (children.cpp).
  if (due <= ctx_.now && !latest.parent_workflow_id.empty()) {
    send(workflow_entity(latest.parent_workflow_id),
         ask_parent{.parent_instance_id = latest.parent_instance_id,
                    .child = instance_entity(state_.workflow_id, run.first, run.second)});
    due = recheck;
  }
  if (due <= ctx_.now && state_.has_cache && !cache_.retire(run.first))
    due = recheck;
  if (due > ctx_.now)
    remind(run.first, due);
  return due <= ctx_.now;
}

// -- when to sweep --------------------------------------------------------------------------------

void run_retention::apply_policy() {
  own_.policy = retention_of(state_, ctx_.options->retention);
  own_.blocking_epoch = blocking_epoch(state_);
  own_.rechecked = 0;
  own_.recheck_to = own_.cursor;
  mark_changed();
  const auto removes = own_.policy.max_age_ms != model::forever_ms || own_.policy.max_runs != 0;
  if (removes && (own_.cursor < state_.latest_instance_id || own_.kept_count > 0))
    plan_sweep(ctx_.now + sweep_delay_min_ms);
}

void run_retention::plan_expiry(std::int64_t instance) {
  const auto& policy = own_.policy;
  if (instance <= own_.cursor) {
    remind(instance, ctx_.now);
    plan_sweep(ctx_.now + sweep_delay_min_ms);
  } else if (policy.max_runs != 0 || policy.min_runs != 0) {
    plan_sweep(ctx_.now + sweep_delay_min_ms);
  } else {
    plan_sweep(ctx_.now + policy.max_age_ms + sweep_delay(policy));
  }
}

void run_retention::plan_alert_expiry(std::int64_t run_id) {
  constexpr time_ms age_max_ms = time_ms{7} * 86'400'000;
  const auto expiry = ctx_.now + std::min(own_.policy.max_age_ms, age_max_ms);
  remind(-run_id, expiry);
  plan_sweep(expiry);
}

/// Makes sure of a sweep at `due` or earlier.
void run_retention::plan_sweep(time_ms due) {
  if (due >= model::forever_ms || (own_.due != 0 && own_.due <= due))
    return;
  if (own_.open_shards == 0) {
    if (own_.due != 0)
      disarm(timer_kind::retention, own_.due);
    arm(timer_kind::retention, due);
  }
  own_.due = due;
  mark_changed();
}

void run_retention::remind(std::int64_t instance, time_ms due) {
  if (due >= model::forever_ms)
    return;
  write_bytes(rows::reminder(state_.workflow_id, due, instance), {});
  auto& first = own_.first_reminder;
  first = first == 0 ? due : std::min(first, due);
  mark_changed();
}

// -- a sweep --------------------------------------------------------------------------------------

status run_retention::on_timer() {
  invariant(own_.open_shards == 0, "a sweep waits for the purges of the last one");
  if (const auto delay_ms = ctx_.options->retention_delay_ms(); delay_ms > 0) {
    plan_sweep(std::max(ctx_.now, std::exchange(own_.due, 0)) + delay_ms);
    return unit{};
  }
  if (own_.grace && own_.grace->until <= ctx_.now)
    set_grace(std::nullopt);
  // The options may be others than when the timer was armed.
  if (!retention_is_current(state_, ctx_.options->retention))
    apply_policy();
  const auto& policy = own_.policy;
  retention_sweep sweep;
  sweep.last_surplus = policy.max_runs == 0 ? 0 : runs_.last_beyond(policy.max_runs);
  sweep.last_removable = runs_.last_beyond(policy.min_runs);
  TUTTI_TRY(index_old_runs(runs_per_sweep));
  TUTTI_TRY(sweep_reminders(sweep));
  TUTTI_TRY(sweep_kept(sweep));
  TUTTI_TRY(sweep_new(sweep));
  request_purges(sweep);
  if (!sweep.removed.empty())
    update_census({.change = 0, .removed_end_time = own_.removed_end_time});
  if (own_.first_reminder != 0)
    sweep.next = std::min(sweep.next, own_.first_reminder);
  auto next = sweep.budget.has_room() && own_.unindexed <= own_.cursor
                ? sweep.next + sweep_delay(policy)
                : ctx_.now + ctx_.options->deletion_pause_ms;
  if (own_.grace)
    next = std::min(next, own_.grace->until);
  // A timer is known by its time, so the next one must have another.
  plan_sweep(std::max(next, std::exchange(own_.due, 0) + 1));
  mark_changed();
  return unit{};
}

/// Checks the instances whose reminders are due, and leaves `first_reminder` at the next one.
status run_retention::sweep_reminders(retention_sweep& sweep) {
  const auto& id = state_.workflow_id;
  auto& first = own_.first_reminder;
  if (first == 0 || first > ctx_.now)
    return unit{};
  const auto keys
    = TUTTI_TRY(first_keys(*ctx_.rows, rows::reminder(id, std::exchange(first, 0), 0),
                           rows::reminder(id, model::forever_ms, 0), runs_per_sweep + 1));
  for (const auto& key : keys) {
    if (const auto due = rows::number_at(key, 0); due > ctx_.now || !sweep.budget.has_room()) {
      first = first == 0 ? due : std::min(first, due);
      break;
    }
    erase_row(key);
    TUTTI_TRY(revisit(sweep, rows::number_at(key, 1)));
  }
  return unit{};
}

/// Checks kept instances again: those that have fallen beyond `max_runs` since the last sweep, and
/// after a change of the policy all up to `recheck_to`. `rechecked` is the cursor of this pass.
status run_retention::sweep_kept(retention_sweep& sweep) {
  const auto& id = state_.workflow_id;
  const auto last
    = std::min({std::max(sweep.last_surplus, own_.recheck_to), sweep.last_removable, own_.cursor});
  if (own_.kept_count > 0 && own_.rechecked < last) {
    const auto keys = TUTTI_TRY(first_keys(*ctx_.rows, rows::kept(id, own_.rechecked + 1),
                                           rows::kept(id, last + 1), runs_per_sweep + 1));
    for (const auto& key : keys) {
      if (!sweep.budget.has_room())
        return unit{};
      own_.rechecked = rows::number_at(key, 0);
      TUTTI_TRY(revisit(sweep, own_.rechecked));
    }
  }
  if (last >= own_.recheck_to)
    own_.recheck_to = 0;
  // A restart can bring kept instances back under `min_runs` for a while.
  if (sweep.last_removable < own_.cursor)
    own_.recheck_to = own_.cursor;
  own_.rechecked = own_.recheck_to == 0 ? std::min(last, sweep.last_surplus) : last;
  return unit{};
}

/// Moves the cursor up to the first instance that was created too recently to have expired.
status run_retention::sweep_new(retention_sweep& sweep) {
  const auto& id = state_.workflow_id;
  for (; own_.cursor < sweep.last_removable && sweep.budget.has_room(); ++own_.cursor) {
    const auto instance = own_.cursor + 1;
    const auto runs = TUTTI_TRY(runs_.of_instance(sweep.budget, instance));
    if (runs.empty())
      continue;
    // An instance from a clock that was far ahead must not hold back the later ones.
    const auto created = runs.front().second.create_time;
    if (const auto earliest = expiry_time(sweep, instance, created);
        earliest > ctx_.now && created < ctx_.now + sweep_delay_max_ms) {
      sweep.next = earliest;
      break;
    }
    if (may_remove(sweep, runs)) {
      TUTTI_TRY(remove_instance(sweep, runs));
      continue;
    }
    if (own_.kept_count++ == 0)
      own_.lowest_kept = instance;
    write_bytes(rows::kept(id, instance), {});
    for (const auto& [run, summary] : runs) {
      write_bytes(rows::version_pin(id, summary.version_id, instance), {});
      if (instance <= own_.unindexed)
        runs_.index(run, summary);
    }
  }
  return unit{};
}

/// Looks at an instance below the cursor, which may be gone by now. A negative number stands for
/// that run of instance 0, which has expired.
status run_retention::revisit(retention_sweep& sweep, std::int64_t instance) {
  if (instance < 0) {
    const auto run = instance_entity(state_.workflow_id, 0, -instance);
    const auto pin = TUTTI_TRY(find_version_pin(*ctx_.rows, state_, instance));
    if (!pin.empty())
      erase_row(pin);
    sweep.budget.spend(0);
    sweep.requests[shard_of(run, ctx_.options->shards)].spans.push_back(
      {.first = 0, .last = run.run_id});
    return unit{};
  }
  const auto runs = TUTTI_TRY(runs_.of_instance(sweep.budget, instance));
  if (runs.empty() || !sweep.revisited.insert(instance).second || !may_remove(sweep, runs))
    return unit{};
  erase_row(rows::kept(state_.workflow_id, instance));
  --own_.kept_count;
  return remove_instance(sweep, runs);
}

status run_retention::remove_instance(retention_sweep& sweep, const instance_runs& runs) {
  const auto& id = state_.workflow_id;
  for (const auto& [run, summary] : runs) {
    const auto version = summary.version_id;
    const auto is_cached = std::any_of(mem_.definitions.begin(), mem_.definitions.end(),
                                       [&](const auto& x) { return x.first == version; });
    const auto definition = TUTTI_TRY(versions_.definition_of(version));
    // Each run may have a large version of its own. The first is free: most runs share that one.
    if (!is_cached && !sweep.removed.empty())
      sweep.budget.spend(model::encode(definition->workflow).size());
    sweep.removed[run.first] |= has_loop_steps(definition->workflow);
    own_.removed_end_time = std::max(own_.removed_end_time, summary.end_time);
    keys_.forget_run(run, summary);
    runs_.erase(run, summary);
    if (summary.pinned || run.first <= own_.cursor)
      erase_row(rows::version_pin(id, summary.version_id, run.first));
    // The workflow ends queued and rejected runs itself, before their shard knows. The purge has to
    // wait for such a run to finish there.
    if (summary.status != model::run_status::succeeded) {
      const auto entity = instance_entity(id, run.first, run.second);
      sweep.requests[shard_of(entity, ctx_.options->shards)].awaited.push_back(entity);
    }
  }
  return unit{};
}

// -- the other shards -----------------------------------------------------------------------------

/// Merges the removed instances into spans of consecutive numbers, and sends each span to the
/// shards of its runs. A span with loops goes to all shards, because iterations may be in any.
void run_retention::request_purges(retention_sweep& sweep) {
  const auto shards = ctx_.options->shards;
  std::vector<instance_span> spans;
  for (const auto& [instance, has_loops] : sweep.removed)
    if (!spans.empty() && spans.back().last + 1 == instance && spans.back().has_loops == has_loops)
      spans.back().last = instance;
    else
      spans.push_back({.first = instance, .last = instance, .has_loops = has_loops});
  for (const auto& span : spans) {
    std::vector<bool> involved(shards, span.has_loops);
    for (auto run = instance_entity(state_.workflow_id, span.first, 1);
         run.instance_id <= span.last; ++run.instance_id)
      involved[shard_of(run, shards)] = true;
    for (shard_no shard = 0; shard < shards; ++shard)
      if (involved[shard])
        sweep.requests[shard].spans.push_back(span);
  }
  own_.open_shards = std::ssize(sweep.requests);
  for (auto& [shard, request] : sweep.requests) {
    request.internal_id = state_.internal_id;
    send(run_purge_entity(state_.workflow_id, shard), std::move(request));
  }
}

/// The next sweep waits for the last response, so a workflow never runs ahead of the shards.
status run_retention::on(const runs_purged& event) {
  const auto& id = state_.workflow_id;
  if (event.internal_id != state_.internal_id || own_.open_shards == 0)
    return unit{};
  mark_changed();
  if (--own_.open_shards > 0)
    return unit{};
  if (own_.kept_count > 0) {
    const auto keys = TUTTI_TRY(
      first_keys(*ctx_.rows, rows::kept(id, own_.lowest_kept), rows::kept(id, own_.cursor + 1), 1));
    invariant(!keys.empty(), "each kept instance has a row");
    own_.lowest_kept = rows::number_at(keys.front(), 0);
  }
  own_.purges_copies = false;
  auto ok = purge_unused_copies();
  if (own_.open_shards == 0 && own_.due != 0)
    arm(timer_kind::retention, own_.due);
  return ok;
}

} // namespace tutti::engine
