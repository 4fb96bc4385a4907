#include "runtime/engine/entities/workflow/keys/upkeep.hpp"

#include "runtime/engine/bookkeeping/index/state.hpp"
#include "runtime/engine/bookkeeping/keys/inputs.hpp"
#include "runtime/engine/bookkeeping/keys/outputs.hpp"
#include "runtime/engine/rows/row_key.hpp"
#include "runtime/model/signals/windows.hpp"

#include <algorithm>
#include <set>

// Saves the key records that a decision has changed, and handles their due times. Other components
// only edit records. `save` compares each with its stored form, wakes what has waited for the
// change, and writes the index rows that follow from it, so no caller can forget one.
//
// A record can have several due times: the end of a pause or quiet period, a recheck of its
// producers, and its expiry. They are rows in time order, and one timer of the workflow handles a
// few in each decision. A record expires only when its run is gone and nothing is at work on it.
//
// A *key* names a unit of work, and `state/keys.hpp` explains its record. A due row normally names
// a key. Two special names share the timer: the empty one continues the migration of old runs, and
// "*" continues the change of all expiry times after the retention option was lowered.
namespace tutti::engine {

namespace {

constexpr std::size_t due_keys_per_decision = 20;
constexpr std::size_t erased_consumers_per_key = 100;
/// The record of a scheduled time is kept for this many of its intervals, but at least 30 days. A
/// schedule that fires every minute would otherwise leave a million records.
constexpr std::int64_t kept_intervals_max = 20'000;
constexpr time_ms short_key_retention_ms = time_ms{30} * 86'400'000;
/// In a row of `key_row::due`, for `replan_key_expiries`. No key has this ID.
constexpr std::string_view all_keys_id = "*";

/// Widens the index's bounds on how many days a key's input partition lies before or after the
/// key's own day. Returns whether the index has changed.
bool note_input_distance(key_index& index, const key_record& record) {
  const auto day = model::first_day_of_value(input_partition(record));
  if (!day)
    return false;
  const auto first = *day - record.key.time / 86'400'000;
  const auto before = std::pair{index.input_days_before, index.input_days_after};
  index.input_days_before = std::max(index.input_days_before, -first);
  index.input_days_after = std::max(index.input_days_after, first);
  return before != std::pair{index.input_days_before, index.input_days_after};
}

std::set<time_ms> due_times_of(const std::optional<key_record>& record) {
  if (!record)
    return {};
  std::set<time_ms> times{record->expiry_time, record->links.paused_until,
                          record->links.recheck_time,
                          record->pending ? record->pending->quiet_until : 0};
  times.erase(0);
  return times;
}

/// Whether the key has events that started no run, for example because the trigger was off.
bool is_missed_key(const std::optional<key_record>& record) {
  return record && record->pending && record->pending->kind == pending_kind::missed;
}

/// Whether the key has a missed or live start for which no run has been created.
bool is_waiting_key(const std::optional<key_record>& record) {
  return is_missed_key(record)
         || (record && record->has_live_start() && record->pending->instance_id == 0);
}

} // namespace

/// When the record expires if `time` is its last change. 0 if records are kept permanently.
time_ms key_upkeep::key_expiry_after(const key_record& record, time_ms time) const {
  const auto kept_ms = ctx_.options->partition_retention_ms;
  if (kept_ms == 0)
    return 0;
  auto limit = record.key.kind == key_kind::sequence ? short_key_retention_ms : kept_ms;
  if (record.key.kind == key_kind::time && record.interval)
    limit = std::max(short_key_retention_ms,
                     (record.interval->end - record.interval->start) * kept_intervals_max);
  return time + std::min(kept_ms, limit);
}

status key_upkeep::save() {
  keys_.follow_runs(run_age::current);
  TUTTI_TRY(announce_repairs());
  for (auto& [key, entry] : records_.entries()) {
    if (entry.current == entry.stored)
      continue;
    if (entry.current)
      continue_key(*entry.current, entry.stored);
    index_key(key, entry);
  }
  invariant(index_.missed_count >= 0, "a missed key is counted once");
  if (const auto has_problems = index_.missed_count > 0 || !index_.gaps.empty();
      has_problems != index_.has_problems) {
    index_.has_problems = has_problems;
    records_.put(rows::facet_of(facet::key_problems, {}, state_.workflow_id),
                 has_problems ? std::optional<std::string>{""} : std::nullopt);
    mark_changed();
  }
  if (records_.failure())
    return *records_.failure();
  records_.save(out_.rows);
  return unit{};
}

/// A new run of an earlier key may be the repair that the steps of running keys wait for, or may
/// need their slot. Such a step waits in the record before its own, or before the new one.
status key_upkeep::announce_repairs() {
  std::vector<const key_record*> started;
  for (const auto& [key, entry] : records_.entries())
    if (entry.current && entry.current->past_position != 0
        && entry.current->active_count > (entry.stored ? entry.stored->active_count : 0))
      started.push_back(&*entry.current);
  if (started.empty())
    return unit{};
  const auto wake_before = [&](const key_record& record) {
    if (auto* previous = records_.previous_in_chain(record))
      for (auto& waiter : std::exchange(previous->waiters, {}))
        send(workflow_entity(state_.workflow_id), std::move(waiter));
  };
  for (const auto& run : mem_.running) {
    const auto summary = TUTTI_TRY(runs_.summary_of(run));
    const auto* later = summary ? records_.find(past_key_of(*summary)) : nullptr;
    for (const auto* earlier : started)
      if (later && later->key.series == earlier->key.series
          && later->past_position > earlier->past_position) {
        wake_before(*later);
        wake_before(*earlier);
      }
  }
  return unit{};
}

/// Wakes whatever has waited for this change of the record.
void key_upkeep::continue_key(key_record& record, const std::optional<key_record>& before) {
  const auto self = workflow_entity(state_.workflow_id);
  if (record.expiry_time == 0)
    record.expiry_time = key_expiry_after(record, ctx_.now);
  if (note_input_distance(index_, record))
    mark_changed();
  if (before && before->active_count > 0 && record.active_count == 0 && record.has_live_start())
    send(self, advance_key{.key = record.key.id()});
  if (before && (before->steps != record.steps || before->active != record.active))
    for (auto& waiter : std::exchange(record.waiters, {}))
      send(self, std::move(waiter));
  key_starts_.update_notices(record);
}

/// Updates the rows that follow from a changed record: it erases a used offer, and maintains the
/// lists of waiting keys, outdated keys and due times.
void key_upkeep::index_key(const std::string& key, const key_ledger::entry& entry) {
  const auto& id = state_.workflow_id;
  const auto& [before, now] = entry;
  const auto offer = rows::of_key(id, key_row::offer, key);
  if (const auto is_pending = now && now->pending; !is_pending && before && before->pending)
    records_.put(offer, std::nullopt);
  else if (!is_pending)
    records_.drop_change(offer); // Its run may have been created and launched in this decision.
  if (is_waiting_key(before) != is_waiting_key(now))
    records_.put(rows::of_key(id, key_row::waiting, key),
                 is_waiting_key(now) ? std::optional<std::string>{""} : std::nullopt);
  if (is_missed_key(before) != is_missed_key(now)) {
    index_.missed_count += is_missed_key(now) ? 1 : -1;
    index_.missed_time = is_missed_key(now) ? ctx_.now : index_.missed_time;
    mark_changed();
  }
  if (const auto is_outdated = now && now->has_outdated_step();
      is_outdated != (before && before->has_outdated_step()))
    records_.put(rows::key_chain(id, now ? *now : *before, key_row::outdated),
                 is_outdated ? std::optional{key} : std::nullopt);
  auto outdated = due_times_of(before);
  for (const auto time : due_times_of(now))
    if (outdated.erase(time) == 0)
      plan_key_time(time, key);
  for (const auto time : outdated)
    records_.put(rows::key_due(id, time, key), std::nullopt);
}

/// Adds a due row, and moves the timer forward if necessary. An empty key stands for the migration.
void key_upkeep::plan_key_time(time_ms time, const std::string& key) {
  records_.put(rows::key_due(state_.workflow_id, time, key), key);
  if (time < index_.due_floor) {
    index_.due_floor = time;
    mark_changed();
  }
  arm_timer(time);
}

void key_upkeep::arm_timer(time_ms time) {
  // A timer is identified by its time, so the next one must have another.
  time += time == fired_key_timer_ ? 1 : 0;
  if (index_.due != 0 && index_.due <= time)
    return;
  if (index_.due != 0)
    disarm(timer_kind::keys, index_.due);
  index_.due = time;
  arm(timer_kind::keys, time);
  mark_changed();
}

status key_upkeep::on_timer() {
  const auto& id = state_.workflow_id;
  fired_key_timer_ = std::exchange(index_.due, 0);
  mark_changed();
  const auto until = std::max(ctx_.now, fired_key_timer_);
  const auto prefix = rows::key_prefix(id, key_row::due);
  const auto page = records_.page(rows::key_due(id, index_.due_floor, {}),
                                  rows::range_of_prefix(prefix).second, due_keys_per_decision + 1);
  for (std::size_t count = 0; const auto& [row, key] : page) {
    const auto time = static_cast<time_ms>(rows::read_number(row, prefix.size()));
    // No due row is earlier than the floor, so the next scan skips the rows that were erased.
    index_.due_floor = std::min(time, until);
    if (time > until || count++ == due_keys_per_decision) {
      arm_timer(std::max(time, ctx_.now + 1));
      break;
    }
    records_.put(row, std::nullopt);
    if (key == all_keys_id)
      replan_key_expiries();
    else if (auto handled = key.empty() ? migrate_keys() : on_key_time(key, time); !handled)
      return handled;
  }
  return unit{};
}

status key_upkeep::on_key_time(const std::string& key, time_ms time) {
  auto* record = records_.find(key);
  if (!record)
    return unit{};
  TUTTI_TRY(key_starts_.wake(*record, time));
  return record->expiry_time == time ? expire_key(*record, time) : status{unit{}};
}

void key_upkeep::follow_retention() {
  const auto kept_ms = ctx_.options->partition_retention_ms;
  if (index_.since == 0 || index_.retention_ms == kept_ms)
    return;
  const auto before = std::exchange(index_.retention_ms, kept_ms);
  mark_changed();
  // Only a shorter retention needs new expiry times. 0 means permanently.
  if (kept_ms == 0 || (before != 0 && before < kept_ms))
    return;
  if (index_.expiry_cursor.empty())
    plan_key_time(ctx_.now + 1, std::string{all_keys_id});
  index_.expiry_cursor = rows::key_prefix(state_.workflow_id, key_row::record);
}

/// Recomputes the expiry times of one page of records, and plans the next page.
void key_upkeep::replan_key_expiries() {
  auto& cursor = index_.expiry_cursor;
  const auto prefix = rows::key_prefix(state_.workflow_id, key_row::record);
  const auto page = records_.page(cursor, rows::range_of_prefix(prefix).second,
                                  due_keys_per_decision);
  const auto next = std::max(ctx_.now, fired_key_timer_) + ctx_.options->deletion_pause_ms + 1;
  for (const auto& row : page) {
    const auto stored = records_.decode<key_record>(row);
    if (auto* record = stored ? records_.find(stored->key.id()) : nullptr)
      record->expiry_time = std::max(next, key_expiry_after(*record, record->update_time));
  }
  cursor = page.size() == due_keys_per_decision ? page.back().first + '\0' : "";
  if (!cursor.empty())
    plan_key_time(next, std::string{all_keys_id});
}

/// A record stays for `partition_retention_ms` after its last change, and while its run exists.
status key_upkeep::expire_key(key_record& record, time_ms time) {
  const auto now = std::max(ctx_.now, time);
  const auto& links = record.links;
  const auto run = TUTTI_TRY(record.last
                               ? runs_.summary_of({record.last->instance_id, record.last->run_id})
                               : result<std::optional<run_summary>>{std::nullopt});
  if (const auto end = key_expiry_after(record, record.update_time); end == 0 || end > now) {
    record.expiry_time = end;
  } else if (run || record.is_busy() || links.hold_count > 0 || links.paused_until != 0
             || !links.notify_from.empty()) {
    record.expiry_time = key_expiry_after(record, now);
  } else if (const auto delay_ms = ctx_.options->retention_delay_ms(); delay_ms > 0) {
    record.expiry_time = now + delay_ms;
  } else {
    // The rows of its consumers are erased in pages, and the record goes with the last page.
    const auto consumers = records_.page_of_prefix(keys_.row_of(key_row::consumer, record),
                                                   erased_consumers_per_key);
    for (const auto& row : consumers)
      records_.put(row.first, std::nullopt);
    record.expiry_time = now + ctx_.options->deletion_pause_ms + 1;
    if (consumers.size() < erased_consumers_per_key)
      erase_key(record);
  }
  return unit{};
}

void key_upkeep::erase_key(const key_record& record) {
  const auto& id = state_.workflow_id;
  if (record.has_request)
    records_.put(keys_.row_of(key_row::request, record), std::nullopt);
  if (const auto row = keys_.row_of(key_row::outputs, record); records_.read<key_outputs>(row))
    records_.put(row, std::nullopt);
  if (record.past_position != 0)
    records_.put(rows::key_chain(id, record), std::nullopt);
  for (const auto instance : record.removed_instances)
    records_.put(rows::of_instance(id, key_row::instance, instance), std::nullopt);
  records_.erase(record.key.id());
}

} // namespace tutti::engine
