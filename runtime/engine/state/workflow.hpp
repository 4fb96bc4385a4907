#pragma once

#include "runtime/base/value_members.hpp"
#include "runtime/engine/messages/outcome.hpp"
#include "runtime/engine/messages/timed_span.hpp"
#include "runtime/engine/rows/codec.hpp"
#include "runtime/engine/rows/row_reader.hpp"
#include "runtime/engine/state/key_index.hpp"
#include "runtime/engine/state/queue_stop.hpp"
#include "runtime/engine/state/run_context.hpp"
#include "runtime/engine/state/run_limit.hpp"
#include "runtime/engine/state/schedule.hpp"
#include "runtime/engine/state/trigger_holds.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

/// The stored state of the workflow entity, which owns one workflow ID: its versions and
/// properties, the numbers of its instances, and which runs may leave the queue.
///
/// `workflow_state` is one row that most decisions rewrite, so it must stay small. It holds counts,
/// cursors and timers, and whatever grows with the history has rows of its own, such as the
/// `run_summary` of each run. Its bases and nested structs group the fields by the component that
/// changes them. The runs themselves are in other shards; their summaries are enough for lists, the
/// run strategy and retention.
///
/// Every type with `fields()` is stored: append fields, and never renumber them.
namespace tutti::engine {

/// What a user has added to a run. Stored.
struct run_annotation {
  std::string author{};
  time_ms time = 0;
  std::string text{};

  bool operator==(const run_annotation&) const = default;

  template <class Self = run_annotation>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "author", &Self::author), field(2, "time", &Self::time),
                      field(3, "text", &Self::text));
  }
};

/// What started a run. Stored: append only.
enum class run_trigger : std::uint8_t {
  unknown = 0, ///< the run is from before protocol 5, and no search finds it
  manual = 1,
  schedule = 2,
  signal = 3,
  backfill = 4,
  subworkflow = 5,
  restart = 6,
};

/// A run as the workflow knows it: enough for lists, queues and aggregated status.
struct run_summary {
  std::string uuid;
  model::run_status status = model::run_status::created;
  /// The run waits in the queue, because the run strategy or a pause does not let it start yet.
  bool queued = false;
  /// It has failed, but `unblock` or a restart lets other runs pass it. Maestro stores these cases
  /// as FAILED_1 and FAILED_2.
  bool unblocked = false;
  std::int64_t version_id = 0;
  std::int64_t create_time = 0;
  std::int64_t start_time = 0;
  std::int64_t end_time = 0;
  /// `run_table_state::clearings` when the run failed. The failure blocks the queue only while the
  /// two are equal.
  std::int64_t clearings = 0;
  /// The number of the newest `queue_stop` that was in progress when the run was queued. That stop
  /// and earlier ones do not apply to the run.
  std::int64_t after_stop = 0;
  /// Stored size of the spec of a run that had to queue; 0 = not known.
  std::int64_t spec_bytes = 0;
  /// The instance that waits for this child and may read its values.
  std::string parent_workflow_id;
  std::int64_t parent_instance_id = 0;
  bool pinned = false; ///< it got a `rows::version_pin`, which keeps its version from retention
  std::int64_t planned_time = 0; ///< of its time trigger; 0 = it has none
  std::int64_t due_time = 0;     ///< by when it should have ended; 0 = no deadline
  std::int64_t backfill_id = 0;  ///< the backfill that created the instance; 0 = none
  /// Which time of the backfill the run is for. 0 for a regular run, and for one that no backfill
  /// follows.
  std::int64_t backfill_key = 0;
  bool hooks_failed = false;
  bool reported_late = false; ///< `on_late` has started for it
  /// Its logical time and its day in the calendar (`run_date`). Both are 0 before protocol 4.
  std::int64_t run_ts = 0;
  std::int64_t day = 0;
  std::string timezone{}; ///< of that day; empty = UTC, or before protocol 8
  /// The state under which the calendar (`run_day`) counts it; `pending` if it is not counted yet.
  time_state counted_as = time_state::pending;
  std::optional<run_annotation> note{};
  std::optional<run_annotation> acknowledgement{};
  std::string key{};      ///< the ID of its `key_record`; empty = it has none
  std::string past_key{}; ///< the record for `depends_on_past`, if it is not that of `key`
  /// The state under which those key records list it; `pending` if they do not list it yet.
  time_state keyed_as = time_state::pending;
  bool is_partial = false; ///< a restart that keeps steps
  bool has_inputs = false; ///< its instance has a row of `key_row::inputs`
  run_trigger trigger = run_trigger::unknown;
  std::vector<std::uint64_t> terms{}; ///< the `search_term`s of its params and its error
  std::int64_t deployment = 0;        ///< the number of its `deployment_pin`; 0 = none
  /// How often a deployment has moved it to another version while it was queued.
  std::int64_t move_count = 0;
  bool has_project_term = false; ///< set when it ends, since protocol 6
  bool is_imported = false;
  /// Its key and its number under the workflow's `run_limit`; empty and 0 without one. Protocol 7.
  std::string limit_key{};
  std::int64_t limit_concurrency = 0;
  bool is_set_aside = false; ///< it is queued, and has had to wait for `limit_key`
  wait_times waits{};        ///< as in `run_state`

