#include "runtime/engine/bookkeeping/keys/expected_keys.hpp"

#include "runtime/base/invariant.hpp"
#include "runtime/engine/bookkeeping/index/run_days.hpp"
#include "runtime/engine/bookkeeping/keys/expected_times.hpp"
#include "runtime/engine/bookkeeping/keys/time_owners.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rules/start/key_rule.hpp"
#include "runtime/model/ids.hpp"

#include <array>

// Gives each time that a workflow should have run for a status: future, missing, queued, running,
// done, failed or stopped. `expected_times` generates the times, and `resolve` asks these sources
// in order:
//
// 1. A stored backfill that owns the time.
// 2. The key's record, whose latest run replaces a backfill's finished result.
// 3. The request ID of the time, for runs that have no record.
// 4. A backfill that is still selecting its times, and will reach this one.
//
// A failed run that was removed or never started counts as missing, because only a new instance can
// repair it. The calendar and backfills share this code, so a backfill starts the times that the
// calendar shows as missing.
namespace tutti::engine {

class expected_keys::walk {
public:
  walk(const key_source& from, key_selection selected, expected_times all, time_ms schedule_due)
    : source(from),
      selection(std::move(selected)),
      times(std::move(all)),
      schedule_due_(schedule_due) {}

  /// The state of a key is that of its latest run, whatever started it. A backfill adds the times
  /// that have no run yet, and keeps results for longer.
  status resolve(expected_key& key) {
    if (!variant_.empty())
      key.time.request_id = model::name_uuid(key.time.request_id + variant_);
    key.key = key_of(key.time);
    if (key.key)
      key.record = TUTTI_TRY(read_key_record(records_, id_, key.key->id()));
    TUTTI_TRY(take_owner(key));
    TUTTI_TRY(take_record(key));
    if (!key.served() && key.time.instance_id == 0)
      TUTTI_TRY(take_request(key));
    if (!key.served() && key.time.instance_id == 0)
      TUTTI_TRY(take_record_of_utc_day(key));
    if (key.served())
      return unit{};
    key.backfill_id = TUTTI_TRY(owners.find_sweeping(key.time));
    if (key.backfill_id != 0) {
      key.status = key_status::queued;
    } else if (is_upcoming(key.time.run_ts)) {
      key.status = key_status::future;
    } else if (!key.record && variant_.empty()) {
      const auto counts = TUTTI_TRY(read_row<run_day>(days_, run_day_key(id_, key.day)));
      key.may_have_run = counts && counts->lacks_records() && counts->succeeded > 0;
    }
    return unit{};
  }

  status adopt(expected_key& key, key_record record) const {
    key.key = record.key;
    key.record = std::move(record);
    const auto before = std::exchange(key.status, key_status::missing);
    TUTTI_TRY(take_record(key));
    if (!key.served())
      key.status = before;
    return unit{};
  }

  key_source source;
  key_selection selection;
  expected_times times;
  time_owners owners{source, selection};

private:
  /// Whether a restart has moved the only instance of the key to another date, which leaves a
  /// record without runs.
  static bool is_vacated(const expected_key& key) {
    return key.record && !key.record->current_run() && !key.record->pending;
  }

  /// Whether the time is in the future, or the schedule is just about to start it.
  bool is_upcoming(time_ms run_ts) const {
    constexpr time_ms start_delay_max_ms = 60'000;
    return run_ts > source.now
           || (variant_.empty() && !selection.daily && schedule_due_ != 0 && run_ts >= schedule_due_
               && run_ts > source.now - start_delay_max_ms);
  }

  /// Nothing if the selection repeats work on purpose: by a name, or by params that change nothing.
  std::optional<work_key> key_of(const backfill_time& time) const {
    const auto key_with = [&](const model::param_map& params) {
      auto start = rule_.key_of(time, params, selection.daily);
      return start ? std::optional{std::move(start->key)} : std::nullopt;
    };
    auto key = selection.name.empty() ? key_with(selection.run_params) : std::nullopt;
    return !selection.run_params.empty() && key == key_with({}) ? std::nullopt : key;
  }

  // Takes the result that a stored backfill has for the time, if there is one.
  status take_owner(expected_key& key) {
    auto claim = TUTTI_TRY(owners.find(key.time));
    key.time.key = claim.free_key;
    if (claim.backfill_id == 0)
      return unit{};
    // The backfill's instance has moved to another date, so the time is missing again.
    if (is_vacated(key) && claim.stored.run_id > 1) {
      key.time.instance_id = claim.stored.instance_id;
      return unit{};
    }
    claim.stored.time_trigger = key.time.time_trigger;
    auto owned
      = TUTTI_TRY(owned_key(source.rows, source.workflow, claim.backfill_id, claim.stored));
    key.time = std::move(owned.time);
    key.status = owned.status;
    key.backfill_id = owned.backfill_id;
    key.restartable = owned.restartable;
    key.removed = owned.removed;
    return unit{};
  }

  // Takes the state of the record's current run. A backfill's result stays if it is unfinished, or
  // if the record has no other instance.
  status take_record(expected_key& key) const {
    const auto* run = key.record ? key.record->current_run() : nullptr;
    if (key.served()
        && (!run || run->instance_id == key.time.instance_id
            || key.time.state <= time_state::running))
      return unit{};
    if (key.record && key.record->has_live_start() && key.record->active_count == 0) {
      key.time.state = time_state::pending;
      key.status = key_status::queued;
      return unit{};
    }
    return run ? take_run(key, *run) : status{unit{}};
  }

