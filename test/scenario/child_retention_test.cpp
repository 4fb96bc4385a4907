#include "test/scenario/support/world.hpp"

/// A parent that can be restarted keeps its children, whatever their own retention says.
namespace tutti::scenario {

using namespace engine;

namespace {

const run_at first_child{1, 0, "child"};

/// Leaves instance 1 of `wf` running, after its child has succeeded.
void start_parent(world& w, const std::string& keys = {}) {
  w.push(one_noop("params: {v: 7}") + "\nretention: {max_age: 10s}", {.workflow = "child"});
  w.push(keys + R"~(
dag: sequential
jobs:
  - subworkflow: {id: s, workflow_id: child}
  - job: {id: slow, type: shell, command: work}
  - job: {id: use, type: noop, params: {"!x<long>": "params.getFromSubworkflow('s', 'a', 'v')"}})~");
  w.start();
}

} // namespace

TEST_CASE("retention keeps the child of a failed parent until the restart has succeeded") {
  world w;
  start_parent(w);
  w.kill();
  w.pass(1000);
  CHECK(w.run(first_child) == "SUCCEEDED");
  REQUIRE(w.restart() == "CREATED");
  w.done("slow");
  CHECK(w.step_param("use", "x") == "7");
  w.pass(3000);
  CHECK(w.run(first_child) == "NC");
}

TEST_CASE("retention keeps the child of a stopped parent until the parent is removed") {
  world w;
  start_parent(w, "retention: {max_age: 1h}");
  w.stop();
  w.pass(3000);
  CHECK(w.run(first_child) == "SUCCEEDED");
  w.pass(10'000);
  CHECK(w.run() == "NC");
  CHECK(w.run(first_child) == "NC");
}

TEST_CASE("retention removes the child of a failed parent that was unblocked") {
  world w;
  start_parent(w);
  w.kill();
  w.pass(100);
  REQUIRE(w.ask(workflow_entity("wf"), unblock_runs{1, 0, "tester"}));
  w.pass(1000);
  CHECK(w.run(first_child) == "NC");
}

TEST_CASE("retention removes the child of a failed parent whose workflow was deleted") {
  world w;
  start_parent(w);
  w.kill();
  REQUIRE(w.ask(workflow_entity("wf"), delete_workflow{"tester"}));
  w.pass(1000);
  CHECK(w.run(first_child) == "NC");
}

} // namespace tutti::scenario
