#include "test/unit/http/api_fixture.hpp"

using namespace tutti;
using test::api_fixture;

namespace {

const std::string steps = "/api/v3/workflows/w/instances/1/steps";
const std::string sleeper = R"({"id":"w","steps":[
  {"step":{"id":"a","type":"Sleep","transition":{"successors":{"b":"true"}},
           "params":{"sleep_seconds":{"value":60,"type":"LONG"}}}},
  {"step":{"id":"b","type":"NoOp"}}]})";
const std::string shell = R"({"id":"w","steps":[{"step":{"id":"a","type":"Shell",
  "params":{"command":{"value":"x","type":"STRING"}}}}]})";

using phase = engine::job_update::phase_type;

void start(api_fixture& api, const std::string& definition) {
  api.world.push(definition);
  api.world.start("w");
}

bool contains(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

} // namespace

TEST_CASE("a skip answers the state of the step when it has ended") {
  api_fixture api;
  start(api, sleeper);
  auto got = api.send("PUT", steps + "/a/actions/skip");
  CHECK(got.status == 200);
  CHECK(got.body.starts_with(
    R"({"workflow_id":"w","workflow_instance_id":1,"workflow_run_id":1,"step_id":"a",)"
    R"("step_attempt_id":1,"timeline_event":{"timestamp":1700000000000,"type":"LOG",)"
    R"("level":"INFO","message":"User [tester] take action [SKIP] on the step due to reason: )"
    R"([manual step instance API call]"},"step_runtime_state":{"status":"SKIPPED",)"));
}

TEST_CASE("an action that takes long is answered when the step has ended") {
  api_fixture api;
  start(api, shell);
  auto client = api.open("PUT", steps + "/a/actions/stop");
  CHECK_FALSE(client->response);
  api.world.job(engine::step_entity("w", 1, 1, "a"), phase::ended, 1);
  api.tell_late(*client);
  REQUIRE(client->response);
  CHECK(client->response->status == 200);
  CHECK(contains(client->response->body, R"("status":"STOPPED")"));
}

TEST_CASE("an action is not promised to go on while its shard does not serve") {
  api_fixture api;
  start(api, shell);
  auto client = api.open("PUT", steps + "/a/actions/stop");
  api.answers = error{ec::unavailable, "disk full"};
  api.wake(*client);
  REQUIRE(client->response);
  CHECK(client->response->status == 503);
}

TEST_CASE("after five seconds an action is answered as timed out, and goes on") {
  api_fixture api;
  start(api, shell);
  auto client = api.open("PUT", steps + "/a/actions/kill");
  CHECK(api.wake(*client) == 5000);
  REQUIRE(client->response);
  CHECK(client->response->status == 408);
  CHECK(contains(client->response->body,
                 "KILL action for the step [w][1][1][a] is timed out. No retry is needed"));
  api.world.job(engine::step_entity("w", 1, 1, "a"), phase::ended, 1);
  CHECK(contains(api.get(steps + "/a").body, R"("status":"FATALLY_FAILED")"));
}

TEST_CASE("without blocking an action is answered at once") {
  api_fixture api;
  start(api, shell);
  auto got = api.send("PUT", steps + "/a/actions/stop?blocking=false");
  CHECK(got.status == 200);
  CHECK_FALSE(contains(got.body, "step_runtime_state"));
  CHECK(api.waiting.empty());
}

TEST_CASE("an action that cannot be is refused with the reason") {
  api_fixture api;
  start(api, sleeper);
  auto refusal = [&](const std::string& step, const std::string& action, unsigned status,
                     std::string_view why) {
    CAPTURE(step);
    auto got = api.send("PUT", steps + "/" + step + "/actions/" + action);
    CHECK(got.status == status);
    CHECK_MESSAGE(contains(got.body, why), got.body);
  };
  refusal("b", "stop", 404, "workflow instance [w][1][1]'s step instance [b][latest] not found");
  refusal("b", "skip", 400,
          "Cannot skip step [w][1][b] before it is created. Please try it again.");
  refusal("zz", "skip", 400, "Invalid: cannot find the step view of workflow step [w][1][zz]");
  refusal("zz", "kill", 400,
          "Cannot manually KILL the step [zz] because the latest workflow run [w][1][1]");
  api.send("PUT", steps + "/a/actions/skip");
  refusal("a", "kill", 400,
          "Cannot manually KILL the step [a] as the workflow instance [w][1][1] is in a terminal "
          "state [SUCCEEDED]");
  CHECK(api.send("PUT", "/api/v3/workflows/w/instances/9/steps/a/actions/stop").status == 404);
  api.user.reset();
  CHECK(api.send("PUT", steps + "/a/actions/stop").status == 400);
}

