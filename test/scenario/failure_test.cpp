#include "test/scenario/support/world.hpp"

/// Hooks, loops that bear failures, and restarts with a mended definition.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

/// Adds the jobs `on_failure` and `on_success`.
void push_with_hooks(world& w, const std::string& keys) {
  auto request = definition(keys);
  auto hook = definition(one_job("params: {said: $run_message}")).workflow.steps.front();
  for (auto when : {model::run_result::failure, model::run_result::success}) {
    hook.id = std::string{when == model::run_result::failure ? "on_failure" : "on_success"};
    hook.runs_on = when;
    request.workflow.steps.push_back(hook);
  }
  REQUIRE(w.ask(workflow_entity("wf"), push_definition{request, {"tester", {}, false}}));
}

std::string restart_in_version(world& w, const std::string& version = "latest") {
  restart_instance request;
  request.version = restart_version{.name = version};
  return said(w.restart_with(request));
}

std::string job_named(const std::string& id, const std::string& more = {}) {
  return "job: {id: " + id + ", type: shell, command: work, " + more + "}, ";
}

std::string jobs_in_a_row(const std::string& jobs, const std::string& keys = {}) {
  return "\n    " + keys + "\n    dag: sequential\n    jobs: [" + jobs + "]";
}

/// The foreach `f` over `i`, one iteration at a time.
std::string loop_over(const std::string& values, const std::string& jobs,
                      const std::string& more = {}) {
  return "foreach: {id: f, concurrency: 1, loop_params: {i: [" + values
         + "]}, dag: sequential, jobs: [" + jobs + "], " + more + "}, ";
}

/// Ends the job `s` of iteration after iteration: `+` succeeds, `-` fails.
void end_iterations_as(world& w, std::string_view results) {
  std::int64_t number = 0;
  for (const auto result : results)
    if (const auto run = w.iteration("f", ++number); result == '+')
      w.done("s", run, R"({"n": 7})");
    else
      w.kill_step("s", run);
}

} // namespace

// -- hooks ----------------------------------------------------------------------------------------

TEST_CASE("on_failure runs after all other steps and names the one that failed") {
  world w;
  push_with_hooks(w, "\n    jobs: [" + job_named("a") + job_named("b") + "]");
  w.start();
  w.kill_step("a");
  CHECK_FALSE(w.has_job("on_failure"));
  w.done("b");
  CHECK(w.run() == "IN_PROGRESS");
  CHECK(w.step_param("on_failure", "said").starts_with("\"wf/1 FAILED at step a: tester"));
  CHECK(w.restart_step("a") == "409");
  w.done("on_failure");
  CHECK(w.run() == "FAILED");
  CHECK(w.attempts("on_failure") == "#1 SUCCEEDED");
  CHECK(w.leaf_count() == 2);

  w.restart();
  w.done("a");
  CHECK_FALSE(w.has_job("on_failure"));
  w.done("on_success");
  CHECK(w.run() == "SUCCEEDED");
  w.restart();
  CHECK(w.run({1, 3}) == "SUCCEEDED");
}

TEST_CASE("a hook that fails, hangs or is killed does not change the result") {
  world w;
  push_with_hooks(w, one_noop());
  w.starts(3);
  w.user_error("on_success", 1);
  w.pass(3600);
  w.kill(3);
  CHECK(w.runs(3) == "SUCCEEDED SUCCEEDED SUCCEEDED");
  CHECK(w.attempts("on_success", 1) == "#1 FATALLY_FAILED");
  CHECK(w.attempts("on_success", 2) == "#1 TIMED_OUT");
}

TEST_CASE("on_failure outlives the timeout of its run and FAIL_IMMEDIATELY; a stop has no hook") {
  world w;
  push_with_hooks(w, jobs_in_a_row(job_named("a", "failure_mode: FAIL_IMMEDIATELY"), "timeout: 5"));
  w.starts(3);
  w.pass(5);
  w.platform_error("on_failure", 1);
  w.pass(60);
  CHECK(w.step_param("on_failure", "failure_message")
        == "\"The workflow instance run reached its timeout.\"");
  w.done("on_failure", 1);
  w.kill_step("a", 2);
  w.done("on_failure", 2);
  CHECK(w.attempts("on_failure", 2) == "#1 SUCCEEDED");
  w.stop(3);
  CHECK(w.runs(3) == "TIMED_OUT FAILED STOPPED");
}

// -- loops ----------------------------------------------------------------------------------------

TEST_CASE(
  "with max_failures all, a loop runs to its end, fails, and a restart repeats the failures") {
  world w;
  push_with_hooks(w, jobs_in_a_row(loop_over("1, 2, 3, 4", job_named("s"), "max_failures: all")));
  w.start();
  end_iterations_as(w, "-+-+");
  CHECK(w.step_param("on_failure", "failure_message")
          .starts_with("\"2 of 4 iterations failed: 1, 3; iteration 1 FAILED at step s: tester"));
  w.done("on_failure");
  CHECK(w.run() == "FAILED");
  w.restart();
  for (auto i : {1, 3})
    w.done("s", w.iteration("f", i));
  CHECK(w.attempts("f") == "#1 SUCCEEDED");
}

