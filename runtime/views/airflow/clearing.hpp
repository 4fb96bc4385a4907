#pragma once

#include "runtime/views/airflow/tasks.hpp"

#include <set>

namespace tutti::engine::views::airflow {

struct clear_request {
  /// Task IDs and map indexes, where -1 is every index. Absent: all tasks.
  std::optional<std::set<std::pair<std::string, std::int64_t>>> tasks{};
  bool only_failed = false;
  bool include_upstream = false;
  bool include_downstream = false;
  /// A restart keeps a task's state store. So if this is false, the tasks must have stored nothing.
  bool keep_task_state = true;
  time_ms now = 0; ///< for the expiry of that state
};

struct clear_plan {
  std::vector<json::object> records{}; ///< of the task instances
  std::vector<entity_id> restarts{};   ///< steps, or whole runs
};

/// Adds the restarts that clear these task instances of a run. Fails if they would also repeat
/// work that the request excludes.
status plan_clear(dag_reader& read, const dag_run& run, const clear_request& request,
                  clear_plan& plan);

} // namespace tutti::engine::views::airflow
