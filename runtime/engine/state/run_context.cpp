#include "runtime/engine/state/run_context.hpp"

#include "runtime/base/not_found.hpp"
#include "runtime/engine/definition/linked_calls.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/state/iteration_params.hpp"
#include "runtime/engine/state/scheduled_dates.hpp"
#include "runtime/engine/state/step.hpp"

#include <algorithm>
#include <cassert>

namespace tutti::engine {

run_context::run_context(run_spec what, workflow_ptr definition, loop_ptr around)
  : spec(std::move(what)),
    workflow(with_relinked_calls(std::move(definition), spec.relinked_calls)),
    loop(std::move(around)) {}

const model::param_map& run_context::params() const {
  if (time_of_unstored_dates(spec)) {
    std::call_once(once_, [this] { made_ = params_with_dates(*this); });
    return made_;
  }
  if (!loop || (spec.restart && !spec.params.empty()))
    return spec.params;
  std::call_once(once_, [this] { made_ = iteration_params(loop->spec, spec); });
  return made_;
}

const std::string& run_context::shown_workflow_id() const {
  auto& handed_on = loop ? loop->spec.shown_workflow_id : spec.shown_workflow_id;
  if (!handed_on.empty())
    return handed_on;
  // A loop of an earlier version does not know.
  return defining_workflow();
}

const std::string& defining_workflow(const loop_spec& loop) {
  auto& above = loop.initiator.ancestors;
  auto found = std::find_if(above.rbegin(), above.rend(),
                            [](auto& x) { return !is_inline(x.workflow_id); });
  return found == above.rend() ? loop.parent.workflow_id : found->workflow_id;
}

entity_id defining_step(const loop_spec& loop) {
  const auto& above = loop.initiator.ancestors;
  const auto found = std::find_if(above.rbegin(), above.rend(),
                                  [](const auto& x) { return !is_inline(x.workflow_id); });
  return found == above.rend()
           ? loop.parent
           : step_entity(found->workflow_id, found->instance_id, found->run_id, found->step_id);
}

const std::string& run_context::defining_workflow() const {
  return loop ? engine::defining_workflow(loop->spec) : spec.workflow_id;
}

const std::string& run_context::shown_owner() const {
  auto& handed_on = loop ? loop->spec.shown_owner : spec.shown_owner;
  return handed_on.empty() ? properties().owner : handed_on;
}

const std::string& first_timezone_of(const model::workflow& definition) {
  static const std::string none;
  auto& triggers = definition.time_triggers;
  return triggers && !triggers->empty() && triggers->front().timezone ? *triggers->front().timezone
                                                                      : none;
}

const std::string& run_context::first_timezone() const {
  if (loop)
    return loop->spec.first_timezone;
  return spec.shown_workflow_id.empty() && spec.first_timezone.empty()
           ? first_timezone_of(workflow->workflow)
           : spec.first_timezone;
}

const model::time_trigger* schedule_of(const run_spec& spec, const model::workflow& definition) {
  if (spec.schedule)
    return &*spec.schedule;
  const auto& triggers = definition.time_triggers;
  return triggers && !triggers->empty() ? &triggers->front() : nullptr;
}

std::optional<model::time_trigger> schedule_to_store(const model::time_trigger* trigger) {
  if (!trigger)
    return std::nullopt;
  auto copy = *trigger;
  copy.params.reset();
  return copy;
}

const model::time_trigger* run_context::schedule() const {
  if (loop)
    return loop->spec.schedule ? &*loop->spec.schedule : nullptr;
  return schedule_of(spec, workflow->workflow);
}

std::optional<std::int64_t> run_context::tree_concurrency() const {
  if (!loop && spec.is_child)
    return spec.tree_concurrency;
  return workflow->workflow.instance_step_concurrency;
}

entity_id parent_step(const model::initiator& x) {
  assert(!x.ancestors.empty());
  auto& parent = x.ancestors.back();
  return step_entity(parent.workflow_id, parent.instance_id, parent.run_id, parent.step_id);
}

result<loop_ptr> load_loop(const std::string& inline_id, std::int64_t run,
                           const row_reader& reader) {
  auto row = read_row<loop_spec>(reader, rows::loop(inline_id, run));
  if (!row)
    return row.error();
  if (!*row)
    return error{ec::unavailable, "loop [" + inline_id + "] is not in this shard yet"};
  auto& spec = *row;
  auto body = compile(spec->body);
  if (!body)
    return body.error();
  return std::make_shared<const compiled_loop>(compiled_loop{std::move(*spec), std::move(*body)});
}

result<run_ptr> load_context(const run_spec& spec, const row_reader& reader) {
  if (spec.iteration) {
    auto loop = load_loop(spec.workflow_id, spec.run_id, reader);
    if (!loop)
      return loop.error();
    return std::make_shared<const run_context>(spec, (*loop)->body, *loop);
  }
  auto row = read_row<model::workflow>(reader, rows::definition(spec.workflow_id, spec.internal_id,
                                                                spec.version_id));
  if (!row)
    return row.error();
  if (!*row)
    return error{ec::unavailable, "version " + std::to_string(spec.version_id) + " of workflow ["
                                    + spec.workflow_id + "] is not in this shard yet"};
  auto& definition = *row;
  auto made = compile(std::move(*definition));
  if (!made)
    return made.error();
  return std::make_shared<const run_context>(spec, std::move(*made), nullptr);
}

result<run_ptr> load_run(const entity_id& run, const row_reader& reader) {
  auto row = read_row<run_spec>(reader,
                                rows::run_spec(run.workflow_id, run.instance_id, run.run_id));
  if (!row)
    return row.error();
  if (!*row)
    return run_not_found(run.workflow_id, run.instance_id, run.run_id,
                         "Workflow instance run " + to_string(run) + " has not been created yet");
  auto& spec = *row;
  return load_context(*spec, reader);
}

std::string pushed_workflow_of(std::string workflow_id, const model::initiator& by) {
  for (auto at = by.ancestors.rbegin(); at != by.ancestors.rend() && is_inline(workflow_id); ++at)
    workflow_id = at->workflow_id;
  return workflow_id;
}

} // namespace tutti::engine
