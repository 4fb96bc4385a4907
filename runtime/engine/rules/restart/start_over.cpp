#include "runtime/engine/rules/restart/start_over.hpp"

#include "runtime/engine/definition/nested_approvals.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/rules/graph/approvals/asked_again.hpp"
#include "runtime/engine/rules/graph/restart_path.hpp"
#include "runtime/engine/rules/graph/run_difference.hpp"
#include "runtime/engine/rules/graph/run_graph.hpp"
#include "runtime/engine/rules/graph/step_traits.hpp"
#include "runtime/engine/rules/params/changed_params.hpp"
#include "runtime/engine/rules/params/param_receivers.hpp"
#include "runtime/engine/rules/restart/changed_work.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/engine/state/fingerprint.hpp"
#include "runtime/engine/state/run.hpp"
#include "runtime/model/blob.hpp"
#include "runtime/params/defaults.hpp"

#include <algorithm>

// Decides whether a restarted loop, subworkflow or dynamic step continues its earlier work or
// starts over. The restart rule cannot decide that, because the step's params are known only when
// it starts.
//
// It starts over if the restart names it after a success, if a new version has replaced it, if a
// step before it has run again, or if its own params differ from those of the earlier attempt.
// Continuing would then mix results of different inputs. A difference counts only if it has a
// cause: a changed definition or run param, or an upstream step that has run again. A value that
// differs in every evaluation, such as the current time, must not discard hours of work.
//
// Other changes concern single steps below it, and each iteration or child applies the restart rule
// to those. A foreach only has to launch its successful iterations again.
//
// The runs *below* a step are its iterations or its child run. A param named `STEP__PARAM` is an
// output of another step, which a loop has fetched for its body.
namespace tutti::engine {

namespace {

/// Whether the references may read a step that has run again since the run `run_id`.
bool reads_repeated_step(const params::reference_set& references, const step_memory& mem,
                         std::int64_t run_id) {
  if (run_id == mem.id.run_id)
    return false;
  const auto& workflow = *mem.run->workflow;
  const auto upstream = upstream_steps(workflow.dag, mem.position());
  const auto repeated = repeated_since(run_id, *mem.run);
  for (std::size_t at = 0; at < upstream.size(); ++at) {
    const std::string& id = workflow.workflow.steps[at].id;
    // A step has run again if the restarts have repeated it or do not keep its result. A reference
    // whose target is computed may read any upstream step, but other steps must be named.
    if (id != mem.id.step_id && (repeated[at] || find_carried(mem.run->spec, id) == nullptr)
        && (upstream[at] || references.contains(id) ? may_read_step(references, id)
                                                    : reads_output(references, id)))
      return true;
  }
  return false;
}

/// Whether a param that is new on a loop step replaces a value that the earlier iterations had.
bool overrides_earlier_value(const step_memory& mem, const std::string& name,
                             const model::param& value) {
  const auto& loop = mem.definition();
  if (!loop.params || !loop.params->contains(name))
    return false;
  if (const auto* inherited = mem.run->params().find(name))
    return inherited->evaluated_result != value.evaluated_result;
  return receives_all_params(loop)
         || params::find_default(params::system_defaults(), name) != nullptr;
}

/// The step's own params whose values differ and that reach the runs below it.
params::reference_set differing_step_params(const step_memory& mem, const model::param_map& before,
                                            const model::param_map& now) {
  const auto& definition = mem.definition();
  auto out = changed_values(before, now);
  // Each push of a Python workflow pins a new version of the child, which compares its own calls.
  if (before.contains(fingerprint_param) && now.contains(fingerprint_param))
    out.erase("subworkflow_version");
  // Removes the differences that the runs below cannot see. What stays is a param that the step
  // declares, a fetched output that still exists, or a value that came from a definition.
  std::erase_if(out, [&](const auto& name) {
    const auto* old = before.find(name);
    if (old == nullptr && definition.steps)
      return !overrides_earlier_value(mem, name, *now.find(name));
    if (definition.params && definition.params->contains(name))
      return false;
    if (name.find("__") != std::string::npos)
      return !now.contains(name);
    return old == nullptr || old->source != model::param_source::definition;
  });
  return out;
}

/// Outputs of repeated steps that the earlier attempt of a loop lacked, as after a skip. That
/// attempt may have kept iterations that read a still older value.
params::reference_set regained_outputs(const step_memory& mem, const earlier_attempt& attempt,
                                       const model::param_map& before,
                                       const model::param_map& now) {
  params::reference_set out;
  if (!mem.definition().steps)
    return out;
  for (const auto& entry : now)
    if (const auto& name = entry.first; name.find("__") != std::string::npos
                                        && !before.contains(name)
                                        && reads_repeated_step({name}, mem, attempt.run_id))
      out.insert(name);
  return out;
}

/// Keeps only the `differing` params whose difference has a cause: a changed definition, a
/// reference to one of `causes`, or a step that has run again. The others differ in every
/// evaluation, such as the current time, and a plain restart must not repeat completed work because
/// of them.
params::reference_set without_volatile(params::reference_set differing, const step_memory& mem,
                                       const earlier_attempt& attempt,
                                       const model::param_map& before, const model::param_map& now,
                                       params::reference_set causes) {
  const auto has_cause = [&](const std::string& name) {
    const auto* old = before.find(name);
    const auto* value = now.find(name);
    if (old == nullptr || value == nullptr || old->literal != value->literal
        || old->expression != value->expression || name.find("__") != std::string::npos)
      return true;
    const auto references = params::param_references(*value);
    return params::refers_to_any(references, causes)
           || reads_repeated_step(references, mem, attempt.run_id);
  };
  if (attempt.state.matched != mem.state.matched)
    causes.insert("getFromSignalDependency");
  // A restart may give a step params that its definition lacks.
  for (const auto& name : changed_values(before, now))
    if (was_given(before.find(name)) || was_given(now.find(name)))
      causes.insert(name);
  // A param with a cause becomes a cause of the params that refer to it, so repeat until no more
  // are found.
  params::reference_set out;
  for (auto found = true; found;)
    found = std::erase_if(differing,
                          [&](const auto& name) {
                            if (!has_cause(name))
                              return false;
                            causes.insert(name);
                            causes.insert(mem.id.step_id + "__" + name);
                            out.insert(name);
                            return true;
                          })
            > 0;
  return out;
}

/// Removes the values of a foreach, and the params that only serve to compute them.
void erase_foreach_values(params::reference_set& changed, const model::step& definition,
                          const model::param_map& own) {
  changed.erase("loop_params");
  if (receives_all_params(definition))
    return;
  const auto in_body = params::body_references(definition);
  params::reference_set seen{"loop_params"};
  for (std::vector<std::string> open{"loop_params"}; !open.empty();) {
    const auto name = std::move(open.back());
    open.pop_back();
    if (!in_body.contains(name))
      changed.erase(name);
    if (const auto* value = own.find(name))
      for (const auto& reference : params::param_references(*value))
        if (seen.insert(reference).second)
          open.push_back(reference);
  }
}

/// Whether the restart rule has discarded the call for a new version since the run `run_id`.
result<bool> is_outdated_since(const run_context& run, const model::step& step, std::int64_t run_id,
                               const row_reader& reader) {
  if (run.loop || run_id == run.spec.run_id || !run.version_changed() || !has_fingerprint(step))
    return false;
  const auto has_discarded = [&](const run_spec& spec) {
    return spec.versions == version_history::changed_now && find_carried(spec, step.id) == nullptr;
  };
  if (has_discarded(run.spec))
    return true;
  for (auto id = run.spec.run_id - 1; id > run_id; --id) {
    const auto spec = TUTTI_TRY(
      load_run_spec(instance_entity(run.spec.workflow_id, run.spec.instance_id, id), reader));
    if (spec && has_discarded(*spec))
      return true;
  }
  return false;
}

/// Whether the restart asks for particular iterations, or for something in a run below the step.
bool targets_runs_below(const step_memory& mem) {
  const auto below = restart_below_step(*mem.run, mem.state.again, mem.id.step_id);
  return (below.restart && !below.restart->restart_path.empty())
         || chosen_iterations(*mem.run, mem.state.again, mem.id.step_id) != nullptr;
}

bool has_nothing_left(const step_state& attempt) {
  return attempt.state.status == model::step_status::succeeded
         || (attempt.child && attempt.child->ended == model::run_status::succeeded);
}

/// A step that has run again since the attempt, and whose effects the runs below may read; or null.
/// With `spares_suppliers`, the steps from which a foreach computes its values do not count.
const model::step* repeated_source(const step_memory& mem, std::int64_t run_id,
                                   bool spares_suppliers) {
  const auto& workflow = *mem.run->workflow;
  const auto& steps = workflow.workflow.steps;
  auto sources = repeated_since(run_id, *mem.run)
                 & ancestors_of(workflow.dag, step_set::of(mem.position()));
  auto references = params::step_references(mem.definition());
  const auto order = spares_suppliers && sources.any() ? parents_first(workflow.dag)
                                                       : std::vector<std::size_t>{};
  for (auto at = order.rbegin(); at != order.rend(); ++at)
    if (sources[*at]
        && (reads_output(references, steps[*at].id) || references.contains(steps[*at].id))) {
      sources = sources - step_set::of(*at);
      references.merge(references_with_fetched_loops(steps, workflow.dag, *at));
    }
  for (const auto at : sources)
    if (!contains_approval(steps[at]) && (workflow.rules || !steps[at].generated.value_or(false)))
      return &steps[at];
  return nullptr;
}

/// Why work that the runs below the step have finished, and would not review, is outdated.
work_change change_of_closed_work(const step_memory& mem, const step_state& attempt,
                                  const run_difference& since, bool finished) {
  const auto& step = mem.definition();
  const auto* old = since.definition_of(step.id);
  const auto inputs = changed_step_inputs(since, *mem.run);
  if (const auto& loop = attempt.repeat;
      loop && old && (loop->last > 1 || loop->last_status == model::run_status::succeeded))
    return change_in_body(*old, step, inputs, mem.run->review());
  return finished && !step.steps ? change_of_step(old, step, inputs, mem.run->review())
                                 : work_change{};
}

} // namespace

bool changes_run_below(const run_context& run, const std::optional<step_again>& own,
                       std::string_view step_id) {
  const auto below = restart_below_step(run, own, step_id).restart;
  if (!below || below->restart_path.empty())
    return false;
  const auto has_params = [](const auto& step) { return !step.second.empty(); };
  return below->skip_steps || (below->restart_params && !below->restart_params->empty())
         || (below->step_restart_params
             && std::ranges::any_of(*below->step_restart_params, has_params));
}

result<std::string> start_over_because(const step_memory& mem, const std::string& cause) {
  auto reason = "The step runs from the beginning, because " + cause + ".";
  if (changes_run_below(*mem.run, mem.state.again, mem.id.step_id))
    return bad_request(
      reason + " A step inside it cannot be skipped or get params; restart without those.");
  return reason;
}

result<model::param_map> load_attempt_params(entity_id step, const earlier_attempt& attempt,
                                             const row_reader& reader) {
  step.run_id = attempt.run_id;
  auto row
    = TUTTI_TRY(read_row<model::param_map>(reader, rows::step_params(step, attempt.state.attempt)));
  return std::move(row).value_or(model::param_map{});
}

result<std::string> reason_to_start_over(const step_memory& mem, const earlier_attempt& before,
                                         const row_reader& reader) {
  const auto& definition = mem.definition();
  // If the earlier attempt has finished all its work, continuing it would run nothing.
  const auto finished = has_nothing_left(before.state) && !targets_runs_below(mem)
                        && !only_asks_again(*mem.run, mem.id.step_id);
  if (finished && before.state.state.status == model::step_status::succeeded
      && names_step(*mem.run, mem.state.again, mem.id.step_id))
    return std::string{"The step runs from the beginning, because it had succeeded and the restart "
                       "names it."};
  if (mem.run->review().keeps(mem.id.step_id))
    return std::string{};
  const auto is_outdated
    = TUTTI_TRY(is_outdated_since(*mem.run, definition, before.run_id, reader));
  if (is_outdated)
    return start_over_because(mem, "the new version changes it or a call before it");
  const auto old = TUTTI_TRY(load_attempt_params(mem.id, before, reader));
  static const model::param_map none;
  const auto& own = mem.params ? *mem.params : none;
  auto differing = differing_step_params(mem, old, own);
  differing.merge(regained_outputs(mem, before, old, own));
  const auto changes = TUTTI_TRY(changes_since(mem, before.run_id, reader));
  auto changed = without_volatile(std::move(differing), mem, before, old, own, changes.params);
  const auto is_foreach = definition.type == model::step_type::foreach;
  if (is_foreach)
    erase_foreach_values(changed, definition, own);
  if (!changed.empty())
    return "The step runs from the beginning, because its params [" + name_list(changed)
           + "] have changed.";
  // A supplier that has changed may also have written other files for the same values.
  const auto spares_suppliers = is_foreach && !finished && !mem.run->workflow->rules
                                && (has_fingerprint(definition) || changes.summary.empty());
  if (const auto* repeated = repeated_source(mem, before.run_id, spares_suppliers))
    return start_over_because(mem, "step [" + repeated->id + "] has run again");
  const auto change = before.run_id == mem.id.run_id
                        ? work_change{}
                        : change_of_closed_work(mem, before.state, changes, finished);
  return change ? start_over_because(mem, change.cause) : std::string{};
}

result<std::string> reason_to_review_iterations(const step_memory& mem,
                                                const earlier_attempt& before,
                                                const row_reader& reader) {
  const auto since = TUTTI_TRY(changes_since(mem, before.run_id, reader));
  const auto* old = since.definition_of(mem.id.step_id);
  if (old == nullptr || before.run_id == mem.id.run_id)
    return std::string{};
  const auto change = change_in_body(*old, mem.definition(), changed_step_inputs(since, *mem.run),
                                     mem.run->review());
  return change ? "All iterations repeat their outdated steps, because " + change.cause + "."
                : std::string{};
}

bool restarts_failed_calls(const step_memory& driver) {
  return chosen_iterations(*driver.run, driver.state.again, driver.id.step_id) != nullptr;
}

std::string reason_to_discard_calls(const step_memory& driver, const earlier_attempt& before,
                                    const run_difference& since) {
  if (before.state.state.status == model::step_status::succeeded && !restarts_failed_calls(driver))
    return "the step had succeeded";
  const auto& review = driver.run->review();
  if (review.keeps(driver.id.step_id))
    return {};
  if (const auto* step = repeated_upstream_step(*driver.run, driver.position(), before.run_id,
                                                true))
    return "step [" + step->id + "] has run again";
  const auto changed = changed_arguments(since);
  if (!changed.empty())
    return "the params [" + name_list(changed) + "] have changed";
  const auto* old = since.definition_of(driver.id.step_id);
  return old != nullptr && before.run_id != driver.id.run_id
           ? change_of_files(*old, driver.definition(), review).cause
           : "";
}

params::reference_set changed_arguments(const run_difference& since) {
  auto changed = since.params;
  changed.erase(std::string{model::bundle_param});
  return changed;
}

result<bool> signal_inputs_may_differ(const step_memory& mem, std::int64_t run_id,
                                      const row_reader& reader) {
  const auto changes = TUTTI_TRY(changes_since(mem, run_id, reader));
  model::step waiting;
  waiting.signal_dependencies = mem.definition().signal_dependencies;
  const auto references = params::step_references(waiting);
  return changes.definition_of(mem.id.step_id)->signal_dependencies != waiting.signal_dependencies
         || reads_repeated_step(references, mem, run_id)
         || params::refers_to_any(references, changes.params);
}

result<std::int64_t> run_to_continue(entity_id step, const run_spec& own,
                                     const row_reader& reader) {
  std::optional<run_spec> earlier;
  // Walks back through the restarts until one has kept a result of the step. A run from the
  // beginning, or a restart that names a step, ends the search without one.
  for (const auto* spec = &own; spec->partial; spec = &*earlier) {
    if (const auto* carried = find_carried(*spec, step.step_id))
      return carried->run_id;
    auto previous = previous_run_id(step, reader);
    if (!previous || *previous == 0)
      return previous;
    step.run_id = *previous;
    auto found = TUTTI_TRY(load_run_spec(step, reader));
    if (!found || restarted_step(*found) != nullptr)
      break;
    earlier = std::move(found);
  }
  return std::int64_t{0};
}

result<run_difference> changes_since(const step_memory& mem, std::int64_t run_id,
                                     const row_reader& reader) {
  if (run_id == mem.id.run_id)
    return run_difference{.then = mem.run};
  return difference_since(run_id, *mem.run, reader);
}

} // namespace tutti::engine
