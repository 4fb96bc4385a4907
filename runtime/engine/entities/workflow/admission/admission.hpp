#pragma once

#include "runtime/engine/bookkeeping/backfill/ledger.hpp"
#include "runtime/engine/entities/workflow/run_ends.hpp"
#include "runtime/engine/entities/workflow/trials.hpp"

/// The one path by which a run comes to exist, whether a client, a trigger, a backfill or a parent
/// step requests it. Admission detects a repeated request by its ID, checks the request, numbers
/// the instance, evaluates its params and assigns its key. It then sends `create_run`, and the
/// queue decides when the run starts.
namespace tutti::engine {

/// What the workflow knows about a start beyond its request. Empty for a client's start.
struct start_origin {
  bool is_superseded = false; ///< a later scheduled start is already due
  backfill_record* backfill = nullptr;
  std::int64_t backfill_key = 0; ///< of the time in `backfill`
  const key_record* key = nullptr;
  const start_trial* trial = nullptr;
};

/// Checks starts and restarts, builds their runs, and hands those to the queue.
class run_admission : workflow_component {
public:
  run_admission(workflow_decision& decision, const backfill_ledger& backfill_rows,
                timeline_writer& timeline, version_store& versions, const run_table& runs,
                bundle_store& bundles, key_tracker& keys, run_queue& queue, workflow_trials& trials,
                run_end_announcer& run_ends)
    : workflow_component(decision),
      last_regular_instance_(decision.memory().state.last_regular_instance),
      in_demand_(decision.memory().in_demand),
      backfill_rows_(backfill_rows),
      timeline_(timeline),
      versions_(versions),
      runs_(runs),
      bundles_(bundles),
      keys_(keys),
      queue_(queue),
      trials_(trials),
      run_ends_(run_ends) {}

  status on(const start_run& request);
  status on(const admit_restart& request);
  status on(const restart_instance& request);

  /// Sets the response or the refusal of the decision, unless it passes the request on.
  status start(const start_run& x, const start_origin& origin);
  /// Empty unless the run is for a backfill that was resumed with another version.
  result<std::optional<model::workflow>> resumed_definition(const model::workflow& current,
                                                            const backfill_record* backfill);

private:
  status start_requested(const start_run& request);
  status create_instance(const start_run& x, std::int64_t version, const start_origin& origin);
  status check_restart_version(const run_spec& spec, const workflow_ptr& definition);
  result<std::optional<error>> trigger_violation(const start_run& x, std::int64_t version);
  status admit(run_spec&& spec, const model::initiator& by, const start_origin& origin,
               const std::optional<keyed_start>& key);
  void free_tags_above(const run_spec& queued);
  status admit_failed(run_spec spec, const model::initiator& by, const start_origin& origin,
                      const std::optional<keyed_start>& key, const error& why);
  run_summary summary_for(const run_spec& spec, const model::workflow& definition) const;
  status classify_run(run_spec& spec, run_summary& summary, const model::workflow& definition,
                      const start_origin& origin, const std::optional<keyed_start>& key);
  status assign_limit_key(const run_spec& spec, run_summary& summary,
                          const model::workflow& definition);
  status mark_backfill_run(run_spec& spec, run_summary& summary, const start_origin& origin);
  void link_past_instance(run_spec& spec, const model::workflow& definition,
                          const start_origin& origin);
  void respond_started(const run_spec& spec, start_status how, const model::initiator& by);
  void respond_duplicate(const run_spec& twin, const rows::run_reference& known,
                         const model::initiator& by);
  status report_known_child(const start_run& repeated, const rows::run_reference& known);
  result<access::role> role_of_parent(const std::string& parent_owner) const;
  status start_for_parent(const start_run& x);
  status check_restart_rights(const admit_restart& request, const run_summary& previous) const;
  result<access::role> role_on_version(const std::string& parent_owner, std::int64_t version) const;

  std::int64_t& last_regular_instance_;
  bool& in_demand_;
  const backfill_ledger& backfill_rows_;
  timeline_writer& timeline_;
  version_store& versions_;
  const run_table& runs_;
  bundle_store& bundles_;
  key_tracker& keys_;
  run_queue& queue_;
  workflow_trials& trials_;
  run_end_announcer& run_ends_;
};

/// Whether the start is for a signal event that `drop_events_while_paused` drops.
bool is_dropped_by_pause(const start_run& x, const workflow_state& state,
                         const model::workflow& definition);

} // namespace tutti::engine
