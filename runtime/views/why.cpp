#include "runtime/views/why.hpp"

#include "runtime/base/not_found.hpp"
#include "runtime/base/wait_reasons.hpp"
#include "runtime/engine/bookkeeping/index/state.hpp"
#include "runtime/model/wording/plain_messages.hpp"
#include "runtime/views/dynamic/why_calls.hpp"
#include "runtime/views/summary/generated.hpp"
#include "runtime/views/why/signal_producers.hpp"
#include "runtime/views/why_dropped.hpp"

/// Explains why a run or a step is in its state, for `tutti why`. This file has the reasons of a
/// run as a whole, and chooses which steps to explain. why_step.cpp explains a step, why_queue.cpp
/// a queued run, and why_remedy.cpp adds what a person can do. `why` returns all reasons, and
/// `main_reason` the single one that a list shows.
namespace tutti::engine::views {

namespace reasons {

namespace {

json::object reason_json(const reason& x) {
  json::object out{{"subject", text(x.subject)}};
  if (!x.step_id.empty())
    out["step_id"] = text(x.step_id);
  out["waits_for"] = text(x.waits_for);
  add_code(out, x.code);
  out["message"] = text(x.message);
  if (!x.summary.empty())
    out["summary"] = text(x.summary);
  if (x.failure)
    out["failure"] = response_json(*x.failure);
  put_time(out, "since", x.since);
  put_time(out, "until", x.until);
  return out;
}

/// `[a] is STOPPED, [b] is TIMED_OUT`: the steps that have kept the run from succeeding.
std::string failed_steps_text(const run_view& view, const std::vector<step_state>& attempts) {
  constexpr std::size_t shown_max = 5;
  std::string out;
  std::size_t count = 0;
  for (std::size_t i = 0; i < attempts.size(); ++i) {
    auto status = attempts[i].state.status;
    if (!view.in_dag[i] || attempts[i].attempt == 0 || !model::is_terminal(status)
        || model::is_complete(status))
      continue;
    if (++count > shown_max)
      continue;
    out += (out.empty() ? "[" : ", [") + view.steps()[i].id + "] is "
           + std::string{to_string(status)};
  }
  if (count > shown_max)
    out += " and " + std::to_string(count - shown_max) + " more";
  return out;
}

/// The timeline note of the action, timeout or run strategy that has ended the run. Empty if it
/// ended by itself.
std::string ended_from_outside(const std::vector<model::timeline_event>& timeline,
                               bool was_stopped_at_start) {
  // The note of a run strategy has the level `info`.
  for (auto i = timeline.rbegin(); i != timeline.rend(); ++i)
    if (i->type == model::timeline_type::log
        && (i->level != model::log_level::info || was_stopped_at_start))
      return i->message;
  return {};
}

reason ended_run(const shard_reader& from, const run_view& view,
                 const std::vector<step_state>& attempts) {
  reason out{"run", {}, "nothing", {}, view.state.end_time, 0};
  out.code = final_code(view.state.status);
  out.message = "finished as " + std::string{to_string(view.state.status)};
  if (view.state.own_status)
    out.message += " across all runs; this run alone is "
                   + std::string{to_string(*view.state.own_status)};
  if (view.state.status == model::run_status::succeeded)
    return out;
  // What ended it from outside, if anything, says more than the steps that it ended.
  const auto has_no_duration = view.state.start_time == view.state.end_time;
  const auto is_stopped = view.state.status == model::run_status::stopped;
  auto outside = view.state.ended_by.empty()
                   ? ended_from_outside(view.state.timeline, is_stopped && has_no_duration)
                   : view.state.ended_by;
  if (outside.empty() && view.state.status == model::run_status::failed)
    out.failure = summaries::find_run_failure(from, view);
  out.summary = !outside.empty() ? model::plain_note(outside)
                : out.failure    ? out.failure->line()
                                 : failed_steps_text(view, attempts);
  out.message = with_detail(out.message, out.summary);
  return out;
}

reason ending_run(const run_view& view) {
  auto& how = *view.state.ending;
  reason out{"run", {}, "ending", {}, 0, 0};
  out.code = wait_reason::stopping;
  out.message = std::string{to_string(how.kind)} + " by [" + how.caller
                + "]: waiting for its steps to stop";
  if (!view.state.timeline.empty())
    out.since = view.state.timeline.back().timestamp;
  return out;
}

/// Whether a step is worth a reason of its own: it is incomplete or has yet to start, or it is
/// complete with something to report, such as failed iterations or a skip.
bool is_telling(const run_view& view, std::size_t at, const step_state& attempt) {
  // Only hooks have attempts outside the graph.
  if (!view.in_dag[at] && attempt.attempt == 0)
    return false;
  if (attempt.loop && !(attempt.loop->failed.empty() && attempt.loop->with_errors.empty()))
    return true;
  if (!duplicate_outputs_text(attempt).empty()
      || (attempt.skip && attempt.state.status == model::step_status::unsatisfied))
    return true;
  auto succeeded = view.state.status == model::run_status::succeeded;
  if (attempt.attempt == 0)
    return view.state.launched && (!succeeded || view.run->workflow->rules);
  return !model::is_complete(attempt.state.status);
}

result<std::vector<reason>> run_reasons(const shard_reader& from, const run_view& view,
                                        const std::vector<step_state>& attempts) {
  std::vector<reason> out;
  if (is_terminal(view.state.status))
    out.push_back(ended_run(from, view, attempts));
  else if (!view.state.launched) {
    auto queue = TUTTI_TRY(queue_reason(from, view));
    out.push_back(std::move(queue));
  } else if (view.state.ending)
    out.push_back(ending_run(view));
  std::vector<std::size_t> telling;
  for (std::size_t i = 0; i < attempts.size(); ++i)
    if (is_telling(view, i, attempts[i]))
      telling.push_back(i);
  for (auto& x : of_steps(from, view, attempts, telling))
    out.push_back(std::move(x));
  return out;
}

result<std::vector<reason>> reasons_of(const shard_reader& from, const run_view& view,
                                       const std::string& step_id) {
  auto attempts = TUTTI_TRY(latest_attempts(from, view));
  if (step_id.empty())
    return run_reasons(from, view, attempts);
  auto at = view.run->workflow->position(step_id);
  if (at == compiled_workflow::npos)
    return step_not_found(view.name.workflow_id, view.name.instance_id, view.name.run_id, step_id,
                          "step [" + step_id
                            + "] is not in the definition of workflow "
                              "instance ["
                            + view.name.workflow_id + "][" + std::to_string(view.name.instance_id)
                            + "][" + std::to_string(view.name.run_id) + "]");
  return of_steps(from, view, attempts, {at});
}

/// Whether the reason is that of a generated step which has not started because of its upstream.
bool only_follows_others(const run_view& view, const reason& why) {
  const auto at = view.run->workflow->position(why.step_id);
  const auto codes = {wait_reason::upstream_pending, wait_reason::upstream_failed,
                      wait_reason::not_run, wait_reason::queued};
  return at != compiled_workflow::npos && summaries::is_generated_step(view.steps()[at])
         && std::ranges::count(codes, why.code.reason) > 0;
}

/// How much an attempt says about its run. From the highest: a final failure, failed iterations, a
/// breakpoint, another wait, work below the step, own work, a stop, and 0 for nothing.
int weight_of(const step_state& attempt) {
  using enum model::step_status;
  const auto x = attempt.state.status;
  if (attempt.attempt == 0 || model::is_complete(x))
    return 0;
  if (model::is_terminal(x) && !model::is_retryable(x))
    return x == stopped ? 1 : 7;
  if (attempt.loop && !(attempt.loop->failed.empty() && attempt.loop->with_errors.empty()))
    return 6;
  if (x == paused)
    return 5;
  if (x != running && x != finishing)
    return 4;
  return attempt.loop || attempt.repeat || attempt.child ? 3 : 2;
}

} // namespace

result<reason> main_reason(const shard_reader& from, const run_view& view,
                           const std::vector<step_state>& attempts) {
  constexpr std::int64_t reads_max = 10;
  const auto over = is_terminal(view.state.status);
  if (!over && !view.state.launched)
    return queue_reason(from, view);
  if (view.state.ending)
    return ending_run(view);
  std::size_t best = 0;
  auto weight = 0;
  for (std::size_t i = 0; i < attempts.size(); ++i)
    if (view.in_dag[i] && weight_of(attempts[i]) > weight) {
      best = i;
      weight = weight_of(attempts[i]);
    }
  // A run that has finished without starting has its reason only in its timeline.
  if (over && !view.state.launched && !view.state.timeline.empty())
    return reason{.subject = "run",
                  .step_id = {},
                  .message = failure_message(view.state.timeline),
                  .code = final_code(view.state.status)};
  if (over && (weight <= 1 || view.state.status == model::run_status::succeeded))
    return ended_run(from, view, attempts);
  if (weight == 0)
    return reason{
      .subject = "run", .step_id = {}, .message = "running", .code = wait_reason::running};
  auto out = std::move(of_steps(from, view, attempts, {best}, reads_max).front());
  out.is_partial = out.held_up && may_progress_below(from, attempts[best], out);
  return out;
}

} // namespace reasons

result<why_response> why(const shard_reader& from, const run_name& name,
                         const std::string& step_id) {
  auto view = TUTTI_TRY(read_run(from, name));
  auto found = TUTTI_TRY(reasons::reasons_of(from, view, step_id));
  // The run's own version does not know of a later rename.
  const auto entry = TUTTI_TRY(read_row<catalog_entry>(from.of(workflow_entity(name.workflow_id)),
                                                       rows::catalog(name.workflow_id)));
  why_response response{.run = view.name, .status = view.state.status};
  for (auto& reason : found) {
    json::object remedy;
    TUTTI_TRY(reasons::add_remedy(remedy, from, view, reason));
    if (entry)
      reasons::rename_in_command(remedy, name.workflow_id, entry->renamed_to);
    const auto is_hidden = step_id.empty() && reasons::only_follows_others(view, reason);
    response.reasons.push_back({std::move(reason), std::move(remedy), is_hidden});
  }
  TUTTI_TRY(reasons::name_signal_producers(response.reasons, from));
  std::vector<reasons::reason> of_calls;
  TUTTI_TRY(reasons::add_call_reasons(of_calls, from, view, step_id));
  for (auto& call : of_calls)
    response.reasons.push_back({.reason = std::move(call)});
  return response;
}

json::value to_json(const why_response& response) {
  json::array entries;
  for (const auto& [reason, remedy, is_hidden] : response.reasons) {
    auto entry = reasons::reason_json(reason);
    entry.insert(remedy.begin(), remedy.end());
    if (is_hidden)
      entry["is_hidden"] = true;
    entries.push_back(std::move(entry));
  }
  auto out = reasons::run_json(response.run);
  out["status"] = text(to_string(response.status));
  out["reasons"] = std::move(entries);
  return out;
}

} // namespace tutti::engine::views
