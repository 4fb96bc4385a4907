#include "runtime/engine/rules/job/reported_outcome.hpp"
#include "runtime/params/output.hpp"
#include "runtime/views/why.hpp"
#include "test/scenario/support/world.hpp"
#include "test/support/view_json.hpp"

/// Jobs that report `tutti_outcome`.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

std::string outcome_of(const std::string& fields) {
  return R"({"tutti_outcome": {)" + fields + "}}";
}

std::string again(const std::string& fields = R"("after": 30, "state": [1])") {
  return outcome_of(R"("status": "rescheduled", )" + fields);
}

class call_world : public world {
public:
  const entity_id step = step_entity("wf", 1, 1, "a");
  worker_order offer;

  void start_job(const std::string& keys = {}) {
    push(one_job(keys));
    start();
  }

  const launch_job& launch() const { return jobs.at(to_string(step)); }

  std::string variable(const char* name = "TUTTI_CALL_STATE") const {
    const auto* value = launch().env.find(name);
    return value != nullptr ? *value : "unset";
  }

  job_update ending(const std::string& outputs) const {
    job_update end;
    end.step_uuid = launch().step_uuid;
    end.phase = job_update::phase_type::ended;
    end.outputs_json = outputs;
    end.start_time = end.time = now;
    return end;
  }

  template <class Message>
  void tell(Message what) {
    post_news(step, make_message(std::move(what)));
    settle();
  }

  report_verdict report(std::int64_t fence, const std::string& outputs) {
    const auto got = ask(step, worker_report{.type = offer.type,
                                             .fence = fence,
                                             .status = report_status::succeeded,
                                             .worker = "w",
                                             .lease_ms = 8000,
                                             .outputs_json = outputs});
    REQUIRE(got.has_value());
    return std::get<worker_receipt>(*got).verdict;
  }

protected:
  void on_effect(const entity_id& by, const effect& what) override {
    world::on_effect(by, what);
    if (const auto* order = std::get_if<worker_order>(&what);
        order && order->kind == worker_order::kind_type::offer)
      offer = *order;
  }
};

} // namespace

