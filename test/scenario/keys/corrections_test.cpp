#include "runtime/views/partitions/stale_runs.hpp"
#include "test/scenario/support/partition_world.hpp"

#include <fmt/format.h>

#include <map>
#include <random>

/// A correction reaches the readers that have a cached step, or a `wait_for` with a comparison.
namespace tutti::scenario {

using namespace engine;

namespace {

constexpr int day_before_first = 20'260'100;
const std::string each_day = "start_on: {raw: {day: $day}}\n";
const std::string waits_for_day = "wait_for: {raw: {day: $day}}";

/// The step `a`, whose key has no param unless `cache` names one.
std::string cached_job(const std::string& keys = {}, const std::string& cache = "inputs: []") {
  return fmt::format("job: {{id: a, type: shell, script: work, cache: {{ttl: 7d, {}}}, {}}}", cache,
                     keys);
}

class corrected_world : public world {
public:
  using world::world;

  void push_jobs(const std::string& keys, const std::string& jobs, const std::string& id = "wf") {
    exit_code_of = [this](const entity_id& step) {
      computed_count_ += step.step_id == "a" ? 1 : 0;
      return 0;
    };
    push(keys + "params: {day: \"20260101\"}\njobs: [" + jobs + "]", {.workflow = id});
  }

  void send_day(int day, const std::string& more = {}) {
    send_event(*this, "raw", fmt::format(R"({{"day": {}{}}})", day_before_first + day, more));
  }

  void start_day(int day) {
    auto request = start_order();
    request.request.run_params.emplace().set(
      "day", model::make_param(model::value{std::to_string(day_before_first + day)}));
    pass(1);
    REQUIRE(start_with(std::move(request)));
    pass(1);
  }

  /// How often the job of `a` has run since the last call.
  int computed() { return std::exchange(computed_count_, 0); }

  std::string miss_reason(const run_at& of) const {
    return string_at(step_view("a", 0, of).at("cache"), "reason");
  }

