#include "test/scenario/support/world.hpp"

#include <boost/json.hpp>

/// Group E: an iteration begins again while its foreach runs.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

const std::string no_retry = R"({"error_retry_limit": 0})";

/// A loop f over 1..n of two steps; `s` is a process without retries.
std::string loop_of(int n, const std::string& more = "") {
  return R"(
    jobs:
      - foreach:
          id: f
          ranges: {i: {from: 1, to: )"
         + std::to_string(n + 1) + R"(}}
          transition: [after]
          )"
         + more + R"(
          jobs:
            - job: {id: r, type: noop, transition: [s]}
            - job: {id: s, type: shell, command: work}
      - job: {id: after, type: noop, params: {all: "${params.getFromForeach('f', 's', 'out');}"}})";
}

/// Fails for good, whatever the default policy of retries.
void fail(world& w, const run_at& iteration) {
  for (auto left = 3; left > 0 && w.run(iteration) == "IN_PROGRESS"; --left) {
    w.user_error("s", iteration);
    w.pass(600);
  }
  REQUIRE(w.run(iteration) == "FAILED");
}

run_at iteration(const world& w, std::int64_t k, std::int64_t run) {
  auto one = w.iteration("f", k);
  one.run = run;
  return one;
}

} // namespace

TEST_CASE("E16: a failed iteration begins again while another one runs") {
  world w;
  w.push(loop_of(4, "concurrency: 2"));
  w.start();
  w.done("s", w.iteration("f", 1));
  w.done("s", w.iteration("f", 2));
  fail(w, w.iteration("f", 3));
  CHECK(w.details("f") == R"({"IN_PROGRESS":[4],"FAILED":[3],"SUCCEEDED":[[1,2]]})");
  auto got = w.restart_step_with("s", w.iteration("f", 3));
  REQUIRE(got);
  CHECK(got->workflow_id == "wf");
  CHECK(got->step_id == "f");
  CHECK(got->run_id == 1);
  CHECK(w.details("f") == R"({"IN_PROGRESS":[[3,4]],"SUCCEEDED":[[1,2]]})");
  CHECK(w.loop("f").at("foreach_overview").at("restart_info") == boost::json::array{3});
  CHECK(w.steps(iteration(w, 3, 2)) == "s#1 STARTING");
  w.done("s", iteration(w, 3, 2));
  CHECK_FALSE(w.loop("f").at("foreach_overview").as_object().contains("restart_info"));
  w.done("s", w.iteration("f", 4));
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.run({1, 2}) == "NC");
  CHECK(w.leaf_count() == 9);
}

