#pragma once

#include "tools/ctl/output/json_view.hpp"

#include <map>
#include <set>
#include <string>
#include <string_view>

namespace tutti::ctl {

/// How to list the steps of an instance that runs an Airflow DAG. It changes nothing for other
/// workflows. The forms are those of `push/steps.py` and `spec.py` in `sdk/airflow`.
class airflow_steps {
public:
  explicit airflow_steps(const json_value& instance);

  /// A generated step is listed only if it has failed or waits.
  bool is_hidden(const std::string& step_id, std::string_view step_status) const;

  /// The task ID. If the step has another ID, that follows, because commands take step IDs.
  std::string title(const std::string& step_id) const;

private:
  std::set<std::string> generated_;
  std::map<std::string, std::string> task_ids_; ///< by step ID, if they differ
};

} // namespace tutti::ctl
