#include "runtime/plans/plan.hpp"

#include "runtime/engine/messages/interval_algebra.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/rules/graph/restart_path.hpp"
#include "runtime/plans/expectations.hpp"
#include "runtime/plans/run_planner.hpp"
#include "runtime/plans/stopped_children.hpp"
#include "runtime/plans/volatile_values.hpp"
#include "runtime/views/restart_point.hpp"
#include "runtime/views/rows.hpp"
#include "runtime/views/summary/newer_subworkflow.hpp"

#include <fmt/format.h>

#include <utility>

// Computes the plan of a restart, retry, skip, stop or kill (decision 61). `speculation` passes the
// action's own message to the engine on a copy of the rows, and `run_planner` describes the result
// step by step. There is no second implementation of the rules that could disagree with the action.
//
// The plan's ID has the state that it was made for, and a digest of its effects. It leaves out what
// changes anyway, such as the progress of other steps, so that a plan of a live run can still be
// applied. Values that read the clock are found by planning a second time with a later clock, and
// are shown as unknown.
namespace tutti::engine {

namespace {

bool is_stop_command(const action_command& command) {
  return command.kind == action_kind::stop || command.kind == action_kind::kill;
}

/// What the action does to the run that gets it, if that run has not finished.
run_change change_by(const action_command& command, const consequences& found) {
  run_change out{.step_id = receiving_step(command)};
  const auto is_stop = is_stop_command(command);
  out.stops_run = is_stop && out.step_id.empty();
  out.kills = command.kind == action_kind::kill;
  // The named step only leads to the target, which is in its loop or subworkflow. A skip then makes
  // this step run instead of skipping it.
  const auto is_below = found.loop_change || (found.again && !is_target(found.again->restart));
  if (is_stop)
    out.effect = step_effect::stop;
  else if (command.kind == action_kind::skip && !is_below)
    out.effect = step_effect::skip;
  return out;
}

admission admission_of(const create_run& request) {
  if (request.ended_as)
    return admission::stopped;
  return request.launch ? admission::starts : admission::queued;
}

/// The request without what differs between its dry run and its application.
std::string request_fingerprint(const action_command& command) {
  auto out = fmt::format("{} {} [{}][{}][{}]", to_string(command.kind), to_string(command.to),
                         command.target.workflow_id, command.target.instance_id, command.step_id);
  if (const auto* restart = command.what->get_if<restart_instance>()) {
    restart_instance request;
    request.policy = restart->policy;
    request.run_params = restart->run_params;
    request.restart = restart->restart;
    request.review.kept_steps = restart->review.kept_steps;
    out += encode_envelope({command.to, make_message(std::move(request))});
  }
  return out;
}

/// Appends the effects of a plan to the text from which its digest is computed.
void add_new_runs(const run_plan& run, std::string& out) {
  // The instance number is left out, because another start may take it before the action does.
  if (run.is_new)
    out += fmt::format("({} {} {}", run.run.workflow_id, run.run.run_id, run.version);
  for (const auto& step : run.steps) {
    // Unaffected steps are left out, because they advance while a person reads the plan.
    if (!step.is_affected)
      continue;
    out += fmt::format(" {}={}", step.step_id, static_cast<int>(step.effect));
    if (step.iterations)
      out += set_bytes(step.iterations->run);
    if (step.below)
      add_new_runs(*step.below, out);
  }
}

std::uint64_t plan_digest(const action_command& command, const action_plan& plan,
                          std::uint64_t definitions) {
  const auto& guard = plan.guard;
  auto text = request_fingerprint(command)
              + fmt::format(" {} {} {} {}", guard.run_finished.value_or(false), guard.attempt,
                            guard.loop_run, guard.other_runs.value_or(0));
  if (plan.run)
    add_new_runs(*plan.run, text);
  // A stop stays valid after a push, and when some of its runs have finished by themselves.
  if (!is_stop_command(command)) {
    text += std::to_string(definitions);
    for (const auto& run : plan.stopped_runs)
      text += to_string(run);
  }
  return stable_hash(text);
}

status plan_run(action_plan& plan, run_planner& planner, const action_command& command,
                const consequences& found, std::int64_t latest_run) {
  const auto& target = command.target;
  const auto is_to_run = command.to.kind == entity_kind::instance;
  const auto creates = found.created && !found.loop_change;
  if (creates) {
    plan.admission = admission_of(*found.created);
    if (!found.created->note.empty())
      planner.warn(found.created->note);
  }
  plan.run = TUTTI_TRY(
    creates ? planner.new_run(found)
            : planner.existing_run(is_to_run ? command.to
                                             : instance_entity(target.workflow_id,
                                                               target.instance_id, latest_run),
                                   change_by(command, found), found));
  return unit{};
}

status warn_of_waiting_parent(action_plan& plan, const action_command& command,
                              const shard_reader& from) {
  const auto& target = command.target;
  if (!is_stop_command(command) || target.instance_id == 0)
    return unit{};
  const auto run = TUTTI_TRY(views::read_run(from, {target.workflow_id, target.instance_id, 0}));
  const auto& ancestors = run.run->initiator().ancestors;
  if (!run.run->spec.is_child || ancestors.empty() || !ancestors.back().sync.value_or(true))
    return unit{};
  const auto& parent = ancestors.back();
  plan.warnings.push_back(
    fmt::format("Step [{}] of [{}][{}] waits for this run and takes its result. The plan does not "
                "cover what that does to the other steps there.",
                parent.step_id, parent.workflow_id, parent.instance_id));
  return unit{};
}

/// A restart keeps the versions of the run and of its subworkflows unless it names a version.
void offer_version(action_plan& plan, const action_command& command, const shard_reader& from) {
  const auto* order = command.what->get_if<restart_instance>();
  if (command.kind != action_kind::restart || !order || order->version || !plan.run
      || !plan.run->is_new || plan.active_version == 0)
    return;
  const auto& id = plan.run->run;
  views::restart_point point{.run = {id.workflow_id, id.instance_id, 0}, .order = *order};
  const auto previous = views::read_run(from, point.run);
  const auto child = previous ? views::summaries::find_newer_subworkflow(from, *previous)
                              : std::nullopt;
  if (child)
    plan.warnings.push_back(
      fmt::format("The restart does not use the newer {}. To use it, restart [{}][{}] with the "
                  "version active.",
                  child->text(), id.workflow_id, id.instance_id));
  // A restart that names a subworkflow cannot have a version.
  if (!views::choose_version(point, "active"))
    return;
  if (plan.active_version != plan.run->previous_version)
    plan.offer = {plan.active_version,
                  fmt::format("Use the active version {}", plan.active_version)};
  else if (child)
    plan.offer = {plan.active_version, "Use " + child->text()};
}

/// A plan without its ID, with the digest of its definitions and the steps that it stops.
struct plan_draft {
  action_plan plan{};
  std::uint64_t definitions = 0;
  std::vector<entity_id> stopped_steps{};
};

result<plan_draft> draft_plan(const planning_context& context, const action_command& command,
                              std::optional<std::int64_t> latest_run) {
  speculation engine{context};
  const auto found = engine.follow({{command.to, command.what}});
  plan_draft draft;
  run_planner planner{engine, draft.plan};
  auto ok = found ? status{unit{}} : found.error();
  if (ok) {
    planner.add_stopped_runs(*found);
    for (const auto& warning : found->warnings)
      planner.warn(warning);
    if (latest_run)
      ok = plan_run(draft.plan, planner, command, *found, *latest_run);
  }
  // A rule may have taken a failed read for a missing row, so that error comes before any other.
  if (auto failure = engine.read_failure())
    return std::move(*failure);
  TUTTI_TRY(ok);
  draft.plan.guard.other_runs = found->other_runs;
  draft.definitions = planner.definitions_digest();
  draft.stopped_steps = planner.stopped_steps();
  return draft;
}

} // namespace

result<action_plan> plan_command(const planning_context& context, const action_command& command) {
  const auto& from = *context.rows;
  auto guard = TUTTI_TRY(observe_receiver(from, command));
  auto state = TUTTI_TRY(observe_target(from, command.target, command.step_id));
  auto draft = TUTTI_TRY(draft_plan(context, command, state.run_id));
  auto& plan = draft.plan;
  if (plan.run && may_have_volatile_values(*plan.run)) {
    auto later = context;
    later.around.now += second_plan_offset_ms;
    const auto second = draft_plan(later, command, state.run_id);
    if (!second && second.error().code == ec::unavailable)
      return second.error();
    if (second && second->plan.run)
      forget_volatile_values(*plan.run, *second->plan.run);
  }
  const auto workflow = TUTTI_TRY(views::read_workflow(from, command.to.workflow_id));
  plan.active_version = workflow ? workflow->active_version : 0;
  guard.other_runs = plan.guard.other_runs;
  plan.guard = guard;
  state.version = guard.version;
  plan.id = make_plan_id(state, plan_digest(command, plan, draft.definitions));
  // Child runs start and finish while a person reads the plan, so they are added after the ID.
  TUTTI_TRY(add_stopped_children(plan, draft.stopped_steps, from));
  TUTTI_TRY(warn_of_waiting_parent(plan, command, from));
  offer_version(plan, command, from);
  return std::move(plan);
}

} // namespace tutti::engine
