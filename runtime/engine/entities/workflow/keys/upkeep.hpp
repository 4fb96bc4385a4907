#pragma once

#include "runtime/engine/entities/workflow/keys/starter.hpp"

namespace tutti::engine {

/// Saves, indexes, migrates and expires the records of keys. It owns their timer.
class key_upkeep : workflow_component {
public:
  key_upkeep(workflow_decision& decision, key_ledger& records, backfill_ledger& backfill_rows,
             version_store& versions, run_table& runs, key_tracker& keys, key_starter& key_starts)
    : workflow_component(decision),
      index_(decision.memory().state.keys),
      records_(records),
      backfill_rows_(backfill_rows),
      versions_(versions),
      runs_(runs),
      keys_(keys),
      key_starts_(key_starts) {}

  status on(const run_described& response);

  /// Ends every decision.
  status save();
  status on_timer();
  /// Plans new expiry times if `partition_retention_ms` was lowered. A longer period needs none,
  /// because `expire_key` checks the option again.
  void follow_retention();
  /// Starts keeping records, and plans the migration of existing runs. Called once, when the
  /// workflow first meets protocol 5.
  status begin_records();

private:
  time_ms key_expiry_after(const key_record& record, time_ms time) const;
  status announce_repairs();
  void continue_key(key_record& record, const std::optional<key_record>& before);
  void index_key(const std::string& key, const key_ledger::entry& entry);
  void plan_key_time(time_ms time, const std::string& key);
  void arm_timer(time_ms time);
  status on_key_time(const std::string& key, time_ms time);
  void replan_key_expiries();
  status expire_key(key_record& record, time_ms time);
  void erase_key(const key_record& record);
  void plan_migration(time_ms pause_ms);
  status migrate_keys();
  status migrate_instance(const run_described& response, const instance_runs& runs);

  key_index& index_;
  key_ledger& records_;
  backfill_ledger& backfill_rows_;
  version_store& versions_;
  run_table& runs_;
  key_tracker& keys_;
  key_starter& key_starts_;
  time_ms fired_key_timer_ = 0; ///< no timer that this decision arms may have this time
};

} // namespace tutti::engine