  bool operator==(const run_summary&) const = default;

  template <class self = run_summary>
  static constexpr auto fields() {
    using model::field;
    return field_list(
      field(1, "uuid", &self::uuid), field(2, "status", &self::status),
      field(3, "queued", &self::queued), field(4, "unblocked", &self::unblocked),
      field(5, "version_id", &self::version_id), field(6, "create_time", &self::create_time),
      field(7, "start_time", &self::start_time), field(8, "end_time", &self::end_time),
      field(9, "clearings", &self::clearings), field(10, "after_stop", &self::after_stop),
      field(11, "spec_bytes", &self::spec_bytes), field(125, "backfill_id", &self::backfill_id),
      field(126, "backfill_key", &self::backfill_key),
      field(40, "parent_workflow_id", &self::parent_workflow_id),
      field(41, "parent_instance_id", &self::parent_instance_id),
      field(400, "reported_late", &self::reported_late), field(42, "pinned", &self::pinned),
      field(50, "planned_time", &self::planned_time), field(51, "due_time", &self::due_time),
      field(120, "hooks_failed", &self::hooks_failed), field(430, "run_ts", &self::run_ts),
      field(431, "day", &self::day), field(432, "counted_as", &self::counted_as),
      field(433, "note", &self::note), field(434, "acknowledgement", &self::acknowledgement),
      field(650, "key", &self::key), field(651, "past_key", &self::past_key),
      field(652, "keyed_as", &self::keyed_as), field(653, "is_partial", &self::is_partial),
      field(654, "has_inputs", &self::has_inputs), field(840, "trigger", &self::trigger),
      field(841, "terms", &self::terms), field(880, "deployment", &self::deployment),
      field(881, "move_count", &self::move_count), field(1355, "is_imported", &self::is_imported),
      field(1090, "has_project_term", &self::has_project_term),
      field(1655, "limit_key", &self::limit_key),
      field(1656, "limit_concurrency", &self::limit_concurrency),
      field(1657, "is_set_aside", &self::is_set_aside), field(1680, "waits", &self::waits),
      field(1810, "timezone", &self::timezone));
  }
};

/// The shards that already have a copy of a version, so that a new run there need not carry the
/// definition. `shards` is a bit set, with one bit for each shard.
struct seeded_version {
  std::int64_t version_id = 0;
  std::vector<std::uint64_t> shards;

  bool operator==(const seeded_version&) const = default;

  template <class self = seeded_version>
  static constexpr auto fields() {
    return field_list(model::field(1, "version_id", &self::version_id),
                      model::field(2, "shards", &self::shards));
  }
};

/// A workflow that is gone while its rows are being deleted, shard by shard.
struct workflow_deletion {
  std::string author;
  std::int64_t begin_time = 0;
  std::int64_t internal_id = 0;
  std::int64_t next_shard = 0;  ///< purge requests sent; each shard gets one in turn, twice
  std::int64_t open_shards = 0; ///< purge requests without a response

  bool operator==(const workflow_deletion&) const = default;