TEST_CASE("a skip of what failed answers the run that passes it over") {
  api_fixture api;
  start(api, R"({"id":"w","steps":[{"step":{"id":"a","type":"NoOp",
    "params":{"x":{"type":"LONG","expression":"throw \"no\";"}}}}]})");
  auto got = api.send("PUT", steps + "/a/actions/skip");
  CHECK(got.body
        == R"({"workflow_id":"w","workflow_instance_id":1,"workflow_run_id":2,"timeline_event":)"
           R"({"timestamp":1700000000000,"type":"LOG","level":"INFO","message":)"
           R"("Manually run a new workflow instance by a user [tester]"}})");
  CHECK(contains(api.get(steps + "/a").body, R"("status":"SKIPPED")"));
}

// -- breakpoints ----------------------------------------------------------------------------------

namespace {

const std::string breakpoints = "/api/v3/workflows/steps/breakpoints";
const std::string of_b = "?workflowId=w&stepId=b";
const std::string two_noops = R"({"id":"w","steps":[
  {"step":{"id":"a","type":"NoOp","transition":{"successors":{"b":"true"}}}},
  {"step":{"id":"b","type":"NoOp"}}]})";

} // namespace

TEST_CASE("a breakpoint is told, holds its step, and is removed") {
  api_fixture api;
  api.world.push(two_noops);
  const std::string one
    = R"({"workflow_id":"w","step_id":"b","create_time":1700000000000,"created_by":"tester"})";
  CHECK(api.get(breakpoints + of_b).body == "[]");
  CHECK(api.send("POST", breakpoints, R"({"workflow_id":"w","step_id":"b"})").body == one);
  CHECK(api.get(breakpoints + of_b).body == "[" + one + "]");
  api.world.start("w");
  CHECK(
    api.get(breakpoints + "/paused-step-attempts" + of_b).body
    == R"([{"workflow_id":"w","workflow_version_id":1,"workflow_instance_id":1,)"
       R"("workflow_run_id":1,"step_id":"b","step_attempt_id":1,"create_time":1700000000000}])");
  auto gone = api.send("DELETE", breakpoints + of_b);
  CHECK(contains(gone.body, "Total of [1] steps have been resumed"));
  CHECK(contains(api.get(steps + "/b").body, R"("status":"SUCCEEDED")"));
  CHECK(api.send("DELETE", breakpoints + of_b).status == 404);
}

TEST_CASE("one attempt is resumed by its numbers") {
  api_fixture api;
  api.world.push(two_noops);
  api.send("POST", breakpoints, R"({"workflow_id":"w","step_id":"b"})");
  api.world.start("w");
  auto resume = [&](const std::string& attempt) {
    return api.send(
      "PUT", breakpoints + "/w/instances/1/runs/1/steps/b/attempts/" + attempt + "/actions/resume",
      "{}", "application/json");
  };
  CHECK(resume("9").status == 404);
  CHECK(resume("1").body
        == R"({"workflow_id":"w","workflow_instance_id":1,"workflow_run_id":1,"step_id":"b",)"
           R"("step_attempt_id":1,"timeline_event":{"timestamp":1700000000000,"type":"LOG",)"
           R"("level":"INFO","message":"User [tester] take action [RESUME] on the step [b]"}})");
  CHECK(resume("1").status == 404);
}

TEST_CASE("a bad breakpoint is refused") {
  api_fixture api;
  api.world.push(two_noops);
  auto refused = [&](const std::string& body) {
    auto got = api.send("POST", breakpoints, body);
    CHECK(got.status >= 400);
    return got.body;
  };
  CHECK(
    contains(refused("{}"), R"("errors":["workflowId may not be null","stepId may not be null"])"));
  CHECK(contains(refused(R"({"workflow_id":"w","step_id":"zz"})"),
                 "Breakpoint can't be set as stepId [zz] is not present for the workflowId [w]"));
  CHECK(contains(refused(R"({"workflow_id":"no","step_id":"b"})"), "has not been created yet"));
  CHECK(contains(refused(R"({"workflow_id":"w","step_id":"b","workflow_instance_id":1})"),
                 "can't be specified for step breakpoint"));
}
