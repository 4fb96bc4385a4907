#include "runtime/engine/entities/step/gates/permits.hpp"

#include "runtime/access/class_connections.hpp"
#include "runtime/access/step_rights.hpp"
#include "runtime/engine/bookkeeping/share/project_limits.hpp"
#include "runtime/engine/entities/permit/claim.hpp"
#include "runtime/engine/entities/permit/rows.hpp"
#include "runtime/engine/entities/permit/tag_names.hpp"
#include "runtime/engine/entities/step/declared_limits.hpp"
#include "runtime/engine/entities/step/tags.hpp"
#include "runtime/engine/entities/step/workflow_limit.hpp"
#include "runtime/engine/rules/graph/carried_leaves.hpp"
#include "runtime/engine/rules/job/credentials.hpp"
#include "runtime/model/connections/connection.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/names/permit_weight.hpp"
#include "runtime/model/step_types/approval/approval.hpp"
#include "runtime/model/step_types/python/driver.hpp"

namespace tutti::engine {

// The tags of an attempt, and leave to run with them (spec 04b §9).
namespace {

constexpr std::string_view own_prefix = "maestro_";

/// The tags by which the engine keeps the limits that properties and definitions set.
void add_own_tags(const step_memory& mem, const engine_options& options,
                  std::vector<wanted_tag>& out) {
  // It ends in the moment in which it begins, and takes nobody's place. To ask would cost more than
  // all else that it does.
  if (mem.definition().type == model::step_type::noop)
    return;
  // It runs nothing, and may wait for days.
  if (mem.definition().type == model::step_types::approval::type_id)
    return;
  // Its calls count instead.
  if (model::step_types::python::is_driver(mem.definition()))
    return;
  // An alert must not wait behind the steps whose blockage it reports.
  if (mem.definition().runs_on)
    return;
  auto& run = *mem.run;
  auto& properties = run.properties();
  auto of_tree = run.tree_concurrency();
  auto usual = options.default_step_concurrency;
  auto add = [&](const std::string& name, std::int64_t limit) {
    out.push_back({std::string{own_prefix} + name, limit, properties.create_time});
  };
  // A loop runs no more iterations at a time than that, so steps that run one after the other keep
  // the limit by themselves.
  auto is_kept = run.loop && run.workflow->is_chain && !run.is_call();
  // Each call has an inline workflow of its own.
  const auto& workflow_id = run.is_call() ? run.defining_workflow() : mem.id.workflow_id;
  const auto add_workflow_limit = [&](std::int64_t limit) {
    add(workflow_id, limit);
    out.back().is_exempt = is_exempt_from_workflow_limit(run, limit);
    out.back().counts_exempt_steps = must_count_exempt_steps(run);
  };
  if (properties.step_concurrency && !is_kept)
    add_workflow_limit(*properties.step_concurrency);
  if (of_tree) {
    if (!has_runs_below(mem.definition().type))
      add(run.correlation_id(), *of_tree);
    return;
  }
  if (usual == 0)
    return;
  if (!properties.step_concurrency)
    add_workflow_limit(usual);
  add(workflow_id + ":" + mem.id.step_id, usual);
}

std::string permit_tag_of(const step_memory& mem, const model::tag& tag) {
  return model::tag_in_environment(model::environment_of(mem.run->defining_workflow()), tag.name);
}

/// Only those who may use a connection take its permits.
status require_tag_right(const step_memory& mem, const engine_options& options,
                         const std::string& tag) {
  if (tag.starts_with(project_tag_prefix))
    return error{ec::forbidden, "it is reserved for the slots of a project"};
  const auto wanted = access::tag_right(tag);
  if (!wanted || wanted->on != access::resource::connection || !options.checks_rights())
    return unit{};
  const auto& owner = mem.run->properties().owner;
  auto allowed = options.require_of_user(owner, *wanted);
  if (allowed || allowed.error().code != ec::forbidden)
    return allowed;
  // The node grants the tag itself while no connection claims it.
  auto as_tag = options.require_of_user(owner, {wanted->level, wanted->on, tag});
  return as_tag || as_tag.error().code != ec::forbidden ? as_tag : allowed;
}

/// The pools of the step's environment, and the connections that its class gives it.
status add_environment_tags(const step_memory& mem, const engine_options& options,
                            const model::project& project, std::vector<wanted_tag>& out) {
  const auto name = model::environment_of(mem.run->defining_workflow());
  if (name.empty())
    return unit{};
  const auto environment = TUTTI_TRY(options.find_project(name));
  if (!environment)
    return unit{};
  // Without classes, a script may rely on all slots. A job may wait for its worker for days.
  const auto is_pooled = takes_project_slot(mem.definition())
                         && (!environment->declared.classes.empty()
                             || mem.definition().type == model::step_type::worker);
  for (const auto& pool : pools_of(project, *environment))
    if (pool.limits.max_slots && is_pooled)
      out.push_back(project_slot_tag(pool));
  const std::string prefix{model::connection_prefix};
  for (const auto& [alias, connection] : environment->own_class().connections) {
    const auto has = [&](const std::string& tag) { return std::ranges::count(out, tag, &wanted_tag::name) > 0; };
    if (!has(prefix + model::name_in_environment(name, alias)) || has(prefix + connection))
      continue;
    const auto allowed = options.checks_rights()
                           ? access::require_class_connection(name, connection, options.require_of_user)
                           : unit{};
    if (allowed)
      out.push_back({prefix + connection, std::nullopt, 0});
    else if (allowed.error().code != ec::forbidden)
      return allowed;
  }
  return unit{};
}

status add_project_tag(const step_memory& mem, const engine_options& options,
                       std::vector<wanted_tag>& out) {
  const auto project = charged_project(*mem.run, options);
  if (!project)
    return project.error();
  if (*project && (*project)->limits.max_slots && takes_project_slot(mem.definition()))
    out.push_back(project_slot_tag(**project));
  return *project ? add_environment_tags(mem, options, **project, out) : unit{};
}

result<std::vector<wanted_tag>> tags_of(const step_memory& mem, const engine_options& options) {
  std::vector<wanted_tag> out;
  add_own_tags(mem, options, out);
  if (auto& own = mem.definition().tags)
    for (auto& x : *own)
      out.push_back({permit_tag_of(mem, x), std::nullopt, 0, model::permit_weight(x).value_or(1)});
  for (auto& x : mem.state.template_tags)
    out.push_back({permit_tag_of(mem, x), std::nullopt, 0, model::permit_weight(x).value_or(1)});
  for (const auto& tag : out)
    if (auto allowed = require_tag_right(mem, options, tag.name); !allowed)
      return error{allowed.error().code,
                   "The step cannot use the tag [" + tag.name + "]: " + allowed.error().message};
  for (const auto& entry : connections_of(mem)) {
    const auto allowed = require_tag_right(mem, options, entry.second);
    // The launch fails such a step, and records that in the audit log.
    if (!allowed && allowed.error().code == ec::forbidden)
      continue;
    if (!allowed)
      return allowed.error();
    if (std::none_of(out.begin(), out.end(), [&](auto& tag) { return tag.name == entry.second; }))
      out.push_back({entry.second, std::nullopt, 0});
  }
  if (auto added = add_project_tag(mem, options, out); !added)
    return added.error();
  return out;
}

result<permit_route> route_for(const step_state& state, const std::vector<wanted_tag>& tags,
                               const row_reader& shard) {
  // A request by another route could overtake the return of the attempt's earlier permits.
  const auto has_asked = state.is_past_first_call() || state.turn != call_turn::unchecked;
  if (tags.size() == 1 && tags.front().is_exempt) {
    const auto is_needed = TUTTI_TRY(needs_permit(shard, tags.front()));
    if (!is_needed)
      return permit_route::none;
  }
  const auto are_local = TUTTI_TRY(shard.get(rows::permits_are_local()));
  if (!are_local || (has_asked && state.route == permit_route::registry))
    return permit_route::registry;
  for (const auto& tag : tags)
    if (const auto is_needed = TUTTI_TRY(needs_permit(shard, tag)); is_needed)
      return permit_route::own_shard;
  return permit_route::none;
}

entity_id claimant_of(const step_memory& mem, shard_no shards) {
  return mem.state.route == permit_route::registry
           ? permits_entity()
           : permits_entity(shard_of(mem.id, shards), shards);
}

void release_tags(step_memory& mem, const return_permits& request, shard_no shards, outcome& out) {
  for (auto& tag : std::exchange(mem.state.uncounted_tags, {}))
    if (request.only && !is_among_tags(tag, *request.only))
      mem.state.uncounted_tags.push_back(std::move(tag));
    else
      out.rows.push_back({rows::uncounted_holder(tag, request.who, false), std::nullopt});
  if (mem.state.route != permit_route::none)
    send(out, claimant_of(mem, shards), request);
}

} // namespace

bool holds_scarce_permits(const step_memory& step, const engine_options& options) {
  if (step.state.permits == permit_state::none)
    return false;
  const auto tags = tags_of(step, options);
  if (!tags || tags->size() != 1 || step.definition().limits)
    return true;
  const auto& tag = tags->front();
  const auto is_workflow_limit = tag.name == std::string{own_prefix} + step.id.workflow_id;
  return !is_workflow_limit || !tag.limit || !fits_workflow_limit(*step.run, *tag.limit);
}

bool permit_gate::enter() {
  auto& state = mem_.state;
  const auto& definition = mem_.definition();
  auto tags = tags_of(mem_, *ctx_.options);
  if (!tags && tags.error().code == ec::forbidden)
    attempt_.fail_at_once(tags.error().message);
  else if (!tags)
    attempt_.discard(tags.error());
  if (!tags)
    return false;
  if (definition.limits) {
    const auto declared = declared_limit_tags(mem_, attempt_.scope());
    if (!declared) {
      attempt_.fail_at_once(declared.error().message);
      return false;
    }
    // They go first, so that the backlog of one key does not reach the tags that all keys share.
    tags->insert(tags->begin(), declared->begin(), declared->end());
  }
  if (tags->empty())
    return true;
  const auto route = route_for(state, *tags, *ctx_.rows);
  if (!route) {
    attempt_.discard(route.error());
    return false;
  }
  ask_permits request{{mem_.id, state.attempt},
                      std::move(*tags),
                      steps_above(mem_.run->initiator()),
                      attempt_.current_share(),
                      has_runs_below(definition.type)};
  attempt_.mark_changed();
  state.route = *route;
  if (*route != permit_route::none) {
    state.permits = permit_state::asked;
    attempt_.wait_for(wait_kind::permits);
    attempt_.send(claimant_of(mem_, ctx_.options->shards), std::move(request));
    return false;
  }
  state.permits = permit_state::held;
  write_uncounted(request, false, out_);
  for (auto& tag : request.tags)
    state.uncounted_tags.push_back(std::move(tag.name));
  return true;
}

bool permit_gate::on(const return_permits& request) {
  out_.at_rest = attempt_.over();
  if (request.who.attempt != mem_.state.attempt || mem_.state.permits != permit_state::held)
    return false;
  attempt_.mark_changed();
  release_tags(mem_, request, ctx_.options->shards, out_);
  return false;
}

bool permit_gate::on(const permits_given& x) {
  auto& state = mem_.state;
  auto mine = x.attempt == state.attempt && state.permits != permit_state::none;
  if (!mine) {
    // It has ended in the meantime. That they are given back twice does no harm.
    attempt_.send(x.from.value_or(permits_entity()), return_permits{{mem_.id, x.attempt}});
    return false;
  }
  if (x.is_unrequested) {
    state.route = permit_route::own_shard;
    attempt_.mark_changed();
    return false;
  }
  if (state.permits == permit_state::held)
    return false;
  state.permits = permit_state::held;
  attempt_.mark_changed();
  // An empty return reports the start, from which a rate counts.
  if (const auto& limits = mem_.definition().limits;
      limits && std::ranges::any_of(*limits, [](auto& one) { return one.per_minute.has_value(); }))
    release_tags(mem_, {{mem_.id, state.attempt}, std::vector<std::string>{}}, ctx_.options->shards,
                 out_);
  return true;
}

/// At each end of an attempt, whether it has got them or not.
void permit_gate::leave() {
  if (mem_.state.permits == permit_state::none)
    return;
  mem_.state.permits = permit_state::none;
  release_tags(mem_, {{mem_.id, mem_.state.attempt}}, ctx_.options->shards, out_);
}

} // namespace tutti::engine