  template <class self = workflow_deletion>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "author", &self::author), field(2, "begin_time", &self::begin_time),
                      field(3, "internal_id", &self::internal_id),
                      field(4, "next_shard", &self::next_shard),
                      field(5, "open_shards", &self::open_shards));
  }
};

/// The grace period after retention was shortened, in which a user can still undo the change.
struct retention_grace {
  time_ms until = 0;
  retention_policy previous{}; ///< the old policy, which still applies until then
  std::string undo{};          ///< the value of `retention` that restores it
  std::int64_t instances = 0;  ///< that will be removed then, as counted at the change
  time_ms change_time = 0;
  std::string author{};

  bool operator==(const retention_grace&) const = default;

  template <class Self = retention_grace>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "until", &Self::until), field(2, "previous", &Self::previous),
                      field(3, "undo", &Self::undo), field(4, "instances", &Self::instances),
                      field(5, "change_time", &Self::change_time),
                      field(6, "author", &Self::author));
  }
};

/// Signal events that started nothing, until a user acknowledges them or they are too old.
struct signal_drops {
  signals_dropped latest{};
  std::int64_t count = 0;
  time_ms first_time = 0;
  time_ms last_time = 0;

  bool operator==(const signal_drops&) const = default;

  template <class Self = signal_drops>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "latest", &Self::latest), field(2, "count", &Self::count),
                      field(3, "first_time", &Self::first_time),
                      field(4, "last_time", &Self::last_time));
  }
};

/// How long `signal_drops` are shown after the latest one.
inline constexpr time_ms signal_drops_shown_ms = 7LL * 86'400'000;

/// The progress of retention. A *sweep* visits the instances in order, and removes those that have
/// expired. An instance that must stay is *kept*: it gets a `rows::kept`, and a *reminder* row if
/// it expires at a known time. The runs themselves are erased by a *purge* in each shard.
///
/// All instances above `cursor` exist. The others are gone unless they are kept, so no read has to
/// step over what was erased.
struct retention_state {
  time_ms since = 0; ///< when the workflow first met protocol 3; 0 = not yet
  /// The policy and the `blocking_epoch()` that the sweeps were planned with. If either changes,
  /// the kept instances are checked again.
  retention_policy policy;
  std::int64_t blocking_epoch = 0;
  time_ms due = 0;              ///< the next sweep; 0 = none. It has no timer while shards purge.
  std::int64_t open_shards = 0; ///< `purge_runs` without a response
  std::int64_t cursor = 0;
  std::int64_t kept_count = 0;
  std::int64_t lowest_kept = 0; ///< no kept instance is lower
  time_ms first_reminder = 0;   ///< the due time of the earliest reminder; 0 = there is none
  /// Kept instances are looked at again, in order, as they fall beyond `max_runs`; after a change
  /// of the policy all are, up to `recheck_to`.
  std::int64_t rechecked = 0;
  std::int64_t recheck_to = 0;
  /// Above this instance, a run of a lower version than `highest_version` has a pin.
  std::int64_t pins_above = 0;
  std::int64_t highest_version = 0;
  std::int64_t lowest_copy = 1; ///< no shard keeps a copy of a lower version
  bool purges_copies = false;   ///< the open shards are erasing those copies
  /// Instances up to here are from before protocol 3, and sweeps have yet to index them.
  std::int64_t unindexed = 0;
  std::optional<retention_grace> grace;
  time_ms removed_end_time = 0; ///< no run that was removed or deleted ended later

  bool operator==(const retention_state&) const = default;

  template <class Self = retention_state>
  static constexpr auto fields() {
    using model::field;
    return field_list(
      field(1, "since", &Self::since), field(2, "policy", &Self::policy),
      field(3, "blocking_epoch", &Self::blocking_epoch), field(4, "due", &Self::due),
      field(5, "open_shards", &Self::open_shards), field(6, "cursor", &Self::cursor),
      field(7, "kept_count", &Self::kept_count), field(8, "lowest_kept", &Self::lowest_kept),
      field(9, "first_reminder", &Self::first_reminder), field(10, "rechecked", &Self::rechecked),
      field(11, "recheck_to", &Self::recheck_to), field(12, "pins_above", &Self::pins_above),
      field(13, "highest_version", &Self::highest_version),
      field(14, "lowest_copy", &Self::lowest_copy),
      field(15, "purges_copies", &Self::purges_copies), field(16, "unindexed", &Self::unindexed),
      field(135, "grace", &Self::grace), field(136, "removed_end_time", &Self::removed_end_time));
  }
};

