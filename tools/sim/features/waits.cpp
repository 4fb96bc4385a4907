#include "runtime/engine/state/keys.hpp"
#include "tools/sim/features/feature.hpp"

#include <fmt/format.h>

#include <memory>

namespace tutti::sim {

namespace {

constexpr std::int64_t waiting_run_count = 5;

/// The jobs of a step with `depends_on_past` fail. A user restarts the failed run
/// after the later runs have taken all slots.
///
/// A job starts only after that of the previous run has succeeded. A step never fails without a
/// job. At most one run exceeds the limit, and all runs succeed in the end.
///
/// `ignored-past` shows each step of a key as complete.
class waits_feature final : public feature {
public:
  explicit waits_feature(feature_context context) : feature(std::move(context)) {
    enqueue_push(fmt::format(
      R"({{tutti: 2, workflow: {{id: waits, owner: sim, run_strategy: parallel, workflow_concurrency: {},
          jobs: [job: {{id: add, type: shell, script: add, depends_on_past: true, retry: {{errors: 0}}}}]}}}})",
      limit_));
    const auto is_dated = dice(2) == 0;
    for (std::int64_t day = 1; day <= waiting_run_count; ++day) {
      engine::start_run start;
      start.version = "latest";
      start.uuid = server().make_uuid();
      if (is_dated)
        start.request.run_params = model::param_map{
          {"RUN_DATE", model::make_param(model::value{std::to_string(20'230'100 + day)})}};
      enqueue(engine::workflow_entity("waits"), engine::make_message(std::move(start)));
    }
  }

  bool runs_jobs_of(const engine::entity_id& step) const override {
    return step.workflow_id == "waits";
  }

  void on_effect(const engine::entity_id& sender, const engine::effect& effect, time_ms) override {
    const auto* launch = std::get_if<engine::launch_job>(&effect);
    if (!launch || !runs_jobs_of(sender) || results_.contains(launch->step_uuid))
      return;
    if (sender.instance_id > last_success_ + 1)
      violation(to_string(sender) + " has started before its past was complete");
    auto& end = results_[launch->step_uuid];
    end.step_uuid = launch->step_uuid;
    end.phase = engine::job_update::phase_type::ended;
    end.exit_code = sender.run_id < 3 && dice(2) == 0 ? 1 : 0;
    if (end.exit_code == 0)
      last_success_ = std::max(last_success_, sender.instance_id);
    risk_fault();
  }

  void sabotage_read(std::string_view key, std::optional<std::string>& row) override {
    if (!row || !key.starts_with(engine::rows::key_prefix("waits", engine::key_row::record)))
      return;
    auto record = model::decode<engine::key_record>(*row).value();
    for (auto& step : record.steps)
      step.second.state = engine::past_state::complete;
    row = model::encode(record);
  }

  void check() override {
    for (const auto& run : runs("waits"))
      for (const auto& attempt : attempts(step_of(run.id, "add")))
        if (!results_.contains(attempt.step_uuid))
          violation(to_string(run.id) + " has finished instead of waiting");
  }

private:
  bool is_complete() const override { return is_repaired_; }

  void act() override {
    const auto state = workflow("waits");
    if (!state || is_repaired_)
      return;
    if (state->active_count > limit_ + 1)
      violation("more than one run has borrowed a slot");
    count("lent slots", state->active_count > limit_ ? 1 : 0);
    std::map<std::int64_t, run_row> latest;
    for (const auto& run : runs("waits"))
      latest.insert_or_assign(run.id.instance_id, run);
    for (const auto& [instance, run] : latest)
      if (run.summary.status != model::run_status::succeeded)
        return advance(run);
    is_repaired_ = std::ssize(latest) == waiting_run_count;
  }

  void advance(const run_row& run) {
    if (is_terminal(run.summary.status)) {
      if (dice(3) == 0)
        restart(run.id);
      return;
    }
    const auto step = step_of(run.id, "add");
    for (const auto& attempt : attempts(step))
      if (!is_terminal(attempt.state.status) && results_.contains(attempt.step_uuid))
        server().tell(step, engine::make_message(results_.at(attempt.step_uuid)));
  }

  std::int64_t limit_ = 1 + dice(2);
  std::int64_t last_success_ = 0; ///< an instance
  bool is_repaired_ = false;
  std::map<std::string, engine::job_update> results_; ///< by the UUID of the attempt
};

} // namespace

std::unique_ptr<feature> make_waits(feature_context context) {
  return std::make_unique<waits_feature>(std::move(context));
}

} // namespace tutti::sim
