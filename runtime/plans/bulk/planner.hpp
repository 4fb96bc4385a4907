#pragma once

#include "runtime/engine/entities/bulk/state.hpp"
#include "runtime/plans/plan.hpp"

#include <boost/json/array.hpp>

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

/// Turns a request into the items of a bulk action. A dry run shows them, and the action stores
/// them.
namespace tutti::engine {

/// A rectangle in the grid of a signal's partitions.
struct partition_selection {
  std::string from{};
  std::string to{};
  ordered_map<std::vector<std::string>> params{}; ///< sorted values; an absent param has all
};

struct bulk_request {
  bulk_spec spec{};
  std::vector<bulk_target> targets{}; ///< sorted and unique after `normalize`
  /// In place of targets: a filter as it was written, and what the caller has made of it.
  std::vector<std::pair<std::string, std::string>> filter_fields{};
  std::optional<filter_selector> filter{};
  std::int64_t page_size = bulk_items_max;
  /// The rest is set for a rerun, which has `bulk_spec::focus` in place of targets. A restart of
  /// stale runs has a focus and a range.
  rerun_scope scope{};
  bool is_downstream = true;
  std::vector<partition_selection> partitions{}; ///< replaces the range of `scope`
  /// Set for a backfill of `bulk_spec::steps`, in place of targets. `scope` has its range, and
  /// whether it is for failed and stale dates.
  std::string backfilled_workflow{};
  bool has_successful_dates = false; ///< stale or not
};

/// Sorts the targets, removes repetitions, and sets the digest of the request.
void normalize(bulk_request& request);

/// The keys of one workflow that a rerun is for.
struct planned_keys {
  std::int64_t missing_count = 0;
  std::int64_t failed_count = 0;
  std::int64_t stale_count = 0;
  std::int64_t other_failed_count = 0; ///< that the scope leaves out
  bool is_incomplete = false;          ///< there may be more
  std::uint64_t digest = 0;
  boost::json::array listed{}; ///< the first few

  std::int64_t count() const { return missing_count + failed_count + stale_count; }
};

struct planned_step_counts {
  std::int64_t run_count = 0;
  std::int64_t kept_count = 0;
  std::vector<std::string> first_to_run{};
};

struct planned_bulk_item {
  bulk_item item{};
  bool is_queued = false; ///< the run to stop has not started
  /// The rest is set for restarts.
  std::string restart_plan_id{};
  std::int64_t previous_version = 0;
  std::int64_t active_version = 0;
  planned_step_counts all_steps{};
  planned_step_counts shown_steps{};   ///< without the hidden ones
  std::vector<std::string> warnings{}; ///< the first few
  planned_keys keys{};
};

struct bulk_plan {
  /// Names the request, the items that it applies, and the plans of their restarts.
  std::string id{};
  bulk_spec spec{};
  std::vector<planned_bulk_item> items{}; ///< in the order of `create_bulk_action`
  bool is_incomplete = false;          ///< a limit has left keys or workflows of a rerun unchecked
  std::vector<std::string> warnings{}; ///< about the selected partitions of a rerun
  std::int64_t omitted_partition_count = 0; ///< selected, but no run can start
  std::optional<bulk_selector> selector{};  ///< of the items after the first page
  std::int64_t unplanned_count = 0;         ///< of those; at least so many if `is_incomplete`
  std::vector<std::string> workflows{};     ///< as in `create_bulk_action`
  /// Of a backfill of steps: the dates of its range that have no successful run.
  std::int64_t omitted_date_count = 0;
};

/// The permissions of the caller. `ec::forbidden` fails the item. A null function allows all.
struct bulk_permissions {
  std::function<status(const std::string& workflow_id)> on_workflow{};
  std::function<status(const views::run_name& run, views::restart_point& point)> on_restart{};
  std::function<status()> on_more_time{}; ///< asked before work that may be slow
};

/// Changes nothing. Errors: those of reads; `ec::forbidden` if no workflow is permitted.
/// @pre the request is normalized
result<bulk_plan> plan_bulk_action(const planning_context& context, const bulk_request& request,
                                   const bulk_permissions& permissions = {});

/// The conflict for a request whose plan ID is not that of `now`.
error outdated_bulk_plan(const shard_reader& from, const bulk_plan& now);

create_bulk_action creation_of(bulk_plan plan);

} // namespace tutti::engine
