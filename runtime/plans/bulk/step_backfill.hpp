#pragma once

#include "runtime/plans/bulk/planner.hpp"

/// A backfill of steps recomputes some steps, and all that follows them, in the runs that a range
/// of dates already has. It is a bulk restart with `bulk_spec::steps`, so it is planned, stored,
/// continued after a crash and cancelled like any other.
///
/// The ID of each restart follows from the steps, the version and the name. A repeated request thus
/// recognizes the runs that it has recomputed, as a backfill of whole runs skips the dates that are
/// done.
namespace tutti::engine {

struct step_backfill_selection {
  bulk_request request{};              ///< with the runs as its targets, and a version number
  std::vector<std::string> warnings{}; ///< about the dates that are left out
  std::int64_t omitted_date_count = 0;
};

/// Errors: not_found; bad_request for an unknown step, or for a range that is invalid or too long.
result<step_backfill_selection> select_step_backfill(const planning_context& context,
                                                     const bulk_request& request,
                                                     const bulk_permissions& permissions);

/// The request ID of the restart that follows this run.
std::string step_backfill_uuid(const bulk_spec& spec, const views::run_name& run);

/// Whether a backfill with the same steps, version and name has created this run.
bool is_step_backfill_result(const bulk_spec& spec, const views::run_name& run,
                             const run_summary& summary);

/// The run need not have finished yet: its item waits for that.
result<views::restart_point> step_backfill_point(const shard_reader& rows, const bulk_spec& spec,
                                                 const views::run_name& run);

} // namespace tutti::engine
