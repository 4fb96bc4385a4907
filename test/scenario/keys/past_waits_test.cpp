#include "test/scenario/keys/keyed_world.hpp"

/// A step with `depends_on_past` waits for the repair of its previous run.
namespace tutti::scenario {

using namespace engine;

namespace {

/// `a` depends on its past, and `b` follows it. Only the test starts runs.
class repair_world : public keyed_world {
public:
  using step_ids = std::vector<std::string>;

  static model::workflow_create_request chain(const std::string& strategy) {
    return scenario::definition(
      "jobs: [job: {id: a, type: shell, command: x, retry: {errors: 0}, depends_on_past: true},"
      " job: {id: b, type: shell, command: x, retry: {errors: 0}}]\n"
      "dag: sequential\nschedule: 0 6 * * *\nrun_strategy: "
        + strategy,
      {.is_active = false});
  }

  explicit repair_world(const model::workflow_create_request& request) {
    REQUIRE(ask(workflow_entity("wf"), push_definition{request, {"tester", {}, false}}));
  }

  void complete(std::int64_t instance) {
    done("a", instance);
    done("b", instance);
  }
};

} // namespace

TEST_CASE("a run waits for the repair of its past, and lends its slot to that repair") {
  repair_world w{repair_world::chain("sequential")};
  for (const auto day : {1, 2, 3})
    w.start_day(day);
  w.user_error("a", 1);
  w.pass(30);
  CHECK(w.runs(3) == "FAILED IN_PROGRESS CREATED");
  CHECK(w.is_stalled_by("run 1 has failed for 2023-01-01"));
  w.restart();
  CHECK_FALSE(w.is_stalled_by(""));
  w.done("a", 1);
  CHECK_FALSE(w.has_job("a", 2));
  w.done("b", 1);
  CHECK(w.run(3) == "CREATED");
  w.complete(2);
  CHECK(w.has_job("a", 3));
}

TEST_CASE("a run waits for missing dates, which borrow its slot one at a time") {
  repair_world w{repair_world::chain("sequential")};
  w.complete(w.start_day(1));
  w.start_day(5);
  CHECK(w.is_stalled_by("no run has started for 2023-01-0"));
  w.backfill(2, 4);
  w.pass(10);
  for (const auto instance : {3, 4, 5}) {
    CHECK(w.state().active_count == 2);
    CHECK_FALSE(w.has_job("a", 2));
    w.complete(instance);
  }
  CHECK(w.has_job("a", 2));
}

TEST_CASE("a step that has waited for a day rarely asks, and notices a missing date immediately") {
  repair_world w{repair_world::chain("sequential")};
  w.complete(w.start_day(1));
  w.start_day(3);
  w.pass(86'400);
  auto messages = 0;
  w.hold_back = [&](const auto&, const auto&) {
    ++messages;
    return false;
  };
  w.pass(3600);
  CHECK(messages < 30);
  w.hold_back = {};
  w.complete(w.start_day(2));
  CHECK(w.has_job("a", 2));
}

TEST_CASE("a step that has waited for a day lends its slot immediately to any earlier date") {
  repair_world w{repair_world::chain("sequential")};
  w.complete(w.start_day(1));
  w.user_error("a", w.start_day(2));
  w.start_day(3);
  w.pass(86'400);
  CHECK(w.has_job("a", w.start_day(1)));
}

TEST_CASE("a waiting run also lends the slot of its backfill") {
  repair_world w{repair_world::chain("parallel")};
  auto start = views::backfill_start(w.plan(1, 3), "ana", w.make_uuid());
  start.spec.concurrency = 1;
  REQUIRE(w.ask(workflow_entity("wf"), start));
  w.pass(1);
  w.user_error("a", 1);
  w.restart();
  CHECK(w.run(3) == "CREATED");
  for (const auto instance : {1, 2, 3})
    w.complete(instance);
  CHECK(w.run(3) == "SUCCEEDED");
}

TEST_CASE("a failure that a cleanup hides holds up the next run and its cleanup") {
  auto request = repair_world::chain("parallel");
  request.workflow.result_from = model::result_source::leaves;
  request.workflow.steps[1].trigger_rule = model::trigger_rule::all_done;
  repair_world w{request};
  w.backfill(1, 2);
  w.user_error("a", 1);
  w.done("b", 1);
  CHECK(w.steps(2) == "a#1 WAITING_FOR_SIGNALS, b NC");
  CHECK(w.is_stalled_by("run 1 has finished as SUCCEEDED with this step FATALLY_FAILED"));
  w.restart_step("a", 1);
  w.done("a", 1);
  CHECK(w.has_job("a", 2));
}

TEST_CASE("a bypass, a stop and wait_timeout end the wait for a repair") {
  auto request = repair_world::chain("parallel");
  request.workflow.steps[0].wait_timeout = model::parsable_long{std::int64_t{60}};
  repair_world w{request};
  w.user_error("a", w.start_day(1));
  w.start_day(2);
  w.pass(60);
  CHECK(w.step_tells("a", "wait_timeout", 2));
  w.stop(w.start_day(3));
  w.pass(10);
  CHECK_FALSE(w.is_stalled_by(""));
  w.bypass("a", w.start_day(4));
  CHECK(w.has_job("a", 4));
  CHECK_FALSE(w.is_stalled_by(""));
}

TEST_CASE("past_steps makes a step wait for other steps of the previous run") {
  auto request = repair_world::chain("parallel");
  request.workflow.steps[0].past_steps = repair_world::step_ids{"b"};
  repair_world w{request};
  w.backfill(1, 2);
  w.done("a", 1);
  w.user_error("b", 1);
  CHECK(w.is_stalled_by("with step [b] FATALLY_FAILED"));
  w.restart();
  w.pass(10);
  CHECK_FALSE(w.has_job("a", 2));
  w.done("b", 1);
  CHECK(w.has_job("a", 2));
}

TEST_CASE("with past_steps, neither a missing date nor the run before a skip counts") {
  auto request = repair_world::chain("parallel");
  request.workflow.steps[0].past_steps.emplace();
  request.workflow.steps[0].run_if = "RUN_DATE != '20230102'";
  repair_world w{request};
  w.user_error("a", w.start_day(1));
  w.start_day(2);
  CHECK(w.has_job("a", w.start_day(4)));
}

} // namespace tutti::scenario
