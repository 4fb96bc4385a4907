#include "runtime/engine/workflow/processor.hpp"

#include <algorithm>
#include <utility>

/// The workflow's side of `depends_on_past`. Regular instances form one chain, and the instances of
/// each backfill form their own.
namespace tutti::engine {

/// @pre `spec` is a new instance that will be admitted
status workflow_processor::link_past_instance(run_spec& spec, const model::workflow& definition) {
  std::int64_t previous = 0;
  if (new_backfill_run_) {
    const auto [id, key] = *new_backfill_run_;
    const auto backfill = backfills_.get(id);
    if (!backfill)
      return backfill.error();
    previous = std::exchange((*backfill)->last_instance, spec.instance_id);
    // A resumed backfill goes back to an earlier time.
    if (std::exchange((*backfill)->last_instance_key, key) >= key)
      previous = 0;
  } else {
    previous = std::exchange(mem_.state.last_regular_instance, spec.instance_id);
  }
  if (std::ranges::any_of(definition.steps,
                          [](const model::step& step) { return step.depends_on_past == true; }))
    spec.past_instance_id = previous;
  return unit{};
}

status workflow_processor::on(const check_past_step& request) {
  const auto run = latest_run(request.instance_id);
  if (!run)
    return run.error();
  const auto summary = *run ? summary_of(**run) : result<std::optional<run_summary>>{std::nullopt};
  if (!summary)
    return summary.error();
  // An instance that retention has removed holds nothing up.
  if (!*summary || (*summary)->status == model::run_status::succeeded) {
    send(request.step, past_step_checked{.step_uuid = request.step_uuid, .complete = true});
    return unit{};
  }
  auto [instance, run_id] = **run;
  // A queued run may need the slot of the run that would wait for it. An older instance cannot be
  // waiting for it, and frees a slot; a resumed workflow may have a free one.
  const auto is_older = [&](run_ref other) { return other.first < request.instance_id; };
  if ((*summary)->queued && !mem_.state.paused && std::ranges::none_of(mem_.running, is_older))
    --run_id; // The run before the restart decides.
  if (run_id == 0)
    send(request.step,
         past_step_checked{.step_uuid = request.step_uuid, .failure = "is still queued"});
  else
    send(instance_entity(mem_.state.workflow_id, instance, run_id), request);
  return unit{};
}

} // namespace tutti::engine
