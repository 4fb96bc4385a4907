#include "runtime/views/why.hpp"
#include "test/scenario/support/world.hpp"
#include "test/support/view_json.hpp"

#include <boost/json.hpp>

/// Group C: breakpoints.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

/// Any number of instances run at a time.
const std::string two_steps = R"(
    run_strategy: parallel
    jobs:
      - job: {id: a, type: noop, transition: [b]}
      - job: {id: b, type: noop})";

std::string removed(int resumed) {
  return "StepBreakpoint has been removed by the user [tester]. Total of ["
         + std::to_string(resumed) + "] steps have been resumed";
}

} // namespace

TEST_CASE("C17: a breakpoint holds the step in all instances until each is let go") {
  world w;
  w.push(two_steps);
  CHECK(w.add_breakpoint("b") == "added");
  w.starts(2);
  CHECK(w.steps(1) == "a#1 SUCCEEDED, b#1 PAUSED");
  CHECK(w.steps(2) == "a#1 SUCCEEDED, b#1 PAUSED");
  CHECK(w.held("b") == "1 b#1, 2 b#1");
  CHECK(w.step_tells("b", "Step is paused for workflowId: [wf], instanceId: [1],runId: [1], "
                          "stepId: [b], stepAttempt: [1]"));
  CHECK(w.resume("b") == "resumed");
  CHECK(w.run(1) == "SUCCEEDED");
  CHECK(w.held("b") == "2 b#1");
  CHECK(w.resume("b") == "404");
  CHECK(w.remove_breakpoint("b") == removed(1));
  CHECK(w.run(2) == "SUCCEEDED");
  CHECK(w.held("b").empty());
  CHECK(w.remove_breakpoint("b") == "404");
  CHECK(w.rows_of('B') == 0);
}

TEST_CASE("C17: without resume a removed breakpoint keeps what it holds and no more") {
  world w;
  w.push(two_steps);
  w.add_breakpoint("b");
  w.start();
  CHECK(w.remove_breakpoint("b", false) == removed(0));
  CHECK(w.steps(1) == "a#1 SUCCEEDED, b#1 PAUSED");
  w.start();
  CHECK(w.run(2) == "SUCCEEDED");
  CHECK(w.add_breakpoint("b") == "added");
  CHECK(w.remove_breakpoint("b") == removed(1));
  CHECK(w.run(1) == "SUCCEEDED");
}

TEST_CASE("C17: each new attempt waits at the breakpoint") {
  world w;
  w.push(one_job());
  w.add_breakpoint("a");
  w.start();
  CHECK(w.resume("a") == "resumed");
  w.user_error("a");
  w.pass(60);
  CHECK(w.attempts("a") == "#1 USER_FAILED, #2 PAUSED");
  CHECK(w.held("a") == "1 a#2");
  CHECK(w.resume("a", 1) == "404");
  CHECK(w.resume("a", 2) == "resumed");
  w.done("a");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("C17: a breakpoint needs a workflow that has the step") {
  world w;
  CHECK(w.add_breakpoint("a") == "404");
  w.push(two_steps);
  CHECK(w.add_breakpoint("zz") == "400");
  CHECK(w.rows_of('B') == 0);
}

TEST_CASE("C18: a step that waits at a breakpoint can be stopped and skipped") {
  world w;
  w.push(two_steps);
  w.add_breakpoint("b");
  w.starts(3);
  CHECK(w.stop_step("b", 1) == "#1 STOPPED");
  CHECK(w.skip("b", 2) == "#1 SKIPPED");
  w.stop(3);
  CHECK(w.runs(3) == "STOPPED SUCCEEDED STOPPED");
  CHECK(w.held("b").empty());
}

TEST_CASE("a breakpoint inside loops holds the step in each iteration") {
  world w;
  w.push(R"(
    jobs:
      - foreach:
          id: f
          loop_params: {i: [1, 2]}
          jobs:
            - while:
                id: w
                condition: n < 1
                loop_params: {n: 0}
                jobs: [job: {id: s, type: noop, params: {n: 1}}])");
  CHECK(w.add_breakpoint("s") == "added");
  w.start();
  CHECK(w.held("s") == "1 s#1, 1 s#1");
  CHECK(w.remove_breakpoint("s") == removed(2));
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("a removal lets go however many attempts a breakpoint holds") {
  world w;
  w.push(R"(
    jobs:
      - foreach:
          id: f
          ranges: {i: {from: 1, to: 1001}}
          concurrency: 1000
          jobs: [job: {id: s, type: noop}])",
         {.step_concurrency = 1000});
  w.add_breakpoint("s");
  w.start();
  CHECK(w.remove_breakpoint("s") == removed(1000));
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("time at a breakpoint does not count for the timeout of the step") {
  world w;
  w.push(one_job("timeout: 5"));
  w.add_breakpoint("a");
  w.start();
  w.pass(100);
  CHECK(w.steps() == "a#1 PAUSED");
  w.resume("a");
  w.pass(4);
  w.done("a");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("breakpoints go with their workflow") {
  world w;
  w.push(two_steps);
  w.add_breakpoint("a");
  w.add_breakpoint("b");
  REQUIRE(w.ask(workflow_entity("wf"), delete_workflow{"tester"}));
  CHECK(w.rows_of('B') == 0);
  w.pass(60);
  w.push(two_steps);
  CHECK(w.start() == 1);
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("why names the breakpoint and how to go on") {
  world w;
  w.push(two_steps);
  w.add_breakpoint("b");
  w.start();
  auto why = test::view_json(views::why(w.reader(), {"wf", 1, 0}, "b"));
  REQUIRE(why);
  auto& reason = why->at("reasons").as_array().front().as_object();
  CHECK(reason.at("waits_for") == "breakpoint");
  CHECK(reason.at("message")
        == "the breakpoint set by [tester] has paused the step; continue with: tutti step resume "
           "wf 1 b");
  w.stop();
}
