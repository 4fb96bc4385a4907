#include "runtime/dsl/keys.hpp"

#include "runtime/dsl/job_type.hpp"

#include <algorithm>

namespace tutti::dsl {

namespace {

using model::step_kind;
using form = value_form;

constexpr key_decl of_workflow[] = {
  {"id", form::text, "Workflow id. Pushing the same id again creates a new version", {}, true},
  {"name", form::text, "Display name"},
  {"description", form::text, "Description of the workflow"},
  {"owner", form::strict_text, "User who owns the workflow"},
  {"tags", form::tags, "Tags of the definition"},
  {"timeout", form::number_text, "Maximum duration of a run: seconds, or a string such as 2 hours"},
  {"criticality", form::word, "How critical the workflow is", criticality_words},
  {"run_strategy", form::word, "How concurrent runs are handled", run_rule_words},
  {"workflow_concurrency", form::integer,
   "Maximum number of concurrent runs, with the strategy PARALLEL"},
  {"step_concurrency", form::integer,
   "Maximum number of concurrent steps, and of concurrent iterations per loop. Default: 20"},
  {"jobs", form::jobs, "The jobs", {}, true},
  {"dag", form::dag, "Order of the jobs that do not define a transition", dag_words},
  {"workflow_params", form::params,
   "Workflow params. Params written as keys above this one are dropped"},
};

constexpr key_decl of_job[] = {
  {"id", form::text, "Job id, unique within the workflow", {}, true},
  {"name", form::text, "Display name"},
  {"description", form::text, "Description of the job"},
  {"tags", form::tags, "Tags of the step"},
  {"timeout", form::number_text,
   "Maximum duration of an attempt: seconds, or a string such as 2 hours"},
  {"transition", form::transitions, "Downstream jobs"},
  {"failure_mode", form::word, "How a failure of this job affects the run", failure_mode_words},
  {"job_params", form::params, "Job params. Params written as keys above this one are dropped"},
};

std::span<const key_decl> step_keys() {
  static const key_decl keys[] = {
    {"type", form::text, "Step type, job template or worker type", job_type_words(), true},
    {"type_version", form::number_text, "Version of the job template"},
  };
  return keys;
}

constexpr key_decl of_subworkflow[] = {
  {"workflow_id", form::text, "Id of the workflow to run. Default: the job id"},
  {"subworkflow_id", form::text, "The same as workflow_id", {}, false, "workflow_id"},
  {"version", form::number_text, "Version to run: a number, active, latest or default"},
  {"subworkflow_version", form::number_text, "The same as version", {}, false, "version"},
  {"sync", form::boolean, "Wait until the subworkflow finishes. Default: true"},
  {"explicit_params", form::boolean, "Pass only this job's params to the subworkflow"},
};

constexpr key_decl of_foreach[] = {
  {"concurrency", form::integer, "Maximum number of concurrent iterations"},
  {"job_concurrency", form::integer, "The same as concurrency", {}, false, "concurrency"},
  {"loop_params", form::params, "Arrays to iterate over, in all combinations"},
  {"params", form::params, "The same as loop_params", {}, false, "loop_params"},
  {"loop_rows", form::params, "Arrays of equal length to iterate over together"},
  {"ranges", form::ranges, "Integer ranges to iterate over"},
  {"jobs", form::jobs, "The jobs of an iteration", {}, true},
  {"dag", form::dag, "Order of the jobs that do not define a transition", dag_words},
};

constexpr key_decl of_while[] = {
  {"loop_params", form::params, "Params that change from iteration to iteration", {}, true},
  {"params", form::params, "The same as loop_params", {}, false, "loop_params"},
  {"condition", form::number_text, "Expression. The loop ends when it is false", {}, true},
  {"jobs", form::jobs, "The jobs of an iteration", {}, true},
  {"dag", form::dag, "Order of the jobs that do not define a transition", dag_words},
};

constexpr key_decl of_range[] = {
  {"from", form::integer, "First number. Default: 0"},
  {"to", form::integer, "End of the range, exclusive"},
  {"increment", form::integer, "Step size. Default: 1"},
};

} // namespace

std::span<const key_decl> workflow_keys() {
  return of_workflow;
}

std::span<const key_decl> job_keys() {
  return of_job;
}

std::span<const key_decl> keys_of(step_kind kind) {
  switch (kind) {
    case step_kind::step:
      return step_keys();
    case step_kind::subworkflow:
      return of_subworkflow;
    case step_kind::foreach:
      return of_foreach;
    case step_kind::while_:
      return of_while;
    case step_kind::template_:
      break;
  }
  return {};
}

bool is_fixed_key(std::string_view name, std::optional<step_kind> kind) {
  const auto in = [&](std::span<const key_decl> keys) {
    return std::any_of(keys.begin(), keys.end(), [&](const key_decl& x) { return x.name == name; });
  };
  return kind ? in(job_keys()) || in(keys_of(*kind)) : in(workflow_keys());
}

std::span<const key_decl> range_keys() {
  return of_range;
}

} // namespace tutti::dsl
