#include "test/scenario/support/world.hpp"

#include <boost/json.hpp>

/// Group C: stop, kill and skip of single steps.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

const std::string job_then_noop = R"(
    jobs:
      - job: {id: a, type: shell, command: work, transition: [b]}
      - job: {id: b, type: noop})";

const std::string no_retry = R"({"error_retry_limit": 0})";

/// A job with a failure mode beside one that goes on.
std::string two_jobs(const std::string& mode) {
  return R"(
    jobs:
      - job: {id: a, type: shell, command: work, failure_mode: )"
         + mode + R"(, transition: [b]}
      - job: {id: b, type: noop}
      - job: {id: c, type: shell, command: work})";
}

/// A loop f of three processes, and what is behind it.
const std::string loop = R"(
    jobs:
      - foreach:
          id: f
          loop_params: {i: [1, 2, 3]}
          transition: [after]
          jobs: [job: {id: s, type: shell, command: work}]
      - job: {id: after, type: noop})";

} // namespace

TEST_CASE("C6: a stop of one step leaves other branches alone") {
  world w;
  w.push(R"(
    jobs:
      - job: {id: a, type: noop, transition: [b, c]}
      - job: {id: b, type: sleep, sleep_seconds: 60, transition: [e]}
      - job: {id: c, type: sleep, sleep_seconds: 5, transition: [d]}
      - job: {id: d, type: noop}
      - job: {id: e, type: noop})");
  w.start();
  CHECK(w.stop_step("b") == "#1 STOPPED");
  CHECK(w.run() == "IN_PROGRESS");
  w.pass(5);
  CHECK(w.steps() == "a#1 SUCCEEDED, b#1 STOPPED, c#1 SUCCEEDED, d#1 SUCCEEDED, e NC");
  CHECK(w.run() == "STOPPED");
  CHECK(w.step_tells("b", "User [tester] take action [STOP] on the step due to reason: "
                          "[manual step instance API call]"));
}

TEST_CASE("C7: a stop of a step in its back-off ends it with one more attempt") {
  world w;
  w.push(one_job());
  w.start();
  w.user_error("a");
  CHECK(w.stop_step("a") == "#2 STOPPED");
  CHECK(w.attempts("a") == "#1 USER_FAILED, #2 STOPPED");
  CHECK(w.run() == "STOPPED");
}

