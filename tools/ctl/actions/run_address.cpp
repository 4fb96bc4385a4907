#include "tools/ctl/actions/run_address.hpp"

#include "config/options/values.hpp"
#include "tools/ctl/actions/calls.hpp"
#include "tools/ctl/actions/iterations.hpp"
#include "tools/ctl/api/iteration_address.hpp"

#include <algorithm>

// Normalizes the address of a run before a command sees it, so that every form that Tutti prints
// can be pasted into any command: `orders/7`, `orders/7.2` or `orders/7/load`. It never widens what
// the user named. A command that acts only on the latest attempt fails for an earlier one, and a
// command that changes a whole workflow rejects the address of a run.
//
// The CLI's *run* is an instance in the API, and its *attempt* is the API's `run_id`. So in
// `orders/7.2`, `instance_id` is 7 and `run_id` is 2. A 0 stands for the latest.
namespace tutti::ctl {

namespace {

/// Empty if the command has no option for the attempt of a run.
std::string run_attempt_flag(const command& target) {
  for (const std::string_view name : {"run", "expected-run"})
    if (std::ranges::count(target.flags, name, &flag::name) > 0)
      return std::string{name};
  return {};
}

bool reads_earlier_attempts(const command& target) {
  constexpr std::string_view names[] = {"get",  "why",   "watch",  "errors", "events",
                                        "logs", "files", "values", "debug"};
  return std::ranges::count(names, target.name) > 0;
}

/// The attempt in `ID/RUN/ATTEMPT`, or 0. A step whose ID is that number has precedence.
std::int64_t attempt_in_step_position(const server_link& link, const nested_address& named) {
  if (named.root.run_id != 0 || named.root.instance_id == 0 || named.parts.size() != 1
      || named.parts.front().where)
    return 0;
  const auto& word = named.parts.front().step_id;
  const auto number = config::read_integer(word, {1, INT64_MAX});
  const auto progress = number ? link.get(run_path(named.root) + "/progress") : number.error();
  const auto is_step = [&](const json_value& step) { return text_of(step, "step_id") == word; };
  return progress && *number <= number_of(*progress, "workflow_run_id")
             && std::ranges::none_of(elements_of(*progress, "steps"), is_step)
           ? *number
           : 0;
}

status require_latest_attempt(const server_link& link, const address& named) {
  const auto latest = TUTTI_TRY(latest_run(link, {named.workflow_id, named.instance_id, ""}));
  if (latest.run_id == named.run_id)
    return unit{};
  return error{ec::conflict, "this command applies only to the latest attempt, which is "
                               + run_text(named.workflow_id, named.instance_id, latest.run_id)};
}

/// Handles the address of a run in a command that takes a workflow. A list uses the run's workflow.
/// A command that changes the workflow fails, since it would affect more than the user has named.
status resolve_workflow_argument(const command& target, invocation& call) {
  constexpr std::string_view lists[] = {"runs", "upcoming", "versions"};
  constexpr std::string_view changes[] = {"workflow delete", "workflow disable",
                                          "workflow enable", "workflow rollback",
                                          "workflow pause",  "workflow resume"};
  auto& word = call.given.words.front();
  if (word.find('/') == std::string::npos)
    return unit{};
  const auto named = read_nested_address({word});
  if (named && std::ranges::count(changes, call.command_name) > 0)
    return bad_request("'" + word + "' is a run, but this command changes the whole workflow "
                       + named->root.workflow_id);
  if (named && target.arguments.usage.find("ID") != std::string_view::npos
      && std::ranges::count(lists, target.name) > 0)
    word = named->root.workflow_id;
  return unit{};
}

} // namespace

status resolve_run_address(const command& target, invocation& call) {
  if (call.given.words.empty())
    return unit{};
  if (!takes_run(target))
    return resolve_workflow_argument(target, call);
  auto named = read_nested_address(call.given.words);
  if (!named || named->root.instance_id == 0) // The command reports an invalid address.
    return unit{};
  auto& root = named->root;
  if (const auto attempt = attempt_in_step_position(call.link(), *named); attempt != 0) {
    root.run_id = attempt;
    named->parts.clear();
    call.given.words = {root.workflow_id, run_number_text(root)};
  }
  // These read a whole run, so the address of a step stands for its run.
  if ((target.name == "watch" || target.name == "events") && !names_iterations(target, call.given))
    named->parts.clear();
  const auto option = run_attempt_flag(target);
  if (root.run_id != 0 && call.given.has(option)
      && call.given.text(option) != std::to_string(root.run_id))
    return bad_request("the address and --" + option + " name different attempts");
  if (root.run_id != 0 && !reads_earlier_attempts(target))
    TUTTI_TRY(require_latest_attempt(call.link(), root));
  if (named->parts.size() > 1 || names_iterations(target, call.given)
      || names_call(target, call.given))
    return unit{};
  root.step_id = named->parts.empty() ? "" : named->parts.front().step_id;
  set_run_arguments(target, call.given, root);
  return unit{};
}

void set_run_arguments(const command& target, arguments& args, address named) {
  const auto option = run_attempt_flag(target);
  if (named.run_id != 0 && !option.empty())
    args.flags[option] = {std::to_string(named.run_id)};
  if (!option.empty() || !reads_earlier_attempts(target))
    named.run_id = 0;
  args.words = {named.workflow_id, run_number_text(named)};
  if (!named.step_id.empty())
    args.words.push_back(named.step_id);
}

} // namespace tutti::ctl
