#include "tools/sim/clock_workload.hpp"

#include "runtime/cluster/clocks.hpp"
#include "runtime/dsl/dsl.hpp"

#include <fmt/format.h>

#include <map>
#include <set>
#include <utility>

namespace tutti::sim {

namespace {

constexpr auto clocks_workflow = "clocks";
constexpr time_ms clocks_interval_ms = 10'000;
constexpr time_ms clocks_span_ms = 60'000;
constexpr time_ms clocks_sleep_ms = 20'000;
constexpr time_ms clocks_measurement_error_ms = 500;
/// Each reading of the time can come from another clock that agrees with the majority, so their
/// offsets add up. A firing takes one reading. A sleep and the retention take two more each.
constexpr int clocks_readings_to_fire = 1;
constexpr int clocks_readings_to_finish = 3;
constexpr int clocks_readings_to_delete = 5;

class clock_workload final : public feature {
public:
  explicit clock_workload(feature_context context) : feature(std::move(context)) {
    // The times of an outage are made up for, but not by a leader that is hours ahead.
    auto request = dsl::read_workflow(R"(tutti: 2
workflow: {id: clocks, owner: sim, run_strategy: parallel, schedule: "0/10 * * * * ?", catchup: 1h,
  timeout: 1h, jobs: [job: {id: a, type: sleep, sleep_seconds: 20}]})")
                     .value();
    request.properties->step_concurrency.reset();
    request.workflow.time_triggers->front().not_before = first_time_;
    request.workflow.time_triggers->front().not_after = first_time_ + clocks_span_ms - 1;
    enqueue(engine::workflow_entity(clocks_workflow),
            engine::make_message(engine::push_definition{request, {"sim", {}, false}}));
  }

  void check() override {
    for (auto time = first_time_; time < first_time_ + clocks_span_ms; time += clocks_interval_ms)
      if (!instances_.contains(time))
        violation(fmt::format("the time {} was skipped", time));
    if (!kept_.empty())
      violation(fmt::format("{} runs were never deleted", kept_.size()));
    count("runs", static_cast<int>(instances_.size()));
  }

private:
  bool is_complete() const override {
    return std::ssize(instances_) == clocks_span_ms / clocks_interval_ms && kept_.empty();
  }

  void act() override {
    // While no node with a replica is up, the shard appears empty.
    if (!workflow(clocks_workflow))
      return;
    auto gone = std::exchange(kept_, {});
    for (const auto& run : runs(clocks_workflow)) {
      check_run(run);
      kept_.insert(run.summary.run_ts);
      gone.erase(run.summary.run_ts);
    }
    for (const auto time : gone)
      if (const auto early_ms = earliness(time + clocks_sleep_ms + clock_workload_retention_ms,
                                          clocks_readings_to_delete))
        violation(fmt::format("the run for {} was deleted early by {} ms", time, early_ms));
  }

  void check_run(const run_row& run) {
    const auto time = run.summary.run_ts;
    const auto [known, is_new] = instances_.emplace(time, run.id.instance_id);
    if (known->second != run.id.instance_id)
      violation(fmt::format("the time {} has fired twice", time));
    if (const auto early_ms = earliness(time, clocks_readings_to_fire); is_new && early_ms != 0)
      violation(fmt::format("the time {} has fired early by {} ms", time, early_ms));
    if (!is_terminal(run.summary.status) || !finished_.insert(time).second)
      return;
    if (run.summary.status != model::run_status::succeeded)
      violation(fmt::format("the run for {} has not succeeded", time));
    else if (earliness(time + clocks_sleep_ms, clocks_readings_to_finish) != 0)
      violation(fmt::format("the run for {} has not slept long enough", time));
  }

  /// 0 if clocks that agree with the majority can explain that `due` has come.
  time_ms earliness(time_ms due, int reading_count) const {
    const auto error_ms = reading_count * cluster::clock_offset_max_ms
                          + clocks_measurement_error_ms;
    return server().now() + error_ms < due ? due - server().now() : 0;
  }

  time_ms first_time_ = (server().now() / clocks_interval_ms + 2) * clocks_interval_ms;
  std::map<time_ms, std::int64_t> instances_; ///< by the scheduled time, like the sets
  std::set<time_ms> finished_;
  std::set<time_ms> kept_;
};

} // namespace

std::unique_ptr<feature> make_clock_workload(feature_context context) {
  return std::make_unique<clock_workload>(std::move(context));
}

} // namespace tutti::sim
