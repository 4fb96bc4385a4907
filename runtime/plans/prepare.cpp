#include "runtime/plans/prepare.hpp"

#include "runtime/base/error_reasons.hpp"
#include "runtime/plans/restart_review.hpp"
#include "runtime/views/approvals/subworkflow_checks.hpp"
#include "runtime/views/rows.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

// The common path of an action such as a restart, between the API and the entity. The client can
// name the state that it has seen, or the ID of a plan. If so, that is compared with the rows, and
// the plan is computed again. The state can still change before the message arrives, so the message
// also carries a precondition, which the entity checks as it decides.
//
// A restart with a request ID that has already been applied skips these checks, since its first
// delivery has changed the state. Other actions and dry runs are always checked.
//
// `command.target` is the run that the client has named, and `command.to` the entity that gets the
// message. They differ if a restart has to begin in a run above the target, such as its parent.
namespace tutti::engine {

namespace {

/// The conflict for a plan whose run, attempt and version are unchanged.
error outdated_plan(const shard_reader& from, const action_command& command,
                    const action_plan& now) {
  auto change = "The plan is outdated, or was made for another request. "
                + plan_summary(command, now);
  change.pop_back(); // The summary ends with a period, and the sentence may continue below.
  if (now.stopped_runs.empty()) {
    const auto user = now.guard.loop_run == 0 ? "" : loop_changer(from, command);
    return state_changed(
      user.empty() ? change : change + ". User [" + user + "] has restarted iterations", user);
  }
  const auto& run = now.stopped_runs.back();
  const auto user = starter_of(from, {run.workflow_id, run.instance_id, run.run_id});
  return state_changed(fmt::format("{}, including {}, which {} started", change, to_string(run),
                                   user.empty() ? "a trigger" : "user [" + user + "]"),
                       user);
}

/// Whether the command is a restart whose request ID has already created a run, or restarted a step
/// of a run in progress. It gets the same response as the first time, whatever has changed since.
bool is_repeated_request(const shard_reader& from, const action_command& command) {
  const auto* restart = command.what->get_if<restart_instance>();
  if (!restart)
    return false;
  if (views::run_of_request(from, command.to.workflow_id, restart->uuid))
    return true;
  if (receiving_step(command).empty() || restart->uuid.empty())
    return false;
  const auto& to = command.to;
  const auto run = views::read_run(from, {to.workflow_id, to.instance_id, to.run_id});
  return run && std::ranges::count(run->state.again, restart->uuid, &step_again::request_id) > 0;
}

/// Rejects an action that would bypass an approval inside a subworkflow. The receiving entity
/// cannot check that, because it does not know the child's definition.
status check_called_approvals(const shard_reader& from, const action_command& command) {
  const views::run_name receiver{command.to.workflow_id, command.to.instance_id, command.to.run_id};
  if (const auto* restart = command.what->get_if<restart_instance>())
    return views::check_subworkflow_approvals(from, receiver, *restart);
  const auto* action = command.what->get_if<act_on_step>();
  return action ? views::check_subworkflow_approvals(from, receiver, *action) : unit{};
}

} // namespace

result<action_options> with_plan_expectations(action_options options) {
  if (options.plan_id.empty())
    return options;
  const auto planned = TUTTI_TRY(parse_plan_id(options.plan_id));
  for (const auto member : {&expectations::run_id, &expectations::attempt, &expectations::version})
    if (!(options.expected.*member))
      options.expected.*member = planned.*member;
  return options;
}

error explain_refusal(const shard_reader& from, const views::run_name& target,
                      const std::string& step_id, const action_options& options, error failure) {
  if (failure.code != ec::bad_request && failure.code != ec::conflict)
    return failure;
  if (options.expected != expectations{})
    TUTTI_TRY(check_target(from, target, step_id, options.expected));
  if (options.plan_id.empty() || failure.reason == error_reason::state_changed)
    return failure;
  return state_changed("The plan can no longer be applied: " + failure.message);
}

result<prepared_action> prepare_action(const planning_context& context, action_command command,
                                       const action_options& options) {
  const auto& from = *context.rows;
  // A run that does not exist is left for the receiver to report.
  if (const auto ok = check_called_approvals(from, command);
      !ok && ok.error().code != ec::not_found && !is_repeated_request(from, command))
    return explain_refusal(from, command.target, command.step_id, options, ok.error());
  if (const auto* restart = command.what->get_if<restart_instance>()) {
    auto request = *restart;
    const auto& to = command.to;
    if (auto ok = review_restart(context, {to.workflow_id, to.instance_id, to.run_id}, request); ok)
      command.what = make_message(std::move(request));
    else if (!is_repeated_request(from, command))
      return explain_refusal(from, command.target, command.step_id, options, ok.error());
  }
  // Without a plan or an expected state, there is nothing to compare and no precondition.
  if (!options.dry_run
      && ((!options.needs_plan() && options.expected == expectations{})
          || is_repeated_request(from, command)))
    return prepared_action{.command = std::move(command)};
  auto guard = TUTTI_TRY(observe_receiver(from, command));
  auto ok = check_target(from, command.target, command.step_id, options.expected);
  if (ok)
    ok = check_version(from, command, guard, options.expected);
  // The expected attempt may have succeeded since the client saw it, and a skip would then repeat
  // the steps after it.
  if (ok && command.kind == action_kind::skip && options.expected.attempt && !options.needs_plan())
    ok = check_not_succeeded(from, command.target, command.step_id);
  TUTTI_TRY(ok);
  prepared_action out;
  if (options.needs_plan()) {
    auto plan = plan_command(context, command);
    if (!plan)
      return explain_refusal(from, command.target, command.step_id, options, plan.error());
    if (!options.plan_id.empty() && plan->id != options.plan_id)
      return outdated_plan(from, command, *plan);
    // `observe_receiver` has filled the rest of the precondition. Only the plan has the digest of
    // the workflow's other unfinished runs, which the action may stop.
    guard.other_runs = plan->guard.other_runs;
    out.plan = std::move(*plan);
  }
  out.command = guarded(std::move(command), guard);
  return out;
}

} // namespace tutti::engine