TEST_CASE("C8: a kill of one step with IGNORE_FAILURE lets its successors run") {
  world w;
  w.push(two_jobs("ignore_failure"));
  w.start();
  CHECK(w.kill_step("a") == "#1 COMPLETED_WITH_ERROR");
  CHECK(w.steps() == "a#1 COMPLETED_WITH_ERROR, b#1 SUCCEEDED, c#1 STARTING");
  w.done("c");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("C8: a kill of one step with FAIL_IMMEDIATELY stops the others") {
  world w;
  w.push(two_jobs("fail_immediately"));
  w.start();
  CHECK(w.kill_step("a") == "#1 FATALLY_FAILED");
  CHECK(w.steps() == "a#1 FATALLY_FAILED, b NC, c#1 STOPPED");
  CHECK(w.run() == "FAILED");
}

TEST_CASE("C8: a kill of one step is never tried again") {
  world w;
  w.push(two_jobs("fail_after_running"));
  w.start();
  CHECK(w.kill_step("a") == "#1 FATALLY_FAILED");
  CHECK(w.steps() == "a#1 FATALLY_FAILED, b NC, c#1 STARTING");
  w.done("c");
  CHECK(w.run() == "FAILED");
}

TEST_CASE("C9: a skipped step ends at once, and its successors run") {
  world w;
  w.push(sleep_then_noop());
  w.start();
  CHECK(w.skip("a") == "#1 SKIPPED");
  CHECK(w.steps() == "a#1 SKIPPED, b#1 SUCCEEDED");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("C9: the process of a skipped step is ended first") {
  world w;
  w.push(job_then_noop);
  w.start();
  w.jobs_obey = false;
  CHECK(w.skip("a") == "waits");
  CHECK(w.is_told_to_end("a"));
  CHECK(w.steps() == "a#1 STARTING, b NC");
  w.done("a");
  CHECK(w.steps() == "a#1 SKIPPED, b#1 SUCCEEDED");
}

TEST_CASE("C10: a step that was not created, or that nobody selected, cannot be skipped") {
  world w;
  w.push(R"(
    jobs:
      - job: {id: a, type: noop, transition: ["IF 1 > 2 THEN b", c]}
      - job: {id: b, type: noop}
      - job: {id: c, type: sleep, sleep_seconds: 60, transition: [d]}
      - job: {id: d, type: noop})");
  w.start();
  CHECK(w.skip("d") == "400");
  CHECK(w.skip("b") == "400");
  CHECK(w.skip("zz") == "400");
  CHECK(w.steps() == "a#1 SUCCEEDED, b#1 UNSATISFIED, c#1 RUNNING, d NC");
  w.stop();
}

TEST_CASE("C11: a skip in the back-off makes one more attempt, which is initialized") {
  world w;
  w.push(job_then_noop);
  w.start();
  w.user_error("a");
  CHECK(w.skip("a") == "#2 SKIPPED");
  CHECK(w.attempts("a") == "#1 USER_FAILED, #2 SKIPPED");
  CHECK(w.step_time("a", "initialize_time") == w.now);
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("C12: a skip of a failed step of an ended run makes a run that passes it over") {
  world w;
  w.push(job_then_noop, {.retry = {{"a", no_retry}}});
  w.start();
  w.user_error("a");
  REQUIRE(w.run() == "FAILED");
  CHECK(w.skip("a") == "restarted in run 2");
  CHECK(w.steps() == "a#1 SKIPPED, b#1 SUCCEEDED");
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.step_tells("a", "Step is skipped because of a user skip action."));
  CHECK(w.aggregate() == "a 2 SKIPPED, b 2 SUCCEEDED");
}

TEST_CASE("C13: a skip of a failed step passes it over while its run goes on") {
  world w;
  w.push(two_jobs("fail_after_running"), {.retry = {{"a", no_retry}}});
  w.start();
  w.user_error("a");
  CHECK(w.skip("a") == "restarted as #2");
  CHECK(w.attempts("a") == "#1 FATALLY_FAILED, #2 SKIPPED");
  CHECK(w.steps() == "a#2 SKIPPED, b#1 SUCCEEDED, c#1 STARTING");
  w.done("c");
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.run({1, 2}) == "NC");
}

TEST_CASE("C14: a second action on a step is a conflict until the first is done") {
  world w;
  w.push(job_then_noop);
  w.start();
  w.jobs_obey = false;
  CHECK(w.stop_step("a") == "waits");
  CHECK(w.stop_step("a") == "409");
  CHECK(w.skip("a") == "409");
  w.user_error("a");
  CHECK(w.steps() == "a#1 STOPPED, b NC");
}

TEST_CASE("C14: an action on the run counts before the one on its step") {
  world w;
  w.push(job_then_noop);
  w.start();
  w.jobs_obey = false;
  CHECK(w.skip("a") == "waits");
  w.kill();
  w.user_error("a");
  CHECK(w.steps() == "a#1 FATALLY_FAILED, b NC");
  CHECK(w.run() == "FAILED");
}

TEST_CASE("C14: an action on a step takes the place of its own timeout") {
  world w;
  w.push(one_job("timeout: 2"), {.retry = {{"a", R"({"timeout_retry_limit": 3})"}}});
  w.start();
  w.begins("a");
  w.jobs_obey = false;
  w.pass(2);
  CHECK(w.skip("a") == "waits");
  w.user_error("a");
  CHECK(w.attempts("a") == "#1 SKIPPED");
}

TEST_CASE("C15: a stop goes on when nobody waits for it any more") {
  world w;
  w.push(job_then_noop);
  w.start();
  w.jobs_obey = false;
  CHECK(w.stop_step("a") == "waits");
  w.pass(100);
  CHECK(w.steps() == "a#1 STARTING, b NC");
  w.user_error("a");
  CHECK(w.run() == "STOPPED");
}

TEST_CASE("C19: a step of an ended run can be neither stopped nor killed") {
  world w;
  w.push(one_noop());
  w.start();
  CHECK(w.stop_step("a") == "400");
  CHECK(w.kill_step("a") == "400");
}

TEST_CASE("C19: only steps that have begun and have not ended can be stopped") {
  world w;
  w.push(R"(
    jobs:
      - job: {id: a, type: noop, transition: [b]}
      - job: {id: b, type: sleep, sleep_seconds: 60, transition: [c]}
      - job: {id: c, type: noop})");
  w.start();
  CHECK(w.stop_step("a") == "400");
  CHECK(w.stop_step("c") == "404");
  CHECK(w.stop_step("zz") == "400");
  w.stop();
}

TEST_CASE("a condition behind a skipped step finds parameters that were not evaluated yet") {
  world w;
  w.push(R"(
    jobs:
      - job: {id: a, type: shell, command: work, params: {n: 2, bad: "${nothing}"},
              transition: ["IF n == 2 THEN b", "IF n == 3 THEN c"]}
      - job: {id: b, type: noop, params: {"!p<long>": a__n}}
      - job: {id: c, type: noop})",
         {.retry = {{"a", no_retry}}});
  w.start();
  REQUIRE(w.run() == "FAILED");
  CHECK(w.skip("a") == "restarted in run 2");
  // Those that the conditions have used are kept.
  CHECK(w.step_param("b", "p") == "2");
  CHECK(w.steps() == "a#1 SKIPPED, b#1 SUCCEEDED, c#1 UNSATISFIED");
}

