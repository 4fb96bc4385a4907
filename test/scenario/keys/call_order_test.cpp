#include "test/scenario/keys/keyed_world.hpp"

/// A parallel backfill calls a subworkflow whose step has `depends_on_past`.
namespace tutti::scenario {

namespace {

std::string call_of(const std::string& id, const std::string& more = {}) {
  return fmt::format("subworkflow: {{id: call, workflow_id: {}, version: latest{}}}", id, more);
}

class calling_world : public keyed_world {
public:
  /// Three dates run `a`, and then the caller. The later two finish `a` first.
  void reach_calls(const std::string& caller, const std::string& strategy = "sequential") {
    push(one_job("depends_on_past: true, params: {seen: $RUN_DATE}") + "run_strategy: " + strategy,
         {.workflow = "totals"});
    push("run_strategy: parallel\ndag: sequential\n"
         "jobs: [job: {id: a, type: shell, command: x, retry: {errors: 0}}, "
         + caller + "]");
    backfill(1, 3);
    done("a", 3);
    done("a", 2);
    pass(2);
  }

  /// The days of the month for which `totals` has run, in order.
  std::string finish_totals() {
    std::string days;
    pass(2);
    for (std::int64_t instance = 1; instance <= instances("totals"); ++instance) {
      done("a", {instance, 0, "totals"});
      days += step_param("a", "seen", {instance, 0, "totals"}).at(8);
      pass(2);
    }
    return days;
  }

  void check_order() {
    CHECK(instances("totals") == 0);
    done("a", 1);
    CHECK(finish_totals() == "123");
    CHECK(runs(3) == "SUCCEEDED SUCCEEDED SUCCEEDED");
  }
};

} // namespace

TEST_CASE("calls of a subworkflow with depends_on_past keep the order of their dates") {
  calling_world w;
  w.reach_calls(call_of("totals"));
  w.check_order();
}

TEST_CASE("a call waits for the start of the earlier subworkflow, and not for its end") {
  calling_world w;
  w.reach_calls(call_of("totals"), "parallel");
  w.done("a", 1);
  w.pass(2);
  CHECK(w.instances("totals") == 3);
  CHECK(w.finish_totals() == "123");
}

TEST_CASE("calls from a loop keep the order of their dates") {
  calling_world w;
  w.reach_calls("foreach: {id: each, loop_params: {n: [1]}, jobs: [" + call_of("totals") + "]}");
  w.check_order();
}

TEST_CASE("calls through another workflow keep the order of their dates") {
  calling_world w;
  w.push("run_strategy: parallel\njobs: [" + call_of("totals") + "]", {.workflow = "middle"});
  w.reach_calls(call_of("middle"));
  w.check_order();
}

TEST_CASE("a call that waits for its turn leaves its permits to the earlier date") {
  calling_world w;
  engine::change_tag_permit limit;
  limit.request.tag = "db";
  limit.request.max_allowed = 1;
  REQUIRE(w.ask(engine::permits_entity(), limit));
  w.reach_calls(call_of("totals", ", tags: [db]"));
  CHECK(w.instances("totals") == 0);
  w.done("a", 1);
  w.pass(2);
  CHECK(w.instances("totals") == 1);
  CHECK(w.finish_totals() == "123");
}

TEST_CASE("a call that occupies the slot of an earlier date fails instead of overtaking it") {
  calling_world w;
  w.push("jobs: [" + call_of("totals") + "]", {.workflow = "middle"});
  w.reach_calls(call_of("middle"));
  w.done("a", 1);
  CHECK(w.finish_totals().starts_with("1"));
  CHECK(w.run(3) == "FAILED");
  CHECK(w.step_tells("call", "may need the slot", {1, 0, "middle"}));
}

TEST_CASE("a date that has failed or was stopped before its call holds up no other") {
  calling_world w;
  w.reach_calls(call_of("totals"));
  w.stop(2);
  w.pass(2);
  CHECK(w.instances("totals") == 0);
  w.user_error("a", 1);
  CHECK(w.finish_totals() == "3");
  CHECK(w.runs(3) == "FAILED STOPPED SUCCEEDED");
}

} // namespace tutti::scenario
