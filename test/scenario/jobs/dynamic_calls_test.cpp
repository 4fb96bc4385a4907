#include "runtime/views/dynamic/calls.hpp"
#include "runtime/views/why.hpp"
#include "test/scenario/support/world.hpp"
#include "test/support/view_json.hpp"

/// The step `a` is a driver. The key of each call is also the ID of its step.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

std::string driver_job(const std::string& keys = {}, int retries = 0) {
  return "job: {id: a, python: {function: 'flow:main', dynamic: true}, " + keys
         + " retry_policy: {total_retry_limit: " + std::to_string(retries) + "}}";
}

class driver_world : public world {
public:
  void start_driver(const std::string& keys = {}, int retries = 0) {
    push("params: {day: 1}\njobs: [" + driver_job(keys, retries) + "]");
    start();
  }

  entity_id driver_id() const { return step_entity("wf", 1, time("workflow_run_id"), "a"); }

  views::driver_view driver() const {
    return views::read_driver(reader(), {"wf", 1, 0}, "a").value();
  }

  submit_calls request(const std::vector<std::string>& keys) const {
    submit_calls out{.driver_uuid = *jobs.at(to_string(driver_id())).env.find("TUTTI_DRIVER_UUID")};
    auto steps = definition(one_job("retry_policy: {total_retry_limit: 0}")).workflow.steps;
    for (const auto& key : keys) {
      steps.front().id = key;
      out.calls.push_back({.key = key, .steps = steps});
    }
    return out;
  }

  std::string send(const submit_calls& submission) {
    const auto response = ask(driver_id(), submission);
    return response ? "ok" : code(response.error());
  }

  void submit(const std::vector<std::string>& keys) { REQUIRE(send(request(keys)) == "ok"); }

  void record(const std::string& value) {
    auto submission = request({});
    submission.calls.push_back({.key = "clock", .value_json = value});
    REQUIRE(send(submission) == "ok");
  }

  run_at call(std::int64_t number) const {
    return {1, 1, read_call(reader().of(driver_id()), driver().keys(), number).value().inline_id};
  }

  /// `1 x SUCCEEDED, 2 clock 5`, read in pages of two.
  std::string completions() const {
    std::string out;
    for (std::int64_t after = 0;;) {
      const auto page = views::completions_json(reader(), driver(), after, 2).value();
      for (const auto& entry : page.at("completions").as_array()) {
        const auto* value = entry.as_object().if_contains("value");
        out += (out.empty() ? "" : ", ") + model::to_text(entry.at("seq")) + " "
               + std::string{entry.at("key").as_string()} + " "
               + (value ? model::to_text(*value) : std::string{entry.at("status").as_string()});
      }
      if (!page.at("has_more").as_bool())
        return out;
      after = page.at("next").as_int64();
    }
  }

  void suspend(int seq) {
    done("a", {},
         R"({"tutti_outcome": {"status": "rescheduled", "after": "1d", "state": {"wake_at": )"
           + std::to_string(seq) + "}}}");
    pass(0);
  }

  /// `y` and then the driver fail, and `x` succeeds.
  void fail_after_two_calls() {
    submit({"x", "y"});
    user_error("y", call(2));
    done("x", call(1));
    record("5");
    user_error("a");
  }
};

} // namespace