TEST_CASE("E16: when nothing is failed any more the loop goes on") {
  world w;
  w.push(loop_of(6, "concurrency: 2"));
  w.start();
  fail(w, w.iteration("f", 1));
  w.done("s", w.iteration("f", 2));
  CHECK(w.run() == "FAILED");
  w.restart();
  REQUIRE(w.running("f") == 2);
  fail(w, iteration(w, 1, 2));
  CHECK(w.running("f") == 1);
  CHECK(w.restart_step("s", iteration(w, 1, 0)) == "CREATED");
  CHECK(w.running("f") == 2);
  w.done("s", iteration(w, 1, 3));
  for (std::int64_t k = 3; k <= 6; ++k)
    w.done("s", iteration(w, k, 2));
  CHECK(w.details("f") == R"({"SUCCEEDED":[[1,6]]})");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("E16: an iteration that fails again can begin again") {
  world w;
  w.push(loop_of(2));
  w.start();
  fail(w, w.iteration("f", 1));
  REQUIRE(w.restart_step("s", w.iteration("f", 1)) == "CREATED");
  fail(w, iteration(w, 1, 2));
  CHECK(w.details("f") == R"({"IN_PROGRESS":[2],"FAILED":[1]})");
  REQUIRE(w.restart_step("s", iteration(w, 1, 0)) == "CREATED");
  w.done("s", iteration(w, 1, 3));
  w.done("s", w.iteration("f", 2));
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("E16: a restarted iteration ends the loop as failed if it fails") {
  world w;
  w.push(loop_of(2));
  w.start();
  fail(w, w.iteration("f", 1));
  w.restart_step("s", w.iteration("f", 1));
  w.done("s", w.iteration("f", 2));
  CHECK(w.run() == "IN_PROGRESS");
  fail(w, iteration(w, 1, 2));
  CHECK(w.steps() == "f#1 FATALLY_FAILED, after NC");
  // A run of the whole goes on with the number behind.
  CHECK(w.restart() == "CREATED");
  w.done("s", iteration(w, 1, 3));
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("E16: a whole iteration is restarted as it is") {
  world w;
  w.push(loop_of(2));
  w.start();
  fail(w, w.iteration("f", 1));
  CHECK(w.restart(run_policy::restart_from_beginning, w.iteration("f", 1)) == "CREATED");
  CHECK(w.steps(iteration(w, 1, 2)) == "r#1 SUCCEEDED, s#1 STARTING");
  w.done("s", iteration(w, 1, 2));
  w.done("s", w.iteration("f", 2));
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.leaf_count() == 5);
}

TEST_CASE("E16: what succeeded has nothing incomplete to restart") {
  world w;
  w.push(loop_of(2));
  w.start();
  w.done("s", w.iteration("f", 1));
  CHECK(w.restart(run_policy::restart_from_incomplete, w.iteration("f", 1)) == "CREATED");
  CHECK(w.details("f") == R"({"IN_PROGRESS":[2],"SUCCEEDED":[1]})");
  w.done("s", w.iteration("f", 2));
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("E16: a failed step inside an iteration is skipped while the loop runs") {
  world w;
  w.push(loop_of(2));
  w.start();
  fail(w, w.iteration("f", 1));
  CHECK(w.skip("s", w.iteration("f", 1)) == "restarted as #1");
  CHECK(w.steps(iteration(w, 1, 2)) == "s#1 SKIPPED");
  CHECK(w.details("f") == R"({"IN_PROGRESS":[2],"SUCCEEDED":[1]})");
  w.done("s", w.iteration("f", 2));
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("E16: a stop of the loop ends a restarted iteration too") {
  world w;
  w.push(loop_of(2));
  w.start();
  fail(w, w.iteration("f", 1));
  w.restart_step("s", w.iteration("f", 1));
  CHECK(w.stop_step("f") == "#1 STOPPED");
  CHECK(w.run(iteration(w, 1, 2)) == "STOPPED");
  CHECK(w.run() == "STOPPED");
}

TEST_CASE("E17: an iteration that runs or has not begun cannot be restarted") {
  world w;
  w.push(loop_of(4, "concurrency: 2"));
  w.start();
  fail(w, w.iteration("f", 1));
  auto again = [&](std::int64_t k) {
    restart_instance order;
    model::restart_config path;
    auto one = w.iteration("f", k);
    path.restart_path = {{one.workflow, k, "s"}, {"wf", 1, "f"}};
    path.restart_policy = run_policy::restart_from_specific;
    order.policy = run_policy::restart_from_specific;
    order.restart = std::move(path);
    return said(w.restart_with(std::move(order)));
  };
  CHECK(again(1) == "CREATED");
  CHECK(again(1) == "409");
  CHECK(again(2) == "409");
  CHECK(again(4) == "400");
  w.stop();
}

TEST_CASE("E17: with FAIL_IMMEDIATELY nothing begins again") {
  world w;
  w.push(loop_of(2, "failure_mode: fail_immediately"));
  w.start();
  w.jobs_obey = false;
  w.done("s", w.iteration("f", 1));
  auto one = w.iteration("f", 1);
  CHECK(w.restart_step("s", one) == "400");
  w.done("s", w.iteration("f", 2));
}

TEST_CASE("E16: an iteration begins again in a shard where nothing else of the loop runs") {
  world w;
  w.push(loop_of(200, "concurrency: 200"));
  w.start();
  for (auto k = 1; k < 200; ++k)
    w.done("s", w.iteration("f", k));
  fail(w, w.iteration("f", 200));
  REQUIRE(w.restart() == "CREATED");
  REQUIRE(w.running("f") == 1);
  auto run = w.iteration("f", 200).run;
  for (auto k : {70, 140}) {
    REQUIRE(w.restart_step("s", iteration(w, k, 1)) == "CREATED");
    CHECK(w.running("f") == 2);
    w.done("s", iteration(w, k, ++run));
    CHECK(w.running("f") == 1);
  }
  w.done("s", w.iteration("f", 200));
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("a restart that is stopped in the queue does not make a loop repeat what succeeded") {
  world w;
  w.push(loop_of(2, "concurrency: 1"));
  w.start();
  w.done("s", w.iteration("f", 1));
  fail(w, w.iteration("f", 2));
  const auto first_again = iteration(w, 1, 3);
  const auto second_again = iteration(w, 2, 3);
  REQUIRE(w.ask(workflow_entity("wf"), pause_workflow{true, "tester"}));
  w.restart();
  w.stop();
  REQUIRE(w.ask(workflow_entity("wf"), pause_workflow{false, "tester"}));
  w.restart();
  CHECK_FALSE(w.has_job("s", first_again));
  CHECK(w.has_job("s", second_again));
}
