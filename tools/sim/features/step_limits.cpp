#include "runtime/dsl/dsl.hpp"
#include "runtime/engine/entities/permit/rows.hpp"
#include "tools/sim/features/feature.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <memory>

namespace tutti::sim {

namespace {

constexpr auto step_limits_workflow = "step-limits";
constexpr int step_limit_changes = 3;

/// A user changes the run strategy, `step_concurrency` and the shape of a workflow while its runs
/// are queued and running.
///
/// By the times of the attempts alone, no step starts while `step_concurrency` is used up. The
/// limit of a step is that of its own version, or a higher one that was pushed later.
///
/// `uncounted-steps` hides from the shards that the workflow's steps must request permits.
class step_limits_feature final : public feature {
public:
  explicit step_limits_feature(feature_context context) : feature(std::move(context)) {
    // The steps of a sequential chain are exempt from permits, until a change lets runs overlap.
    // Random versions reach that case too rarely.
    const auto is_exempt = dice(2) == 0;
    if (is_exempt)
      versions_.push_back({.limit = 1, .step_count = 3, .is_chain = true, .sleep_seconds = 4});
    else
      add_version();
    push_and_start(is_exempt || dice(3) == 0);
  }

  void sabotage_read(std::string_view key, std::optional<std::string>& row) override {
    if (key == engine::rows::limited_tag(fmt::format("maestro_{}", step_limits_workflow)))
      row.reset();
  }

private:
  struct version {
    std::int64_t limit = 1;
    std::int64_t step_count = 1;
    bool is_chain = false;
    std::int64_t sleep_seconds = 1;
  };

  struct span {
    time_ms start = 0;
    time_ms end = 0;
    std::int64_t limit = 0;
  };

  bool is_complete() const override { return has_compared_; }

  void act() override {
    if (change_count_ < step_limit_changes) {
      if (change_time_ == 0)
        change_time_ = server().now() + dice(4000);
      if (server().now() >= change_time_)
        change();
    } else if (!has_compared_ && is_idle(step_limits_workflow)) {
      has_compared_ = true;
      if (server().clocks_agree())
        compare();
    }
  }

  void change() {
    ++change_count_;
    change_time_ = 0;
    if (const auto state = workflow(step_limits_workflow); state && state->queued_count > 0)
      count("changes with queued runs");
    if (dice(2) == 0)
      add_version();
    push_and_start(dice(3) == 0);
  }

  void add_version() {
    versions_.push_back({.limit = 1 + dice(4),
                         .step_count = 1 + dice(3),
                         .is_chain = dice(2) == 0,
                         .sleep_seconds = 1 + dice(4)});
  }

  static std::string step_id(std::size_t version, std::int64_t step) {
    return fmt::format("v{}-{}", version, step);
  }

  /// Pushes the newest version. Unless it is sequential, it gets a random `workflow_concurrency`.
  void push_and_start(bool is_sequential) {
    const auto& newest = versions_.back();
    std::string jobs;
    for (std::int64_t step = 0; step < newest.step_count; ++step)
      jobs += fmt::format("job: {{id: {}, type: sleep, sleep_seconds: {}}}, ",
                          step_id(versions_.size() - 1, step), newest.sleep_seconds);
    const auto strategy = is_sequential
                            ? "sequential"
                            : fmt::format("parallel, workflow_concurrency: {}", 1 + dice(4));
    push(fmt::format("tutti: 2\nworkflow: {{id: {}, owner: sim, step_concurrency: {}, "
                     "run_strategy: {}, dag: {}, jobs: [{}]}}",
                     step_limits_workflow, newest.limit, strategy,
                     newest.is_chain ? "sequential" : "parallel", jobs));
    for (auto starts = 1 + dice(3); starts > 0; --starts)
      enqueue_start(step_limits_workflow);
  }

  /// `enqueue_push` would remove `step_concurrency`.
  void push(const std::string& yaml) {
    const auto request = dsl::read_workflow(yaml);
    if (!request)
      return violation("its definition is invalid: " + request.error().message);
    enqueue(engine::workflow_entity(step_limits_workflow),
            engine::make_message(engine::push_definition{*request, {"sim", {}, false}}));
  }

  std::vector<span> spans() const {
    std::vector<span> found;
    const auto all_runs = runs(step_limits_workflow);
    std::int64_t limit = 0;
    for (auto at = versions_.size(); at-- > 0;) {
      limit = std::max(limit, versions_[at].limit);
      for (const auto& run : all_runs)
        for (std::int64_t step = 0; step < versions_[at].step_count; ++step)
          for (const auto& attempt : attempts(step_of(run.id, step_id(at, step))))
            if (const auto start = attempt.state.start_time)
              found.push_back({*start, attempt.state.end_time.value_or(0), limit});
    }
    return found;
  }

  void compare() const {
    const auto all = spans();
    for (const auto& own : all) {
      const auto running = std::ranges::count_if(all, [&](const span& other) {
        return other.start < own.start && own.start < other.end;
      });
      // Of steps that start together, one with a higher limit may have been the last.
      const auto together = std::ranges::count_if(all, [&](const span& other) {
        return other.start == own.start && other.limit <= own.limit;
      });
      if (running + together > own.limit)
        return violation(fmt::format("{} steps ran at {}, although step_concurrency is {}",
                                     running + together, own.start, own.limit));
      if (running + together == own.limit)
        count("full limits");
    }
  }

  std::vector<version> versions_;
  int change_count_ = 0;
  time_ms change_time_ = 0;
  bool has_compared_ = false;
};

} // namespace

std::unique_ptr<feature> make_step_limits(feature_context context) {
  return std::make_unique<step_limits_feature>(std::move(context));
}

} // namespace tutti::sim
