#include "runtime/views/backfills/backfill.hpp"
#include "test/scenario/support/model_seeds.hpp"
#include "test/scenario/support/world.hpp"

#include <fmt/format.h>

#include <random>
#include <set>

/// Overlapping backfills are stopped and resumed, while triggers are added, reordered and removed.
namespace tutti::scenario {

using namespace engine;

namespace {

struct region_trigger {
  std::string region{};
  int hour = 0;
};

class backfill_model : public world {
public:
  explicit backfill_model(std::uint64_t seed)
    : world(seed % 2 == 0),
      random_(seed),
      name_(seed % 3 == 0 ? "again" : "") {
    exit_code_of = [](const entity_id&) { return 0; };
  }

  /// Returns the number of resumed times.
  std::int64_t run() {
    for (auto round = 0; round < 5; ++round) {
      change_schedule();
      request_backfill();
      if (random_() % 3 == 0)
        push_schedule("");
      if (backfill_count_ > 0 && random_() % 2 == 0)
        resume_backfill(1 + static_cast<std::int64_t>(random_() % 8) % backfill_count_);
    }
    change_schedule();
    for (std::int64_t id = 1; id <= backfill_count_; ++id)
      resume_backfill(id);
    std::multiset<std::string> executed;
    for (const auto& step : ended_jobs)
      executed.insert(step_param("a", "seen", step.instance_id));
    CHECK(fmt::format("{}", fmt::join(executed, "\n"))
          == fmt::format("{}", fmt::join(requested_, "\n")));
    return resumed_count_;
  }

private:
  void push_schedule(const std::string& schedule) {
    push(one_job("params: {seen: '${region} ${DATA_INTERVAL_START} ${DATA_INTERVAL_END}'}")
         + "params: {region: r0}\n" + schedule);
  }

  void change_schedule() {
    if (triggers_.empty() || random_() % 3 != 0)
      triggers_.push_back(
        {.region = fmt::format("r{}", triggers_.size()), .hour = random_() % 3 == 0 ? 8 : 6});
    std::swap(triggers_.back(), triggers_[random_() % triggers_.size()]);
    // Both spellings have the same times.
    const auto* months = random_() % 2 == 0 ? "*" : "1-12";
    std::string schedule = "schedule:\n";
    for (const auto& [region, hour] : triggers_)
      schedule += fmt::format("  - {{cron: 0 {} * {} *, params: {{region: {}}}}}\n", hour, months,
                              region);
    push_schedule(schedule);
  }

  void request_backfill() {
    const auto first = 2 + random_() % 3;
    const auto last = first + random_() % 2;
    for (auto day = first; day <= last; ++day)
      for (const auto& [region, hour] : triggers_)
        requested_.insert(
          fmt::format(R"("{0} 2023-01-0{2}T0{1}:00:00+00:00 2023-01-0{3}T0{1}:00:00+00:00")",
                      region, hour, day - 1, day));
    const auto plan = views::plan_backfill(reader(),
                                           {.workflow_id = "wf",
                                            .from = fmt::format("2023010{}", first),
                                            .to = fmt::format("2023010{}", last),
                                            .name = name_},
                                           now);
    const auto response = ask(workflow_entity("wf"),
                              views::backfill_start(plan.value(), "ana", make_uuid()));
    backfill_count_ = std::max(backfill_count_, std::get<backfill_changed>(response.value()).id);
    // A stop finds the times either without runs, or with queued ones.
    CHECK(ask(workflow_entity("wf"), pause_workflow{.paused = true, .caller = "ana"}));
    if (random_() % 2 == 0)
      pass(1);
    if (random_() % 3 != 0)
      stop_all();
    pass(1);
    CHECK(ask(workflow_entity("wf"), pause_workflow{.paused = false, .caller = "ana"}));
    pass(1);
  }

  void resume_backfill(std::int64_t id) {
    const auto response = ask(workflow_entity("wf"),
                              change_backfill{.id = id, .action = backfill_action::resume});
    resumed_count_ += std::get<backfill_changed>(response.value()).started;
    pass(1);
  }

  std::mt19937_64 random_;
  std::string name_;
  std::vector<region_trigger> triggers_;
  std::set<std::string> requested_; ///< what the jobs must see
  std::int64_t backfill_count_ = 0;
  std::int64_t resumed_count_ = 0;
};

} // namespace

TEST_CASE("each requested time runs once, with the params and the interval of its trigger") {
  std::int64_t resumed_count = 0;
  if (run_model_seeds("1..18",
                      [&](std::uint64_t seed) { resumed_count += backfill_model{seed}.run(); }))
    CHECK(resumed_count > 0);
}

} // namespace tutti::scenario