  /// Covers the times without a record of their own: those of a named backfill, and of releases
  /// before 0.4.0. A new instance for a vacated time derives its request ID from the old instance.
  status take_request(expected_key& key) const {
    const auto known = TUTTI_TRY(
      read_row<rows::run_reference>(source.rows, rows::request(id_, key.time.request_id)));
    if (!known)
      return unit{};
    if (is_vacated(key)) {
      key.time.instance_id = known->instance_id;
      return unit{};
    }
    const auto [begin, end]
      = rows::range_of_prefix(rows::runs_prefix('S', id_, known->instance_id));
    const auto latest = TUTTI_TRY(read_last_row<run_summary>(source.rows, begin, end));
    if (!latest)
      return unit{};
    return take_run(key, {.instance_id = known->instance_id, .state = time_state_of(*latest)});
  }

  /// Covers the times whose run has a record under its date in UTC: runs of releases up to 0.6.0
  /// with a date key, and of an interval that has since got a time zone.
  status take_record_of_utc_day(expected_key& key) const {
    constexpr time_ms day_ms = 86'400'000;
    const auto utc_midnight = key.time.run_ts / day_ms * day_ms;
    if (key.record || !key.key || key.key->kind != key_kind::day || key.key->time == utc_midnight)
      return unit{};
    auto other = *key.key;
    other.time = utc_midnight;
    const auto record = TUTTI_TRY(read_key_record(source.rows, id_, other.id()));
    const auto* run = record && record->run_ts == key.time.run_ts ? record->current_run() : nullptr;
    return run ? take_run(key, *run) : status{unit{}};
  }

  status take_run(expected_key& key, const key_run& run) const {
    const auto removed = TUTTI_TRY(expiry_of(source.workflow, run.instance_id, source.rows));
    const auto has_failed = run.state == time_state::failed || run.state == time_state::stopped;
    // Only a new instance can repair it.
    if (has_failed && (removed.has_value() || run.is_cancelled))
      return unit{};
    key.status = key_status_of(run.state);
    key.time.instance_id = run.instance_id;
    key.time.state = run.state;
    key.removed = removed.has_value();
    key.restartable = has_failed;
    return unit{};
  }

  time_ms schedule_due_;
  const std::string& id_ = source.workflow.workflow_id;
  std::string variant_ = selection.variant();
  key_rule rule_{source.definition};
  read_ahead records_{source.rows,
                      rows::range_of_prefix(rows::key_prefix(id_, key_row::record)).second};
  read_ahead days_{source.rows, run_day_key(id_, cron::end_of_time_s)};
};

result<expected_keys> expected_keys::open(const key_source& source, key_selection selection,
                                          key_cursor after) {
  const auto schedule
    = TUTTI_TRY(read_row<schedule_state>(source.rows, rows::schedule(source.workflow.workflow_id)));
  auto times = TUTTI_TRY(
    expected_times::make(source.definition, selection, schedule ? schedule->subscribed : 0));
  times.seek(selection.begin, selection.end, after);
  auto state = std::make_unique<walk>(source, std::move(selection), std::move(times),
                                      schedule ? schedule->due : 0);
  TUTTI_TRY(state->owners.load());
  return expected_keys{std::move(state)};
}

expected_keys::expected_keys(std::unique_ptr<walk> state) : walk_(std::move(state)) {}

expected_keys::expected_keys(expected_keys&&) noexcept = default;
expected_keys& expected_keys::operator=(expected_keys&&) noexcept = default;
expected_keys::~expected_keys() = default;

result<std::optional<expected_key>> expected_keys::next() {
  auto key = walk_->times.next();
  if (!key)
    return key;
  TUTTI_TRY(walk_->resolve(*key));
  invariant(key->served() || (key->backfill_id == 0 && key->time.state == time_state::pending),
            "a time without a result is ready for a new backfill");
  return key;
}

result<expected_key> expected_keys::at(key_cursor time) {
  auto key = walk_->times.at(time);
  TUTTI_TRY(walk_->resolve(key));
  return key;
}

status expected_keys::adopt(expected_key& key, key_record record) {
  return walk_->adopt(key, std::move(record));
}

void expected_keys::seek(time_ms begin, time_ms end) {
  walk_->selection.begin = begin;
  walk_->selection.end = end;
  walk_->times.seek(begin, end, {});
}

std::int64_t expected_keys::count(time_ms after, time_ms until) {
  return walk_->times.count(after, until);
}

bool expected_keys::has_open_backfill() const {
  const auto margin = walk_->times.key_margin();
  return walk_->owners.has_open(walk_->selection.begin - margin, walk_->selection.end + margin);
}

key_status key_status_of(time_state state) {
  using enum key_status;
  // Indexed by `time_state`. A pending time of a backfill counts as queued.
  constexpr std::array by_state{queued, queued, running, done, failed, stopped};
  return by_state.at(static_cast<std::size_t>(state));
}

result<expected_key> owned_key(const row_reader& rows, const workflow_state& workflow,
                               std::int64_t backfill_id, backfill_time time) {
  expected_key out{.time = std::move(time), .backfill_id = backfill_id};
  out.status = key_status_of(out.time.state);
  const auto removed = TUTTI_TRY(expiry_of(workflow, out.time.instance_id, rows));
  out.removed = removed.has_value();
  if (out.failed())
    out.restartable = TUTTI_TRY(can_restart(out.time, workflow, rows));
  return out;
}

} // namespace tutti::engine
