#include "actors/api/runs/planned_action.hpp"

#include "actors/api/security/permissions.hpp"
#include "actors/http/errors.hpp"
#include "runtime/params/timed_evaluator.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <utility>

// This directory has the routes that start, inspect and act on runs and steps, including their
// logs, files, iterations and backfills. Reads use the views, and each action is a message to an
// entity.
//
// This file is the common path of the routes that act on a run or step, such as restart and stop. A
// route builds its command and calls `plan_or_apply`, which checks the preconditions and either
// responds with the plan (a dry run) or sends the command. Both use `engine::prepare_action`, so
// the plan shows what the action does. Planning may evaluate the user's expressions, so one that
// takes long is repeated on the threads for slow work and does not hold up the API.
namespace tutti::http {

namespace {

constexpr std::array<std::string_view, 5> action_option_names{
  "dry_run", "plan_id", "expected_run_id", "expected_attempt_id", "expected_version"};

/// An action while its plan is computed.
struct pending_action {
  deps_ptr deps;
  action_request action;
  engine::action_command command;
  responder to;
  std::function<void(engine::action_command)> apply;
  std::optional<result<engine::prepared_action>> prepared{};

  void prepare(const params::expression_evaluator& language) {
    auto rows = deps->rows;
    rows.visible = action.visible;
    const engine::planning_context context{.rows = &rows,
                                           .around = {.now = deps->now(),
                                                      .make_uuid = deps->make_uuid,
                                                      .options = deps->engine_options.get(),
                                                      .language = &language,
                                                      .protocol = deps->protocol ? &deps->protocol
                                                                                 : nullptr}};
    prepared = engine::prepare_action(context, command, action.options);
  }

  void conclude() {
    auto& done = *prepared;
    if (!done)
      to(to_response(done.error()));
    else if (action.options.dry_run)
      to(json_response(engine::plan_json(command, *done->plan)));
    else
      apply(std::move(done->command));
  }
};

} // namespace

result<action_request> read_action_request(const request& req, engine::views::run_name target,
                                           std::string step_id) {
  param_reader read{req};
  engine::action_options requested{.dry_run = read.flag("dry_run", false),
                                   .expected = {.run_id = read.int64("expected_run_id"),
                                                .attempt = read.int64("expected_attempt_id"),
                                                .version = read.int64("expected_version")}};
  if (read.refusal())
    return bad_request("dry_run must be true or false, and expected_run_id, expected_attempt_id "
                       "and expected_version must be integers");
  if (const auto* id = read.text("plan_id"))
    requested.plan_id = *id;
  auto options = TUTTI_TRY(engine::with_plan_expectations(std::move(requested)));
  return action_request{.target = std::move(target),
                        .step_id = std::move(step_id),
                        .options = std::move(options),
                        .visible = visibility_for(req.rights)};
}

request without_action_options(request req) {
  std::erase_if(req.query, [](const auto& parameter) {
    return std::ranges::count(action_option_names, parameter.first) > 0;
  });
  return req;
}

response empty_action(const api_deps& deps, const action_request& action, response applied) {
  const auto& options = action.options;
  const auto state = engine::observe_target(deps.rows, action.target, action.step_id);
  const auto ok = state ? engine::check_target(deps.rows, action.target, action.step_id,
                                               options.expected)
                        : state.error();
  if (!ok)
    return to_response(ok.error());
  const engine::action_plan plan{.id = engine::make_plan_id(*state, 0)};
  if (!options.plan_id.empty() && options.plan_id != plan.id)
    return to_response(engine::state_changed("The plan is outdated: nothing is left to do"));
  if (options.dry_run)
    return json_response(engine::plan_json({}, plan));
  return applied;
}

response refused_action(const api_deps& deps, const action_request& action, error failure) {
  return to_response(engine::explain_refusal(deps.rows, action.target, action.step_id,
                                             action.options, std::move(failure)));
}

void plan_or_apply(const deps_ptr& deps, action_request action, engine::action_command command,
                   const responder& to, std::function<void(engine::action_command)> apply) {
  const auto pending = std::make_shared<pending_action>(
    pending_action{deps, std::move(action), std::move(command), to, std::move(apply)});
  if (!deps->slow || !pending->action.options.needs_plan()) {
    pending->prepare(*deps->language);
    return pending->conclude();
  }
  // Try with a short time limit first. In the slow lane, the first function plans again and returns
  // whether it has finished in time, and the second one responds.
  const params::timed_evaluator brief{*deps->language, deps->slow->short_time()};
  pending->prepare(brief);
  if (!brief.over())
    return pending->conclude();
  deps->slow->run({[pending](const params::hourglass& time_is_up) {
                     const auto session = pending->deps->read_session();
                     const params::timed_evaluator patient{*pending->deps->language, time_is_up};
                     pending->prepare(patient);
                     return !patient.over();
                   },
                   [pending] { pending->conclude(); }});
}

} // namespace tutti::http
