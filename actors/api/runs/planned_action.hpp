#pragma once

#include "actors/api/api_parts.hpp"
#include "runtime/plans/prepare.hpp"

#include <functional>
#include <string>

/// Dry runs and preconditions of the routes that act on runs and steps.
namespace tutti::http {

/// What a route acts on, with the query parameters that all such routes share.
struct action_request {
  engine::views::run_name target{}; ///< instance 0: the whole workflow
  std::string step_id{};
  engine::action_options options{};
  engine::visibility visible{};
};

result<action_request> read_action_request(const request& req, engine::views::run_name target,
                                           std::string step_id = {});

/// For routes that reject query parameters that they do not know.
request without_action_options(request req);

/// The response to an action that has nothing to do: an empty plan, a conflict, or `applied`.
response empty_action(const api_deps& deps, const action_request& action, response applied);

/// The response if no command could be made for the action.
response refused_action(const api_deps& deps, const action_request& action, error failure);

/// Answers a dry run with its plan, and an unmet precondition with status 409. Otherwise it calls
/// `apply`, which sends the command and answers, possibly on another thread.
void plan_or_apply(const deps_ptr& deps, action_request action, engine::action_command command,
                   const responder& to, std::function<void(engine::action_command)> apply);

} // namespace tutti::http