TEST_CASE("no iteration begins once the share of failures is reached; timeouts count") {
  world w;
  w.push(
    jobs_in_a_row(loop_over("1, 2, 3, 4, 5", job_named("s", "timeout: 5"), "max_failures: 30%")));
  w.start();
  end_iterations_as(w, "-+");
  w.begins("s", w.iteration("f", 3));
  w.pass(5);
  CHECK(w.run() == "FAILED");
  CHECK(w.details("f") == R"({"TIMED_OUT":[3],"FAILED":[1],"SUCCEEDED":[2]})");
}

TEST_CASE("failed iterations are left out of all arrays that a step takes from the loop") {
  world w;
  w.push(jobs_in_a_row(
    loop_over("10, 20, 30", "job: {id: p, type: noop}, "
                              + job_named("s", "params: {n: 0}, failure_mode: IGNORE_FAILURE"))
    + job_named("b", R"~(params: {"!is<array<long>>": "params.getFromForeach('f', 'p', 'i')",
      "!ns<array<long>>": "params.getFromForeach('f', 's', 'n')",
      "!at<array<long>>": "params.getFromForeach('f', 's', 'loop_index')"})~")));
  w.start();
  end_iterations_as(w, "+-+");
  CHECK(w.step_param("b", "is") == "[10,30]");
  CHECK(w.step_param("b", "ns") == "[7,7]");
  CHECK(w.step_param("b", "at") == "[0,2]");
  CHECK(w.step_tells("b", "failed or never ran: 2"));
}

TEST_CASE("a loop goes on from its last attempt that began, although a skipped one followed") {
  world w;
  w.push(R"(
    jobs:
      - job: {id: slow, type: shell, command: work}
      - while:
          id: l
          loop_params: {page: 1}
          condition: page < 3
          jobs: [job: {id: a, type: shell, command: work, params: {"!page<long>": page + 1}}])");
  w.start();
  const std::string id{w.artifact("l", "maestro_while").at("loop_workflow_id").as_string()};
  w.kill();
  w.restart();
  w.done("a", {1, 0, id});
  w.kill_step("a", {2, 0, id});
  w.skip("l");
  w.done("slow");
  w.restart_step("l");
  CHECK(w.run({1, 3, id}) == "NC");
  w.done("a", {2, 0, id});
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.leaf_count() == 3);
}

// -- another version ------------------------------------------------------------------------------

TEST_CASE("a restart keeps its version unless it names one") {
  world w;
  w.push(jobs_in_a_row(job_named("a") + job_named("b", "params: {text: typo}")));
  w.start();
  w.done("a", {}, R"({"n": 7})");
  w.push(jobs_in_a_row(job_named("a") + job_named("b", "params: {text: '${n@a}'}")));
  CHECK(restart_in_version(w) == "400");
  w.kill();
  w.restart();
  CHECK(w.step_param("b", "text") == "\"typo\"");
  w.kill();
  CHECK(restart_in_version(w, "9") == "404");
  CHECK(restart_in_version(w) == "CREATED");
  CHECK(w.step_param("b", "text") == "7");
  w.done("b");
  CHECK(w.aggregate() == "a 1 SUCCEEDED, b 3 SUCCEEDED");
  CHECK(w.view().at("workflow_version_id") == 2);
}

TEST_CASE("new steps run in their order, and so do complete steps behind them") {
  world w;
  w.push(jobs_in_a_row(job_named("a") + job_named("gone")));
  w.start();
  w.done("a");
  w.kill();
  w.push(jobs_in_a_row(job_named("first") + job_named("a") + job_named("last")));
  restart_in_version(w);
  w.kill();
  w.restart();
  CHECK_FALSE(w.has_job("last"));
  w.done("first");
  w.done("a");
  w.done("last");
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.aggregate() == "first 3 SUCCEEDED, a 3 SUCCEEDED, last 3 SUCCEEDED");
}

TEST_CASE("a new transition from a kept step is evaluated with the outputs of that step") {
  for (const std::string name : {"typo", "n"}) {
    world w;
    w.push(one_job());
    w.start();
    w.done("a", {}, R"({"n": 7})");
    w.push("\n    jobs: [" + job_named("a", "transition: [IF " + name + " > 9 THEN b]")
           + job_named("b") + "]");
    restart_in_version(w);
    CHECK(w.run() == (name == "n" ? "SUCCEEDED" : "FAILED"));
    CHECK((name == "n" ? w.attempts("b") == "#1 UNSATISFIED"
                       : w.tells("from [a] to [b] cannot be evaluated")));
  }
}

