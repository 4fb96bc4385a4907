#include "runtime/plans/prepare.hpp"
#include "test/scenario/support/world.hpp"

// A restart whose version turns a traced Python workflow into a dynamic one, or the reverse.

using namespace tutti;
using namespace tutti::scenario;

namespace {

/// A step as the SDK writes it.
std::string traced_call(const std::string& id) {
  return "job: {id: " + id + ", type: shell, command: work, params: {tutti_fingerprint: " + id
         + "}}";
}

std::string sequential_flow(const std::string& jobs) {
  return "dag: sequential\njobs: [" + jobs + "]";
}

std::string traced() {
  return sequential_flow(
    "job: {id: gate, type: noop, generated: true, params: {tutti_fingerprint: g}}, "
    + traced_call("charge") + ", " + traced_call("result"));
}

std::string dynamic() {
  return sequential_flow("job: {id: result, python: {function: 'flow:main', dynamic: true}, "
                         "params: {tutti_fingerprint: driver}}");
}

class mode_world : public world {
public:
  void fail_traced(const run_at& of = {}) {
    done("charge", of);
    kill_step("result", of);
    REQUIRE(run(of) == "FAILED");
  }

  /// Completes one call of the driver, which is then stopped.
  void stop_dynamic() {
    const auto driver = engine::step_entity("wf", 1, 1, "result");
    engine::submit_calls submission{
      .driver_uuid = *jobs.at(to_string(driver)).env.find("TUTTI_DRIVER_UUID")};
    submission.calls.push_back({.key = "a", .steps = definition(one_noop()).workflow.steps});
    REQUIRE(ask(driver, submission));
    stop();
    REQUIRE(run() == "STOPPED");
  }

  /// `ok`, or the message of the rejection.
  std::string restart_latest(run_policy policy = run_policy::restart_from_incomplete) {
    engine::restart_instance request;
    request.policy = policy;
    request.version = engine::restart_version{.name = "latest"};
    const auto response = restart_with(request);
    return response ? "ok" : response.error().message;
  }
};

bool rejects_mode(const std::string& message) {
  return message.find("the calls that have finished would run again") != std::string::npos;
}

} // namespace

TEST_CASE("a traced run with a finished call becomes dynamic only from the beginning") {
  mode_world w;
  w.push(traced());
  w.start();
  w.fail_traced();
  w.push(dynamic());
  CHECK(
    w.restart_latest()
    == "Cannot continue [wf][1] with version 2: that version is dynamic and version 1 is traced, "
       "so the calls that have finished would run again. To keep their results, keep the run's "
       "version, or push the fix as a traced workflow (dynamic=False). To repeat them, restart "
       "the run with --from-beginning.");
  CHECK(w.time("workflow_run_id") == 1);
  CHECK(w.restart_latest(run_policy::restart_from_beginning) == "ok");
  CHECK(w.has_job("result"));
}

TEST_CASE("a dynamic run with a finished call continues only in a dynamic version") {
  mode_world w;
  w.push(dynamic());
  w.start();
  w.stop_dynamic();
  w.push(traced());
  CHECK(rejects_mode(w.restart_latest()));
  w.push(dynamic());
  CHECK(w.restart_latest() == "ok");
}

TEST_CASE("the calls of an earlier run count if the latest one did not resume them") {
  mode_world w;
  w.push(dynamic());
  w.start();
  w.stop_dynamic();
  w.add_breakpoint("result");
  REQUIRE(w.restart() == "CREATED");
  w.stop();
  w.push(traced());
  CHECK(rejects_mode(w.restart_latest()));
}

TEST_CASE("calls that a restart from the beginning has discarded do not count") {
  mode_world w;
  w.push(dynamic());
  w.start();
  w.stop_dynamic();
  REQUIRE(w.restart(run_policy::restart_from_beginning) == "CREATED");
  w.stop();
  w.push(traced());
  CHECK(w.restart_latest() == "ok");
}

TEST_CASE("the mode may change if only generated steps have finished") {
  mode_world w;
  w.push(traced());
  w.start();
  w.kill_step("charge");
  w.push(dynamic());
  CHECK(w.restart_latest() == "ok");
}

TEST_CASE("a finished iteration of an incomplete loop keeps the mode") {
  mode_world w;
  w.push(
    sequential_flow("foreach: {id: f, params: {tutti_fingerprint: f}, loop_params: {i: [1, 2]}, "
                    "jobs: ["
                    + traced_call("charge") + "]}"));
  w.start();
  w.done("charge", w.iteration("f", 1));
  w.stop();
  w.push(dynamic());
  CHECK(rejects_mode(w.restart_latest()));
}

TEST_CASE("the restart of a step keeps the mode, during the run and after it") {
  mode_world w;
  w.push(dynamic());
  w.start();
  w.stop_dynamic();
  REQUIRE(w.restart() == "CREATED");
  w.push(traced());
  const auto restart_result = [&] {
    model::restart_config config;
    config.restart_path.push_back({"wf", 1, "result"});
    config.restart_policy = run_policy::restart_from_specific;
    auto point = engine::views::find_restart_point(w.reader(), std::move(config), true).value();
    REQUIRE(engine::views::choose_version(point, "latest"));
    point.order.uuid = w.make_uuid();
    const auto command = engine::restart_command({"wf", 1, 0}, "result", std::move(point));
    const auto response = w.ask(command.to, command.what);
    return response ? std::string{"ok"} : response.error().message;
  };
  CHECK(rejects_mode(restart_result()));
  w.stop();
  CHECK(rejects_mode(restart_result()));
}

TEST_CASE("a subworkflow in another mode fails its step, and continues once the mode is back") {
  mode_world w;
  const run_at child{1, 0, "child"};
  w.push(traced(), {.workflow = "child"});
  w.push(sequential_flow("subworkflow: {id: call, workflow_id: child, version: active}"));
  w.start();
  w.fail_traced(child);
  w.push(dynamic(), {.workflow = "child"});
  REQUIRE(w.restart_latest() == "ok");
  CHECK(w.run() == "FAILED");
  CHECK(rejects_mode(boost::json::serialize(w.step_view("call"))));
  CHECK(w.time("workflow_run_id", child) == 1);
  w.push(traced(), {.workflow = "child"});
  REQUIRE(w.restart_latest() == "ok");
  CHECK(w.steps(child) == "result#1 STARTING");
}
