#include "runtime/views/warnings.hpp"

#include "runtime/engine/rows/stored_rows.hpp"
#include "tools/sim/features/feature.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <memory>
#include <utility>

namespace tutti::sim {

namespace {

constexpr auto warnings_workflow = "warnings";

/// Jobs warn and fail at random, in a run, in its loop, and in subworkflows of that loop. The
/// instance is restarted until it succeeds.
///
/// - The run then has exactly the warnings that the last job of each step in its tree has reported.
///
/// `forgotten-warnings` hides the warnings in the rows of attempts from the engine.
class warnings_feature final : public feature {
public:
  explicit warnings_feature(feature_context context) : feature(std::move(context)) {
    constexpr auto job = "type: shell, script: work, retry_policy: {total_retry_limit: 0}";
    enqueue_push(fmt::format(R"(tutti: 2
workflow: {{id: warnings-child, owner: sim, run_strategy: parallel, jobs: [
  job: {{id: warning_c, {0}}}, job: {{id: warning_d, {0}}}]}})",
                             job));
    enqueue_push(fmt::format(R"(tutti: 2
workflow: {{id: warnings, owner: sim, run_strategy: parallel, jobs: [
  job: {{id: warning_a, {0}}},
  foreach: {{id: each, loop_params: {{n: [1, 2]}}, jobs: [
    job: {{id: warning_b, {0}}}, subworkflow: {{id: below, workflow_id: warnings-child}}]}}]}})",
                             job));
    enqueue_start(warnings_workflow);
  }

  bool runs_jobs_of(const engine::entity_id& step) const override {
    return step.step_id.starts_with("warning_");
  }

  void on_effect(const engine::entity_id& sender, const engine::effect& effect,
                 time_ms /*node_time*/) override {
    const auto* launch = std::get_if<engine::launch_job>(&effect);
    if (launch == nullptr || !runs_jobs_of(sender) || jobs_.contains(launch->step_uuid))
      return;
    auto& job = jobs_[launch->step_uuid];
    job.step = sender;
    job.message = dice(4) == 0 ? "" : std::to_string(dice(2));
    job.report.step_uuid = launch->step_uuid;
    job.report.phase = engine::job_update::phase_type::ended;
    job.report.exit_code = restarts_left_ > 1 && dice(4) == 0 ? 1 : 0;
    if (!job.message.empty())
      job.report.outputs_json = fmt::format(R"({{"tutti_warnings": "[step_warning] {}"}})",
                                            job.message);
  }

  void sabotage_read(std::string_view key, std::optional<std::string>& row) override {
    if (!row || !key.starts_with('s') || key.find("warning_") == std::string_view::npos)
      return;
    if (auto attempt = model::decode<engine::step_state>(*row)) {
      attempt->warnings = {};
      row = model::encode(*attempt);
    }
  }

  void check() override {
    const auto all = runs(warnings_workflow);
    if (all.empty() || all.back().summary.status != model::run_status::succeeded)
      return;
    const auto& run = all.back().id;
    case_counts expected;
    if (!add_reported(run, expected))
      return;
    const auto view
      = engine::views::read_run(reader(), {run.workflow_id, run.instance_id, run.run_id}).value();
    const auto latest = engine::views::latest_attempts(reader(), view).value();
    const auto shown = engine::views::run_warnings(reader(), view, latest).value();
    case_counts found;
    for (const auto& warning : shown.elements)
      if (!warning.step_id.empty())
        found[warning.step_id + warning.message] = static_cast<int>(warning.count);
    count(run.run_id > 1 ? "restarted runs" : "first runs");
    if (found != expected || shown.omitted != 0)
      violation(
        fmt::format("a run has the warnings {}, but its jobs have reported {}", found, expected));
  }

private:
  struct warning_job {
    engine::entity_id step{};
    std::string message{};
    engine::job_update report{};
    bool is_settled = false;
  };

  bool is_complete() const override { return restarts_left_ == 0 && is_idle(warnings_workflow); }

  void act() override {
    // Time stands still while a single node is busy, also with repeated reports.
    if (std::exchange(last_act_time_, server().now()) == server().now())
      return;
    for (auto& entry : jobs_)
      if (!entry.second.is_settled)
        report(entry.second);
    const auto all = runs(warnings_workflow);
    if (restarts_left_ == 0 || all.empty() || !is_idle(warnings_workflow))
      return;
    --restarts_left_;
    if (all.back().summary.status != model::run_status::succeeded)
      restart(all.back().id);
  }

  void report(warning_job& job) {
    job.is_settled = std::ranges::any_of(attempts(job.step), [&](const auto& attempt) {
      return attempt.step_uuid == job.report.step_uuid && is_terminal(attempt.state.status);
    });
    server().tell(job.step, engine::make_message(engine::job_update{job.report}));
    risk_fault();
  }

  /// In this run or an earlier one.
  std::optional<engine::step_state> last_attempt(engine::entity_id step) const {
    for (; step.run_id > 0; --step.run_id)
      if (auto all = attempts(step); !all.empty())
        return std::move(all.back());
    return std::nullopt;
  }

  /// Visits the whole tree. False if another client has skipped one of its steps.
  // NOLINTNEXTLINE(misc-no-recursion): the tree has three levels
  bool add_reported(const engine::entity_id& run, case_counts& sum) const {
    for (const auto* id : {"warning_a", "warning_b", "warning_c", "warning_d", "each", "below"}) {
      const auto attempt = last_attempt(step_of(run, id));
      if (!attempt)
        continue;
      if (attempt->state.status != model::step_status::succeeded)
        return false;
      if (const auto job = jobs_.find(attempt->step_uuid);
          job != jobs_.end() && !job->second.message.empty())
        ++sum[id + job->second.message];
      for (const auto& below : runs_below(*attempt))
        if (!add_reported(
              engine::instance_entity(below.workflow_id, below.instance_id, below.run_id), sum))
          return false;
    }
    return true;
  }

  static std::vector<engine::views::run_name> runs_below(const engine::step_state& attempt) {
    if (const auto& loop = attempt.loop) {
      const auto run_id = std::max(loop->inline_run, loop->last_run);
      return {{loop->inline_id, 1, run_id}, {loop->inline_id, 2, run_id}};
    }
    if (const auto child = engine::views::run_below(attempt))
      return {*child};
    return {};
  }

  std::map<std::string, warning_job> jobs_; ///< by UUID
  time_ms last_act_time_ = 0;
  int restarts_left_ = 3;
};

} // namespace

std::unique_ptr<feature> make_warnings(feature_context context) {
  return std::make_unique<warnings_feature>(std::move(context));
}

} // namespace tutti::sim