TEST_CASE("a new version renews changed params and those made of them, and keeps given ones") {
  world w;
  const auto push_with = [&](const std::string& text) {
    w.push(jobs_in_a_row(job_named("a", "params: {seen: $path $who, lot: $dice}"),
                         "params: {bucket: " + text + ", who: " + text
                           + ", path: $bucket/x, '!dice<double>': Math.random()}"));
  };
  push_with("old");
  w.start();
  const auto lot = w.step_param("a", "lot");
  w.kill();
  w.restart(run_policy::restart_from_incomplete, {},
            R"({"who": {"type": "STRING", "value": "me"}})");
  w.kill();
  push_with("new");
  restart_in_version(w);
  CHECK(w.step_param("a", "seen") == "\"new/x me\"");
  CHECK(w.step_param("a", "lot") == lot);
}

TEST_CASE(
  "a new version keeps the unchanged steps of iterations, unless their loop values differ") {
  world w;
  w.push(jobs_in_a_row(loop_over("1, 2, 3", "job: {id: p, type: noop}, " + job_named("s"))));
  w.start();
  end_iterations_as(w, "++-");
  w.push(jobs_in_a_row(loop_over("1, 20, 3", "job: {id: p, type: noop}, " + job_named("t"))));
  restart_in_version(w);
  for (auto i : {1, 2, 3})
    w.done("t", w.iteration("f", i));
  CHECK(w.steps(w.iteration("f", 1)) == "t#1 SUCCEEDED");
  CHECK(w.attempts("p", w.iteration("f", 2)) == "#1 SUCCEEDED");
  CHECK(w.steps(w.iteration("f", 3)) == "t#1 SUCCEEDED");
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.leaf_count() == 6);
}

TEST_CASE("the rollup forgets the iterations that a new version drops") {
  world w;
  auto push_with = [&](const std::string& values) {
    w.push(jobs_in_a_row(loop_over(values, "job: {id: p, type: noop}, " + job_named("s"))));
  };
  push_with("1, 2, 3");
  w.start();
  end_iterations_as(w, "++-");
  push_with("1");
  restart_in_version(w);
  CHECK(w.run() == "SUCCEEDED");
  CHECK(model::to_text(w.loop("f").at("foreach_overview").at("rollup"))
        == R"({"total_leaf_count":2,"overview":{"SUCCEEDED":{"cnt":2}}})");
  CHECK(w.leaf_count() == 2);
}

TEST_CASE("a loop that shrinks by several chunks and grows again counts each step once") {
  world w;
  auto push_with = [&](int count) {
    std::string values = "1";
    for (auto i = 2; i <= count; ++i)
      values += ", " + std::to_string(i);
    w.push(jobs_in_a_row("foreach: {id: f, loop_params: {i: [" + values + "]}, jobs: ["
                         + job_named("s") + "]}"));
  };
  push_with(140);
  w.start();
  for (auto i = 2; i <= 140; ++i)
    w.done("s", w.iteration("f", i));
  end_iterations_as(w, "-");
  CHECK(w.leaf_count() == 140);
  push_with(3);
  restart_in_version(w);
  end_iterations_as(w, "-");
  CHECK(w.leaf_count() == 3);
  push_with(5);
  restart_in_version(w);
  for (auto i : {1, 4, 5})
    w.done("s", w.iteration("f", i));
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.leaf_count() == 5);
}

TEST_CASE("a status whose steps were all taken back is no longer counted") {
  leaf_counts loop;
  loop.add(model::step_status::completed_with_error, 1);
  leaf_counts report;
  report.subtract(loop);
  loop.add(report);
  CHECK(loop.by_status.empty());
}

TEST_CASE("a restart that names a version brings the mended subworkflow along") {
  world w;
  const run_at child{1, 0, "child"};
  w.push(jobs_in_a_row(job_named("a") + job_named("b")), {.workflow = "child"});
  w.push(jobs_in_a_row("subworkflow: {id: s, workflow_id: child}"));
  w.start();
  w.done("a", child);
  w.kill(child);
  w.push(jobs_in_a_row(job_named("a") + job_named("c")), {.workflow = "child"});
  restart_in_version(w);
  w.done("c", child);
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.aggregate(child) == "a 1 SUCCEEDED, c 2 SUCCEEDED");
}

TEST_CASE("a dollar in a value survives a loop, a subworkflow and a restart") {
  world w;
  w.push(one_job("params: {seen: $secret}"), {.workflow = "child"});
  w.push(jobs_in_a_row(loop_over("1", "subworkflow: {id: s, workflow_id: child}"),
                       "params: {secret: pa$$word $$$$x $$owner}"));
  w.start();
  for (auto run : {1, 2, 3}) {
    CHECK(w.step_param("a", "seen", {1, run, "child"}) == "\"pa$word $$x $owner\"");
    w.kill();
    CHECK(w.restart() == "CREATED");
  }
}