TEST_CASE("a key runs once, and completions are listed in their order") {
  driver_world w;
  w.start_driver();
  w.submit({"x", "y", "x"});
  w.done("y", w.call(2), R"({"rows": 3})");
  w.record("5");
  w.record("6");
  w.user_error("x", w.call(1));
  w.submit({"y", "x"});
  CHECK(w.completions() == "1 y SUCCEEDED, 2 clock 5, 3 x FATALLY_FAILED");
  CHECK(
    views::completions_json(w.reader(), w.driver(), 0, 1)->at_pointer("/completions/0/outputs/rows")
    == 3);
  w.done("a");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("calls outlast a retry of their driver, whose old process is fenced") {
  driver_world w;
  w.start_driver({}, 1);
  w.submit({"x", "y"});
  const auto late = w.request({"z"});
  w.platform_error("a");
  CHECK(w.send(late) == "409");
  w.user_error("x", w.call(1));
  w.pass(600);
  CHECK(w.send(late) == "409");
  w.submit({"x", "y"});
  w.done("y", w.call(2));
  w.done("a");
  CHECK(w.completions() == "1 x FATALLY_FAILED, 2 y SUCCEEDED");
  CHECK(w.attempts("a") == "#1 PLATFORM_FAILED, #2 SUCCEEDED");
}

TEST_CASE("a waiting driver starts again at its completion, even if that came first") {
  driver_world w;
  w.start_driver();
  w.submit({"x", "y"});
  w.suspend(2);
  w.done("x", w.call(1));
  w.pass(60);
  CHECK(w.steps() == "a#1 RUNNING");
  const auto why = test::view_json(views::why(w.reader(), {"wf", 1, 0}, "")).value().at("reasons");
  CHECK(why.at(0).at("reason") == "calls");
  CHECK(why.at(1).at("step_id") == "y#2");
  w.done("y", w.call(2));
  w.pass(0);
  CHECK(w.steps() == "a#1 STARTING");
  w.suspend(2);
  CHECK(w.steps() == "a#1 STARTING");
}

TEST_CASE("step_concurrency counts calls, but not their driver") {
  driver_world w;
  w.push("jobs: [" + driver_job() + "]", {.step_concurrency = 1});
  w.start();
  w.submit({"x", "y"});
  CHECK(w.steps(w.call(2)) == "y#1 WAITING_FOR_PERMITS");
  w.done("x", w.call(1));
  CHECK(w.steps(w.call(2)) == "y#1 STARTING");
}

TEST_CASE("a driver may be parked unless it holds permits") {
  for (const auto has_tag : {false, true}) {
    driver_world w;
    w.start_driver(has_tag ? "tags: [db]," : "");
    CHECK(w.jobs.at(to_string(w.driver_id())).env.contains("TUTTI_DRIVER_MAY_PARK") != has_tag);
  }
}

TEST_CASE("a stopped driver finishes after its calls") {
  driver_world w;
  w.jobs_obey = false;
  w.start_driver();
  w.submit({"x"});
  w.stop();
  CHECK(w.is_told_to_end("x", w.call(1)));
  CHECK(w.send(w.request({"y"})) == "409");
  w.user_error("a");
  CHECK(w.run() == "IN_PROGRESS");
  w.user_error("x", w.call(1));
  CHECK(w.run() == "STOPPED");
}

TEST_CASE("a stop during the backoff of a driver reaches its calls") {
  driver_world w;
  w.start_driver({}, 1);
  w.submit({"x"});
  w.user_error("a");
  w.stop();
  CHECK(w.completions() == "1 x STOPPED");
  CHECK(w.run() == "STOPPED");
}

TEST_CASE("the timeout of a waiting driver stops its calls") {
  driver_world w;
  w.start_driver("timeout: 50,");
  w.submit({"x"});
  w.suspend(1);
  w.pass(50);
  CHECK(w.completions() == "1 x STOPPED");
  CHECK(w.run() == "TIMED_OUT");
}

TEST_CASE("a driver that returns before its calls fails, by its failure mode") {
  driver_world w;
  w.start_driver("failure_mode: IGNORE_FAILURE,");
  w.submit({"x"});
  w.done("a");
  CHECK(w.completions() == "1 x STOPPED");
  CHECK(w.steps() == "a#1 COMPLETED_WITH_ERROR");
}

TEST_CASE("a rejected submission changes nothing, and a cancellation stops one call") {
  driver_world w;
  w.start_driver();
  std::vector<std::string> keys;
  while (std::ssize(keys) <= running_calls_max)
    keys.push_back("k" + std::to_string(keys.size()));
  const auto rows_before = w.row_count();
  CHECK(w.send(w.request(keys)) == "400");
  auto submission = w.request({"x", "y"});
  submission.cancel = {"unknown"};
  CHECK(w.send(submission) == "400");
  CHECK(w.row_count() == rows_before);
  submission.cancel = {"y"};
  CHECK(w.send(submission) == "ok");
  CHECK(w.completions() == "1 y STOPPED");
}

TEST_CASE("a restart keeps successful calls and values, and runs failed calls again") {
  driver_world w;
  w.start_driver();
  w.fail_after_two_calls();
  CHECK(w.restart_step("y", w.call(2)) == "400");
  w.restart();
  CHECK(w.completions() == "2 x SUCCEEDED, 3 clock 5");
  w.submit({"x", "y"});
  w.done("y", w.call(4));
  w.done("a");
  CHECK(w.completions() == "2 x SUCCEEDED, 3 clock 5, 4 y SUCCEEDED");
  CHECK(w.run() == "SUCCEEDED");
  w.restart_step("a");
  CHECK(w.completions().empty());
}

TEST_CASE("a driver that is restarted within its run keeps successful calls") {
  driver_world w;
  w.push("jobs: [" + driver_job() + ", job: {id: b, type: shell, command: x}]");
  w.start();
  w.fail_after_two_calls();
  w.restart_step("a");
  CHECK(w.steps() == "a#2 STARTING, b#1 STARTING");
  CHECK(w.completions() == "2 x SUCCEEDED, 3 clock 5");
}

TEST_CASE("a restart from the beginning or with other params keeps no call") {
  driver_world w;
  w.start_driver();
  w.fail_after_two_calls();
  w.restart(run_policy::restart_from_beginning);
  CHECK(w.completions().empty());
  w.fail_after_two_calls();
  w.restart(run_policy::restart_from_incomplete, {}, R"({"day": {"type": "LONG", "value": 2}})");
  CHECK(w.completions().empty());
  CHECK(w.step_tells("a", "the params [day] have changed"));
}

TEST_CASE("no call is kept after an upstream step has run again") {
  driver_world w;
  w.push("jobs: [job: {id: first, type: noop, transition: [a]}, " + driver_job() + "]");
  w.start();
  w.fail_after_two_calls();
  w.restart_step("first");
  CHECK(w.has_job("a"));
  CHECK(w.completions().empty());
}

TEST_CASE("a call with an approval is not skipped, and not kept for another version") {
  driver_world w;
  w.start_driver();
  auto submission = w.request({"x", "y", "z"});
  submission.calls[0].has_approval = submission.calls[1].has_approval = true;
  w.send(submission);
  w.done("x", w.call(1));
  w.skip("y", w.call(2));
  w.done("z", w.call(3));
  CHECK(w.completions() == "1 x SUCCEEDED, 2 y FATALLY_FAILED, 3 z SUCCEEDED");
  w.user_error("a");
  w.push("params: {day: 1}\njobs: [" + driver_job("timeout: 50,") + "]");
  restart_instance request;
  request.policy = run_policy::restart_from_incomplete;
  request.version = restart_version{.name = "latest"};
  request.uuid = w.make_uuid();
  REQUIRE(w.restart_with(request).has_value());
  CHECK(w.completions() == "3 z SUCCEEDED");
  CHECK(w.driver().state.succeeded == 1);
}

TEST_CASE("the warnings of calls reach the run, and outlast a restart that keeps the calls") {
  driver_world w;
  w.start_driver();
  w.submit({"x"});
  w.done("x", w.call(1), R"({"tutti_warnings": "late"})");
  w.user_error("a");
  REQUIRE(w.restart() == "CREATED");
  w.submit({"x"});
  w.done("a");
  const auto progress = views::progress(w.reader(), {"wf", 1, 2}, w.now).value();
  CHECK(progress.at_pointer("/warnings/elements/0/step_id") == "x");
  CHECK(progress.at_pointer("/warnings/elements/0/count") == 1);
}

TEST_CASE("a driver that is stopped or killed names the cleanups that it has last recorded") {
  for (const auto count : {1, 2, 5}) {
    driver_world w;
    w.start_driver();
    auto submission = w.request({"x"});
    for (auto number = 1; number <= count; ++number)
      submission.calls.push_back({.key = "cleanups/1/" + std::to_string(number),
                                  .value_json = number == 2       ? R"("")"
                                                : number == count ? R"("drop")"
                                                                  : R"("earlier")"});
    REQUIRE(w.send(submission) == "ok");
    w.suspend(100);
    count == 1 ? w.stop() : w.kill();
    const auto progress = model::to_text(views::progress(w.reader(), {"wf", 1, 1}, w.now).value());
    CHECK((progress.find("without its cleanup: drop.") != std::string::npos) == (count != 2));
    CHECK((progress.find("cleanup_skipped") != std::string::npos) == (count != 2));
  }
}

TEST_CASE("a killed run names a teardown only if its setup has succeeded") {
  for (const auto is_set_up : {false, true}) {
    world w;
    w.push("jobs: [job: {id: up, type: shell, command: x, lifecycle: setup, transition: [a, down]},"
           " job: {id: a, type: shell, command: x, transition: [down]},"
           " job: {id: down, type: shell, command: x, lifecycle: teardown}]");
    w.start();
    if (is_set_up)
      w.done("up");
    w.kill();
    const auto progress = model::to_text(views::progress(w.reader(), {"wf", 1, 1}, w.now).value());
    CHECK((progress.find("without its cleanup down") != std::string::npos) == is_set_up);
  }
}
