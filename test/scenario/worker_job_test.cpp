#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/rules/job/worker.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/engine/state/pause.hpp"
#include "test/scenario/support/world.hpp"

/// Jobs for workers: external ids, releases, and leases and timeouts around an outage.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

constexpr std::int64_t lease_ms = 8000;

/// Plays the broker and a worker.
class worker_world : public world {
public:
  std::vector<worker_order> offers;

  void start_job(const std::string& keys = {}, const std::string& workflow_keys = {}) {
    push_job(keys, workflow_keys);
    start();
  }

  void push_job(const std::string& keys, const std::string& workflow_keys = {},
                const std::string& type = "spark") {
    push(workflow_keys + "\njobs: [job: {id: a, type: Worker, sub_type: " + type + ", " + keys
         + "}]");
  }

  worker_order offer() const { return offers.at(offers.size() - 1); }

  report_verdict report(const worker_order& of, report_status as,
                        const std::optional<std::string>& external_id = {}) {
    const auto got = ask(of.job.step, worker_report{.type = of.type,
                                                    .fence = of.job.fence,
                                                    .status = as,
                                                    .worker = "w",
                                                    .lease_ms = lease_ms,
                                                    .external_id = external_id});
    REQUIRE(got.has_value());
    return std::get<worker_receipt>(*got).verdict;
  }

  bool accepts(report_status as, const std::optional<std::string>& external_id = {}) {
    return report(offer(), as, external_id) == report_verdict::accepted;
  }

  void restart_in_latest_version() {
    restart_instance request;
    request.version = restart_version{.name = "latest"};
    REQUIRE(said(restart_with(request)) == "CREATED");
  }

  /// Time passes in which the node does nothing. Then its timers fire.
  void freeze(std::int64_t ms) {
    now += ms;
    pass(0);
  }

  void restart_node_after(std::int64_t ms) {
    now += ms;
    post(offer().job.step, make_message(resume_entity{}));
    settle();
    pass(0);
  }

  void pause_shards() {
    for (shard_no shard = 0; shard < options().shards; ++shard)
      rows_of_shard(shard).items[std::string{pause_key}] = "";
  }

  void resume_shards() {
    for (shard_no shard = 0; shard < options().shards; ++shard)
      REQUIRE(ask(census_entity(shard), resume_shard{.time = now}).has_value());
  }

  /// Rewrites the latest attempt as release 0.2.0 stores it.
  void drop_digest() {
    const auto step = offer().job.step;
    auto attempt = load_latest_attempt(step, reader().of(step));
    REQUIRE((attempt && attempt->worker));
    attempt->worker->inputs_digest.clear();
    auto& shard = const_cast<test::map_rows&>(shards().at(shard_of(step, options().shards)));
    shard.items[rows::step(step, attempt->attempt)] = model::encode(*attempt);
  }

protected:
  void on_effect(const entity_id& by, const effect& what) override {
    world::on_effect(by, what);
    const auto* order = std::get_if<worker_order>(&what);
    if (order && order->kind == worker_order::kind_type::offer)
      offers.push_back(*order);
  }
};

std::string loop_over(const std::string& stores) {
  return "jobs: [foreach: {id: f, max_failures: all, loop_params: {store: " + stores
         + "}, jobs: [job: {id: a, type: Worker, sub_type: spark}]}]";
}

} // namespace

// -- external ids ---------------------------------------------------------------------------------

TEST_CASE("a retry and a restart with the same inputs get the external id") {
  worker_world w;
  w.start_job(
    "params: {label: '${tries}/${day}', tries: 'try ${step_attempt_id} ${step_instance_uuid}', "
    "'!run<long>': \"params.getFromInstance('workflow_run_id')\"}",
    "params: {day: mon}");
  CHECK(w.accepts(report_status::user_failed, "app-1"));
  w.pass(600);
  CHECK(w.offer().job.attempt == 2);
  CHECK(w.offer().job.external_id == "app-1");
  CHECK(w.accepts(report_status::fatally_failed));
  REQUIRE(w.restart(run_policy::restart_from_beginning) == "CREATED");
  CHECK(w.offer().job.step.run_id == 2);
  CHECK(w.offer().job.external_id == "app-1");
}