/// What a workflow needs to know of its backfills without reading their rows. A *regular* run is
/// one that no backfill has created.
struct backfill_index {
  std::int64_t latest_id = 0;
  std::vector<std::int64_t> unfinished; ///< the oldest first
  std::vector<std::int64_t> busy;       ///< those with runs to stop, then those with runs to create
  std::int64_t pending = 0;             ///< the times without a run yet, over all backfills
  std::int64_t queued = 0;              ///< their queued runs, which `queued_count` includes
  std::int64_t regular_from = 0;        ///< queued regular runs below it are all set aside
  time_ms due = 0;                      ///< of the latest timer
  bool armed = false;                   ///< that timer has not fired yet

  bool operator==(const backfill_index&) const = default;

  template <class Self = backfill_index>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "latest_id", &Self::latest_id),
                      field(2, "unfinished", &Self::unfinished), field(3, "busy", &Self::busy),
                      field(4, "pending", &Self::pending), field(5, "queued", &Self::queued),
                      field(6, "regular_from", &Self::regular_from), field(7, "due", &Self::due),
                      field(8, "armed", &Self::armed));
  }
};

/// The state of a workflow that the server has derived to hold a user's trial runs. Such a workflow
/// is deleted when it has not been used for `lifetime_ms`.
struct trial_state {
  time_ms lifetime_ms = 0; ///< after its last change or run
  time_ms due = 0;         ///< of its timer; 0 = it is being deleted
  bool is_probe = false;   ///< for connection tests or previews, so lists of workflows omit it

  bool operator==(const trial_state&) const = default;

  template <class Self = trial_state>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "lifetime_ms", &Self::lifetime_ms), field(2, "due", &Self::due),
                      field(3, "is_probe", &Self::is_probe));
  }
};

/// The part of `workflow_state` that `version_store` changes.
struct version_state {
  std::string workflow_id;
  std::int64_t internal_id = 0;
  std::int64_t latest_version = 0; ///< 0 = the workflow does not exist
  std::int64_t active_version = 0; ///< 0 = none
  std::int64_t activate_time = 0;
  std::string activated_by;
  std::string deactivated_by{}; ///< since protocol 5; empty while it is active
  model::properties_snapshot snapshot;
  std::vector<seeded_version> seeded; ///< the newest few versions
  /// The tags that the steps of any version have. Absent if they are not known.
  std::optional<std::vector<std::string>> step_tags;
  std::optional<deployment_mark> deployed{};
  /// The other IDs that its versions have had. Protocol 6.
  std::vector<std::string> aliases{};
  /// Only without versions: this ID stands for that workflow, while that lists it in `aliases`.
  std::string alias_of{};

  bool operator==(const version_state&) const = default;
};

/// The part of `workflow_state` that `run_table` changes.
struct run_table_state {
  std::int64_t latest_instance_id = 0;
  std::int64_t queued_count = 0; ///< the runs in the queue
  /// No queued run has a lower instance. Scans start here, past the rows that were erased.
  std::int64_t queue_floor = 0;
  std::int64_t blocking_failures = 0; ///< the failed runs for which `blocks` is true
  /// How often all failures were cleared at once: earlier failures block no more, whatever their
  /// rows say. So unblocking a million runs costs what unblocking one does.
  std::int64_t clearings = 0;
  /// The run with the highest numbers that has ended, and how.
  std::int64_t last_ended_instance = 0;
  std::int64_t last_ended_run = 0;
  model::run_status last_status = model::run_status::created;
  /// The last instance from before protocol 5; 0 once all of those are removed.
  std::int64_t last_unsearchable_instance = 0;

  bool operator==(const run_table_state&) const = default;
};

