#include "runtime/engine/entities/loop/iteration_restart.hpp"

#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/rules/graph/carried_leaves.hpp"
#include "runtime/engine/rules/graph/restart_path.hpp"
#include "runtime/engine/rules/graph/run_graph.hpp"
#include "runtime/engine/rules/params/changed_params.hpp"
#include "runtime/engine/rules/restart/restart_notes.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/engine/state/run.hpp"
#include "runtime/params/iterations.hpp"

#include <algorithm>

namespace tutti::engine {

namespace {

struct earlier_run {
  run_ptr run;
  run_state state;
};

result<std::optional<earlier_run>> read_earlier(const loop_ptr& loop, std::int64_t iteration,
                                                std::int64_t run, const row_reader& reader,
                                                earlier_loops& cache) {
  auto& inline_id = loop->spec.inline_id;
  auto from = rows::range_of_prefix(rows::runs_prefix('i', inline_id, iteration)).first;
  auto to = rows::run_state(inline_id, iteration, run);
  std::optional<run_state> state;
  std::int64_t at = 0;
  auto ok = scan_rows_back<run_state>(reader, from, to, [&](std::string_view key, run_state&& row) {
    if (auto parts = rows::parse_run_key(key))
      at = parts->run_id;
    state = std::move(row);
    return false;
  });
  if (!ok)
    return ok.error();
  if (!state)
    return std::optional<earlier_run>{};
  auto name = to_string(instance_entity(inline_id, iteration, at));
  if (!is_terminal(state->status))
    return error{ec::unavailable, "run " + name + " has not finished yet"};
  auto spec = load_run_spec(instance_entity(inline_id, iteration, at), reader);
  if (!spec)
    return spec.error();
  if (!*spec)
    return error{ec::corrupt, "spec of run " + name + ": it has no row"};
  auto& then = cache[at];
  if (!then) {
    auto read = load_loop(inline_id, at, reader);
    if (!read)
      return read.error();
    then = std::move(*read);
  }
  return std::optional{earlier_run{
    std::make_shared<const run_context>(std::move(**spec), then->body, then), std::move(*state)}};
}

} // namespace

const model::restart_config* restart_for(const loop_spec& loop, std::int64_t iteration) {
  auto& restart = loop.restart;
  return restart && !restart->restart_path.empty()
             && restart->restart_path.back().instance_id == iteration
           ? &*restart
           : nullptr;
}

namespace {

/// Behind the iteration of a while that is asked for, all begin anew.
bool is_behind_target(const loop_spec& loop, std::int64_t iteration) {
  return loop.initiator.type == model::initiator_type::while_ && loop.restart
         && !loop.restart->restart_path.empty()
         && iteration > loop.restart->restart_path.back().instance_id;
}

model::run_policy policy_of(const loop_spec& loop, std::int64_t iteration) {
  if (auto* restart = restart_for(loop, iteration))
    return policy_at_end(*restart);
  return is_behind_target(loop, iteration) ? model::run_policy::restart_from_beginning
                                           : model::run_policy::restart_from_incomplete;
}

/// A foreach launches an iteration that has succeeded when steps after the loop need new answers.
bool renews_answers(const loop_spec& loop, const earlier_run& before) {
  return loop.guards_later_steps && loop.initiator.type == model::initiator_type::foreach
         && before.state.status == model::run_status::succeeded;
}

model::param_map earlier_loop_params(const earlier_run& before) {
  const auto& run = *before.run;
  return params::iteration_params(run.loop->spec.loop_values, run.spec.instance_id - 1, 0,
                                  run.spec.loop_items);
}

/// A foreach launches an iteration that has succeeded if some of its steps may be outdated.
bool may_be_outdated(const loop_spec& loop, const earlier_run& before) {
  const auto& old = before.run->loop->spec;
  return !loop.review.changed_files.empty() || !loop.review.changed_workflows.empty()
         || old.body.steps != loop.body.steps || !changed_values(old.params, loop.params).empty();
}

/// Whether a foreach must not continue an earlier run, although the position has the same values.
bool is_superseded(const loop_spec& loop, const earlier_run& before, iteration_retry retry) {
  if (loop.initiator.type != model::initiator_type::foreach)
    return false;
  // The loop has discarded that success, because the position had other values in between.
  if (before.state.status == model::run_status::succeeded && retry == iteration_retry::none
      && !renews_answers(loop, before) && !may_be_outdated(loop, before))
    return true;
  // A restart of the iteration replaced a loop value, for that run only.
  const auto& given = before.run->spec.params;
  const auto values = earlier_loop_params(before);
  return std::any_of(values.begin(), values.end(), [&](const auto& entry) {
    const auto* value = given.find(entry.first);
    return value != nullptr && value->evaluated_result != entry.second.evaluated_result;
  });
}

std::int64_t last_of_chunk(std::int64_t iteration) {
  return ((iteration - 1) / chunk_size + 1) * chunk_size;
}

/// A run that only records a kept success has no leaves itself, but the loop still counts them.
result<leaf_counts> counted_earlier_leaves(const earlier_run& before, const row_reader& reader) {
  if (before.state.launched || before.state.status != model::run_status::succeeded)
    return leaves_before(before.run, reader);
  leaf_counts out;
  for (const auto& step : before.run->spec.carried) {
    const auto leaves = leaves_of_carried(before.run, step, reader);
    if (!leaves)
      return leaves.error();
    out.add(*leaves);
  }
  return out;
}

/// What the loop has counted of the iteration, but for steps that the next run does not touch.
result<leaf_counts> leaves_taken_back(const loop_ptr& loop, const earlier_run& before,
                                      const restart_decision& next, const row_reader& reader) {
  auto out = TUTTI_TRY(counted_earlier_leaves(before, reader));
  out.add(before.state.leaves);
  for (const auto& step : next.spec.carried)
    if (!next.in_dag[loop->body->position(step.step_id)]) {
      const auto kept = TUTTI_TRY(leaves_of_carried(before.run, step, reader));
      out.subtract(kept);
    }
  return out;
}

/// `request` is the restart that names the iteration, or null.
result<restart_decision> decide_iteration(const loop_ptr& loop, const earlier_run& before,
                                          const model::value_map& items,
                                          const model::restart_config* request,
                                          model::run_policy policy, iteration_retry retry,
                                          const row_reader& reader) {
  run_spec next;
  next.workflow_id = loop->spec.inline_id;
  next.instance_id = before.run->spec.instance_id;
  next.run_id = loop->spec.inline_run;
  next.loop_items = items;
  next.partial = policy != model::run_policy::restart_from_beginning;
  if (next.partial)
    next.versions = before.run->spec.versions;
  if (request) {
    next.restart = *request;
    next.policy = policy;
    next.baseline_status = before.state.status;
  }
  // The loop of a while may have the values of another iteration by now.
  if (request || next.partial)
    next.loop_values = before.run->spec.loop_values;
  restart_input input{
    .previous = before.run,
    .results = aggregated_view(*before.run, before.state.steps, dag_of_run(*before.run)),
    .next = std::make_shared<const run_context>(std::move(next), loop->body, loop),
    .repeats_ignored_failures = retry != iteration_retry::none,
    .renews_answers = renews_answers(loop->spec, before)};
  const auto difference = TUTTI_TRY(load_restart_difference(std::move(input), reader));
  auto decision = decide_restart(difference);
  if (decision.check())
    decision.spec.warnings = restart_notes(difference, decision);
  return decision;
}

result<iteration_restart> continue_iteration(const loop_ptr& loop, const earlier_run& before,
                                             const model::value_map& items, iteration_retry retry,
                                             const row_reader& reader) {
  constexpr auto from_beginning = model::run_policy::restart_from_beginning;
  const auto iteration = before.run->spec.instance_id;
  // Nothing that was requested for other loop values applies.
  const auto has_same_values
    = earlier_loop_params(before)
      == params::iteration_params(loop->spec.loop_values, iteration - 1, 0, items);
  const auto* request = has_same_values ? restart_for(loop->spec, iteration) : nullptr;
  const auto starts_over = !has_same_values || retry == iteration_retry::all_steps
                           || (!request && is_superseded(loop->spec, before, retry));
  const auto policy = starts_over ? from_beginning : policy_of(loop->spec, iteration);
  auto next = TUTTI_TRY(decide_iteration(loop, before, items, request, policy, retry, reader));
  auto complete = policy == model::run_policy::restart_from_incomplete
                  && before.state.status == model::run_status::succeeded;
  const auto has_new_step = std::ranges::any_of(loop->spec.body.steps, [&](const auto& step) {
    return !step.runs_on && before.run->workflow->position(step.id) == compiled_workflow::npos;
  });
  complete = complete && !(next.changed | next.outdated).any()
             && (!has_new_step || loop->spec.review.is_inside_kept_step);
  // A retry repeats ignored failures too. If those are below its steps, the whole iteration runs.
  if (retry != iteration_retry::none && next.spec.partial) {
    const auto ignored = to_string(model::step_status::completed_with_error);
    complete = complete && !next.has_work && !before.state.leaves.by_status.contains(ignored);
    if (!complete && !next.has_work)
      next
        = TUTTI_TRY(decide_iteration(loop, before, items, request, from_beginning, retry, reader));
  }
  complete = complete && next.spec.asked_again.empty() && next.check();
  return iteration_restart{complete, std::move(next)};
}

} // namespace

result<leaf_counts> leaves_of_iterations(const loop_ptr& loop, std::int64_t first,
                                         std::int64_t last, std::int64_t run,
                                         const row_reader& reader) {
  leaf_counts out;
  earlier_loops cache;
  for (auto i = first; i <= last; ++i) {
    auto earlier = read_earlier(loop, i, run, reader, cache);
    if (!earlier)
      return earlier.error();
    if (!*earlier)
      continue;
    auto leaves = leaves_taken_back(loop, **earlier, {}, reader);
    if (!leaves)
      return leaves.error();
    out.add(*leaves);
  }
  return out;
}

result<std::optional<iteration_restart>>
restart_of_iteration(const loop_ptr& loop, std::int64_t iteration, const model::value_map& items,
                     iteration_retry retry, const row_reader& reader, earlier_loops& cache) {
  const auto run = loop->spec.inline_run;
  auto* restart = restart_for(loop->spec, iteration);
  // Those of its chunk were taken back with the iteration that was asked for.
  if (is_behind_target(loop->spec, iteration)
      && iteration <= last_of_chunk(loop->spec.restart->restart_path.back().instance_id))
    return std::optional<iteration_restart>{};
  auto earlier = read_earlier(loop, iteration, run, reader, cache);
  if (!earlier)
    return earlier.error();
  if (!*earlier)
    return std::optional<iteration_restart>{};
  auto& before = **earlier;
  auto out = TUTTI_TRY(continue_iteration(loop, before, items, retry, reader));
  if (out.complete)
    return std::optional{std::move(out)};
  auto again = leaves_taken_back(loop, before, out.decision, reader);
  if (!again)
    return again.error();
  out.taken_back = std::move(*again);
  if (restart && loop->spec.initiator.type == model::initiator_type::while_) {
    // The iterations behind it begin anew; this shard knows those of its chunk.
    const auto last = std::min(loop->spec.ancestor_iterations, last_of_chunk(iteration));
    auto behind = leaves_of_iterations(loop, iteration + 1, last, run, reader);
    if (!behind)
      return behind.error();
    out.taken_back.add(*behind);
  }
  return std::optional{std::move(out)};
}

} // namespace tutti::engine
