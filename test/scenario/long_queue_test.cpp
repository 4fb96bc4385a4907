#include "test/scenario/support/world.hpp"

/// Queues that are too long for one decision.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

/// One run that goes on, and 300 in the queue.
void fill_queue(world& w, const std::string& keys = {}) {
  w.push(one_job() + keys);
  w.starts(301);
}

/// Queued runs report their ends to nobody, so only time moves a stop on.
void lose_reports(world& w) {
  w.hold_back = [](const entity_id&, const message& what) {
    auto* end = what.get_if<run_ended>();
    return end != nullptr && end->start_time == 0;
  };
}

void end_all(world& w, stop_kind kind, const std::string& caller = "tester") {
  w.post(workflow_entity("wf"), make_message(stop_workflow{kind, caller}));
  w.settle();
}

} // namespace

TEST_CASE("the stop of a long queue is answered when the queue is empty") {
  world w;
  fill_queue(w);
  CHECK(w.stop_all() == "Terminated [300] queued instances and terminating [1] running instances");
  CHECK(w.rows_of('Q') == 0);
  CHECK(w.run(301) == "STOPPED");
  CHECK(w.rows_of('s') == 1);
}

TEST_CASE("a stop in slices lets none of its runs begin, and spares starts and restarts after it") {
  world w;
  fill_queue(w);
  w.stop(290);
  lose_reports(w);
  end_all(w, stop_kind::stop);
  CHECK(w.rows_of('Q') == 49);
  CHECK(w.rows_of('A') == 0);
  CHECK(w.start() == 302);
  CHECK(w.restart(run_policy::restart_from_beginning, 290) == "CREATED");
  CHECK(w.restart(run_policy::restart_from_beginning, 2) == "CREATED");
  w.pass(1);
  CHECK(w.run(301) == "STOPPED");
  CHECK(w.run({2, 2}) == "IN_PROGRESS");
  CHECK(w.run({290, 2}) == "CREATED");
  CHECK(w.run(302) == "CREATED");
  end_all(w, stop_kind::stop);
  CHECK(w.rows_of('Q') == 0);
}

TEST_CASE("each queued run ends as the first order says that found it") {
  world w;
  fill_queue(w);
  lose_reports(w);
  end_all(w, stop_kind::kill);
  w.start();
  end_all(w, stop_kind::stop);
  w.start();
  end_all(w, stop_kind::stop);
  w.pass(1);
  CHECK(w.run(301) == "FAILED");
  CHECK(w.run(302) == "STOPPED");
  CHECK(w.run(303) == "STOPPED");
}

TEST_CASE("an unblock covers the runs that an earlier kill has yet to end") {
  world w;
  fill_queue(w, "run_strategy: strict_sequential");
  lose_reports(w);
  end_all(w, stop_kind::kill);
  REQUIRE(w.ask(workflow_entity("wf"), unblock_runs{0, 0, "tester"}));
  w.start();
  w.pass(1);
  CHECK(w.run(302) == "IN_PROGRESS");
}

TEST_CASE("SERIAL_LATEST_ONLY displaces a long queue in slices, however many starts follow") {
  world w;
  fill_queue(w);
  w.push(one_job() + "run_strategy: serial_latest_only");
  lose_reports(w);
  w.starts(20);
  CHECK(w.rows_of('Q') == 70);
  w.done("a", 1);
  w.pass(1);
  CHECK(w.rows_of('Q') == 0);
  CHECK(w.run(320) == "STOPPED");
  CHECK(w.run(321) == "IN_PROGRESS");
}

TEST_CASE("large runs end a few at a time, and a stop that takes long is answered on the way") {
  world w;
  w.push(one_job() + "params: {no-variable: " + std::string(150'000, 'x') + "}");
  w.starts(32);
  lose_reports(w);
  w.stop_all();
  CHECK_FALSE(w.late_answer());
  w.pass(3);
  CHECK(w.late_answer());
  CHECK(w.rows_of('Q') > 0);
  w.pass(10);
  CHECK(w.rows_of('Q') == 0);
}

TEST_CASE("a long name of the caller does not make a stop large") {
  world w;
  w.push(one_job() + "run_strategy: parallel\nworkflow_concurrency: 20");
  w.starts(40);
  end_all(w, stop_kind::stop, std::string(15'000, 'x'));
  CHECK(w.decision_bytes_max < 100'000);
}

TEST_CASE("a new run does not overtake a queue that is let go in several passes") {
  world w;
  w.push(one_sleep(5) + "run_strategy: parallel\nworkflow_concurrency: 60");
  REQUIRE(w.ask(workflow_entity("wf"), pause_workflow{true, "tester"}));
  w.starts(60);
  w.post(workflow_entity("wf"), make_message(pause_workflow{false, "tester"}));
  CHECK(w.start() == 61);
  CHECK(w.run(60) == "IN_PROGRESS");
  CHECK(w.run(61) == "CREATED");
}
