#include "runtime/engine/rules/job/process_spec.hpp"
#include "test/scenario/support/world.hpp"

/// What a step orders of the executor while its process waits and runs.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

entity_id process_step() {
  return step_entity("wf", 1, 1, "a");
}

const launch_job& last_launch(const world& w) {
  return w.jobs.at(to_string(process_step()));
}

void change_leader(world& w) {
  w.post(process_step(), make_message(resume_entity{}));
  w.settle();
}

} // namespace

TEST_CASE("the timeout of a step counts from the begin of its process, under any leader") {
  world w;
  w.push(one_job("timeout: 5"));
  w.start();
  w.pass(60);
  change_leader(w);
  w.pass(60);
  CHECK(w.steps() == "a#1 STARTING");
  w.begins("a");
  w.pass(4);
  change_leader(w);
  w.begins("a");
  CHECK(w.steps() == "a#1 RUNNING");
  w.pass(1);
  CHECK(w.steps() == "a#1 TIMED_OUT");
}

TEST_CASE("a process that ended in time while its node was down has not timed out") {
  world w;
  w.jobs_obey = false;
  w.push(one_job("timeout: 5"));
  w.start();
  w.begins("a");
  job_update end;
  end.step_uuid = last_launch(w).step_uuid;
  end.phase = job_update::phase_type::ended;
  end.start_time = w.now;
  end.time = w.now + 4000;
  w.pass(60);
  REQUIRE(w.is_told_to_end("a"));
  w.post(process_step(), make_message(end));
  w.settle();
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("a process that exits with 0 on the signal of an early timeout has timed out") {
  world test;
  test.jobs_obey = false;
  test.push(one_job("timeout: 5"));
  test.start();
  test.begins("a");
  job_update end;
  end.step_uuid = last_launch(test).step_uuid;
  end.phase = job_update::phase_type::ended;
  end.start_time = test.now;
  end.time = test.now + 4000;
  end.was_terminated = true;
  test.pass(5);
  test.post(process_step(), make_message(end));
  test.settle();
  CHECK(test.steps() == "a#1 TIMED_OUT");
}

TEST_CASE("a process that has begun is only looked for by the next leader") {
  world w;
  w.push(one_job());
  w.start();
  change_leader(w);
  CHECK_FALSE(last_launch(w).find_only);
  w.begins("a");
  change_leader(w);
  CHECK(last_launch(w).find_only);
}

TEST_CASE("a refused process is ordered as one that may run already") {
  world w;
  w.push(one_job());
  w.start();
  w.job(process_step(), job_update::phase_type::refused);
  w.pass(59);
  CHECK_FALSE(last_launch(w).again);
  w.pass(1);
  CHECK(last_launch(w).again);
}

TEST_CASE("a job that the broker has no room for is offered less often as it waits") {
  world w;
  w.push("jobs: [job: {id: a, type: Worker, sub_type: enrich}]\n");
  w.start();
  const auto fence = [&] { return w.step_view("a").at("worker").at("fence").to_number<int>(); };
  const auto check_pause = [&](std::int64_t seconds) {
    const auto before = fence();
    const worker_report full{.type = "enrich", .fence = before, .status = report_status::deferred};
    REQUIRE(w.ask(process_step(), full).has_value());
    w.pass(seconds - 1);
    CHECK(fence() == before);
    w.pass(1);
    CHECK(fence() == before + 1);
  };
  check_pause(15);
  w.pass(785);
  check_pause(100);
  w.pass(3600);
  check_pause(300);
}

TEST_CASE("the pause after a refusal does not end a step whose process runs") {
  world w;
  w.push(one_job());
  w.start();
  w.job(process_step(), job_update::phase_type::refused);
  w.begins("a");
  w.pass(70);
  w.job(process_step(), job_update::phase_type::refused);
  w.pass(70);
  CHECK(w.steps() == "a#1 RUNNING");
}

TEST_CASE("a step that is stopped after a refusal starts no process") {
  world w;
  w.jobs_obey = false;
  w.push(one_job());
  w.start();
  w.job(process_step(), job_update::phase_type::refused);
  w.stop();
  CHECK(last_launch(w).find_only);
  w.job(process_step(), job_update::phase_type::lost);
  CHECK(w.run() == "STOPPED");
}

TEST_CASE("a long range stays small in the order of a process, and reaches it whole") {
  world w;
  w.push("params: {\"!ids<array<long>>\": \"Util.intsBetween(0, 200000, 1);\"}\n"
         + one_job("params: {n: 5}, env: {ids: ''}"));
  w.start();
  CHECK(last_launch(w).params_json.size() < 10'000);
  const auto all = boost::json::parse(all_params_json(last_launch(w)));
  CHECK(all.at("ids").as_array().size() == 200'000);
  CHECK(all.at("ids").as_array().back() == 199'999);
  CHECK(all.at("n") == 5);
}

TEST_CASE("a process that no machine could start fails its step at once") {
  world w;
  w.push("jobs: [job: {id: a, type: shell, command: " + std::string(140'000, 'x') + "}]");
  w.start();
  CHECK(w.attempts("a") == "#1 FATALLY_FAILED");
  CHECK(w.step_tells("a", "140000 bytes in an argument of its command"));
}