TEST_CASE("a rescheduled step is called again at its time, with its state, under any leader") {
  call_world w;
  w.start_job("retry_policy: {total_retry_limit: 0}, params: {TUTTI_CALL_STATE: forged}");
  CHECK(w.variable() == "unset");
  const auto start = w.now;
  const auto late = w.ending("{}");
  w.done(
    "a", {},
    again(
      R"("after": "30s", "reason": "no file", "state": [1.10, 12345678901234567890123, "${x}"])"));
  const auto why
    = test::view_json(views::why(w.reader(), {"wf", 1, 0}, "a")).value().at("reasons").at(0);
  CHECK(why.at("message") == "rescheduled after 1 call: no file");
  CHECK(why.at("until") == start + 30'000);
  w.pass(29);
  w.tell(resume_entity{});
  w.tell(late);
  CHECK(w.steps() == "a#1 RUNNING");
  CHECK_FALSE(w.has_job("a"));
  w.pass(1);
  w.tell(late);
  CHECK(w.steps() == "a#1 STARTING");
  CHECK(w.variable() == R"([1.10,12345678901234567890123,"${x}"])");
  w.done("a", {}, again(R"("at": )" + std::to_string(w.now + 5000)));
  w.pass(5);
  CHECK(w.variable() == "unset");
  CHECK(w.variable("TUTTI_CALL") == "3");
  w.done("a", {}, R"({"rows": 3})");
  CHECK(w.attempts("a") == "#1 SUCCEEDED");
  CHECK(w.step_param("a", "rows") == "3");
  CHECK(w.step_time("a", "execute_time") == start);
}

TEST_CASE("a rescheduled step releases its permits, and needs them again") {
  call_world w;
  w.push("jobs: [job: {id: a, type: shell, command: x}, job: {id: b, type: shell, command: x}]",
         {.step_concurrency = 1});
  w.start();
  w.done("a", {}, again());
  CHECK(w.steps() == "a#1 RUNNING, b#1 STARTING");
  w.pass(30);
  CHECK(w.steps() == "a#1 WAITING_FOR_PERMITS, b#1 STARTING");
  w.done("b");
  w.done("a");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("a parked process without tags or limits keeps its permits only in its first call") {
  call_world w;
  w.push(one_job() + "run_strategy: parallel", {.step_concurrency = 1});
  const auto park = [&] {
    job_update started;
    started.step_uuid = w.launch().step_uuid;
    started.is_parked = true;
    w.tell(started);
  };
  w.starts(2);
  CHECK_FALSE(w.launch().share.is_poll);
  park();
  CHECK_FALSE(w.has_job("a", 2));
  w.done("a", 1, again());
  w.done("a", 2);
  w.pass(30);
  CHECK(w.launch().share.is_poll);
  CHECK_FALSE(w.has_job("a", w.start()));
  park();
  CHECK(w.has_job("a", 3));
  w.done("a");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("a parked process with tags or limits keeps its permits in a later call") {
  for (const auto* keys : {"tags: [db]", "limits: [{name: db, concurrency: 1}]"}) {
    call_world w;
    w.push(one_job(keys) + "run_strategy: parallel", {.step_concurrency = 1});
    w.start();
    w.done("a", 1, again());
    w.pass(30);
    job_update started;
    started.step_uuid = w.launch().step_uuid;
    started.is_parked = true;
    w.tell(started);
    CHECK_FALSE(w.has_job("a", w.start()));
    w.done("a");
    CHECK(w.has_job("a", 2));
  }
}

TEST_CASE("the timeout spans calls and waits, but not the queue") {
  call_world w;
  w.start_job("timeout: 50");
  auto end = w.ending(again());
  w.pass(10);
  end.time = w.now;
  w.tell(end);
  w.pass(30);
  w.pass(1000);
  w.done("a", {}, again());
  w.pass(9);
  CHECK(w.steps() == "a#1 RUNNING");
  w.pass(1);
  CHECK(w.steps() == "a#1 TIMED_OUT");
}

TEST_CASE("only a retry after a platform failure keeps the state") {
  call_world w;
  w.start_job("retry: {backoff: 1s}");
  w.done("a", {}, again());
  w.pass(30);
  w.platform_error("a");
  w.pass(1);
  CHECK(w.launch().attempt == 2);
  CHECK(w.variable() == "[1]");
  w.user_error("a");
  w.pass(1);
  CHECK(w.variable() == "unset");
}

TEST_CASE("a rescheduled step can be called early, and stopped") {
  call_world w;
  w.start_job();
  w.done("a", {}, again());
  CHECK(w.ask(instance_entity("wf", 1, 1),
              act_on_step{model::step_instance_action::restart, "a", "ana", false, 0})
          .has_value());
  CHECK(w.variable("TUTTI_CALL") == "2");
  w.done("a", {}, again());
  w.stop();
  CHECK(w.attempts("a") == "#1 STOPPED");
}

TEST_CASE("external work stays open between calls, and a stop cancels it") {
  call_world w;
  w.start_job();
  auto end = w.ending(again());
  end.files.warnings = {"no output file"};
  end.external_id = "app-1";
  w.tell(end);
  CHECK_FALSE(w.step_tells("a", "no output file"));
  w.pass(30);
  CHECK(w.variable("TUTTI_EXTERNAL_ID") == "app-1");
  w.done("a", {}, again());
  w.stop();
  w.pass(30);
  CHECK(w.variable("TUTTI_CANCEL") == "1");
  w.done("a");
  CHECK(w.run() == "STOPPED");
}

TEST_CASE("many calls leave a bounded number of rows and logs") {
  call_world w;
  w.start_job();
  const auto first = w.launch().step_uuid;
  const auto rows_before = w.row_count();
  for (auto call = 0; call < 100; ++call) {
    w.done("a", {}, again());
    w.pass(30);
  }
  CHECK(w.row_count() == rows_before + kept_call_logs + 1);
  CHECK(std::ssize(w.erased_jobs) == 100 - kept_call_logs - 1);
  CHECK(std::ranges::count(w.erased_jobs, first) == 0);
}

TEST_CASE("an invalid outcome fails the step without a retry") {
  call_world w;
  w.push(one_job());
  const std::pair<std::string, const char*> cases[] = {
    {R"({"tutti_outcome": "skipped"})", "expected an object"},
    {outcome_of(R"("status": "skip")"), "status must be"},
    {outcome_of(R"("after": 5)"), "unexpected field [after]"},
    {outcome_of(R"("skip_downstream": "b")"), "list of step IDs"},
    {again(R"("state": 1)"), "either after or at"},
    {again(R"("after": -1)"), "after must be"},
    {again(R"("after": null)"), "after must be"},
    {again(R"("after": "121d")"), "after must be"},
    {again(R"("at": 1700000060)"), "milliseconds"},
    {again(R"("after": 1, "state": ")" + std::string(65'535, 'x') + '"'), "limit is 65536"},
    {R"({"rows": 1, )" + again().substr(1), "cannot have outputs"},
    {R"({"params": )" + again() + "}", "beside params"},
  };
  for (const auto& [outputs, text] : cases) {
    const auto instance = w.start();
    w.done("a", instance, outputs);
    CHECK(w.attempts("a", instance) == "#1 FATALLY_FAILED");
    CHECK(w.step_tells("a", text, instance));
  }
}

TEST_CASE("a job skips itself or downstream steps") {
  call_world w;
  w.push("jobs: [job: {id: a, type: shell, command: x, transition: [b, c]}, job: {id: b, type: "
         "noop}, job: {id: c, type: noop}]");
  w.start();
  auto end = w.ending(outcome_of(R"("status": "skipped", "reason": "a holiday")"));
  end.files.failure = model::file_failure::missing_output;
  w.tell(end);
  CHECK(w.steps() == "a#1 UNSATISFIED, b#1 UNSATISFIED, c#1 UNSATISFIED");
  CHECK(w.step_tells("a", "a holiday"));
  w.done("a", w.start(), R"({"rows": 3, "tutti_outcome": {"skip_downstream": ["b"]}})");
  CHECK(w.steps(2) == "a#1 SUCCEEDED, b#1 UNSATISFIED, c#1 SUCCEEDED");
  CHECK(w.step_param("a", "rows", 2) == "3");
}

TEST_CASE("a failed job keeps its outputs until the retry, whose time it sets") {
  call_world w;
  w.start_job();
  auto end = w.ending(R"({"rows": 3, "tutti_outcome": {"keep_outputs": true, "retry_after": 2}})");
  end.exit_code = 1;
  w.tell(end);
  CHECK(w.step_param("a", "rows") == "3");
  w.pass(2);
  CHECK(w.steps() == "a#2 STARTING");
  CHECK(w.variable("rows") == "unset");
}

TEST_CASE("a worker's job is offered again with its state and a new fence") {
  call_world w;
  w.push("jobs: [job: {id: a, type: Worker, sub_type: sensor}]");
  w.start();
  CHECK(w.report(1, again()) == report_verdict::accepted);
  CHECK(w.report(1, again()) == report_verdict::accepted);
  w.pass(29);
  CHECK(w.offer.job.fence == 1);
  w.pass(1);
  w.report(1, "{}");
  CHECK(w.steps() == "a#1 STARTING");
  CHECK(boost::json::parse(w.offer.job.params_json).at("tutti_call_state") == "[1]");
  CHECK(w.report(2, "{}") == report_verdict::accepted);
  CHECK(w.attempts("a") == "#1 SUCCEEDED");
}

TEST_CASE("each call of a Kubernetes step has its own pod") {
  call_world w;
  w.options().kubernetes = true;
  w.push(
    "jobs: [job: {id: a, type: kubernetes, kubernetes: {image: i, job_deduplication_key: k}}]");
  w.start();
  w.pod("a", pod_update::phase_type::succeeded, {}, again());
  CHECK(w.steps() == "a#1 RUNNING");
  w.pass(30);
  CHECK(w.pod_of("a").name != "k");
  CHECK(w.pod_of("a").manifest_json.find(R"("TUTTI_CALL_STATE","value":"[1]")")
        != std::string::npos);
  w.pod("a", pod_update::phase_type::succeeded);
  CHECK(w.attempts("a") == "#1 SUCCEEDED");
}

TEST_CASE("a pod prints its external ID beside an outcome, and cannot upload an outcome") {
  call_world w;
  w.options().kubernetes = true;
  w.push("jobs: [job: {id: a, type: kubernetes, kubernetes: {image: i}}]");
  w.start();
  w.pod("a", pod_update::phase_type::succeeded, {},
        R"({"tutti_external_id": "app-1", )" + again().substr(1));
  w.pass(30);
  CHECK(w.pod_of("a").manifest_json.find(R"("TUTTI_EXTERNAL_ID","value":"app-1")")
        != std::string::npos);
  w.upload("a", R"({"params": {"tutti_outcome": {"type": "STRING", "value": "skipped", )"
                R"("evaluated_result": "skipped"}}})");
  w.pod("a", pod_update::phase_type::succeeded);
  CHECK(w.attempts("a") == "#1 FATALLY_FAILED");
  CHECK(w.step_tells("a", "cannot be uploaded"));
}

TEST_CASE("an outcome keeps its meaning beside the field that nodes of release 0.6.0 add") {
  call_world w;
  w.start_job();
  w.done("a", {}, again(R"("after": 1, "state": [1.50], "requires_upgraded_servers": [{}])"));
  w.pass(1);
  CHECK(w.variable() == "[1.50]");
}
