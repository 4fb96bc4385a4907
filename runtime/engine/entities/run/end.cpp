#include "runtime/base/warning_reasons.hpp"
#include "runtime/engine/bookkeeping/index/run_terms.hpp"
#include "runtime/engine/definition/called_workflows.hpp"
#include "runtime/engine/entities/run/processor.hpp"
#include "runtime/engine/entities/step/loops/while.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/rules/graph/approvals/missing_approvals.hpp"
#include "runtime/engine/rules/graph/carried_leaves.hpp"
#include "runtime/engine/rules/graph/evaluation.hpp"
#include "runtime/engine/rules/graph/run_graph.hpp"
#include "runtime/engine/rules/job/reported_failure.hpp"
#include "runtime/engine/state/child_run.hpp"
#include "runtime/engine/state/timing.hpp"
#include "runtime/engine/state/warnings.hpp"
#include "runtime/model/rules/settings.hpp"

#include <algorithm>
#include <tuple>

namespace tutti::engine {

using model::run_status;
using model::step_status;

namespace {

/// The first failure counts, an ignored one only if there is no other. The cause of a loop or
/// subworkflow lies in runs below, where readers look for it.
void name_failed_job(const instance_memory& mem, run_ended& news) {
  const auto rank = [](const step_progress& x) {
    const auto failed = x.in_dag && !x.failure.empty() && x.brief.status != step_status::stopped;
    return std::tuple{!failed, is_complete(x.brief.status), x.brief.end_time};
  };
  const auto first = std::min_element(mem.steps.begin(), mem.steps.end(),
                                      [&](auto& a, auto& b) { return rank(a) < rank(b); });
  if (first == mem.steps.end() || std::get<0>(rank(*first)))
    return;
  const auto& definition
    = *(mem.run->workflow->workflow.steps.begin() + (first - mem.steps.begin()));
  if (has_runs_below(definition.type))
    return;
  news.failed_job = definition.id;
  news.job_failure = first->cause.empty() ? first->failure : first->cause;
}

/// The words that a search by error finds the run by: those of its failed steps and their messages.
std::string searchable_error(const instance_memory& mem, std::string_view main_cause) {
  auto text = std::string{to_string(mem.state.status)} + " " + mem.state.ended_by;
  // The index takes only the first words, so excerpts must not displace messages.
  std::string excerpts{main_cause};
  for (std::size_t at = 0; at < mem.steps.size(); ++at) {
    const auto& step = mem.steps[at];
    if (!step.in_dag || is_complete(step.brief.status) || step.brief.status == step_status::stopped
        || (step.failure.empty() && step.brief.status != step_status::timed_out))
      continue;
    text.append(" ").append(mem.run->workflow->workflow.steps[at].id);
    text.append(" ").append(step.failure);
    excerpts.append(" ").append(step.cause);
  }
  std::string words;
  for (const auto& word : searchable_words(text + " " + excerpts))
    words.append(word).append(" ");
  return words;
}

outcome_set outcomes_for_loop(const instance_memory& mem) {
  if (lacks_approval(mem))
    return outcome_bit::failed | outcome_bit::unapproved;
  const auto leaves
    = mem.uses_rules
        ? rule_evaluation{*mem.run, current_briefs(mem), mem.state.lookups}.leaf_outcomes()
            & ~outcome_bit::pending
        : 0;
  if (has_all_approvals(mem)
      && std::ranges::any_of(mem.run->workflow->workflow.steps, waits_for_subworkflow))
    return (leaves != 0 ? leaves : outcome_bit::failed) | outcome_bit::approved;
  return leaves;
}

/// The steps that do the work of a teardown. A NoOp only marks where they start, as for a `finally`
/// in Python.
std::vector<std::uint32_t> cleanup_steps(const compiled_workflow& workflow, std::size_t teardown) {
  const auto is_marker = [&](std::size_t at) {
    return workflow.workflow.steps[at].type == model::step_type::noop;
  };
  auto steps = is_marker(teardown) ? workflow.dag.children[teardown] : std::vector<std::uint32_t>{};
  std::erase_if(steps, is_marker);
  if (steps.empty())
    steps.push_back(static_cast<std::uint32_t>(teardown));
  return steps;
}

/// Warns about each teardown that has not run to its end, although one of its setups has.
warning_counts skipped_cleanups(const instance_memory& mem) {
  const auto& workflow = *mem.run->workflow;
  const auto& steps = workflow.workflow.steps;
  const auto is_set_up = [&](std::size_t at) {
    return steps[at].lifecycle == model::step_lifecycle::setup
           && mem.steps[at].brief.status == step_status::succeeded;
  };
  const auto is_killed = mem.state.ending && mem.state.ending->kind == stop_kind::kill;
  warning_counts out;
  for (std::size_t teardown = 0; teardown < steps.size(); ++teardown) {
    if (!model::is_teardown(steps[teardown])
        || std::ranges::none_of(workflow.dag.parents[teardown], is_set_up))
      continue;
    for (const auto at : cleanup_steps(workflow, teardown)) {
      const auto& step = mem.steps[at];
      if (step.in_dag
          && (!step.ended || step.brief.status == step_status::stopped
              || step.brief.status == step_status::timed_out
              || (is_killed && step.brief.status == step_status::fatally_failed)))
        out.add_once({.workflow_id = mem.run->defining_workflow(), .step_id = steps[at].id,
                      .reason = std::string{warning_reason::cleanup_skipped},
                      .message = reported_line(
                        "the run ended without its cleanup " + steps[at].id
                          + ", because no teardown runs after a kill, and no `finally` after a "
                            "stop or a timeout. Use on_exit for a cleanup that must always run",
                        warning_message_bytes_max)});
    }
  }
  return out;
}

wait_times waits_of_finished_run(const instance_memory& mem) {
  if (std::ranges::all_of(mem.steps, [](const auto& step) { return step.waits.empty(); }))
    return {};
  const auto& workflow = *mem.run->workflow;
  std::vector<step_waits> steps(mem.steps.size());
  for (std::size_t at = 0; at < steps.size(); ++at)
    if (const auto& step = mem.steps[at]; step.ended && !workflow.workflow.steps[at].runs_on)
      steps[at] = {.end_time = step.brief.end_time, .waits = &step.waits};
  return waits_on_critical_path(workflow, steps);
}

/// For the step above a finished child or call, whose time includes that in the queue.
std::optional<timed_span> span_for_parent(const instance_memory& mem) {
  const auto& state = mem.state;
  return span_of_run(mem.run->spec.create_time, {state.start_time, state.end_time, state.waits});
}

} // namespace

void run_processor::end_if_done() {
  if (!mem_.state.launched || over() || awaits_approval_lookup())
    return;
  if (mem_.run->workflow->has_hooks && (mem_.state.verdict || !has_running_steps()))
    start_hooks();
  if (mem_.running == 0)
    end_run(mem_.state.verdict.value_or(own_result()));
}

bool run_processor::succeeds_by_leaves() const {
  return mem_.run->workflow->workflow.result_from && (mem_.state.verdict || !mem_.state.ending)
         && rule_evaluation{*mem_.run, current_briefs(mem_), mem_.state.lookups}
              .succeeds_by_leaves();
}

/// FAILED before TIMED_OUT before STOPPED before SUCCEEDED. A restart that found all
/// steps complete has succeeded; a run that has steps and could begin none has failed.
run_status run_processor::own_result() const {
  if (succeeds_by_leaves())
    return run_status::succeeded;
  auto any = false;
  auto timed_out = false;
  auto stopped = false;
  for (std::size_t at = 0; at < mem_.steps.size(); ++at) {
    const auto& step = mem_.steps[at];
    if (!step.ended || definition_at(at).runs_on)
      continue;
    any = true;
    if (step.brief.status == step_status::fatally_failed
        || step.brief.status == step_status::internally_failed)
      return run_status::failed;
    timed_out = timed_out || step.brief.status == step_status::timed_out;
    stopped = stopped || step.brief.status == step_status::stopped;
  }
  const auto& spec = mem_.run->spec;
  if (!any && !(spec.partial && spec.start_steps.empty()))
    return run_status::failed;
  if (timed_out)
    return run_status::timed_out;
  return stopped ? run_status::stopped : run_status::succeeded;
}

/// The result of the instance: that of this run, with the steps of earlier runs that it keeps.
run_status run_processor::overall_result(run_status own) const {
  if (model::is_fresh(mem_.run->policy()) || succeeds_by_leaves())
    return own;
  std::vector<step_brief> briefs;
  std::vector<bool> in_dag;
  for (const auto& step : mem_.steps) {
    briefs.push_back(step.brief);
    in_dag.push_back(step.in_dag);
  }
  return aggregated_status(*mem_.run, own, briefs, in_dag);
}

bool run_processor::has_ignored_failure() const {
  constexpr auto ignored = step_status::completed_with_error;
  const auto& carried = mem_.run->spec.carried;
  return mem_.leaves.by_status.contains(to_string(ignored))
         || std::any_of(mem_.steps.begin(), mem_.steps.end(),
                        [](const auto& x) { return x.brief.status == ignored; })
         || std::any_of(carried.begin(), carried.end(), [&](const auto& x) {
              return x.status == ignored
                     && !mem_.steps[mem_.run->workflow->position(x.step_id)].in_dag;
            });
}

void run_processor::end_run(run_status own) {
  auto& state = mem_.state;
  state.steps.reserve(mem_.steps.size());
  for (const auto& step : mem_.steps)
    state.steps.push_back(step.brief);
  state.verdict.reset();
  move(overall_result(own));
  if (state.status != own)
    state.own_status = own;
  state.end_time = std::max(ctx_.now, state.start_time);
  state.leaves = mem_.leaves;
  state.waits = waits_of_finished_run(mem_);
  if (state.launched && !mem_.run->spec.warnings.empty())
    state.leaves.warnings.add(warnings_of_start(*mem_.run));
  if (state.ending || !state.ended_by.empty())
    state.leaves.warnings.add(skipped_cleanups(mem_));
  state.ending.reset();
  // A request with a precondition may still be repeated.
  std::erase_if(state.again, [](const auto& again) { return again.request_id.empty(); });
  state.events.clear();
  state.started_by_rules.reset();
  if (state.timeout_due != 0)
    disarm(timer_kind::run_timeout, state.timeout_due);
  state.timeout_due = 0;
  tell_parent();
  out_.at_rest = true;
}

void run_processor::tell_parent() {
  for (auto client : mem_.waiters)
    out_.late_answers.emplace_back(client, ended_answer());
  mem_.waiters.clear();
  tell_step();
  auto& spec = mem_.run->spec;
  if (mem_.run->is_call()) {
    const auto& call = mem_.run->loop->spec;
    return send(call.parent,
                call_finished{call.call_number, call.inline_id, mem_.steps.front().brief.status,
                              mem_.state.leaves.warnings, span_for_parent(mem_)});
  }
  run_ended news{
    spec.instance_id,  spec.run_id, mem_.state.status, mem_.state.start_time, mem_.state.end_time,
    mem_.state.leaves, {}};
  // The loop may not know with what an iteration began that it has gone back to.
  if (is_round_of_while(*mem_.run) && mem_.state.status != run_status::succeeded)
    news.values = spec.loop_values;
  else if (is_round_of_while(*mem_.run)) {
    if (auto next = values_after(mem_, *ctx_.rows)) {
      news.values = std::move(next->values);
      news.outcomes = next->is_stalled ? stalled_iteration_bit : 0;
    } else {
      broken_ = next.error();
    }
  }
  auto to = workflow_entity(spec.workflow_id);
  news.hooks_failed = hooks_failed();
  news.waits = mem_.state.waits;
  if (spec.iteration) {
    news.cause = failure_for_parent();
    news.outcomes |= outcomes_for_loop(mem_);
    news.with_errors = news.status == run_status::succeeded && has_ignored_failure();
    if (news.with_errors || news.status != run_status::succeeded)
      name_failed_job(mem_, news);
    auto counted_in = mem_.run->loop->spec.counted_in;
    to = loop_part_entity(spec.workflow_id, (spec.instance_id - 1) / chunk_size,
                          counted_in == 0 ? spec.run_id : counted_in);
  } else if (news.status == run_status::failed || news.status == run_status::timed_out) {
    news.cause = searchable_error(mem_, failure_for_parent());
  }
  if (!spec.iteration && spec.signals)
    news.chain = spec.signals->chain;
  send(std::move(to), std::move(news));
}

/// The step that has started this run and follows it.
void run_processor::tell_step() {
  auto& spec = mem_.run->spec;
  if (!spec.is_child || !spec.initiator.ancestors.back().sync.value_or(true))
    return;
  // A run that never began has no leaves, as it has no overview.
  auto leaves = mem_.state.launched ? leaves_before(mem_.run, *ctx_.rows)
                                    : result<leaf_counts>{leaf_counts{}};
  if (!leaves) {
    broken_ = leaves.error();
    return;
  }
  leaves->add(mem_.state.leaves);
  send(child_ended(spec, spec.uuid, mem_.state.status, std::move(*leaves), failure_for_parent(),
                   {.lacks_approval = lacks_approval(mem_),
                    .has_all_approvals = has_all_approvals(mem_)},
                   span_for_parent(mem_)));
}

} // namespace tutti::engine
