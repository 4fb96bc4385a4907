#include "runtime/engine/rules/graph/asked_values.hpp"

#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/rules/graph/run_graph.hpp"
#include "runtime/engine/rules/params/supplied_params.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/engine/state/iteration_params.hpp"
#include "runtime/engine/state/run.hpp"
#include "runtime/engine/state/step.hpp"
#include "runtime/model/step_types/descriptor.hpp"
#include "runtime/params/iterations.hpp"
#include "runtime/params/masked.hpp"

#include <algorithm>
#include <map>

// Reads the outputs of steps for an expression in another run, such as `getFromForeach` or
// `getFromSubworkflow`. It runs in the shard that has those rows. After a restart, a step's result
// may be in an earlier run, so `run_with_values` first finds the run that counts.
//
// An absent value must not pass for a result. An iteration in which the step failed or never ran is
// marked as a *gap*, and an SQL NULL as null. If an iteration is known to have finished but its
// rows do not show that yet, the read fails as unavailable and is repeated.
namespace tutti::engine {

namespace {

/// The latest run of an iteration that has rows, and whether it is over; run 0 = there is none.
struct latest_run {
  std::int64_t run_id = 0;
  bool over = false;
  bool flawless = false; ///< it succeeded, and none of its steps failed or was skipped
};

bool is_flawless(const run_state& run) {
  return run.status == model::run_status::succeeded
         && std::none_of(run.steps.begin(), run.steps.end(), [](const auto& x) {
              return x.status == model::step_status::completed_with_error
                     || x.status == model::step_status::skipped
                     || (x.details && x.details->propagates_skip);
            });
}

result<latest_run> latest_of(const std::string& inline_id, std::int64_t iteration,
                             std::int64_t run_max, const row_reader& reader) {
  auto from = rows::range_of_prefix(rows::runs_prefix('i', inline_id, iteration)).first;
  auto to = rows::run_state(inline_id, iteration, run_max + 1);
  latest_run out;
  auto ok = scan_rows_back<run_state>(reader, from, to,
                                      [&](std::string_view key, const run_state& state) {
                                        if (auto parts = rows::parse_run_key(key))
                                          out = {.run_id = parts->run_id,
                                                 .over = is_terminal(state.status),
                                                 .flawless = is_flawless(state)};
                                        return false;
                                      });
  TUTTI_TRY(ok);
  return out;
}

/// Marks an answer in its `meta`. Stored; older nodes take it for a missing value.
constexpr auto gap_key = "gap";
constexpr auto null_key = "null";
constexpr auto untaken_key = "untaken";

/// Whether a failure has kept the step from having a result.
result<bool> step_is_gap(entity_id step, const latest_run& latest, const row_reader& reader) {
  if (latest.flawless && latest.run_id == 1)
    return false;
  step.run_id = TUTTI_TRY(run_with_values(step, reader));
  const auto attempt = TUTTI_TRY(load_latest_attempt(step, reader));
  const auto ended_as = attempt.state.status;
  return ended_as != model::step_status::succeeded
         && !(latest.flawless && ended_as == model::step_status::unsatisfied && !attempt.skip);
}

/// Whether no transition has selected the step.
result<bool> step_is_untaken(entity_id step, const row_reader& reader) {
  step.run_id = TUTTI_TRY(run_with_values(step, reader));
  const auto attempt = TUTTI_TRY(load_latest_attempt(step, reader));
  return attempt.state.status == model::step_status::unsatisfied;
}

/// A loop param, or `loop_index`, as a step of an iteration saw it. `loops` caches the loop specs
/// by run.
result<model::param> loop_param_of(const entity_id& step, const std::string& name,
                                   std::map<std::int64_t, loop_ptr>& loops,
                                   const row_reader& reader) {
  auto& loop = loops[step.run_id];
  if (!loop) {
    loop = TUTTI_TRY(load_loop(step.workflow_id, step.run_id, reader));
  }
  model::param out;
  const auto all = params::iteration_params(loop->spec.loop_values, step.instance_id - 1, 0);
  const auto* found = all.find(name);
  if (!found || loop->body->position(step.step_id) == compiled_workflow::npos)
    return out;
  // A restart of the iteration may have given the param another value.
  const auto spec = TUTTI_TRY(load_run_spec(step, reader));
  if (const auto* overridden = spec ? spec->params.find(name) : nullptr)
    found = overridden;
  out.type = found->type;
  out.evaluated_result = found->evaluated_result;
  // For a long list, the loop spec has only positions. The item itself is in the iteration's spec.
  if (const auto* item = spec && found == all.find(name) ? spec->loop_items.find(name) : nullptr) {
    out.type = model::make_param(*item).type;
    out.evaluated_result = *item;
  }
  out.origin = found->origin;
  if (out.evaluated_result)
    out.origin |= origin_in_iteration(loop->spec, name, *out.evaluated_result);
  return out;
}

/// Whether the step is an SQL query that has run, which its output `row_count` shows. A missing
/// output of such a step is an SQL NULL.
result<bool> has_query_result(const entity_id& step, const compiled_workflow& body,
                              const row_reader& reader) {
  const auto at = body.position(step.step_id);
  const auto* type = at == compiled_workflow::npos
                       ? nullptr
                       : model::step_types::find(body.workflow.steps[at].type);
  if (type == nullptr || type->map != "sql")
    return false;
  const auto count = TUTTI_TRY(value_of_step(step, step.step_id, "row_count", reader));
  return count.evaluated_result.has_value();
}

} // namespace

result<std::int64_t> run_with_values(const entity_id& step, const row_reader& reader) {
  constexpr std::int64_t none = 0;
  if (step.run_id <= 1)
    return step.run_id;
  auto state = TUTTI_TRY(load_latest_attempt(step, reader));
  if (state.attempt != 0)
    return step.run_id;
  auto spec = TUTTI_TRY(load_run_spec(step, reader));
  const auto* carried = spec ? find_carried(*spec, step.step_id) : nullptr;
  if (!carried)
    return none;
  auto run = TUTTI_TRY(load_context(*spec, reader));
  // A complete result that this run repeats no longer counts, although the step has not started
  // yet.
  return model::is_complete(carried->status) && is_in_dag(*run, step.step_id) ? none
                                                                              : carried->run_id;
}

bool is_gap(const model::param& value) {
  return value.meta.contains(gap_key);
}

bool is_untaken(const model::param& value) {
  return value.meta.contains(untaken_key);
}

bool is_null_result(const model::param& value) {
  return value.meta.contains(null_key);
}

result<model::param> value_of_step(const entity_id& run, const std::string& step_id,
                                   const std::string& name, const row_reader& reader) {
  model::param out;
  auto id = step_entity(run.workflow_id, run.instance_id, run.run_id, step_id);
  auto run_id = TUTTI_TRY(run_with_values(id, reader));
  if (run_id == 0)
    return out;
  id.run_id = run_id;
  auto found = TUTTI_TRY(load_step_param(id, name, reader));
  // Type, value and origin are all that anybody asks for.
  if (found) {
    out.type = found->type;
    out.origin = found->origin;
    out.evaluated_result = std::move(found->evaluated_result);
    if (const auto* secret = found->meta.find(params::masked_secret_key))
      out.meta.set(params::masked_secret_key, *secret);
  }
  return out;
}

result<model::param> value_for_parent(const entity_id& run, bool uses_rules, const ask_values& what,
                                      const row_reader& reader) {
  auto step = step_entity(run.workflow_id, run.instance_id, run.run_id, what.step_id);
  step.run_id = TUTTI_TRY(run_with_values(step, reader));
  const auto attempt = TUTTI_TRY(load_latest_attempt(step, reader));
  const auto ended_as = attempt.state.status;
  const auto is_skipped = attempt.skip && ended_as == model::step_status::unsatisfied;
  if ((is_skipped && !is_added_param(what.param)) || (uses_rules && !model::is_complete(ended_as)))
    return model::param{};
  return value_of_step(run, what.step_id, what.param, reader);
}

result<std::vector<model::param>>
values_of_part(const std::string& inline_id, std::uint64_t ended,
               const std::function<std::int64_t(std::int64_t)>& run_of, const ask_values& what,
               const row_reader& reader) {
  std::vector<model::param> out;
  std::map<std::int64_t, loop_ptr> loops;
  for (auto i = what.first; i <= what.last; ++i) {
    auto run = run_of(i);
    auto latest = TUTTI_TRY(latest_of(inline_id, i, run, reader));
    // `ended` has one bit for each iteration of the chunk that the loop part knows to have
    // finished.
    auto known = (ended >> ((i - 1) % chunk_size) & 1) != 0;
    if (known && (latest.run_id != run || !latest.over))
      return error{ec::unavailable, "the result of iteration " + std::to_string(i) + " of loop ["
                                      + inline_id + "] is not stored yet"};
    const auto step = step_entity(inline_id, i, latest.run_id, what.step_id);
    const auto gap = TUTTI_TRY(step_is_gap(step, latest, reader));
    if (gap) {
      out.emplace_back().meta.set(gap_key, "true");
      continue;
    }
    auto value = value_of_step(step, what.step_id, what.param, reader);
    if (value && !value->evaluated_result) {
      const auto is_unselected = TUTTI_TRY(step_is_untaken(step, reader));
      value = loop_param_of(step, what.param, loops, reader);
      if (value && is_unselected)
        value->meta.set(untaken_key, "true");
    }
    TUTTI_TRY(value);
    // An iteration that a restart has kept never ran a step that the new version adds.
    if (!value->evaluated_result && step.run_id != run
        && loops.at(step.run_id)->body->position(step.step_id) == compiled_workflow::npos)
      value->meta.set(gap_key, "true");
    const auto is_null = TUTTI_TRY(
      value->evaluated_result ? result<bool>{false}
                              : has_query_result(step, *loops.at(step.run_id)->body, reader));
    if (is_null)
      value->meta.set(null_key, "true");
    out.push_back(std::move(*value));
  }
  return out;
}

envelope told(const ask_values& what, std::vector<model::param> values) {
  values_told response;
  response.step_uuid = what.step_uuid;
  response.question = what.question;
  response.chunk = what.chunk;
  response.values = std::move(values);
  return {what.asker, make_message(std::move(response))};
}

} // namespace tutti::engine
