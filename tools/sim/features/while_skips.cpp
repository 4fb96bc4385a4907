#include "runtime/engine/rows/stored_rows.hpp"
#include "tools/sim/features/feature.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

namespace tutti::sim {

namespace {

constexpr auto while_skips_workflow = "while-skips";
constexpr auto lone_poll = "skipping_lone_poll";
constexpr auto counted_poll = "skipping_counted_poll";

/// Jobs skip their steps in two while loops. In `lone`, only that job sets the loop parameter. In
/// `counted`, another step does, and the job has a default that would end the loop.
///
/// - After a skip that leaves no new value, the loop neither continues nor succeeds.
/// - Otherwise, it continues with the values of the other steps, and not those of the skipped one.
///
/// `forgotten-skips` makes the engine forget that a job has skipped its step.
class while_skips_feature final : public feature {
public:
  explicit while_skips_feature(feature_context context) : feature(std::move(context)) {
    enqueue_push(R"(tutti: 2
workflow: {id: while-skips, owner: sim, run_strategy: parallel, jobs: [
  while: {id: lone, loop_params: {n: 0}, condition: n < 3, jobs: [
    job: {id: skipping_lone_poll, type: shell, script: work},
    job: {id: lone_nap, type: sleep, sleep_seconds: 2}]},
  while: {id: counted, loop_params: {n: 0}, condition: n < 3, jobs: [
    job: {id: add, type: noop, params: {'!n<long>': n + 1}, transition: [skipping_counted_poll]},
    job: {id: skipping_counted_poll, type: shell, script: work, params: {n: 9}},
    job: {id: counted_nap, type: sleep, sleep_seconds: 2}]}]})");
    enqueue_start(while_skips_workflow);
  }

  bool runs_jobs_of(const engine::entity_id& step) const override {
    return step.step_id == lone_poll || step.step_id == counted_poll;
  }

  void on_effect(const engine::entity_id& sender, const engine::effect& effect,
                 time_ms /*node_time*/) override {
    const auto* launch = std::get_if<engine::launch_job>(&effect);
    if (launch == nullptr || !runs_jobs_of(sender) || jobs_.contains(launch->step_uuid))
      return;
    auto& job = jobs_[launch->step_uuid];
    job.step = sender;
    job.report.step_uuid = launch->step_uuid;
    job.report.phase = engine::job_update::phase_type::ended;
    job.report.outputs_json = sender.step_id == counted_poll || dice(2) == 0
                                ? std::string{R"({"tutti_outcome": {"status": "skipped"}})"}
                                : fmt::format(R"({{"n": {}}})", sender.instance_id);
  }

  void sabotage_read(std::string_view key, std::optional<std::string>& row) override {
    if (!row || !key.starts_with('s') || key.find("skipping_") == std::string_view::npos)
      return;
    if (auto attempt = model::decode<engine::step_state>(*row)) {
      attempt->skip.reset();
      row = model::encode(*attempt);
    }
  }

  void check() override {
    for (const auto& run : runs(while_skips_workflow)) {
      for (const auto& attempt : attempts(step_of(run.id, "lone")))
        if (attempt.repeat)
          check_lone(*attempt.repeat, attempt.state.status);
      for (const auto& attempt : attempts(step_of(run.id, "counted")))
        if (attempt.repeat && attempt.repeat->inline_run == 1)
          check_counted(*attempt.repeat, attempt.state.status);
    }
  }

private:
  struct polling_job {
    engine::entity_id step{};
    engine::job_update report{};
    bool is_settled = false;
  };

  bool is_complete() const override { return restarts_left_ == 0 && is_idle(while_skips_workflow); }

  void act() override {
    // Time stands still while a single node is busy, also with repeated reports.
    if (std::exchange(last_act_time_, server().now()) == server().now())
      return;
    for (auto& entry : jobs_)
      if (!entry.second.is_settled)
        report(entry.second);
    const auto all = runs(while_skips_workflow);
    if (restarts_left_ == 0 || all.empty() || !is_idle(while_skips_workflow))
      return;
    --restarts_left_;
    restart(all.back().id);
  }

  void report(polling_job& job) {
    job.is_settled = std::ranges::any_of(attempts(job.step), [&](const auto& attempt) {
      return attempt.step_uuid == job.report.step_uuid && is_terminal(attempt.state.status);
    });
    server().tell(job.step, engine::make_message(engine::job_update{job.report}));
    risk_fault();
  }

  /// Whether the step has that status in an iteration that has succeeded. Other clients may have
  /// stopped or skipped it.
  bool has_status(const engine::while_state& loop, std::int64_t iteration,
                  const std::string& step_id, model::step_status expected) const {
    const auto run = engine::instance_entity(loop.inline_id, iteration, loop.inline_run);
    const auto state = state_of(run);
    const auto all = attempts(step_of(run, step_id));
    return state && state->status == model::run_status::succeeded && !all.empty()
           && all.back().state.status == expected;
  }

  void check_lone(const engine::while_state& loop, model::step_status loop_status) const {
    for (auto iteration = loop.first; iteration <= loop.last; ++iteration) {
      if (!has_status(loop, iteration, lone_poll, model::step_status::unsatisfied))
        continue;
      count("stalled loops");
      if (iteration != loop.last || loop_status == model::step_status::succeeded)
        violation("a loop has repeated its values after a skip");
    }
  }

  void check_counted(const engine::while_state& loop, model::step_status loop_status) const {
    for (auto iteration = loop.first; iteration <= loop.last; ++iteration)
      if (!has_status(loop, iteration, "add", model::step_status::succeeded)
          || !has_status(loop, iteration, counted_poll, model::step_status::unsatisfied))
        return;
    count("continued loops");
    if (loop.last != 3 || loop_status != model::step_status::succeeded)
      violation("a loop has not continued with the values of its other steps after a skip");
  }

  std::map<std::string, polling_job> jobs_; ///< by UUID
  time_ms last_act_time_ = 0;
  int restarts_left_ = 2;
};

} // namespace

std::unique_ptr<feature> make_while_skips(feature_context context) {
  return std::make_unique<while_skips_feature>(std::move(context));
}

} // namespace tutti::sim
