#pragma once

#include "runtime/model/job_needs.hpp"

#include <cstdint>
#include <string>
#include <vector>

/// On which node a job runs.
namespace tutti::jobs {

using node_no = std::uint64_t;
using needs = model::job_needs;

/// Slots beyond a node's limit that only hooks may take: an alert must not wait for the jobs whose
/// blockage it reports.
inline constexpr std::uint64_t hook_slots = 2;

/// A job that has waited for longer than `priority-aging`. Sent between nodes: append only.
struct overdue_job {
  needs what{};
  std::int64_t promote_time = 0; ///< as in `job_share`

  bool operator==(const overdue_job&) const = default;

  template <class Self = overdue_job>
  static constexpr auto fields() {
    return field_list(model::field(1, "what", &Self::what),
                      model::field(2, "promote_time", &Self::promote_time));
  }
};

/// What a node has, and how much of it is taken.
struct node_room {
  node_no node = 0;
  /// Takes jobs: it is in touch, not cordoned nor draining, and its disk takes something.
  bool open = true;
  std::uint64_t slots = 0;
  std::uint64_t slots_used = 0;
  model::resources capacity{}; ///< for all jobs together
  /// Exceeds the capacity if a node restarts with less than its running jobs have.
  model::resources used{};
  std::vector<std::string> labels;
  std::vector<overdue_job> overdue{}; ///< the oldest of each kind of needs that wait at the node

  bool operator==(const node_room&) const = default;

  model::resources available() const;

  void take(const needs& what);
  /// Counts capacity as used that a job must leave free. Jobs that reserve none of it still fit.
  void set_aside(std::int64_t slot_count, const model::resources& amounts);
};

/// The node is fit for it, if it were empty.
bool could_run(const needs& what, const node_room& where);

/// There is room at this moment.
bool can_run(const needs& what, const node_room& where);

/// Where to run it now; 0: nowhere. `self` comes first, since that costs no way; then whoever has
/// the largest share of free slots. A node that is not open counts only as `self`, and last.
node_no choose_node(const needs& what, const node_room& self, const std::vector<node_room>& others);

/// Why no node could run it even if all were empty; empty if one could.
std::string why_nowhere(const needs& what, const node_room& self,
                        const std::vector<node_room>& others, std::string_view* reason = nullptr);

} // namespace tutti::jobs
