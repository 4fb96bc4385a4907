#pragma once

#include "runtime/engine/bookkeeping/index/state.hpp"

#include <vector>

/// Keeps the indexes up to date. Each function appends to the rows of a decision and may be
/// repeated without harm.
namespace tutti::engine {

struct outcome;

/// Updates a workflow's *catalog entry* (its row in lists), its *uses* (the signals, workflows and
/// credentials that it refers to) and the index rows that follow from them. Call it after a change
/// of version, properties or pause. `definition` is the default version, or null when the workflow
/// is deleted. A `report` adds names that a run has computed; the workflow itself has then not
/// changed.
status index_workflow(const workflow_state& state, const model::workflow* definition,
                      const surroundings& ctx, outcome& decided,
                      const record_uses* report = nullptr);

/// Adds a finished run to the list of finished runs and to the search, and updates the workflow's
/// last status. Does nothing for an unfinished run. The caller writes `state`.
void index_run(const std::string& id, run_table_state& state, std::int64_t instance,
               std::int64_t run, const run_summary& summary, std::vector<row_change>& out);

/// Erases the index rows of a run, when its summary is erased.
void unindex_run(std::string_view workflow_id, std::int64_t instance, std::int64_t run,
                 const run_summary& summary, std::vector<row_change>& out);

/// Records up to which instance a search misses runs; 0 = none. The caller writes `state`.
void index_unsearchable_runs(const std::string& id, run_table_state& state,
                             std::int64_t last_instance, std::vector<row_change>& out);

/// After the end of a run in which hooks ran. A workflow keeps its latest failure of `on_failure`
/// and of `on_success` until the same hooks succeed.
void index_hooks(const std::string& workflow_id, const rows::run_reference& run,
                 const run_summary& summary, std::vector<row_change>& out);

void forget_failed_hooks(const std::string& workflow_id, std::vector<row_change>& out);

/// After a change of the next start by a time trigger; 0 = there is none.
void index_next_start(std::string_view workflow_id, time_ms before, time_ms after,
                      std::vector<row_change>& out);

/// Notes in the summary of a new run when it should have begun, and by when it should end.
void plan_run(run_summary& summary, const run_spec& spec, const workflow_state& state,
              const model::workflow& definition);

} // namespace tutti::engine
