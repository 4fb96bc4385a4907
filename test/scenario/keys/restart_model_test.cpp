#include "test/scenario/support/model_seeds.hpp"
#include "test/scenario/support/partition_world.hpp"

#include <fmt/format.h>

#include <array>
#include <random>

/// One partition under corrections, failures and restarts. Each job from the first `wait_for` on
/// reads the input, and the output is as old as the oldest result that its instance has.
namespace tutti::scenario {

using namespace engine;

namespace {

const std::array<std::string, 5> step_ids{"first", "each", "part", "write", "check"};

struct restart_counts {
  int outdated = 0;  ///< a restart has written the output from an old input
  int refreshed = 0; ///< a restart that keeps steps has made a stale partition present
};

class restart_model : public world {
public:
  explicit restart_model(std::uint64_t seed)
    : world(seed % 2 == 0),
      random_(seed),
      waiting_(1 + seed % 15) {
    exit_code_of = [this](const entity_id& step) { return execute(step); };
    const auto wait = [this](std::size_t at) {
      return ((waiting_ >> at) & 1U) != 0 ? ", wait_for: {raw: {day: $day}}" : "";
    };
    push(fmt::format(R"(
      params: {{day: "0"}}
      dag: sequential
      jobs:
        - job: {{id: first, {0}{1}}}
        - foreach: {{id: each, loop_params: {{n: [1, 2]}}{2}, jobs: [{{job: {{id: part, {0}{3}}}}}]}}
        - job: {{id: write, {0}{4}, announce: {{out: {{day: $day}}}}}}
        - job: {{id: check, {0}}})",
                     "type: shell, script: work, retry: {errors: 0}", wait(0), wait(1), wait(2),
                     wait(3)));
  }

  void run(restart_counts& counts) {
    correct_input();
    start_instance();
    for (auto round = 0; round < 16; ++round) {
      if (random_() % 2 == 0)
        correct_input();
      const auto before = checked_state();
      const auto writes = write_count_;
      const auto is_partial = start_or_restart();
      const auto after = checked_state();
      counts.outdated += static_cast<int>(write_count_ > writes && output_ != input_);
      counts.refreshed += static_cast<int>(is_partial && before == "stale" && after == "present");
    }
    has_failures_ = false;
    restart(run_policy::restart_from_beginning, instance_);
    CHECK(checked_state() == "present");
  }

private:
  void correct_input() {
    history_ += "\ncorrect";
    ++input_;
    send_event(*this, "raw", R"({"day": "20260101"})");
  }

  void start_instance() {
    history_ += "\nstart:";
    results_.emplace_back();
    instance_ = std::ssize(results_);
    auto request = start_order();
    request.request.run_params
      = model::param_map{{"day", model::make_param({std::string{"20260101"}})}};
    REQUIRE(start_with(std::move(request)));
  }

  /// Returns whether the action may keep steps. The engine rejects some of the restarts.
  bool start_or_restart() {
    const auto choice = random_() % 9;
    if (choice == 8) {
      start_instance();
      return false;
    }
    instance_ = static_cast<std::int64_t>(1 + random_() % results_.size());
    const auto policy = random_() % 4 == 0 ? run_policy::restart_from_beginning
                                           : run_policy::restart_from_incomplete;
    const auto step = choice < step_ids.size() ? step_ids.at(choice) : "";
    history_ += fmt::format("\n{} {} {}:", model::to_string(policy), instance_, step);
    if (step.empty())
      restart(policy, instance_);
    else
      restart_step(step, instance_, policy);
    return !step.empty() || policy == run_policy::restart_from_incomplete;
  }

  std::int32_t execute(const entity_id& step) {
    const auto fails = has_failures_ && random_() % 5 == 0;
    history_ += " " + step.step_id + (fails ? "!" : "");
    if (fails)
      return 1;
    const auto at
      = static_cast<std::size_t>(std::ranges::find(step_ids, step.step_id) - step_ids.begin());
    auto& results = results_.at(static_cast<std::size_t>(instance_ - 1));
    if (step.step_id != "check" && waiting_ % (2U << at) != 0)
      results[step.step_id + std::to_string(step.instance_id)] = input_;
    if (step.step_id != "write")
      return 0;
    ++write_count_;
    output_ = input_;
    for (const auto& read : results)
      output_ = std::min(output_, read.second);
    return 0;
  }

  std::string checked_state() {
    pass(5);
    if (write_count_ == 0)
      return "missing";
    auto state = string_at(list_partitions(*this, {.signal = "out"}).at(0), "state");
    INFO(history_);
    if (output_ != input_)
      CHECK(state == "stale");
    return state;
  }

  std::mt19937_64 random_;
  std::uint64_t waiting_; ///< a bit for each step that has `wait_for`
  bool has_failures_ = true;
  int input_ = 0;  ///< its revision
  int output_ = 0; ///< the revision that it was computed from
  int write_count_ = 0;
  std::int64_t instance_ = 0;                       ///< the one that runs
  std::vector<std::map<std::string, int>> results_; ///< revisions, by instance and job
  std::string history_;
};

} // namespace

TEST_CASE("after any restart, a partition that builds on an old input is stale") {
  restart_counts counts;
  if (!run_model_seeds("1..45", [&](std::uint64_t seed) { restart_model{seed}.run(counts); }))
    return;
  CHECK(counts.outdated > 0);
  CHECK(counts.refreshed > 0);
}

} // namespace tutti::scenario
