#include "test/scenario/support/world.hpp"

/// Skips in the body of a while loop.
namespace tutti::scenario {

namespace {

constexpr auto skipped_poll = R"({"tutti_outcome": {"status": "skipped"}})";

void start_polling_loop(world& w, const std::string& poll_keys,
                        const std::string& other_jobs = {}) {
  w.push("jobs: [while: {id: loop, loop_params: {n: 0}, condition: n < 2, jobs: [" + other_jobs
         + "job: {id: poll, type: shell, command: work, " + poll_keys + "}]}]");
  w.start();
}

run_at polling_iteration(const world& w, std::int64_t number) {
  const auto loop = w.artifact("loop", "maestro_while");
  return {number, 0, std::string{loop.at("loop_workflow_id").as_string()}};
}

} // namespace

TEST_CASE("a while loop fails if a skip leaves it without new values, and a restart continues") {
  world w;
  start_polling_loop(w, "");
  w.done("poll", polling_iteration(w, 1), skipped_poll);
  REQUIRE(w.steps() == "loop#1 FATALLY_FAILED");
  CHECK(w.step_tells("loop", "would repeat iteration [1]"));
  w.restart();
  w.done("poll", polling_iteration(w, 2), R"({"n": 2})");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("a while loop continues with the values of other steps, not those of a skipped one") {
  world w;
  start_polling_loop(
    w, "params: {n: 9}",
    "job: {id: count, type: noop, params: {'!n<long>': n + 1}, transition: [poll]}, ");
  w.done("poll", polling_iteration(w, 1), skipped_poll);
  REQUIRE(w.run() == "IN_PROGRESS");
  w.done("poll", polling_iteration(w, 2), skipped_poll);
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("a while loop keeps polling after a rule has skipped a step") {
  world w;
  start_polling_loop(w, "transition: [alert]",
                     "job: {id: alert, type: noop, trigger_rule: one_failed}, ");
  w.done("poll", polling_iteration(w, 1));
  CHECK(w.has_job("poll", polling_iteration(w, 2)));
}

} // namespace tutti::scenario
