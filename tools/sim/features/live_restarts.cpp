#include "runtime/views/restart_point.hpp"
#include "tools/sim/features/feature.hpp"

#include <fmt/format.h>

#include <array>
#include <memory>
#include <utility>

namespace tutti::sim {

namespace {

constexpr auto live_restarts_workflow = "live-restarts";
constexpr std::array live_chain{"first", "second", "third", "fourth"};

/// Restarts the steps of a chain in any state, also with new versions, while another branch runs.
///
/// - The other branch has one attempt, and the run succeeds.
/// - The last attempt of each step has read the last attempt of the step before it.
///
/// `stopped-branches` makes the engine take the other branch for stopped.
class live_restarts_feature final : public feature {
public:
  explicit live_restarts_feature(feature_context context) : feature(std::move(context)) {
    push_version();
    enqueue_start(live_restarts_workflow);
  }

  void sabotage_read(std::string_view key, std::optional<std::string>& row) override {
    if (!row || !key.starts_with('s') || key.find(live_restarts_workflow) == std::string_view::npos
        || key.find("other") == std::string_view::npos)
      return;
    if (auto attempt = model::decode<engine::step_state>(*row)) {
      attempt->state.status = model::step_status::stopped;
      row = model::encode(*attempt);
    }
  }

  void check() override {
    for (const auto& run : runs(live_restarts_workflow)) {
      if (run.summary.status != model::run_status::succeeded
          || attempts(step_of(run.id, "other")).size() > 1)
        violation("a restart has disturbed another branch");
      for (std::size_t at = 1; at < live_chain.size(); ++at) {
        const auto inputs = attempts(step_of(run.id, live_chain.at(at - 1)));
        const auto reader = step_of(run.id, live_chain.at(at));
        const auto own = attempts(reader);
        if (!inputs.empty()
            && param(reader, std::ssize(own), "seen") != std::to_string(inputs.size()))
          violation("a step has kept the result of a discarded attempt");
        for (const auto& attempt : own)
          count("stopped attempts", attempt.state.status == model::step_status::stopped ? 1 : 0);
      }
    }
  }

private:
  void push_version() {
    enqueue_push(fmt::format(R"(tutti: 2
workflow: {{id: live-restarts, owner: sim, params: {{left: {}}}, jobs: [
  job: {{id: other, type: sleep, sleep_seconds: 120}},
  job: {{id: first, type: noop, params: {{'!n<long>': step_attempt_id}}, transition: [second]}},
  job: {{id: second, type: noop, transition: [third],
        params: {{'!n<long>': step_attempt_id, '!seen<long>': first__n}}}},
  job: {{id: third, type: sleep, sleep_seconds: 3, transition: [fourth],
        params: {{'!n<long>': step_attempt_id, '!seen<long>': second__n}}}},
  job: {{id: fourth, type: noop, params: {{'!seen<long>': third__n}}}}]}})",
                             requests_left_));
  }

  bool is_complete() const override { return is_idle(live_restarts_workflow); }

  void act() override {
    const auto all = runs(live_restarts_workflow);
    if (requests_left_ == 0 || all.empty() || server().now() < next_time_)
      return;
    const auto& run = all.back().id;
    model::restart_config config;
    config.restart_policy = model::run_policy::restart_from_specific;
    config.restart_path.push_back(
      {run.workflow_id, run.instance_id, live_chain.at(static_cast<std::size_t>(dice(4)))});
    auto point = engine::views::find_restart_point(reader(), std::move(config), true);
    if (!point || !point->order.any_state)
      return;
    --requests_left_;
    next_time_ = server().now() + dice(3) * 2000;
    point->order.caller = "sim";
    point->order.uuid = server().make_uuid();
    const auto has_version = dice(3) == 0;
    if (has_version) {
      push_version();
      point->order.version = engine::restart_version{.name = "active"};
    }
    enqueue(run, engine::make_message(std::move(point->order)),
            [this, has_version](const response& received) {
              count(has_version ? "new versions" : "restarts", received ? 1 : 0);
            });
  }

  int requests_left_ = 10;
  time_ms next_time_ = 0;
};

} // namespace

std::unique_ptr<feature> make_live_restarts(feature_context context) {
  return std::make_unique<live_restarts_feature>(std::move(context));
}

} // namespace tutti::sim
