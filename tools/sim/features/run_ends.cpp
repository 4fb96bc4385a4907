#include "runtime/engine/entities/signal/retention.hpp"
#include "runtime/model/json.hpp"
#include "tools/sim/features/feature.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

namespace tutti::sim {

namespace {

constexpr auto followed_workflow = "run-ends";
constexpr auto success_follower = "run-ends-success";
constexpr auto failure_follower = "run-ends-failure";
constexpr std::int64_t followed_runs = 6;

/// One workflow follows the successes of another, and a second one its failures. One run has ended
/// before they are pushed.
///
/// - Each later run starts exactly one run of the follower for its result. The earlier run starts
///   none.
/// - A follower has the logical time of a run that it follows.
///
/// `forgotten-followers` hides from the workflow that it has followers.
class run_ends_feature final : public feature {
public:
  explicit run_ends_feature(feature_context context) : feature(std::move(context)) {
    enqueue_push(R"(workflow: {id: run-ends, owner: sim, run_strategy: parallel, divisor: 1,
      jobs: [job: {id: divide, type: noop, "!quotient<long>": 1 / divisor, retry: {errors: 0}}]})");
    enqueue_start(followed_workflow);
  }

  void sabotage_read(std::string_view key, std::optional<std::string>& row) override {
    if (key == engine::run_end_signal_key("workflow:run-ends"))
      row.reset();
  }

private:
  void act() override {
    if (has_followers_ || !is_idle(followed_workflow))
      return;
    has_followers_ = true;
    enqueue_follower(success_follower, "workflow:run-ends");
    enqueue_follower(failure_follower, "workflow:run-ends/failed");
    for (std::int64_t i = 0; i < followed_runs; ++i)
      enqueue_run(/*succeeds=*/dice(2) == 0);
  }

  void enqueue_follower(const std::string& id, const std::string& signal) {
    enqueue_push(fmt::format(R"(workflow: {{id: {}, owner: sim, start_on: {{"{}": {{}}}},
      jobs: [job: {{id: follow, type: noop}}]}})",
                             id, signal));
    enqueue(engine::triggers_entity(id), engine::make_message(engine::await_triggers{}));
  }

  void enqueue_run(bool succeeds) {
    engine::start_run request;
    request.version = "latest";
    request.uuid = server().make_uuid();
    request.request.initiator.user = model::user{"sim", {}, false};
    request.request.run_params
      = model::parse_json<model::param_map>(
          fmt::format(R"({{"divisor": {{"type": "LONG", "value": {}}}}})", succeeds ? 1 : 0))
          .value();
    enqueue(engine::workflow_entity(followed_workflow), engine::make_message(std::move(request)));
  }

  bool is_complete() const override { return has_followers_ && is_idle(followed_workflow); }

  void check() override {
    check_follower(success_follower, model::run_status::succeeded);
    check_follower(failure_follower, model::run_status::failed);
  }

  void check_follower(const std::string& id, model::run_status result) {
    const auto end_count = std::ranges::count_if(runs(followed_workflow), [&](const run_row& run) {
      return run.id.instance_id > 1 && run.summary.status == result;
    });
    const auto start_count = workflow(id).value_or(engine::workflow_state{}).latest_instance_id;
    count(result == model::run_status::failed ? "failures" : "successes",
          static_cast<int>(end_count));
    if (start_count != end_count)
      violation(
        fmt::format("{} ends of runs have started {} runs of {}", end_count, start_count, id));
    const auto followed = runs(followed_workflow);
    for (const auto& run : runs(id))
      if (std::ranges::none_of(followed, [&](const run_row& other) {
            return other.summary.status == result && other.summary.run_ts == run.summary.run_ts;
          }))
        violation(fmt::format("{}/{} has not inherited its time", id, run.id.instance_id));
  }

  bool has_followers_ = false;
};

} // namespace

std::unique_ptr<feature> make_run_ends(feature_context context) {
  return std::make_unique<run_ends_feature>(std::move(context));
}

} // namespace tutti::sim