/// The version and the snapshot of the properties that a run was created with. Stored.
struct run_origin {
  std::int64_t version_id = 0;
  time_ms properties_time = 0;

  bool operator==(const run_origin&) const = default;

  template <class self = run_origin>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "version_id", &self::version_id),
                      field(2, "properties_time", &self::properties_time));
  }
};

/// The row of a workflow. It stays when the workflow is deleted, for the numbers of instances that
/// continue. Constant size: runs are rows of their own.
struct workflow_state : version_state, run_table_state {
  TUTTI_DECLARE_VALUE(workflow_state);

  std::int64_t modify_time = 0;
  std::int64_t active_count = 0;
  std::int64_t note_count = 0; ///< entries ever made in the timeline
  std::optional<workflow_deletion> deletion;
  /// Instances up to this number belong to deleted workflows of this id.
  std::int64_t deleted_instance_id = 0;
  std::int64_t pause_time = 0;
  std::string paused_by;
  bool signal_triggers = false; ///< the workflow has signal triggers in force
  bool paused = false;          ///< queued runs wait, even if a slot is free
  /// Present while a long queue is being stopped in slices. No queued run starts meanwhile.
  std::optional<queue_stops> stops;
  std::int64_t last_stop_number = 0;
  backfill_index backfills;
  deadline_watch deadlines{};
  /// The schedule entity has taken over the row of table `schedules`. Never reset.
  bool has_schedule_entity = false;
  retention_state retention;
  std::optional<signal_drops> drops;
  /// How many of the newest timeline entries are about signals that started nothing.
  std::int64_t signal_notes = 0;
  std::int64_t last_regular_instance = 0; ///< the latest one that no backfill created
  std::int64_t pause_changes = 0;         ///< pauses and resumes since protocol 5
  std::optional<trial_state> trial{};
  bool has_cache = false; ///< a step has used its result cache
  key_index keys{};
  std::optional<trigger_holds> holds{}; ///< while the active version has `hold_triggers`
  /// The version and properties that all unfinished runs were created with. Absent if they differ,
  /// or if the run strategy allows only one run. See `run_properties::has_unlike_runs`.
  std::optional<run_origin> common_origin{};
  std::int64_t delayed_start_count = 0; ///< protocol 7
  time_ms delayed_start_due = 0;        ///< of their one timer; 0 if there are none
  /// It may have a row in `run_end_signals`. Without this, the end of a run reads none. Protocol 7.
  bool is_followed = false;
  /// Present while `run_limit` has set runs aside. `queued_count` includes them. Protocol 7.
  std::optional<run_limit_totals> run_limit{};

  bool operator==(const workflow_state&) const = default;

  template <class self = workflow_state>
  static constexpr auto fields() {
    using model::field;
    return field_list(
      field(1, "workflow_id", &self::workflow_id), field(2, "internal_id", &self::internal_id),
      field(3, "latest_version", &self::latest_version),
      field(4, "active_version", &self::active_version),
      field(5, "activate_time", &self::activate_time),
      field(6, "activated_by", &self::activated_by), field(7, "modify_time", &self::modify_time),
      field(502, "deactivated_by", &self::deactivated_by), field(8, "snapshot", &self::snapshot),
      field(9, "latest_instance_id", &self::latest_instance_id),
      field(10, "queued_count", &self::queued_count), field(105, "queue_floor", &self::queue_floor),
      field(11, "active_count", &self::active_count),
      field(12, "blocking_failures", &self::blocking_failures), field(13, "seeded", &self::seeded),
      field(14, "note_count", &self::note_count), field(15, "clearings", &self::clearings),
      field(16, "deletion", &self::deletion),
      field(17, "deleted_instance_id", &self::deleted_instance_id),
      field(50, "last_ended_instance", &self::last_ended_instance),
      field(51, "last_ended_run", &self::last_ended_run),
      field(52, "last_status", &self::last_status), field(53, "pause_time", &self::pause_time),
      field(54, "paused_by", &self::paused_by), field(510, "pause_changes", &self::pause_changes),
      field(40, "signal_triggers", &self::signal_triggers),
      field(41, "step_tags", &self::step_tags), field(42, "paused", &self::paused),
      field(43, "stops", &self::stops), field(44, "last_stop_number", &self::last_stop_number),
      field(125, "backfills", &self::backfills), field(400, "deadlines", &self::deadlines),
      field(370, "last_regular_instance", &self::last_regular_instance),
      field(800, "has_cache", &self::has_cache), field(530, "trial", &self::trial),
      field(650, "keys", &self::keys), field(740, "deployed", &self::deployed),
      field(920, "aliases", &self::aliases), field(921, "alias_of", &self::alias_of),
      field(840, "last_unsearchable_instance", &self::last_unsearchable_instance),
      field(45, "has_schedule_entity", &self::has_schedule_entity),
      field(46, "retention", &self::retention), field(135, "drops", &self::drops),
      field(136, "signal_notes", &self::signal_notes), field(1290, "holds", &self::holds),
      field(1300, "common_origin", &self::common_origin),
      field(1651, "delayed_start_count", &self::delayed_start_count),
      field(1652, "delayed_start_due", &self::delayed_start_due),
      field(1653, "is_followed", &self::is_followed), field(1658, "run_limit", &self::run_limit));
  }
};