  std::size_t stale_count() const {
    return views::survey::stale_runs(reader(), {.focus = "workflow:wf", .now = now})
      .value()
      .runs.size();
  }

private:
  int computed_count_ = 0;
};

} // namespace

TEST_CASE("a run for a corrected event computes its cached step again, and other days still hit") {
  corrected_world w;
  w.push_jobs(each_day, cached_job());
  w.send_day(1);
  w.send_day(2);
  CHECK(w.computed() == 1);
  w.send_day(1);
  CHECK(w.computed() == 1);
  CHECK(w.miss_reason(3) == "changed since run 1: signal raw");
  w.send_day(3);
  CHECK(w.computed() == 0);
}

TEST_CASE("a manual start gets the cached result of the current version of its partition") {
  corrected_world w;
  w.push_jobs(each_day, cached_job({}, "inputs: [day]"));
  w.start_day(1);
  w.send_day(1);
  CHECK(w.computed() == 2);
  w.send_day(1);
  w.start_day(1);
  CHECK(w.computed() == 1);
  CHECK(w.step_tells("a", "computed by step [a] of run 3", 4));
}

TEST_CASE("a correction reaches a cached step wherever the wait for it is") {
  const auto waiting = "job: {id: ready, type: noop, " + waits_for_day;
  const auto in_loop = [](const std::string& job) {
    return "foreach: {id: each, loop_params: {i: [1]}, jobs: [" + job + "]";
  };
  for (const auto& jobs :
       {cached_job(waits_for_day),
        waiting + ", transition: [b]}, job: {id: b, type: noop, transition: [a]}, " + cached_job(),
        waiting + ", transition: [each]}, " + in_loop(cached_job()) + "}",
        waiting + ", transition: [c]}, subworkflow: {id: c, workflow_id: cached}",
        in_loop(waiting + "}") + ", transition: [a]}, " + cached_job(),
        "subworkflow: {id: c, workflow_id: waiting, transition: [a]}, " + cached_job()}) {
    CAPTURE(jobs);
    corrected_world w{false};
    w.push_jobs({}, cached_job(), "cached");
    w.push_jobs({}, waiting + "}", "waiting");
    w.push_jobs({}, jobs);
    for (const auto version : {1, 2}) {
      w.send_day(1);
      w.start();
      w.start();
      CHECK(w.run(std::int64_t{2} * version) == "SUCCEEDED");
      CHECK(w.computed() == 1);
    }
  }
}

TEST_CASE("a cached step before a wait keeps its result after a correction") {
  corrected_world w;
  w.push_jobs({},
              cached_job("transition: [b]") + ", job: {id: b, type: noop, " + waits_for_day + "}");
  for (auto version = 1; version <= 2; ++version) {
    w.send_day(1);
    w.start_day(1);
  }
  CHECK(w.computed() == 1);
}

TEST_CASE("a restart that keeps its match computes a cached step for a producer's second run") {
  corrected_world w;
  w.push_jobs({}, "job: {id: p, type: noop, announce: {raw: {day: $day}}}", "producer");
  w.push_jobs({}, cached_job(waits_for_day));
  w.start("producer");
  w.start_day(1);
  w.start("producer");
  CHECK(w.stale_count() == 1);
  w.pass(1);
  w.restart(run_policy::restart_from_beginning);
  CHECK(w.computed() == 2);
  CHECK(w.stale_count() == 0);
}

TEST_CASE("each event of an input without a key makes a cached step run again") {
  for (const auto* trigger : {"start_on: {raw: all}\n", "start_on: {raw: {}}\n"}) {
    corrected_world w{false};
    w.push_jobs(trigger, cached_job());
    w.send_day(1);
    w.send_day(2);
    w.start();
    CHECK_MESSAGE(w.computed() == 2, trigger);
  }
}

TEST_CASE("a withdrawal makes a cached step run again") {
  corrected_world w;
  w.push_jobs(each_day, cached_job());
  w.send_day(1);
  withdraw_events(w, "raw", {{"day", model::signal_value{std::int64_t{20'260'101}}}});
  w.start_day(1);
  CHECK(w.computed() == 2);
}

TEST_CASE("a signal in cache.ignore is not in the key") {
  corrected_world w;
  w.push_jobs(each_day, cached_job({}, "inputs: [], ignore: ['signal:raw']"));
  w.send_day(1);
  w.send_day(1);
  CHECK(w.run(2) == "SUCCEEDED");
  CHECK(w.computed() == 1);
}

TEST_CASE("the cached total of a window equals a recomputation after late and corrected days") {
  constexpr int day_count = 6;
  for (const auto seed : {1U, 2U, 3U, 4U}) {
    CAPTURE(seed);
    std::mt19937 random{seed};
    world w{false};
    w.push("start_on: {raw: {day: {from: $day-2, to: $day, gaps: true}}}\nrun_strategy: parallel\n"
           "jobs: ["
           + cached_job({}, "inputs: [day]") + "]");
    std::map<int, int> amounts;
    const auto total_of = [&](int day) {
      return amounts[day] + amounts[day - 1] + amounts[day - 2];
    };
    std::map<int, std::string> totals;
    std::int64_t instance = 1;
    for (auto amount = 1; amount <= 12; ++amount) {
      const auto changed = 1 + static_cast<int>(random() % day_count);
      amounts[changed] = amount;
      send_event(w, "raw", fmt::format(R"({{"day": {}}})", day_before_first + changed));
      for (; w.run(instance) != "NC"; ++instance) {
        const auto run = w.view(instance);
        const auto day = std::stoi(string_at(run.at("params").at("day"), "evaluated_result")) % 100;
        if (w.has_job("a", instance))
          w.done("a", instance, fmt::format(R"({{"total": {}}})", total_of(day)));
        totals[day] = w.step_param("a", "total", instance);
      }
      for (const auto& [day, total] : totals)
        CHECK(total == std::to_string(total_of(day)));
    }
    CHECK(totals.size() >= 3);
  }
}

TEST_CASE("a later event that meets the condition of a wait makes the run stale") {
  corrected_world w;
  w.push_jobs({}, cached_job("wait_for: {tariffs: {rows: {'>': 0}}}"));
  send_event(w, "tariffs", R"({"rows": 5})");
  w.start_day(1);
  send_event(w, "tariffs", R"({"rows": 0})");
  CHECK(w.stale_count() == 0);
  send_event(w, "tariffs", R"({"rows": 6})");
  CHECK(w.stale_count() == 1);
  w.start_day(1);
  CHECK(w.stale_count() == 0);
  CHECK(w.computed() == 2);
}

TEST_CASE("a wait for a watermark is stale after a correction of its days, not after later days") {
  corrected_world w;
  w.push_jobs({}, "job: {id: a, type: noop, wait_for: {raw: {day: {'>=': $day}}}}");
  w.send_day(2);
  w.send_day(3);
  for (const auto corrected : {2, 3}) {
    w.start_day(2);
    w.send_day(1);
    CHECK(w.stale_count() == 0);
    w.send_day(corrected);
    CHECK(w.stale_count() == 1);
    w.send_day(3);
  }
  w.start_day(2);
  w.send_day(4);
  CHECK(w.stale_count() == 0);
}

TEST_CASE("a watermark in seconds or milliseconds does not become stale as it advances") {
  for (const std::int64_t bound : {1'767'225'600LL, 1'767'225'600'000LL}) {
    corrected_world w{false};
    w.push_jobs(
      {}, fmt::format("job: {{id: a, type: noop, wait_for: {{raw: {{at: {{'>': {}}}}}}}}}", bound));
    send_event(w, "raw", fmt::format(R"({{"at": {}}})", bound + 1));
    w.start_day(1);
    send_event(w, "raw", fmt::format(R"({{"at": {}}})", bound + 2));
    CHECK(w.stale_count() == 0);
    send_event(w, "raw", fmt::format(R"({{"at": {}}})", bound + 1));
    CHECK(w.stale_count() == 1);
  }
}

TEST_CASE("a wait for the newest event up to a day is stale after a late event before that day") {
  corrected_world w;
  w.push_jobs({}, "job: {id: a, type: noop, wait_for: {raw: {day: {'<=': $day}}}}");
  w.send_day(1);
  w.start_day(3);
  w.send_day(4);
  CHECK(w.stale_count() == 0);
  w.send_day(2);
  CHECK(w.stale_count() == 1);
}

} // namespace tutti::scenario