TEST_CASE("a restart with other params does not get the external id, and names it") {
  worker_world w;
  w.start_job({}, "params: {day: mon}");
  CHECK(w.accepts(report_status::fatally_failed, "app-1"));
  REQUIRE(w.restart(run_policy::restart_from_beginning, {},
                    R"({"day": {"type": "STRING", "value": "tue"}})")
          == "CREATED");
  CHECK(w.offer().job.external_id.empty());
  CHECK(w.step_tells("a", "[app-1] may still be running"));
}

TEST_CASE("a step with another type does not get the external id") {
  worker_world w;
  w.start_job();
  CHECK(w.accepts(report_status::fatally_failed, "app-1"));
  w.push_job({}, {}, "flink");
  w.restart_in_latest_version();
  CHECK(w.offer().type == "flink");
  CHECK(w.offer().job.external_id.empty());
}

TEST_CASE("a retry whose params have new values does not get the external id") {
  worker_world w;
  w.start_job(
    "params: {'!until<long>': 'System.currentTimeMillis()', label: 'try ${step_attempt_id}'}");
  CHECK(w.accepts(report_status::user_failed, "app-1"));
  w.pass(600);
  CHECK(w.offer().job.attempt == 2);
  CHECK(w.offer().job.external_id.empty());
}

TEST_CASE("only an iteration that keeps its value gets its external id") {
  worker_world w;
  w.push(loop_over("[317, 318]"));
  w.start();
  for (const auto& offer : std::exchange(w.offers, {}))
    w.report(offer, report_status::fatally_failed,
             "app-" + std::to_string(offer.job.step.instance_id));
  w.push(loop_over("[317, 400]"));
  w.restart_in_latest_version();
  REQUIRE(w.offers.size() == 2);
  for (const auto& offer : w.offers)
    CHECK(offer.job.external_id == (offer.job.step.instance_id == 1 ? "app-1" : ""));
}

TEST_CASE("an external id that was stored without a digest goes to the same work only") {
  worker_world w;
  w.start_job("params: {table: orders}");
  CHECK(w.accepts(report_status::fatally_failed, "app-1"));
  w.drop_digest();
  REQUIRE(w.restart() == "CREATED");
  CHECK(w.offer().job.external_id == "app-1");
  CHECK(w.accepts(report_status::fatally_failed));
  w.drop_digest();
  w.push_job("params: {table: users}");
  w.restart_in_latest_version();
  CHECK(w.offer().job.external_id.empty());
}

TEST_CASE("a stop in the pause before a retry names the external id") {
  worker_world w;
  w.start_job();
  CHECK(w.accepts(report_status::platform_failed, "app-7"));
  w.stop();
  CHECK(w.steps() == "a#2 STOPPED");
  CHECK(w.step_tells("a", "[app-7] may still be running"));
}

TEST_CASE("the last lost lease names the external id") {
  worker_world w;
  w.start_job("retry: {platform: 0}");
  for (auto lost = 0; lost < 5; ++lost) {
    CHECK(w.accepts(report_status::running, "app-7"));
    w.pass(9);
  }
  CHECK(w.steps() == "a#1 FATALLY_FAILED");
  CHECK(w.step_tells("a", "[app-7] may still be running"));
}

TEST_CASE("an end that a worker confirms does not name the external id") {
  worker_world w;
  w.start_job();
  CHECK(w.accepts(report_status::succeeded, "app-1"));
  w.start();
  CHECK(w.accepts(report_status::running, "app-2"));
  w.stop(2);
  CHECK(w.accepts(report_status::released));
  CHECK(w.runs(2) == "SUCCEEDED STOPPED");
  CHECK(!w.step_tells("a", "still be running", 1));
  CHECK(!w.step_tells("a", "still be running", 2));
}

// -- releases -------------------------------------------------------------------------------------

TEST_CASE("a job that is released again pauses ever longer and goes to the end of the queue") {
  worker_world w;
  w.start_job();
  const auto started = w.offer().since;
  w.pass(5);
  CHECK(w.accepts(report_status::released));
  CHECK(w.offer().job.fence == 2);
  CHECK(w.offer().since == started);
  for (const auto pause_s : {1, 2, 4, 8, 16, 30, 30}) {
    const auto fence = w.offer().job.fence;
    CHECK(w.accepts(report_status::released));
    CHECK(w.accepts(report_status::released));
    CHECK(!w.accepts(report_status::succeeded));
    w.engine_world::pass(pause_s * 1000 - 1);
    CHECK(w.offer().job.fence == fence);
    w.engine_world::pass(1);
    CHECK(w.offer().job.fence == fence + 1);
    CHECK(w.offer().since == w.now);
  }
  CHECK(w.accepts(report_status::released));
  w.stop();
  CHECK(w.steps() == "a#1 STOPPED");
}