// -- steps with runs below them -------------------------------------------------------------------

TEST_CASE("E12: a kill of a foreach stops its iterations and fails the step") {
  world w;
  w.push(loop);
  w.start();
  CHECK(w.kill_step("f") == "#1 FATALLY_FAILED");
  CHECK(w.details("f") == R"({"STOPPED":[[1,3]]})");
  CHECK(w.steps(w.iteration("f", 1)) == "s#1 STOPPED");
  CHECK(w.run() == "FAILED");
}

TEST_CASE("a skip of a foreach stops its iterations, and what is behind it runs") {
  world w;
  w.push(loop);
  w.start();
  w.done("s", w.iteration("f", 2));
  CHECK(w.skip("f") == "#1 SKIPPED");
  CHECK(w.details("f") == R"({"STOPPED":[1,3],"SUCCEEDED":[2]})");
  CHECK(w.steps() == "f#1 SKIPPED, after#1 SUCCEEDED");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("a step inside an iteration is skipped by itself") {
  world w;
  w.push(loop);
  w.start();
  CHECK(w.skip("s", w.iteration("f", 2)) == "#1 SKIPPED");
  CHECK(w.run(w.iteration("f", 2)) == "SUCCEEDED");
  w.done("s", w.iteration("f", 1));
  w.done("s", w.iteration("f", 3));
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("a stop of a while ends the iteration that runs") {
  world w;
  w.push(R"(
    jobs:
      - while:
          id: w
          condition: i < 3
          loop_params: {i: 0}
          jobs: [job: {id: s, type: shell, command: work}])");
  w.start();
  CHECK(w.stop_step("w") == "#1 STOPPED");
  CHECK(w.run() == "STOPPED");
}

TEST_CASE("a skip of a subworkflow step stops the child") {
  world w;
  w.push(one_job(), {.workflow = "child"});
  w.push(R"(
    jobs:
      - subworkflow: {id: sub, workflow_id: child, transition: [after]}
      - job: {id: after, type: noop})");
  w.start();
  CHECK(w.skip("sub") == "#1 SKIPPED");
  CHECK(w.run({1, 1, "child"}) == "STOPPED");
  CHECK(w.steps() == "sub#1 SKIPPED, after#1 SUCCEEDED");
}
