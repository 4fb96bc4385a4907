#include "tools/ctl/output/airflow_steps.hpp"

namespace tutti::ctl {

airflow_steps::airflow_steps(const json_value& instance) {
  const auto& workflow = member(instance, "runtime_workflow");
  const auto spec = read_json(text_of(member(member(workflow, "params"), "airflow_dag"), "value"));
  if (!spec)
    return;
  for (const auto& entry : object_of(*spec, "renamed"))
    task_ids_[std::string{entry.key()}] = text_of(member(*spec, "renamed"), entry.key());
  for (const auto& wrapped : elements_of(workflow, "steps")) {
    const auto& step = member(wrapped, "step");
    const auto& python = member(member(member(step, "params"), "python"), "value");
    const auto function = text_of(member(python, "function"), "value");
    if (function == "tutti._dags.step:expand" || function == "tutti._dags.step:on_crash")
      generated_.insert(text_of(step, "id"));
  }
}

bool airflow_steps::is_hidden(const std::string& step_id, std::string_view step_status) const {
  return generated_.contains(step_id)
         && (step_status == "NOT_CREATED" || step_status == "RUNNING" || step_status == "SUCCEEDED"
             || step_status == "UNSATISFIED");
}

std::string airflow_steps::title(const std::string& step_id) const {
  const auto found = task_ids_.find(step_id);
  return found == task_ids_.end() ? step_id : found->second + " (step " + step_id + ")";
}

} // namespace tutti::ctl
