#include "runtime/engine/rows/stored_rows.hpp"
#include "tools/sim/features/feature.hpp"

#include <fmt/format.h>

#include <array>
#include <memory>

namespace tutti::sim {

namespace {

constexpr auto job_hooks_workflow = "job-hooks";
constexpr std::array hooked_jobs{"first", "second", "slow"};
constexpr std::array<std::string_view, 4> job_hook_keys{"on_success", "on_failure", "on_stop",
                                                        "on_exit"};

/// The hook that an attempt starts besides `on_exit`; empty if it is retried or has not run.
std::string_view job_hook_key_of(model::step_status status) {
  using enum model::step_status;
  if (status == succeeded)
    return "on_success";
  if (status == stopped)
    return "on_stop";
  const auto has_failed = status == fatally_failed || status == internally_failed
                          || status == timed_out || status == completed_with_error;
  return has_failed ? "on_failure" : "";
}

/// Jobs with all four hooks succeed, fail, and are retried, stopped, killed, skipped and restarted.
///
/// In each run, a hook starts once if its job has had its outcome, and otherwise not at all. It
/// starts after the job has finished, and the run finishes after it.
///
/// `double-hooks` makes the engine forget hooks that have finished.
class job_hooks_feature final : public feature {
public:
  explicit job_hooks_feature(feature_context context) : feature(std::move(context)) {
    const auto* const shell = "type: shell, command: work, ";
    const auto first = job("first", shell + std::string{"transition: [second], "});
    const auto second = job("second", shell);
    const auto slow = job("slow", fmt::format("type: sleep, sleep_seconds: {}, ", 2 + dice(4)));
    enqueue_push(fmt::format(
      "workflow: {{id: {}, owner: sim, run_strategy: parallel, on_stop: {{job: {{type: noop}}}}, "
      "on_exit: {{job: {{type: noop}}}}, jobs: [{}, {}, {}]}}",
      job_hooks_workflow, first, second, slow));
    enqueue_start(job_hooks_workflow);
    enqueue_start(job_hooks_workflow);
  }

  void on_effect(const engine::entity_id& sender, const engine::effect& effect, time_ms) override {
    const auto* job = std::get_if<engine::launch_job>(&effect);
    if (!job || sender.workflow_id != job_hooks_workflow || job->attempt != 1)
      return;
    if (launched_.emplace(to_string(sender), job->step_uuid).first->second != job->step_uuid)
      violation(to_string(sender) + " has started twice");
    risk_fault();
  }

  void sabotage_read(std::string_view key, std::optional<std::string>& row) override {
    if (row && key.starts_with(engine::rows::workflow_prefix('s', job_hooks_workflow))
        && key.find("_on_") != std::string_view::npos
        && is_terminal(model::decode<engine::step_state>(*row)->state.status))
      row.reset();
  }

  void check() override {
    for (const auto& run : runs(job_hooks_workflow))
      for (const auto* job : hooked_jobs)
        check_job(run.id, job);
  }

private:
  std::string job(const std::string& id, std::string keys) {
    for (const auto key : job_hook_keys)
      keys += fmt::format("{}: {{job: {{id: {}_{}, {}}}}}, ", key, id, key,
                          dice(2) == 0 ? "type: noop" : "type: shell, command: report");
    constexpr std::array modes{"FAIL_AFTER_RUNNING", "FAIL_AFTER_RUNNING", "IGNORE_FAILURE",
                               "FAIL_IMMEDIATELY"};
    const auto* mode = modes.at(static_cast<std::size_t>(dice(std::ssize(modes))));
    return fmt::format(
      "{{job: {{id: {}, {}failure_mode: {}, retry: {{errors: {}, platform: 0, backoff: 1s}}}}}}",
      id, keys, mode, dice(2));
  }

  bool is_complete() const override { return is_idle(job_hooks_workflow); }

  /// A random job can rarely be restarted.
  void restart_unsuccessful_job() {
    for (const auto& run : runs(job_hooks_workflow))
      for (const auto* job : hooked_jobs) {
        const auto all = attempts(step_of(run.id, job));
        const auto key = all.empty() ? "" : job_hook_key_of(all.back().state.status);
        if (key == "on_failure" || key == "on_stop") {
          --aimed_restarts_left_;
          return restart(run.id, job);
        }
      }
  }

  void act() override {
    if (aimed_restarts_left_ > 0)
      restart_unsuccessful_job();
    if (actions_left_ == 0 || dice(4) != 0)
      return;
    const auto all = runs(job_hooks_workflow);
    if (all.empty())
      return;
    --actions_left_;
    const auto& run = all[static_cast<std::size_t>(dice(std::ssize(all)))].id;
    const auto* job = hooked_jobs.at(static_cast<std::size_t>(dice(std::ssize(hooked_jobs))));
    using action = model::step_instance_action;
    constexpr std::array actions{action::stop, action::kill, action::skip};
    const auto choice = dice(7);
    if (choice < std::ssize(actions)) {
      send(run, engine::make_message(engine::act_on_step{
                  actions.at(static_cast<std::size_t>(choice)), job, "sim", false, 0}));
      if (dice(2) == 0)
        restart(run, job);
    } else if (choice == std::ssize(actions)) {
      send(engine::workflow_entity(job_hooks_workflow),
           engine::make_message(
             engine::stop_instance{.instance_id = run.instance_id, .caller = "sim"}));
    } else {
      restart(run, job);
    }
  }

  void check_job(const engine::entity_id& run, const std::string& job) const {
    // By hook: when the job first had an outcome that starts it.
    std::map<std::string_view, time_ms> expected;
    for (const auto& attempt : attempts(step_of(run, job)))
      if (const auto key = job_hook_key_of(attempt.state.status); !key.empty())
        for (const auto hook : {key, std::string_view{"on_exit"}})
          expected.emplace(hook, attempt.state.end_time.value_or(0));
    const auto run_end_time = state_of(run).value().end_time;
    for (const auto key : job_hook_keys) {
      const auto hook = step_of(run, fmt::format("{}_{}", job, key));
      const auto started = attempts(hook);
      const auto outcome = expected.find(key);
      if (started.empty() != (outcome == expected.end()))
        violation(to_string(hook)
                  + (started.empty() ? " has not run" : " has run for the wrong outcome"));
      if (started.empty() || outcome == expected.end())
        continue;
      count(std::string{key});
      if (server().clocks_agree()
          && (started.front().state.create_time < outcome->second
              || started.back().state.end_time > run_end_time))
        violation(to_string(hook) + " has not run between the end of its job and that of its run");
    }
  }

  int actions_left_ = 6;
  std::int64_t aimed_restarts_left_ = dice(3);
  std::map<std::string, std::string> launched_; ///< the UUID of the first attempt, by step
};

} // namespace

std::unique_ptr<feature> make_job_hooks(feature_context context) {
  return std::make_unique<job_hooks_feature>(std::move(context));
}

} // namespace tutti::sim
