#include "runtime/engine/run/processor.hpp"

#include <algorithm>

namespace tutti::engine {

// Hooks are the steps of `on_failure` and `on_success`. They start when all others have ended and
// the result is fixed; the run ends after them.

using model::run_status;

namespace {

/// How long a run waits for a hook that has no timeout.
constexpr std::int64_t hook_timeout_ms = 3'600'000;

/// A param that can stand between quotes in JSON and in a shell: look-alikes replace the characters
/// that have a meaning there.
model::param quotable_param(std::string_view text) {
  std::string out;
  for (const auto c : text) {
    if (c == '"' || c == '\'' || c == '`')
      out += "\u2019";
    else if (c == '$')
      out += "\uFF04";
    else if (c == '\\')
      out += "\u2216";
    else
      out += static_cast<unsigned char>(c) < ' ' ? ' ' : c;
  }
  return model::make_param(model::value{std::move(out)});
}

bool is_cause_of_failure(model::step_status x) {
  return model::is_terminal(x) && !model::is_complete(x) && x != model::step_status::stopped;
}

} // namespace

/// Safe to repeat: a hook that has started is left alone.
void run_processor::start_hooks() {
  auto& state = mem_.state;
  const auto own = state.verdict.value_or(own_result());
  const auto overall = overall_result(own);
  const auto& spec = mem_.run->spec;
  const auto nothing_new = spec.start_steps.empty() && spec.baseline_status == overall;
  if (overall == run_status::stopped || nothing_new)
    return;
  const auto wanted = overall == run_status::succeeded ? model::run_result::success
                                                       : model::run_result::failure;
  auto timeout_ms = hook_timeout_ms;
  for (std::size_t at = 0; at < mem_.steps.size(); ++at) {
    if (definition_at(at).runs_on != wanted || mem_.steps[at].started)
      continue;
    if (definition_at(at).timeout)
      timeout_ms = policy::default_timeout_ms;
    start_step request;
    request.hook_params = hook_params(overall);
    send_start(at, std::move(request));
  }
  const auto timer_was_set = state.verdict && (state.timeout_due != 0 || state.ending);
  if (timer_was_set || mem_.running == 0)
    return;
  state.verdict = own;
  state.ending.reset();
  if (state.timeout_due != 0)
    disarm(timer_kind::run_timeout, state.timeout_due);
  state.timeout_due = ctx_.now + timeout_ms;
  arm(timer_kind::run_timeout, state.timeout_due);
  changed_ = true;
}

/// Names the step that failed first.
model::param_map run_processor::hook_params(run_status overall) const {
  std::string step_id;
  std::string why;
  const step_progress* first = nullptr;
  for (std::size_t at = 0; at < mem_.steps.size(); ++at) {
    const auto& step = mem_.steps[at];
    if (!step.in_dag || !is_cause_of_failure(step.brief.status)
        || (first && first->brief.end_time <= step.brief.end_time))
      continue;
    first = &step;
    step_id = definition_at(at).id;
    const auto by_run = step.failure.empty() || overall == run_status::timed_out;
    why = by_run && !mem_.state.ended_by.empty() ? mem_.state.ended_by : step.failure;
  }
  for (const auto& earlier : mem_.run->spec.carried)
    if (step_id.empty() && is_cause_of_failure(earlier.status)
        && !mem_.steps[mem_.run->workflow->position(earlier.step_id)].started) {
      step_id = earlier.step_id;
      why = "It failed in run " + std::to_string(earlier.run_id) + " and was not restarted.";
    }
  auto sentence = mem_.id.workflow_id + "/" + std::to_string(mem_.id.instance_id) + " "
                  + std::string{to_string(overall)};
  if (!step_id.empty())
    sentence += " at step " + step_id;
  else if (overall != run_status::succeeded)
    why = mem_.state.ended_by;
  if (!why.empty())
    sentence += ": " + why;
  return {{"run_status", quotable_param(to_string(overall))},
          {"failed_step", quotable_param(step_id)},
          {"failure_message", quotable_param(why)},
          {"run_message", quotable_param(sentence)}};
}

} // namespace tutti::engine