TEST_CASE("a job without a worker is STARTING, and its timeout is paused") {
  worker_world w;
  w.start_job("timeout: 15s");
  CHECK(w.accepts(report_status::running));
  w.pass(2);
  CHECK(w.accepts(report_status::released));
  w.pass(60);
  CHECK(w.steps() == "a#1 STARTING");
  CHECK(w.accepts(report_status::running));
  w.pass(60); // The lease ends after 9 s.
  CHECK(w.steps() == "a#1 STARTING");
  CHECK(w.accepts(report_status::running));
  w.pass(3);
  CHECK(w.accepts(report_status::running));
  w.pass(1);
  CHECK((w.report(w.offer(), report_status::running) == report_verdict::stop));
}

// -- outages --------------------------------------------------------------------------------------

TEST_CASE("a result counts if the timeout passed while the node was down") {
  worker_world w;
  w.start_job("timeout: 3s");
  CHECK(w.accepts(report_status::running));
  w.restart_node_after(5000);
  w.pass(2);
  CHECK(w.accepts(report_status::succeeded));
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("after a restore, a worker's job has the time that was left at the backup") {
  worker_world w;
  w.start_job("timeout: 5s");
  CHECK(w.accepts(report_status::running));
  const extend_timeouts downtime{.from = w.now, .until = w.now + 3'600'000};
  w.now = downtime.until;
  // A new leader resumes a step before it delivers any other message to it.
  w.post(w.offer().job.step, make_message(resume_entity{}));
  w.post(w.offer().job.step, make_message(downtime));
  w.settle();
  w.pass(4);
  CHECK(w.accepts(report_status::running));
  w.pass(1);
  CHECK(!w.accepts(report_status::succeeded));
  CHECK(w.steps() == "a#1 TIMED_OUT");
}

TEST_CASE("a timeout that fires late gets one grace period") {
  worker_world w;
  w.start_job("timeout: 3s");
  CHECK(w.accepts(report_status::running));
  w.freeze(5000);
  CHECK(w.accepts(report_status::running));
  w.freeze(5000);
  CHECK(!w.accepts(report_status::succeeded));
  CHECK(w.steps() == "a#1 TIMED_OUT");
}

TEST_CASE("a lease that fires late gets one grace period after each heartbeat") {
  worker_world w;
  w.start_job();
  for (const auto frozen_ms : {9100, 60'000}) {
    CHECK(w.accepts(report_status::running));
    w.freeze(frozen_ms);
    CHECK(w.offer().job.fence == 1);
  }
  w.freeze(60'000);
  CHECK(w.offer().job.fence == 2);
}

TEST_CASE("each environment has its own queue of a worker type") {
  worker_world w;
  for (const std::string prefix : {"", "env--sales--pr-1.", "env--sales--pr-2."}) {
    const run_at run{1, 0, prefix + "sales.wf"};
    w.push("jobs: [foreach: {id: f, loop_params: {i: [1]}, jobs: [job: {id: a, type: Worker, "
           "sub_type: spark}]}]",
           {.workflow = run.workflow});
    w.start(run.workflow);
    CHECK(w.offer().type == prefix + "spark");
    auto foreign = w.offer();
    foreign.type = prefix.empty() ? "env--sales--pr-1.spark" : "spark";
    CHECK(w.report(foreign, report_status::succeeded) == report_verdict::refused);
    CHECK(w.accepts(report_status::succeeded));
    CHECK(w.run(run) == "SUCCEEDED");
  }
}

TEST_CASE("after a restore, fences continue above the time of the resume") {
  worker_world w;
  w.start_job("");
  const auto before = w.offer();
  CHECK(before.job.fence == 1);
  w.pause_shards();
  REQUIRE(w.accepts(report_status::released));
  CHECK(w.offers.size() == 1);
  w.resume_shards();
  const auto resume_time = w.now;
  w.pass(2);
  CHECK(w.offer().job.fence == resume_time + 1);
  CHECK(w.report(before, report_status::succeeded) == report_verdict::refused);
  REQUIRE(w.accepts(report_status::succeeded));
  // A resume without a pause changes nothing.
  w.resume_shards();
  w.start();
  CHECK(w.offer().job.step.instance_id == 2);
  CHECK(w.offer().job.fence == resume_time + 1);
}