/// An entry of the workflow's timeline. Stored; the newest `notes_kept` stay.
struct workflow_note {
  std::int64_t number = 0; ///< 1, 2, 3 …
  std::int64_t timestamp = 0;
  std::string author;
  std::string log;

  template <class self = workflow_note>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "number", &self::number), field(2, "timestamp", &self::timestamp),
                      field(3, "author", &self::author), field(4, "log", &self::log));
  }
};

/// The number of timeline entries that a workflow keeps, and that the API returns.
inline constexpr std::int64_t notes_kept = 300;

// -- the actor's memory ---------------------------------------------------------------------------

/// What a workflow's actor holds while it is in memory: the row and the short lists around it.
struct workflow_memory {
  workflow_state state;
  /// The instance and run numbers of the running runs, from table `active_runs`.
  std::vector<std::pair<std::int64_t, std::int64_t>> running;
  /// The row of table `schedules`, until the schedule entity takes it over.
  std::optional<schedule_state> schedule;
  /// Compiled definitions of recent versions; a cache.
  std::vector<std::pair<std::int64_t, workflow_ptr>> definitions;
  /// Summaries of running runs as they were last written; a cache.
  std::map<std::pair<std::int64_t, std::int64_t>, run_summary> running_summaries;
  /// The day whose counts were last written, and those counts; a cache.
  std::int64_t counted_day = 0;
  std::shared_ptr<const struct run_day> day_counts;
  /// A client or a parent has asked for a run since it was loaded, so more may follow soon.
  bool in_demand = false;
};

inline bool is_probe(const workflow_state& state) {
  return state.trial && state.trial->is_probe;
}

/// Whether a run has failed and has not been unblocked since, so that it can block the queue.
inline bool blocks(const workflow_state& state, const run_summary& run) {
  return run.status == model::run_status::failed && !run.unblocked
         && run.clearings == state.clearings;
}

/// The policy in force: the workflow's own property, completed by the policy for all. During a
/// grace period it also keeps what the previous policy kept.
retention_policy retention_of(const workflow_state& state, retention_policy for_all);

/// Whether the workflow has planned its retention by the rules that hold now.
bool retention_is_current(const workflow_state& state, const retention_policy& for_all);

/// A number that changes whenever failed runs may have stopped blocking the queue; 0 if the run
/// strategy lets none block it.
std::int64_t blocking_epoch(const workflow_state& state);

/// The 404 for an instance that retention has removed, or nothing. `reader` has the workflow's
/// shard.
result<std::optional<error>> expiry_of(const workflow_state& state, std::int64_t instance,
                                       const row_reader& reader);

/// Makes the memory of a workflow from its rows; an unknown workflow has version 0.
result<workflow_memory> load_workflow(const std::string& workflow_id, const row_reader& rows);

} // namespace tutti::engine

TUTTI_DECLARE_CODEC(engine::workflow_state)
TUTTI_DECLARE_CODEC(engine::run_summary)
