#include "test/scenario/support/world.hpp"

#include <boost/json/serialize.hpp>

/// What a step is told when it reads an output that does not exist.
namespace tutti::scenario {

TEST_CASE("reading an output of a skipped step names the skip and the default") {
  world w;
  w.push(R"yaml(
    jobs:
      - job: {id: a, type: shell, command: work, transition: [b, c, d]}
      - job: {id: b, type: noop, params: {rows: "${rows@a}"}}
      - job: {id: c, type: noop, params: {"!rows": "params.getFromStep('a', 'rows')"}}
      - job: {id: d, type: noop, params: {"!rows": "params.getFromStepOrDefault('a', 'rows', '0')"}})yaml");
  w.start();
  w.skip("a");
  for (const auto* reader : {"b", "c"}) {
    const auto attempt = boost::json::serialize(w.step_view(reader));
    CHECK(attempt.find("Step [a] is SKIPPED and has no such output") != std::string::npos);
    CHECK(attempt.find("add a transition") == std::string::npos);
  }
  CHECK(w.step_param("d", "rows") == R"("0")");
}

TEST_CASE("a step that its condition has skipped is known to the next one") {
  world w;
  w.push(R"yaml(
    dag: sequential
    jobs:
      - job: {id: a, if: "1 > 2", type: shell, command: work}
      - job: {id: b, type: noop, params: {rows: "${rows@a}"}})yaml");
  w.start();
  CHECK(boost::json::serialize(w.step_view("b")).find("Step [a] is SKIPPED") != std::string::npos);
}

TEST_CASE("a loop starts over when a step that it reads was skipped and then runs again") {
  world w;
  w.push(R"yaml(
    dag: sequential
    jobs:
      - job: {id: a, type: shell, command: work}
      - foreach:
          id: f
          concurrency: 1
          loop_params: {i: [1, 2]}
          jobs: [job: {id: s, type: shell, command: work, params: {seen: "${v@a}"}}])yaml");
  w.start();
  w.done("a", {}, R"({"v": "old"})");
  w.done("s", w.iteration("f", 1));
  w.kill_step("s", w.iteration("f", 2));
  REQUIRE(w.restart_step("a") == "CREATED");
  w.skip("a");
  REQUIRE(w.run() == "FAILED");
  REQUIRE(w.restart_step("a") == "CREATED");
  w.done("a", {}, R"({"v": "new"})");
  CHECK(w.step_tells("f", "The step runs from the beginning"));
  CHECK(w.step_param("s", "seen", w.iteration("f", 1)) == R"("new")");
}

} // namespace tutti::scenario
