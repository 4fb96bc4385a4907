#pragma once

#include "runtime/engine/bookkeeping/keys/ledger.hpp"
#include "runtime/engine/entities/workflow/runs/table.hpp"
#include "runtime/engine/entities/workflow/versions/store.hpp"
#include "runtime/engine/rules/start/key_rule.hpp"

#include <set>

/// A *key* names a unit of work, such as a scheduled time or the values of `start_on`, and its
/// *record* says what has become of that work over all instances and restarts. Calendars,
/// backfills, staleness and `depends_on_past` read the records instead of searching the runs.
///
/// `key_tracker` assigns keys to runs and keeps the records current. `key_starter` starts the runs
/// that a key needs, and `key_upkeep` runs their timers and maintenance.
namespace tutti::engine {

/// Which signal events a key stores for a later rerun when it gets a new run. A key to which a
/// trigger has offered events keeps the stored ones (`kept`), so that a manual start does not erase
/// them. A run that the key has started itself replaces them with its own (`of_run`).
enum class key_events : std::uint8_t {
  kept,
  of_run
};

/// Whether a run has changed just now, or is an old run that migration.cpp enters after an upgrade.
/// A migrated run may be older than the runs that its record knows.
enum class run_age : std::uint8_t {
  current,
  migrated
};

/// The key by which `depends_on_past` orders the run.
inline const std::string& past_key_of(const run_summary& summary) {
  return summary.past_key.empty() ? summary.key : summary.past_key;
}

/// Gives runs their keys and events, and records their inputs and results. It starts no run.
class key_tracker : workflow_component {
public:
  key_tracker(workflow_decision& decision, key_ledger& records, version_store& versions,
              run_table& runs)
    : workflow_component(decision),
      index_(decision.memory().state.keys),
      records_(records),
      versions_(versions),
      runs_(runs) {}

  status on(const report_step& report);

  bool keeps_records() const { return !state_.trial; }

  /// Finds the key and the data interval of a new instance, before its params are evaluated.
  /// @param starting the key that starts the run, or null
  std::optional<keyed_start> prepare(run_spec& spec, const model::workflow& definition,
                                     const key_record* starting, bool is_daily);
  /// Marks a run that is being admitted. `follow_runs` then enters it into the records.
  status assign(run_spec& spec, run_summary& summary, const model::workflow& definition,
                const std::optional<keyed_start>& start, key_events events);
  /// Creates or updates the records of a new instance, and names them in `summary`. `spec` is that
  /// of the instance's first run.
  void open_records(const std::optional<keyed_start>& start, const run_spec& spec,
                    run_summary& summary, const model::workflow& definition, key_events events);
  /// The events that a run gets as it starts. They also become those of the key's rerun.
  launch_run launch_request(run_ref run, const run_summary& summary);
  /// The start request with the offered events that no run has launched with yet.
  std::optional<start_run> pending_offer(const key_record& record);
  /// The params and events that a rerun of the key repeats.
  key_request kept_request(const key_record& record);
  /// Adds the events of the key's request, except those of signals that are no longer read.
  void inherit_events(const key_record& record, run_signals& signals);
  /// Whether the key's current run started without one of the offered events, because the trigger
  /// was off at the time.
  ///
  /// @pre `record.offered` does not include a new event of the offer yet
  bool has_run_without(const key_record& record, const offer_key& offer);
  run_inputs inputs_of(std::int64_t instance, const run_summary& summary);
  void store_inputs(std::int64_t instance, run_summary& summary, const run_inputs& inputs);
  /// Called when retention removes the run. An event names its producer by instance, so the key of
  /// that instance stays stored while the instance is the key's result or has events that can
  /// become stale.
  void forget_run(run_ref run, const run_summary& summary);
  /// Lets the records follow the runs that this decision has changed.
  void follow_runs(run_age age);

  const key_record* find(const std::string& key) { return records_.find(key); }

  std::string row_of(key_row kind, const key_record& record) const;
  /// Notes when a version with `start_on` is first active.
  void listen(const model::workflow& active);
  /// Cancels the pending starts of all keys, when the whole workflow is stopped.
  void stop_starts();
  void acknowledge_problems();

private:
  status assign_restart_key(run_spec& spec, run_summary& summary,
                            const model::workflow& definition);
  void move_instance(key_record& from, key_record& to, run_spec& spec, run_summary& summary,
                     const model::workflow& definition);
  void keep_request(key_record& record, const run_spec& spec, const run_summary& summary,
                    const model::workflow& definition, key_events events);
  void report_skipped_day(const work_key& key, const run_spec& spec);
  void join_chain(const run_summary& summary, const model::workflow& definition);
  void take_key_events(key_record& record, run_ref run, const run_inputs& inputs,
                       launch_run& request);
  time_state open_events_state(const key_record& record) const;
  void keep_announced_inputs(const key_record& record, run_ref next_run, const run_inputs& inputs);
  void record_key_launch(key_record& record, const key_run& run, run_summary& summary);
  void record_key_end(key_record& record, const key_run& run, run_inputs inputs, run_age age);
  void record_past_step(key_record& record, const report_step& report);
  void outdate_next_key(const key_record& changed, const std::string& step_id);
  void settle_past(key_record& record, std::int64_t version);

  key_index& index_;
  key_ledger& records_;
  version_store& versions_;
  run_table& runs_;
  std::set<run_ref> covering_runs_; ///< launched with all events that their keys have missed
};

} // namespace tutti::engine
