#include "runtime/engine/entities/step/subworkflow.hpp"

#include "runtime/engine/definition/nested_approvals.hpp"
#include "runtime/engine/entities/step/priority.hpp"
#include "runtime/engine/machine/processor.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/rules/graph/approvals/asked_again.hpp"
#include "runtime/engine/rules/graph/restart_path.hpp"
#include "runtime/engine/rules/params/call_arguments.hpp"
#include "runtime/engine/rules/params/changed_params.hpp"
#include "runtime/engine/rules/params/child_dates.hpp"
#include "runtime/engine/rules/params/param_rules.hpp"
#include "runtime/engine/rules/restart/changed_work.hpp"
#include "runtime/engine/rules/restart/start_over.hpp"
#include "runtime/engine/state/alerting_owner.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/engine/state/resets.hpp"
#include "runtime/engine/state/warnings.hpp"
#include "runtime/model/access/param_origin.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/ids.hpp"
#include "runtime/model/projects/project.hpp"
#include "runtime/model/trial_ids.hpp"

#include <algorithm>
#include <utility>

namespace tutti::engine {

namespace {

constexpr std::string_view runtime_tag = "maestro_subworkflow";

/// The evaluated text of a parameter, or nothing.
std::string text_of(const model::param_map* own, std::string_view name) {
  auto* p = own ? own->find(name) : nullptr;
  auto* text = p && p->evaluated_result ? p->evaluated_result->as<std::string>() : nullptr;
  return text ? *text : std::string{};
}

std::string version_of(const model::step& definition, const model::param_map* own) {
  const auto is_template = definition.type == model::step_type::template_;
  auto version = text_of(own, is_template ? "template_version" : "subworkflow_version");
  return version.empty() ? "active" : version;
}

struct target {
  std::string workflow_id;
  std::string version;
  /// Of the caller, if the workflow is outside its project. The child is then a trial there.
  std::string environment{};
};

result<target> target_of(const step_memory& mem) {
  auto& definition = mem.definition();
  auto is_template = definition.type == model::step_type::template_;
  target out{is_template ? definition.sub_type.value_or(std::string{})
                         : text_of(mem.params.get(), "subworkflow_id"),
             version_of(definition, mem.params.get())};
  if (out.workflow_id.empty())
    return error{ec::bad_request, "step " + to_string(mem.id)
                                    + (is_template ? " has no sub_type, which names the workflow "
                                                     "that it runs"
                                                   : " has an empty subworkflow_id")};
  auto environment = model::environment_of(mem.run->defining_workflow());
  if (environment.empty())
    return out;
  if (model::deploys_workflow(environment, out.workflow_id))
    out.workflow_id = model::name_in_environment(environment, out.workflow_id);
  else
    out.environment = std::move(environment);
  return out;
}

model::initiator initiator_of(const step_memory& mem, bool sync) {
  auto is_template = mem.definition().type == model::step_type::template_;
  model::initiator out;
  out.type = is_template ? model::initiator_type::template_ : model::initiator_type::subworkflow;
  out.ancestors = mem.run->initiator().ancestors;
  out.ancestors.push_back({mem.id.workflow_id, mem.id.instance_id, mem.id.run_id, mem.id.step_id,
                           mem.state.attempt, is_template ? std::nullopt : std::optional{sync}});
  out.depth = static_cast<std::int64_t>(out.ancestors.size());
  return out;
}

/// An attempt sends a second order only to replace a child that was deleted.
std::string child_request_id(const step_memory& mem, bool replacement) {
  return model::subworkflow_request_id(
    model::run_identity(mem.id.workflow_id, mem.id.instance_id, mem.id.run_id),
    model::step_identity(mem.id.step_id, mem.state.attempt, mem.state.step_uuid)
      + (replacement ? "[replacement]" : ""));
}

child_order order_of(const step_memory& mem, bool explicit_params, bool replacement) {
  auto& run = *mem.run;
  child_order out;
  out.request = child_request_id(mem, replacement);
  out.correlation_id = run.correlation_id();
  out.group_info = run.group_info();
  out.run_ts = run.run_ts();
  out.tree_concurrency = run.tree_concurrency();
  out.priority = priority_of(mem);
  out.signals = run.signals();
  out.schedule = schedule_to_store(run.schedule());
  out.interval = run.interval();
  out.trial = run.properties().trial;
  out.bypass_cache = run.properties().bypass_cache;
  out.fails_on_warning = fails_on_warning(run);
  out.deployment = run.properties().deployment;
  out.arguments = call_argument_names(mem.definition());
  if (mem.definition().sync.value_or(true) && !mem.definition().runs_on)
    out.alerting_owner = alerting_owner_of(run);
  if (explicit_params) {
    pass_down_dates(run, out);
    return out;
  }
  out.shown_workflow_id = run.shown_workflow_id();
  out.shown_owner = run.shown_owner();
  out.first_timezone = run.first_timezone();
  return out;
}

struct earlier_child {
  std::optional<child_state> child;
  earlier_attempt attempt; ///< that had the child
  /// A restart since then has set the step back, so that nothing that the child did counts.
  bool outdated = false;
  /// A restart since then has named a version, even one that did not reach the step.
  bool is_updated = false;
};

/// The latest child of an earlier attempt or run.
result<earlier_child> child_before(const step_memory& mem, const row_reader& reader) {
  earlier_child out;
  if (!mem.state.again && model::is_fresh(mem.run->policy()))
    return out;
  auto dropped = false; // the run after this one took over no attempt of the step
  for (auto id = mem.id; id.run_id > 0;) {
    auto found = find_attempt(id, reader, [&](const step_state& x) {
      const auto has_child = x.child && x.child->instance_id != 0;
      out.outdated = out.outdated || (!has_child && starts_over_by_reset(x));
      return has_child;
    });
    if (!found)
      return found.error();
    if (*found) {
      out.child = (*found)->child;
      out.attempt = {id.run_id, std::move(**found)};
      break;
    }
    auto spec = load_run_spec(id, reader);
    if (!spec)
      return spec.error();
    // Only the step's own run may not have reached the rows yet.
    const auto& run = *spec ? **spec : mem.run->spec;
    // A restart of what is incomplete sets nothing back, even if it ends before the step begins.
    out.outdated = out.outdated || !run.partial || (dropped && restarted_step(run) != nullptr);
    out.is_updated = out.is_updated || run.versions == version_history::changed_now;
    dropped = find_carried(run, id.step_id) == nullptr;
    auto previous = previous_run_id(id, reader);
    if (!previous)
      return previous.error();
    id.run_id = *previous;
  }
  return out;
}

/// Whether the restart asks for another child than the step has.
bool goes_elsewhere(const restart_below& below, const std::optional<child_state>& child) {
  if (!below.restart || below.restart->restart_path.empty())
    return false;
  auto& node = below.restart->restart_path.back();
  return !child || node.workflow_id.value_or("") != child->workflow_id
         || node.instance_id != child->instance_id;
}

/// The policy, path and version with which the earlier child runs again.
result<restart_instance> plan_child_restart(const step_memory& mem, const earlier_child& before,
                                            restart_below below, const target& to,
                                            const surroundings& around, std::string& note) {
  constexpr auto from_beginning = model::run_policy::restart_from_beginning;
  restart_instance out;
  out.policy = before.outdated && !below.restart ? from_beginning : below.policy;
  if (out.policy != from_beginning) {
    auto reason = reason_to_start_over(mem, before.attempt, *around.rows);
    if (!reason)
      return reason.error();
    note = std::move(*reason);
  }
  if (note.empty())
    out.restart = std::move(below.restart);
  else
    out.policy = from_beginning;
  out.review = review_below(mem.run->review(), mem.definition(), out.restart.has_value());
  const auto old = load_attempt_params(mem.id, before.attempt, *around.rows);
  if (!old)
    return old.error();
  // The child keeps its version unless the restart names one or the step asks for another.
  const auto other_version = version_of(mem.definition(), &*old) != to.version;
  // An approval has only seen the versions that the naming restart itself has updated.
  const auto is_updated = before.is_updated
                          && std::ranges::none_of(mem.run->workflow->workflow.steps, contains_approval);
  if (other_version || is_updated || mem.run->versions() == version_history::changed_now)
    out.version = restart_version{.name = to.version};
  return out;
}

/// Whether `inputs` have a value from a caller with only `run` that the earlier child did not get.
result<bool> has_new_restricted_input(const step_memory& mem, const earlier_attempt& before,
                                      const model::param_map& inputs, bool explicit_params,
                                      const surroundings& around) {
  model::param_map restricted;
  for (const auto& [name, x] : inputs)
    if (model::origin::is_restricted_or_listed(x.origin))
      restricted.append(name, x);
  if (restricted.empty())
    return false;
  const auto run
    = before.run_id == mem.id.run_id
        ? result<run_ptr>{mem.run}
        : load_run(instance_entity(mem.id.workflow_id, mem.id.instance_id, before.run_id),
                   *around.rows);
  const auto own = run ? load_attempt_params(mem.id, before, *around.rows) : run.error();
  if (!own)
    return own.error();
  return !withdrawn_inputs(restricted,
                           child_params((*run)->params(), *own, mem.definition(), explicit_params,
                                        around.options->default_params.get()))
            .empty();
}

error too_deep(const entity_id& step, std::int64_t depth, const surroundings& around) {
  return bad_request("subworkflow step " + to_string(step) + " would nest " + std::to_string(depth)
                     + " levels deep; the limit is " + std::to_string(around.options->depth_max));
}

/// Empty unless the child is a trial.
std::string trial_user_of(const run_context& run, const target& to) {
  const auto& properties = run.properties();
  if (!to.environment.empty())
    return properties.owner.empty() ? model::project_owner(to.environment) : properties.owner;
  return properties.trial ? properties.owner : std::string{};
}

/// Whether the earlier child is an instance of what the step runs now. A trial continues no
/// instance of a pushed workflow.
bool is_same_workflow(const child_state& child, const target& to, const std::string& trial_user) {
  if (trial_user.empty())
    return child.workflow_id == to.workflow_id;
  const auto tried = model::name_in_environment(to.environment, to.workflow_id);
  return model::is_trial_id_of(child.workflow_id, tried, trial_user)
         || (child.workflow_id == to.workflow_id && model::trial_base_id(to.workflow_id));
}

/// A restart continues the instance that the same name led to before.
void follow_earlier_alias(const std::optional<child_state>& earlier, target& to,
                          child_state& next) {
  if (earlier && earlier->alias == to.workflow_id) {
    next.alias = std::exchange(to.workflow_id, earlier->workflow_id);
    to.environment.clear();
  }
  next.workflow_id = to.workflow_id;
}

start_run fresh_start(const target& to, child_order order, model::initiator initiator,
                      model::param_map params, time_ms now) {
  start_run out;
  out.version = to.version;
  out.environment = to.environment;
  out.uuid = order.request;
  out.request.initiator = std::move(initiator);
  out.request.request_time = now;
  out.request.runtime_tags = std::vector{model::tag{std::string{runtime_tag}, {}, {}, {}}};
  out.request.run_params = std::move(params);
  out.child = std::move(order);
  return out;
}

} // namespace

result<child_state> order_subworkflow(const step_memory& mem, const surroundings& around,
                                      outcome& out, bool replacement, std::string& note,
                                      bool may_await_turn) {
  auto& definition = mem.definition();
  auto is_template = definition.type == model::step_type::template_;
  auto sync = is_template || definition.sync.value_or(true);
  auto explicit_params = is_template || definition.explicit_params.value_or(false);
  auto to = target_of(mem);
  if (!to)
    return to.error();
  auto initiator = initiator_of(mem, sync);
  if (initiator.depth >= around.options->depth_max)
    return too_deep(mem.id, initiator.depth, around);
  auto before = child_before(mem, *around.rows);
  if (!before)
    return before.error();
  auto below = restart_below_step(*mem.run, mem.state.again, mem.id.step_id);
  if (goes_elsewhere(below, before->child))
    return error{ec::bad_request,
                 "the restart asks for a subworkflow other than that of step " + to_string(mem.id)};
  static const model::param_map none;
  auto params = child_params(mem.run->params(), mem.params ? *mem.params : none, definition,
                             explicit_params, around.options->default_params.get());
  params.erase("template_version");
  auto order = order_of(mem, explicit_params, replacement);
  bind_approvals(order, mem);
  if (around.options->checks_rights())
    order.parent_owner = mem.run->properties().owner;
  child_state child;
  child.request = order.request;
  follow_earlier_alias(before->child, *to, child);
  child.sync = sync;
  const auto trial_user = trial_user_of(*mem.run, *to);
  const auto start_new = [&] {
    auto start = fresh_start(*to, std::move(order), std::move(initiator), std::move(params),
                             around.now);
    start.trial_user = trial_user;
    start.child->may_await_turn = may_await_turn;
    send(out, workflow_entity(to->workflow_id), std::move(start));
    return child;
  };
  if (!before->child || replacement || !is_same_workflow(*before->child, *to, trial_user))
    return start_new();
  auto& old = *before->child;
  auto plan = plan_child_restart(mem, *before, std::move(below), *to, around, note);
  if (!plan)
    return plan.error();
  auto& again = *plan;
  // Such a value must pass the modes and validators that a start would apply.
  const auto is_new = has_new_restricted_input(mem, before->attempt, params, explicit_params,
                                               around);
  if (!is_new)
    return is_new.error();
  if (*is_new)
    again.version = restart_version{.name = to->version};
  // A trial's copy of the workflow has other versions than the workflow.
  if (again.version && old.workflow_id != to->workflow_id)
    return start_new();
  again.run_params = std::move(params);
  again.uuid = order.request;
  again.request_time = around.now;
  again.child = std::move(order);
  again.initiator = std::move(initiator);
  send(out, instance_entity(old.workflow_id, old.instance_id, old.run_id), std::move(again));
  return child;
}

result<bool> old_child_is_deleted(const step_memory& memory, const child_news& refusal,
                                  const row_reader& reader) {
  if (refusal.why_kind != "MaestroNotFoundException"
      || refusal.request != child_request_id(memory, false))
    return false;
  auto before = child_before(memory, reader);
  if (!before)
    return before.error();
  return before->child.has_value();
}

void terminate_subworkflow(const child_state& child, const terminate_run& how, outcome& out) {
  if (!child.sync)
    return;
  send(out, workflow_entity(child.workflow_id),
       terminate_child{child.request, {how.kind, how.caller, true, how.reason}});
}

} // namespace tutti::engine
