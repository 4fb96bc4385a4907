#include "test/scenario/keys/keyed_world.hpp"

/// Workflows that start on, or wait for, the ends of the runs of the workflow `wf`.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

class followed_world : public keyed_world {
public:
  followed_world() { push("run_strategy: parallel\n" + one_job("retry: {errors: 0}")); }

  void push_follower(const std::string& id, const std::string& input) {
    push("start_on: {" + input + "}\n" + one_noop(), {.workflow = id});
  }

  std::int64_t succeed_on(int day) {
    const auto instance = start_day(day);
    done("a", instance);
    pass(1);
    return instance;
  }

  std::int64_t fail_on(int day) {
    const auto instance = start_day(day);
    user_error("a", instance);
    pass(1);
    return instance;
  }

  std::string day_of(const std::string& id, std::int64_t instance) const {
    const auto run = view({instance, 0, id});
    return std::string{run.at("params").at("day").at("evaluated_result").as_string()};
  }
};

} // namespace

TEST_CASE("a success and a failure each start only their own follower, and a stop starts none") {
  followed_world w;
  w.push_follower("next", R"("workflow:wf": {})");
  w.push_follower("alert", R"("workflow:wf/failed": {})");
  w.succeed_on(1);
  w.succeed_on(1);
  CHECK(w.instances("next") == 2);
  CHECK(w.instances("alert") == 0);
  const auto failed = w.fail_on(2);
  w.stop(w.start_day(3));
  w.pass(1);
  CHECK(w.instances("next") == 2);
  CHECK(w.instances("alert") == 1);
  CHECK(w.signal("workflow:wf/failed").at("payload").at("instance_id") == failed);
  CHECK(w.restart(run_policy::restart_from_incomplete, failed) == "CREATED");
  w.done("a", failed);
  w.pass(1);
  CHECK(w.instances("next") == 3);
}

TEST_CASE("a follower with a date key runs for the day of the run, and again after a correction") {
  followed_world w;
  w.push_follower("next", R"("workflow:wf": {day: $day})");
  w.succeed_on(5);
  w.succeed_on(6);
  w.succeed_on(5);
  w.pass(120);
  REQUIRE(w.instances("next") == 3);
  CHECK(w.day_of("next", 1) == "20230105");
  CHECK(w.day_of("next", 2) == "20230106");
  CHECK(w.day_of("next", 3) == "20230105");
}

TEST_CASE("runs that ended before the first follower start nothing, but one in progress does") {
  followed_world w;
  w.succeed_on(1);
  const auto running = w.start_day(2);
  w.push_follower("next", R"("workflow:wf": {day: $day})");
  w.pass(120);
  CHECK(w.instances("next") == 0);
  w.done("a", running);
  w.pass(1);
  REQUIRE(w.instances("next") == 1);
  CHECK(w.day_of("next", 1) == "20230102");
}

TEST_CASE("a step finds a run that ended before anybody followed its workflow") {
  followed_world w;
  w.succeed_on(1);
  w.fail_on(2);
  for (const std::string day : {"1", "2"}) {
    w.push(R"(jobs: [job: {id: a, type: noop, wait_for: {"workflow:wf": {day: 2023010)" + day
             + "}}}]",
           {.workflow = "day" + day});
    w.start("day" + day);
  }
  CHECK(w.run({1, 0, "day1"}) == "SUCCEEDED");
  CHECK(w.run({1, 0, "day2"}) == "IN_PROGRESS");
  w.succeed_on(2);
  CHECK(w.run({1, 0, "day2"}) == "SUCCEEDED");
}

TEST_CASE("a workflow can be followed before its first push") {
  followed_world w;
  w.push_follower("next", R"("workflow:later": {})");
  CHECK(w.explains("next", "there is no workflow [later]"));
  w.push(one_noop(), {.workflow = "later"});
  CHECK(w.explains("next", "until a run of workflow [later] succeeds"));
  w.start("later");
  w.pass(1);
  CHECK(w.instances("next") == 1);
}

TEST_CASE("a workflow stays followed across its deletion") {
  followed_world w;
  w.push(one_noop(), {.workflow = "again"});
  w.push_follower("next", R"("workflow:again": {})");
  REQUIRE(w.ask(workflow_entity("again"), delete_workflow{.caller = "ana"}));
  w.pass(3600);
  w.push(one_noop(), {.workflow = "again"});
  w.start("again");
  w.pass(1);
  CHECK(w.instances("next") == 1);
}

TEST_CASE("workflows that follow each other stop after one round") {
  followed_world w;
  w.push_follower("ping", R"("workflow:pong": {})");
  w.push_follower("pong", R"("workflow:ping": {})");
  w.start("ping");
  w.pass(600);
  CHECK(w.instances("ping") == 2);
  CHECK(w.instances("pong") <= 2);
  CHECK(w.explains("pong", "would never end") != w.explains("ping", "would never end"));
}

TEST_CASE("a workflow that announces a signal of this name itself gets no second event") {
  followed_world w;
  w.push(R"(jobs: [job: {id: a, type: noop, announce: {"workflow:own": {n: 1}}}])",
         {.workflow = "own"});
  w.push_follower("next", R"("workflow:own": {})");
  w.start("own");
  w.pass(1);
  CHECK(w.instances("next") == 1);
}

TEST_CASE("a workflow that nobody follows announces nothing") {
  followed_world w;
  w.succeed_on(1);
  CHECK(w.rows_of('n') == 0);
}

TEST_CASE("a trigger from before protocol 7 is connected by the next activation") {
  followed_world w;
  // `next` follows `wf`, whose first run has succeeded.
  w.load_snapshot("protocol-6-run-end-trigger");
  w.push_follower("next", R"("workflow:wf": {})");
  CHECK(w.instances("next") == 0);
  w.succeed_on(2);
  CHECK(w.instances("next") == 1);
}
