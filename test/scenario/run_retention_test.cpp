#include "runtime/views/run_pages.hpp"
#include "test/scenario/support/world.hpp"

/// Ended runs expire.
namespace tutti::scenario {

using namespace engine;

namespace {

void retain(world& w, const std::string& json, const std::string& workflow = "wf") {
  change_properties change;
  change.author.name = "tester";
  change.request.properties
    = model::parse_json<model::properties>(R"({"retention":)" + json + "}").value();
  REQUIRE(w.ask(workflow_entity(workflow), std::move(change)));
}

/// The instances as pages of one element list them, the newest first.
std::string retained(const world& w) {
  std::string out;
  views::page_request request;
  request.first = 1;
  for (std::int64_t count = 1;; ++count) {
    const auto page = views::instances(w.reader(), "wf", request, false).value();
    if (page.at("total_count") == 0)
      return "none";
    request.cursor = page.at("elements").at(0).at("workflow_instance_id").as_int64();
    out += std::to_string(*request.cursor);
    if (!page.at("page_info").at("has_next_page").as_bool()) {
      CHECK(page.at("total_count") == count);
      return out;
    }
    out += ' ';
  }
}

void lead_all_shards(world& w) {
  for (shard_no shard = 0; shard < w.options().shards; ++shard)
    w.post(census_entity(shard), make_message(resume_entity{}));
  w.settle();
}

} // namespace

TEST_CASE("an expired run takes all its rows along, and leaves those of its neighbour") {
  world w;
  w.options().deletion_rows_max = 7;
  w.push(R"(
    jobs:
      - foreach:
          id: outer
          loop_params: {i: [1, 2]}
          jobs:
            - foreach: {id: inner, loop_params: {j: [1, 2, 3]}, jobs: [{job: {id: a, type: noop, params: {x: 1}}}]})");
  retain(w, R"({"max_age":"1h"})");
  const auto empty = w.row_count();
  w.start();
  const auto steps = w.rows_of('s');
  w.pass(3000);
  w.start();
  w.pass(599);
  CHECK(retained(w) == "2 1");
  w.pass(100);
  CHECK(retained(w) == "2");
  CHECK(w.rows_of('s') == steps);
  CHECK(views::instance(w.reader(), {"wf", 1, 1}, {})
          .error()
          .message.ends_with("removed by retention; finished runs are now kept for 1h"));
  w.pass(3600);
  // The calendar keeps one row for the day of both runs.
  CHECK(w.row_count() - w.rows_of('D') == empty + 1);
  CHECK(w.start() == 3);
  CHECK(w.run(3) == "SUCCEEDED");
}

TEST_CASE("a running run and a kept failure hold back no other, and go in their own time") {
  world w;
  w.push(one_job() + "run_strategy: parallel");
  retain(w, R"({"max_runs":2,"keep_failed":"1h"})");
  w.starts(7);
  w.kill(3);
  for (auto i : {2, 4, 5, 6})
    w.done("a", i);
  w.pass(10);
  CHECK(retained(w) == "7 6 5 3 1");
  w.done("a", 1);
  w.pass(10);
  CHECK(retained(w) == "7 6 5 3");
  w.pass(3600);
  CHECK(retained(w) == "7 6 5");
  CHECK(w.rows_of('F') + w.rows_of('R') + w.rows_of('2') == 0);
}

TEST_CASE("a failure that blocks the queue stays until it is unblocked") {
  world w;
  w.push(one_job() + "run_strategy: strict_sequential");
  retain(w, R"({"max_age":60})");
  w.starts(2);
  w.kill(1);
  w.pass(1000);
  CHECK(w.runs(2) == "FAILED CREATED");
  REQUIRE(w.ask(workflow_entity("wf"), unblock_runs{0, 0, "tester"}));
  w.pass(10);
  CHECK(w.runs(2) == "NC IN_PROGRESS");
}

TEST_CASE("an instance ages from its latest run, and a new policy reaches what was kept") {
  world w;
  w.push(one_job());
  retain(w, R"({"max_age":60,"keep_failed":"forever"})");
  w.starts(2);
  w.kill(1);
  w.kill(2);
  w.pass(1000);
  REQUIRE(w.restart() == "CREATED");
  w.done("a");
  w.pass(59);
  CHECK(w.run({1, 1}) == "FAILED");
  w.pass(10);
  CHECK(retained(w) == "2");
  retain(w, R"({"max_age":60})");
  w.pass(10);
  CHECK(retained(w) == "none");
  CHECK(views::overview(w.reader(), "wf")->at("failed_instances") == 0);
}

TEST_CASE("the newest runs stay at any age until newer ones have ended") {
  world w;
  w.push(one_noop());
  retain(w, R"({"max_age":60,"min_runs":2})");
  w.starts(3);
  w.pass(1000);
  CHECK(retained(w) == "3 2");
  w.start();
  w.pass(10);
  CHECK(retained(w) == "4 3");
}

TEST_CASE("a child stays while its parent runs, and a later restart makes a new one") {
  world w;
  w.push(one_noop(), {.workflow = "child"});
  retain(w, R"({"max_age":10})", "child");
  w.push("dag: sequential\njobs: [{subworkflow: {id: child}}, {job: {id: b, type: sleep, "
         "sleep_seconds: 100}}]");
  w.start();
  w.pass(99);
  CHECK(w.run({1, 0, "child"}) == "SUCCEEDED");
  w.pass(200);
  CHECK(w.run({1, 0, "child"}) == "NC");
  REQUIRE(w.restart(run_policy::restart_from_beginning) == "CREATED");
  CHECK(w.run({2, 0, "child"}) == "SUCCEEDED");
}

TEST_CASE("a step that reads a value of an expired child says so") {
  world w;
  w.push(one_noop("params: {v: 1}"), {.workflow = "child"});
  retain(w, R"({"max_age":10})", "child");
  w.push(R"~(
    dag: sequential
    jobs:
      - subworkflow: {id: s, workflow_id: child}
      - job: {id: slow, type: shell, command: work}
      - job: {id: use, type: noop, params: {"!x": "params.getFromSubworkflow('s', 'a', 'v')"}})~");
  w.start();
  w.kill();
  REQUIRE(w.ask(workflow_entity("wf"), unblock_runs{0, 0, "tester"}));
  w.pass(100);
  REQUIRE(w.restart() == "CREATED");
  w.done("slow");
  CHECK(w.step_tells("use", "removed by retention"));
}

TEST_CASE("the restart of a child whose parent has expired says why it is refused") {
  world w;
  w.push(one_noop(), {.workflow = "child"});
  w.push("jobs: [{subworkflow: {id: child}}]");
  retain(w, R"({"max_age":10})");
  w.start();
  w.pass(100);
  model::restart_config wanted;
  wanted.restart_path.push_back({"child", 1, std::nullopt});
  const auto point = views::find_restart_point(w.reader(), wanted);
  REQUIRE_FALSE(point);
  CHECK(code(point.error()) == "404");
  CHECK(point.error().message
        == "Cannot restart workflow instance [child][1], because it must be restarted through its "
           "parent: workflow instance [wf][1] finished and was removed by retention; finished runs "
           "are now kept for 10s. Start a new run instead");
}

TEST_CASE("copies of a version go with its last run, and come back with the next") {
  world w;
  auto start_first_version = [&] {
    auto request = w.start_order();
    request.version = "1";
    REQUIRE(said(w.start_with(request)) == "CREATED");
  };
  w.push(one_noop());
  retain(w, R"({"max_runs":2})");
  w.starts(8);
  w.push(one_noop());
  w.start();
  start_first_version();
  w.pass(10);
  CHECK(retained(w) == "10 9");
  retain(w, R"({"max_age":20})");
  w.pass(30);
  CHECK(w.rows_of('D') == 1);
  start_first_version();
  CHECK(retained(w) == "11");
}

TEST_CASE("a sweep reads only so many bytes of definitions") {
  world w;
  w.options().deletion_pause_ms = 100'000;
  for (auto i = 0; i < 20; ++i) {
    w.push(one_noop() + "\ndescription: " + std::string(200'000, 'x'));
    w.start();
  }
  w.pass(10);
  retain(w, R"({"max_age":1})");
  w.pass(10);
  CHECK(w.rows_of('S') < 20);
  CHECK(w.rows_of('S') > 10);
  w.pass(10'000);
  CHECK(retained(w) == "none");
}

TEST_CASE("runs of an earlier release stay until a retention is set, which then applies to them") {
  world w;
  // Two runs, which finished 2,000 and 1,000 seconds ago.
  w.load_snapshot("protocol-2-two-runs");
  lead_all_shards(w);
  w.pass(90);
  CHECK(retained(w) == "2 1");
  w.options().retention = {.max_age_ms = 1'500'000};
  lead_all_shards(w);
  w.pass(5);
  CHECK(retained(w) == "2");
}

} // namespace tutti::scenario
