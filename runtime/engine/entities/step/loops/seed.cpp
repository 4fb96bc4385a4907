#include "runtime/engine/entities/step/loops/seed.hpp"

#include "runtime/engine/bookkeeping/keys/run_partition.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/rules/graph/restart_path.hpp"
#include "runtime/engine/rules/job/isolation.hpp"
#include "runtime/engine/rules/params/outer_params.hpp"
#include "runtime/engine/rules/params/param_rules.hpp"
#include "runtime/engine/rules/params/param_schema.hpp"
#include "runtime/engine/rules/params/supplied_params.hpp"
#include "runtime/engine/rules/restart/changed_work.hpp"
#include "runtime/engine/state/alerting_owner.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/engine/state/resets.hpp"
#include "runtime/engine/state/warnings.hpp"

#include <algorithm>

namespace tutti::engine {

namespace {

/// The closest ancestor that is no iteration: its number is part of the inline id (spec 04c §1).
std::int64_t plain_instance_id(const step_memory& mem) {
  if (!mem.run->loop)
    return mem.id.instance_id;
  auto& ancestors = mem.run->initiator().ancestors;
  for (auto i = ancestors.rbegin(); i != ancestors.rend(); ++i)
    if (!is_inline(i->workflow_id))
      return i->instance_id;
  return mem.id.instance_id;
}

} // namespace

model::loop_place place_of_loop(const step_memory& mem) {
  return {mem.run->internal_id(), plain_instance_id(mem), mem.id.step_id, mem.id.instance_id,
          mem.id.workflow_id};
}

loop_spec make_loop_spec(const step_memory& mem, const std::string& inline_id,
                         std::int64_t inline_run, std::int64_t target, time_ms now) {
  auto& run = *mem.run;
  auto& definition = mem.definition();
  loop_spec spec;
  spec.inline_id = inline_id;
  spec.inline_run = inline_run;
  spec.parent = mem.id;
  spec.body.id = spec.inline_id;
  // Clients know these texts.
  auto type = std::string{to_string(definition.type)};
  spec.body.name = model::run_identity(mem.id.workflow_id, mem.id.instance_id, mem.id.run_id)
                   + model::step_identity(mem.id.step_id, mem.state.attempt, mem.state.step_uuid);
  spec.body.description = "Maestro " + type + " inline workflow including steps within " + type
                          + " created by " + *spec.body.name;
  spec.body.params.emplace();
  spec.body.tags = definition.tags;
  if (definition.steps)
    spec.body.steps = *definition.steps;
  spec.body.calendar = run.workflow->workflow.calendar;
  spec.body.environment = run.workflow->workflow.environment;
  spec.body.instance_step_concurrency = run.tree_concurrency();
  static const model::param_map none;
  auto& own = mem.params ? *mem.params : none;
  spec.body.param_schema = param_schema_in_loop(run.workflow->workflow, own);
  spec.params = passed_down(run.params(), own, definition);
  spec.outer_params = outer_params_of(own);
  spec.value_origins = loop_value_origins(own);
  spec.initiator.type = definition.type == model::step_type::while_
                          ? model::initiator_type::while_
                          : model::initiator_type::foreach;
  spec.initiator.ancestors = run.initiator().ancestors;
  spec.initiator.ancestors.push_back({mem.id.workflow_id, mem.id.instance_id, mem.id.run_id,
                                      mem.id.step_id, mem.state.attempt, std::nullopt});
  spec.initiator.depth = static_cast<std::int64_t>(spec.initiator.ancestors.size());
  spec.correlation_id = run.correlation_id();
  spec.version_id = run.version_id();
  spec.internal_id = run.internal_id();
  spec.group_info = run.group_info();
  spec.properties = run.properties();
  spec.properties.inherits_fail_on_warning = fails_on_warning(run);
  spec.properties.alerting_owner = alerting_owner_of(run);
  spec.properties.run_as = run_as_of(mem);
  if (auto keys = partition_keys_of(run); !keys.empty())
    spec.properties.partition_keys = std::move(keys);
  if (const auto& link = definition.job_template) {
    spec.template_outputs = link->outputs;
    spec.body.param_schema = link->param_schema;
    if (!link->bundle_holder.empty())
      spec.properties.bundle_workflow_id = link->bundle_holder;
  }
  auto below = restart_below_step(run, mem.state.again, mem.id.step_id);
  // An iteration that the path names has a policy of its own.
  auto named = target_of(below) != 0;
  spec.policy = named ? below.restart->downstream_policy : below.policy;
  if (!named || target != 0)
    spec.restart = std::move(below.restart);
  spec.create_time = now;
  spec.run_ts = run.run_ts();
  spec.shown_workflow_id = run.shown_workflow_id();
  spec.shown_owner = run.shown_owner();
  spec.first_timezone = run.first_timezone();
  spec.schedule = schedule_to_store(run.schedule());
  spec.interval = run.interval();
  spec.signals = run.signals();
  spec.versions = run.versions();
  if (mem.state.again || !model::is_fresh(run.policy()))
    spec.review = review_below(run.review(), definition, named);
  return spec;
}

result<restart_below> restart_of_loop(const step_memory& mem, const std::string& inline_id) {
  auto below = restart_below_step(*mem.run, mem.state.again, mem.id.step_id);
  if (target_of(below) != 0
      && below.restart->restart_path.back().workflow_id.value_or("") != inline_id)
    return error{ec::bad_request,
                 "the restart asks for an iteration of a loop other than [" + inline_id + "]"};
  return below;
}

std::int64_t target_of(const restart_below& below) {
  return below.restart && !below.restart->restart_path.empty()
           ? below.restart->restart_path.back().instance_id
           : 0;
}

bool seed(std::vector<std::uint64_t>& seeded, shard_no shard) {
  auto word = shard / 64u;
  auto bit = 1ULL << (shard % 64u);
  if (seeded.size() <= word)
    seeded.resize(word + 1);
  auto fresh = (seeded[word] & bit) == 0;
  seeded[word] |= bit;
  return fresh;
}

namespace {

/// The latest earlier attempt that began the loop in the run of `step`. One that was skipped or
/// stopped before that may follow it. The search also ends at a reset.
result<std::optional<earlier_attempt>> attempt_before(const step_memory& mem, const entity_id& step,
                                                      const row_reader& reader,
                                                      bool (*has_begun)(const step_state&)) {
  auto found = find_attempt(step, reader, [&](const step_state& x) {
    return (step.run_id < mem.id.run_id || x.attempt < mem.state.attempt)
           && (has_begun(x) || starts_over_by_reset(x));
  });
  if (!found)
    return found.error();
  if (!*found)
    return std::optional<earlier_attempt>{};
  return std::optional{earlier_attempt{step.run_id, std::move(**found)}};
}

} // namespace

result<std::optional<earlier_attempt>> loop_before(const step_memory& mem, const row_reader& reader,
                                                   bool (*has_begun)(const step_state&)) {
  auto below = restart_below_step(*mem.run, mem.state.again, mem.id.step_id);
  if (target_of(below) == 0 && below.policy == model::run_policy::restart_from_beginning)
    return std::optional<earlier_attempt>{};
  if (mem.state.again) {
    auto found = TUTTI_TRY(attempt_before(mem, mem.id, reader, has_begun));
    if (found)
      return has_begun(found->state) ? std::move(found) : std::nullopt;
  }
  const auto last = run_to_continue(mem.id, mem.run->spec, reader);
  if (!last)
    return last.error();
  auto id = mem.id;
  for (id.run_id = *last; id.run_id > 0; --id.run_id) {
    auto found = TUTTI_TRY(attempt_before(mem, id, reader, has_begun));
    if (found)
      return has_begun(found->state) ? std::move(found) : std::nullopt;
    auto run = load_run_spec(id, reader);
    if (!run)
      return run.error();
    if (*run && !find_carried(**run, id.step_id))
      break;
  }
  return std::optional<earlier_attempt>{};
}

} // namespace tutti::engine
