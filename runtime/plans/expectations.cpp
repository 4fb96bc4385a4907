#include "runtime/plans/expectations.hpp"

#include "runtime/engine/entities/workflow/version_names.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/views/rows.hpp"

#include <fmt/format.h>

#include <array>
#include <charconv>

// Keeps an action from being applied to a state that its user has not seen, for example when two
// people restart the same failure. A client names the run, attempt and version that it expects,
// directly or inside a plan ID. The `check_…` functions compare them with the rows, and word a
// conflict that says who has changed what.
//
// The rows can change again after this check. `observe_receiver` therefore also builds a
// precondition, which travels with the command and is compared by the entity when it decides.
//
// The *target* is the run that the user names. The *receiver* is the run that gets the command,
// which can be a run above the target, such as the parent of a subworkflow.
namespace tutti::engine {

namespace {

entity_id step_in_run(const views::run_name& run, const std::string& step_id) {
  return step_entity(run.workflow_id, run.instance_id, run.run_id, step_id);
}

/// The step's latest attempt in the latest run that has one, which is the attempt that clients see.
result<step_state> latest_attempt_over_runs(const shard_reader& from, const views::run_name& latest,
                                            const std::string& step_id) {
  const auto& reader = from.of(step_in_run(latest, step_id));
  for (auto id = step_in_run(latest, step_id); id.run_id > 0;) {
    auto attempt = load_latest_attempt(id, reader);
    if (!attempt || attempt->attempt != 0)
      return attempt;
    id.run_id = TUTTI_TRY(previous_run_id(id, reader));
  }
  return step_state{};
}

std::string by_user(const std::string& user) {
  return user.empty() ? "" : " by user [" + user + "]";
}

/// The user behind the attempt: whoever has restarted the step since attempt `seen`, or else the
/// last user in its timeline. Empty if the attempt was automatic.
std::string author_of_attempt(const step_state& attempt, std::int64_t seen) {
  if (attempt.again && attempt.again->attempt > seen)
    return attempt.again->caller;
  // Other actions store their user only in the text of a timeline entry.
  constexpr std::string_view opening = "User [";
  for (auto event = attempt.timeline.rbegin(); event != attempt.timeline.rend(); ++event)
    if (const std::string_view text = event->message; text.starts_with(opening))
      return std::string{text.substr(opening.size(), text.find("] ") - opening.size())};
  return {};
}

result<std::int64_t> version_used(const shard_reader& from, const action_command& command,
                                  const views::run_view& receiver) {
  const auto* restart = command.what->get_if<restart_instance>();
  if (!restart || !restart->version)
    return receiver.run->version_id();
  const auto workflow = TUTTI_TRY(views::read_workflow(from, command.to.workflow_id));
  // The action itself reports that the workflow is gone.
  if (!workflow)
    return std::int64_t{0};
  return resolve_version(*workflow, restart->version->name);
}

} // namespace

std::string make_plan_id(const expectations& state, std::uint64_t digest) {
  return fmt::format("{}.{}.{}.{:016x}", state.run_id.value_or(0), state.attempt.value_or(0),
                     state.version.value_or(0), digest);
}

result<expectations> parse_plan_id(std::string_view id) {
  const auto invalid = bad_request(
    fmt::format("plan_id [{:.100}] is not the ID of a plan; a dry run returns one", id));
  std::array<std::int64_t, 3> numbers{};
  for (auto& number : numbers) {
    const auto read = std::from_chars(id.data(), id.data() + id.size(), number);
    id.remove_prefix(static_cast<std::size_t>(read.ptr - id.data()));
    if (read.ec != std::errc{} || number < 0 || !id.starts_with('.'))
      return invalid;
    id.remove_prefix(1);
  }
  constexpr std::size_t digest_length = 16;
  if (id.size() != digest_length || id.find_first_not_of("0123456789abcdef") != id.npos)
    return invalid;
  const auto unless_zero = [](std::int64_t x) { return x == 0 ? std::nullopt : std::optional{x}; };
  return expectations{unless_zero(numbers[0]), unless_zero(numbers[1]), unless_zero(numbers[2])};
}

result<expectations> observe_target(const shard_reader& from, const views::run_name& target,
                                    const std::string& step_id) {
  expectations out;
  if (target.instance_id == 0)
    return out;
  const auto latest = TUTTI_TRY(views::latest_run(from, target.workflow_id, target.instance_id));
  out.run_id = latest;
  if (step_id.empty())
    return out;
  const auto attempt = TUTTI_TRY(
    latest_attempt_over_runs(from, {target.workflow_id, target.instance_id, latest}, step_id));
  out.attempt = attempt.attempt;
  return out;
}

result<precondition> observe_receiver(const shard_reader& from, const action_command& command) {
  precondition out;
  if (command.target.instance_id == 0)
    return out;
  const auto& to = command.to;
  const auto is_to_run = to.kind == entity_kind::instance;
  const auto run = views::read_run(
    from, is_to_run ? views::run_name{to.workflow_id, to.instance_id, to.run_id}
                    : views::run_name{command.target.workflow_id, command.target.instance_id, 0});
  out.version = TUTTI_TRY(run ? version_used(from, command, *run) : run.error());
  if (!is_to_run)
    return out;
  out.run_finished = is_terminal(run->state.status);
  const auto step_id = receiving_step(command);
  if (*out.run_finished || step_id.empty())
    return out;
  const auto attempt = TUTTI_TRY(load_latest_attempt(step_in_run(run->name, step_id), from.of(to)));
  out.attempt = attempt.attempt;
  out.loop_run = attempt.loop ? attempt.loop->last_run : 0;
  return out;
}

std::string loop_changer(const shard_reader& from, const action_command& command) {
  const auto& to = command.to;
  const auto step = step_entity(to.workflow_id, to.instance_id, to.run_id, receiving_step(command));
  const auto attempt = step.step_id.empty() ? step_state{} : load_latest_attempt(step, from.of(to));
  return attempt && attempt->loop && attempt->loop->last_run != 0
           ? author_of_attempt(*attempt, attempt->attempt)
           : std::string{};
}

std::string starter_of(const shard_reader& from, views::run_name run) {
  // An iteration or subworkflow has no user of its own, so this walks up to whoever has restarted
  // the step above it, or has started the top-level run.
  for (auto view = views::read_run(from, run); view; view = views::read_run(from, run)) {
    const auto& initiator = view->run->initiator();
    if (initiator.ancestors.empty())
      return initiator.user ? std::string{initiator.user->name} : "";
    const auto& parent = initiator.ancestors.back();
    run = {parent.workflow_id, parent.instance_id, parent.run_id};
    const auto step = step_in_run(run, parent.step_id);
    const auto attempt = load_latest_attempt(step, from.of(step));
    if (attempt && attempt->loop && attempt->loop->last_run == view->name.run_id)
      return author_of_attempt(*attempt, attempt->attempt);
    if (attempt && attempt->again)
      return attempt->again->caller;
  }
  return {};
}

status check_target(const shard_reader& from, const views::run_name& target,
                    const std::string& step_id, const expectations& expected) {
  const auto now = TUTTI_TRY(observe_target(from, target, step_id));
  // The action itself reports that there is no such run.
  if (now.run_id.value_or(0) == 0)
    return unit{};
  const views::run_name latest{target.workflow_id, target.instance_id, *now.run_id};
  if (expected.run_id && expected.run_id != now.run_id) {
    const auto user = starter_of(from, latest);
    return state_changed(
      fmt::format("The latest attempt of instance [{}][{}] is {}, not {}: it was {}{}",
                  target.workflow_id, target.instance_id, latest.run_id, *expected.run_id,
                  latest.run_id == 1 ? "started" : "restarted", by_user(user)),
      user);
  }
  if (!expected.attempt || !now.attempt || expected.attempt == now.attempt)
    return unit{};
  const auto attempt = TUTTI_TRY(latest_attempt_over_runs(from, latest, step_id));
  const auto user = author_of_attempt(attempt, *expected.attempt);
  return state_changed(
    fmt::format("The latest attempt of step {} is {}, not {}: it was started{}, and is {}",
                to_string(step_in_run(latest, step_id)), attempt.attempt, *expected.attempt,
                user.empty() ? " automatically" : by_user(user), to_string(attempt.state.status)),
    user);
}

status check_not_succeeded(const shard_reader& from, const views::run_name& target,
                           const std::string& step_id) {
  const auto run_id = TUTTI_TRY(views::latest_run(from, target.workflow_id, target.instance_id));
  const views::run_name latest{target.workflow_id, target.instance_id, run_id};
  const auto attempt = TUTTI_TRY(latest_attempt_over_runs(from, latest, step_id));
  if (attempt.state.status != model::step_status::succeeded)
    return unit{};
  return state_changed(fmt::format("Step {} has succeeded, so a skip would run the steps after it "
                                   "again. To do that, apply the plan of the skip",
                                   to_string(step_in_run(latest, step_id))));
}

status check_version(const shard_reader& from, const action_command& command,
                     const precondition& observed, const expectations& expected) {
  if (!expected.version || observed.version == 0 || *expected.version == observed.version)
    return unit{};
  const auto change = fmt::format("The action would use version {}, not {}", observed.version,
                                  *expected.version);
  const auto workflow = views::read_workflow(from, command.to.workflow_id);
  if (workflow && *workflow && (*workflow)->active_version == observed.version) {
    const auto& user = (*workflow)->activated_by;
    return state_changed(change + ": it was activated" + by_user(user), user);
  }
  const auto version = views::read_version(from, command.to.workflow_id, observed.version);
  if (!version || !*version)
    return state_changed(change);
  const std::string user{(*version)->metadata.version_author.name};
  return state_changed(change + ": it was pushed" + by_user(user), user);
}

} // namespace tutti::engine
