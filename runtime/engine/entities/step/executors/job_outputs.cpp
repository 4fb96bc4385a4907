#include "runtime/engine/entities/step/executors/job_outputs.hpp"

#include "runtime/base/failure_reasons.hpp"
#include "runtime/engine/rules/job/reported_outcome.hpp"
#include "runtime/engine/rules/job/reported_warnings.hpp"
#include "runtime/model/json.hpp"
#include "runtime/params/masked.hpp"

#include <boost/json/value.hpp>

// Reads the JSON that a job returns when it ends. Its outputs are merged into the step's params,
// where later steps read them. A few reserved fields are not outputs: warnings, artifacts,
// `failure` and `tutti_outcome`. `masked` lists the outputs in which a secret was replaced by
// `***`.
namespace tutti::engine {

void take_warnings(step_attempt attempt, std::string& outputs_json) {
  for (const auto& warning : extract_warnings(outputs_json))
    attempt.warn(warning.reason, warning.message);
}

bool take_outputs(step_attempt attempt, const std::string& outputs_json,
                  const params::masked_outputs& masked) {
  if (!check_masked_outputs(attempt, masked))
    return false;
  auto rest = outputs_json;
  take_warnings(attempt, rest);
  if (rest.empty())
    return true;
  const auto& own = attempt.memory().params;
  auto merged = merge_outputs(own ? *own : model::param_map{}, rest, attempt.scope());
  if (!merged) {
    auto why = merged.error();
    if (!masked.empty())
      why.message += "; " + params::describe_masked(masked.front()) + ", which was replaced by ***";
    attempt.move(model::step_status::finishing);
    attempt.internal_failure(why, failure_info{failure_reason::invalid_outputs});
    return false;
  }
  mark_masked_outputs(attempt, *merged, masked);
  attempt.set_params(std::move(*merged));
  return true;
}

void take_artifacts(step_attempt attempt, const std::string& outputs_json) {
  if (outputs_json.find("\"artifacts\"") == std::string::npos)
    return;
  auto outputs = model::parse_text(outputs_json);
  if (!outputs || !outputs->is_object())
    return;
  // The reserved fields are read elsewhere (see `read_reported_failure`), and are not output data.
  outputs->get_object().erase("failure");
  outputs->get_object().erase(outcome_key);
  outputs->get_object().erase(warnings_output);
  auto read = model::from_json<model::output_data>(*outputs);
  if (read && read->artifacts && !read->artifacts->empty())
    attempt.add_artifacts(*read->artifacts);
}

void fail_by_job(step_attempt attempt, const std::string& why, failure_info info) {
  const auto& artifacts = attempt.memory().state.artifacts;
  const auto* artifact = artifacts ? artifacts->find("maestro_retry") : nullptr;
  const auto* retry = artifact ? std::get_if<model::retry_artifact>(&artifact->v) : nullptr;
  if (!retry || retry->retryable)
    return attempt.fail(model::step_status::user_failed, why, std::move(info));
  attempt.fail_at_once(why + "; the step marked the failure as non-retryable", std::move(info));
}

void take_outputs_of_failure(step_attempt attempt, const std::string& outputs_json,
                             const params::masked_outputs& masked) {
  auto keeps = attempt.memory().definition().failure_mode == model::failure_mode::ignore_failure;
  if (const auto read = read_reported_outcome(outputs_json, true, attempt.context().now); !read) {
    attempt.note(model::log_level::warn,
                 "The tutti_outcome of the failed job is ignored: " + read.error().message);
  } else if (*read) {
    keeps = keeps || (*read)->keep_outputs;
    attempt.set_retry_delay((*read)->retry_after_ms);
  }
  auto rest = outputs_json;
  take_warnings(attempt, rest);
  if (!keeps || rest.empty())
    return;
  auto outputs = model::parse_text(rest);
  if (!outputs || !outputs->is_object())
    return;
  // The reserved fields must not become params. `read_reported_failure` reads `failure`.
  outputs->get_object().erase("failure");
  outputs->get_object().erase(outcome_key);
  // A failed attempt must not advance a while loop.
  for (const auto& loop_value : attempt.memory().run->spec.loop_values) {
    outputs->get_object().erase(loop_value.first);
    if (auto* typed = outputs->get_object().if_contains("params"); typed && typed->is_object())
      typed->get_object().erase(loop_value.first);
  }
  const auto& own = attempt.memory().params;
  auto merged = merge_outputs(own ? *own : model::param_map{}, model::to_text(*outputs),
                              attempt.scope());
  if (!merged)
    return attempt.note(model::log_level::warn,
                        "The outputs of the failed attempt are ignored: " + merged.error().message);
  mark_masked_outputs(attempt, *merged, masked);
  attempt.set_params(std::move(*merged));
}

} // namespace tutti::engine
