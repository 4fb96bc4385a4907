#pragma once

#include "runtime/model/json.hpp"
#include "runtime/plans/prepare.hpp"
#include "test/scenario/support/world.hpp"

#include <fmt/format.h>

#include <functional>
#include <utility>

namespace tutti::scenario {

/// The arguments of `tutti restart`.
struct restart_arguments {
  std::string step{};
  std::string params = "{}"; ///< JSON
  std::string version{};
  bool from_beginning = false;
  run_at of{};
  std::vector<std::string> keep{};
  std::vector<std::string> changed_files{};
};

/// Ends each job as soon as it starts, and records the value that it had for one variable.
class recording_world : public world {
public:
  explicit recording_world(std::string variable) : variable_(std::move(variable)) { end_jobs(); }

  recording_world(std::string variable, bool keeps_memory)
    : world(keeps_memory),
      variable_(std::move(variable)) {
    end_jobs();
  }

  /// Whether a job with this value fails.
  std::function<bool(const std::string&)> fails = [](const std::string&) { return false; };

  /// The values since the last call, sorted: `1new 2new`.
  std::string take_values() {
    std::ranges::sort(values_);
    return fmt::to_string(fmt::join(std::exchange(values_, {}), " "));
  }

  result<engine::started> restart_by(const restart_arguments& args) {
    auto command = TUTTI_TRY(command_for(args));
    const auto response = TUTTI_TRY(apply(std::move(command)));
    return std::get<engine::started>(response);
  }

  result<engine::prepared_action> plan_restart(const restart_arguments& args) {
    auto command = TUTTI_TRY(command_for(args));
    const auto rows = reader();
    return engine::prepare_action({.rows = &rows,
                                   .around = {.now = now,
                                              .make_uuid = [this] { return make_uuid(); },
                                              .options = &options(),
                                              .language = language().get()}},
                                  std::move(command), {.dry_run = true});
  }

  result<engine::action_command> command_for(const restart_arguments& args) {
    model::restart_config config;
    config.restart_path.push_back({args.of.workflow, args.of.instance, std::nullopt});
    config.restart_policy = config.downstream_policy = args.from_beginning
                                                         ? run_policy::restart_from_beginning
                                                         : run_policy::restart_from_incomplete;
    const auto params = model::parse_json<model::param_map>(args.params).value();
    if (args.step.empty()) {
      config.restart_params = params;
    } else {
      config.restart_path.back().step_id = args.step;
      config.restart_policy = run_policy::restart_from_specific;
      config.step_restart_params.emplace().set(args.step, params);
    }
    auto point = TUTTI_TRY(engine::views::find_restart_point(reader(), std::move(config)));
    if (!args.version.empty())
      TUTTI_TRY(engine::views::choose_version(point, args.version));
    point.order.caller = "tester";
    point.order.uuid = make_uuid();
    point.order.review = {.kept_steps = args.keep, .changed_files = args.changed_files};
    return engine::restart_command({args.of.workflow, args.of.instance, 0}, args.step,
                                   std::move(point));
  }

  /// With the checks that the API makes before it sends a command.
  result<engine::answer> apply(engine::action_command command) {
    const auto rows = reader();
    engine::planning_context context;
    context.rows = &rows;
    const auto ready = TUTTI_TRY(engine::prepare_action(context, std::move(command), {}));
    return ask(ready.command.to, ready.command.what);
  }

protected:
  void on_effect(const engine::entity_id& by, const engine::effect& what) override {
    if (const auto* job = std::get_if<engine::launch_job>(&what)) {
      const auto* value = job->env.find(variable_);
      values_.push_back(value != nullptr ? *value : "?");
    }
    world::on_effect(by, what);
  }

private:
  void end_jobs() {
    exit_code_of = [this](const engine::entity_id&) { return fails(values_.back()) ? 1 : 0; };
  }

  std::string variable_;
  std::vector<std::string> values_;
};

} // namespace tutti::scenario
