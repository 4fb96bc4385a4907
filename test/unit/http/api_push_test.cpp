#include "actors/api/api_parts.hpp"
#include "test/unit/http/api_fixture.hpp"

using namespace tutti;
using test::api_fixture;

namespace {

const std::string base = "/api/v3/workflows";

std::string with_steps(const std::string& steps, const std::string& more = {}) {
  return R"({"properties":{"owner":"tester"},"workflow":{"id":"w",)" + more + R"("steps":[)" + steps
         + "]}}";
}

const std::string noop = R"({"step":{"id":"a","type":"NoOp"}})";

std::string why_refused(const std::string& body) {
  api_fixture api;
  auto got = api.send("POST", base, body);
  CHECK(got.status == 400);
  CHECK_FALSE(api.asked_message);
  return got.body;
}

bool has(const std::string& text, std::string_view part) {
  INFO(text);
  return text.find(part) != std::string::npos;
}

} // namespace

TEST_CASE("a push answers the definition") {
  api_fixture api;
  auto got = api.send("POST", base, with_steps(noop));
  CHECK(got.status == 200);
  CHECK(got.content_type == "application/json");
  CHECK(got.body.starts_with(
    R"({"workflow_definition":{"properties_snapshot":{"workflow_id":"w","create_time":)"));
  CHECK(has(got.body, R"("workflow":{"id":"w","steps":[{"step":{"id":"a","transition":{},)"
                      R"("type":"NoOp"}}]},"is_active":true,"activate_time":1700000000000,)"
                      R"("activated_by":"tester","is_latest":true,"is_default":true,)"));
  CHECK(api.asked_entity == engine::workflow_entity("w"));
}

TEST_CASE("a push in YAML is the same push") {
  api_fixture api;
  auto got = api.send("POST", base + "/yaml",
                      "workflow:\n  id: w\n  owner: tester\n  jobs:\n"
                      "    - job:\n        id: a\n        type: NoOp\n",
                      "application/yaml");
  CHECK_MESSAGE(got.status == 200, got.body);
  CHECK(api.get(base + "/w/versions/1").status == 200);
}

TEST_CASE("a definition whose expressions take long is tried out by a thread that has time") {
  api_fixture api;
  api.hurry = true;
  auto push = [&](const std::string& expression) {
    auto client = api.open("POST", base,
                           with_steps(noop, R"("params":{"x":{"type":"LONG","expression":")"
                                              + expression + R"("}},)"),
                           "application/json");
    CHECK_FALSE(client->response);
    REQUIRE(api.put_aside.size() == 1);
    const auto work = std::move(api.put_aside.front());
    api.put_aside.pop_front();
    CHECK_FALSE(work.attempt([] { return true; }));
    CHECK(work.attempt([] { return false; }));
    work.conclude();
    client->receive();
    REQUIRE(client->response);
    return client->response->status;
  };
  CHECK(push("return 1 + 1;") == 200);
  CHECK(push("return 1 / 0;") == 400);
  // Without expressions there is nothing to wait for.
  CHECK(api.send("POST", base, with_steps(noop)).status == 200);
}

TEST_CASE("a YAML mistake is told with its place") {
  api_fixture api;
  auto got = api.send("POST", base + "/yaml", "workflow:\n  id: [", "application/yaml");
  CHECK(got.status == 400);
  CHECK(has(got.body, R"("message":"line )"));
}

TEST_CASE("a body that is missing, broken or of another shape is told apart") {
  auto refused = [](std::string body) {
    api_fixture api;
    return api.send("POST", base, std::move(body), "application/json").body;
  };
  CHECK(refused("").starts_with(
    R"({"status":"BAD_REQUEST","message":"Required request body is missing: )"));
  CHECK(refused("null").starts_with(
    R"({"status":"BAD_REQUEST","message":"Required request body is missing: )"));
  CHECK(refused("{broken").starts_with(R"({"status":"BAD_REQUEST","message":"JSON parse error: )"));
  CHECK(refused("[]").starts_with(R"({"status":"BAD_REQUEST","message":"JSON parse error: )"));
  CHECK(refused("{}")
        == R"({"status":"BAD_REQUEST","message":"400 BAD_REQUEST \"Validation failure\"",)"
           R"("errors":["workflow [workflow definition] cannot be null"]})");
}

TEST_CASE("violations are listed with their paths") {
  CHECK(why_refused(R"({"workflow":{"id":"","steps":[{"step":{"id":"a","type":"NoOp"}}]}})")
        == R"({"status":"BAD_REQUEST","message":"400 BAD_REQUEST \"Validation failure\"",)"
           R"("errors":["workflow.id [maestro id] cannot be null or empty"]})");
}

TEST_CASE("the hour of a target completion time is one of a known zone") {
  auto with_zone = [](const std::string& zone) {
    return R"({"properties":{"owner":"tester","alerting":{"tct":{"completed_by_hour":5,"tz":")"
           + zone + R"("}}},"workflow":{"id":"w","steps":[)" + noop + "]}}";
  };
  CHECK(has(why_refused(with_zone("Mars/Olympus")),
            "[TCT definition] is invalid, the time zone [Mars/Olympus] is not known"));
  for (auto* zone : {"America/Los_Angeles", "UTC", "EST", "+05:30"}) {
    api_fixture api;
    CHECK(api.send("POST", base, with_zone(zone)).status == 200);
  }
}

TEST_CASE("a definition over the size limit is refused without details") {
  auto big = R"("description":")" + std::string(300'000, 'x') + R"(",)";
  CHECK(why_refused(with_steps(noop, big))
        == R"({"status":"BAD_REQUEST","message":"400 BAD_REQUEST \"Validation failure\""})");
}

TEST_CASE("a cycle is refused, and named") {
  CHECK(
    why_refused(
      with_steps(R"({"step":{"id":"a","type":"NoOp","transition":{"successors":{"a":"true"}}}})"))
    == R"({"status":"BAD_REQUEST","message":"BAD_REQUEST - Exception during dry run validation )"
       R"(for workflow w Error=[Invalid workflow definition [w], where DAG contains cycle]",)"
       R"("errors":["Invalid workflow definition [w], where DAG contains cycle: a -> a"]})");
}

TEST_CASE("what this version cannot run is refused with its place") {
  for (std::string type : {"Titus", "Join"})
    CHECK(has(why_refused(with_steps(R"({"step":{"id":"k","type":")" + type + R"("}})")),
              "dry run validation for workflow w Error=[step [k] has the type " + type));
  CHECK(has(why_refused(with_steps(
              R"-({"step":{"id":"a","type":"NoOp","transition":{"successors":{"b":"x.y("}}}},)-"
              R"({"step":{"id":"b","type":"NoOp"}})")),
            "step [a], condition of successor [b]: the expression [x.y(] cannot be parsed"));
  CHECK(has(why_refused(with_steps(
              noop, R"-("params":{"p":{"expression":"new DateTime(","type":"LONG"}},)-")),
            "workflow [w], param [p]: the expression [new DateTime(] cannot be parsed"));
}

TEST_CASE("an empty condition is refused") {
  api_fixture api;
  auto got = api.send("POST", base,
                      with_steps(R"({"step":{"id":"a","type":"noop","transition":{"successors":)"
                                 R"({"b":" "}}}},{"step":{"id":"b","type":"noop"}})"));
  CHECK(got.status == 400);
  CHECK(has(got.body, "step [a], condition of successor [b]: the condition is empty"));
}

TEST_CASE("steps in containers, and notebooks, say what they run") {
  auto of_type = [](const std::string& type, const std::string& params) {
    return with_steps(R"({"step":{"id":"k","type":")" + type + R"(","params":{)" + params + "}}}");
  };
  auto map = [](const std::string& name, const std::string& entry) {
    return "\"" + name + R"(":{"type":"MAP","value":{")" + entry
           + R"(":{"type":"STRING","value":"x"}}})";
  };
  CHECK(has(why_refused(of_type("Kubernetes", "")), "step [k] is a Kubernetes step without "
                                                    "kubernetes.image"));
  CHECK(has(why_refused(of_type("Notebook", map("notebook", "output_path"))),
            "step [k] is a Notebook step without notebook.input_path"));
  api_fixture api;
  CHECK(api.send("POST", base, of_type("Kubernetes", map("kubernetes", "image"))).status == 200);
  CHECK(api.send("POST", base, of_type("Notebook", map("notebook", "input_path"))).status == 200);
}

TEST_CASE("without strict-push a container without an image is refused in the recorded words") {
  test::engine_world world;
  auto request = model::parse_json<model::workflow_create_request>(
    with_steps(R"({"step":{"id":"k","type":"Kubernetes"}})"));
  REQUIRE(request);
  model::limits bounds;
  bounds.strict_push = false;
  auto verdict = http::judge_push(*request, bounds, *world.language(), world.now);
  REQUIRE(verdict.unfit);
  CHECK(verdict.unfit->details
        == std::vector<std::string>{"[image] is a required parameter (type=[STRING])"});
}

TEST_CASE("loop bodies and loop parameters are checked too") {
  auto loop = [](const std::string& param, const std::string& body) {
    return with_steps(R"({"foreach":{"id":"f","params":{"loop_params":{"type":"MAP","value":{"i":)"
                      + param + R"(}}},"steps":[)" + body + "]}}");
  };
  auto good = R"({"value":[1],"type":"LONG_ARRAY"})";
  CHECK(has(why_refused(loop(good, R"({"step":{"id":"s","type":"Shell"}})")),
            "step [s]: it is a Shell step with neither"));
  CHECK(has(why_refused(loop(R"-({"expression":"a.b(","type":"LONG_ARRAY"})-", noop)),
            "step [f], param [loop_params], param [i]: the expression [a.b(]"));
}

TEST_CASE("a shell step has either a command or a script") {
  auto shell = [](const std::string& params) {
    return with_steps(R"({"step":{"id":"s","type":"Shell","params":{)" + params + "}}}");
  };
  const std::string command = R"("command":{"value":"x","type":"STRING"})";
  const std::string script = R"("script":{"value":"x","type":"STRING"})";
  CHECK(has(why_refused(shell("")), "neither of the params command and script"));
  CHECK(has(why_refused(shell(command + "," + script)), "both of the params"));
  api_fixture api;
  CHECK(api.send("POST", base, shell(script)).status == 200);
}

TEST_CASE("the content type of a push is demanded") {
  api_fixture api;
  auto got = api.send("POST", base, with_steps(noop), "text/plain");
  CHECK(got.status == 415);
  CHECK(got.content_type == "application/problem+json");
  CHECK(api.send("POST", base + "/yaml", "workflow:", "application/json").status == 415);
}

TEST_CASE("the caller of a push is demanded") {
  api_fixture api;
  api.user.reset();
  auto got = api.send("POST", base, with_steps(noop));
  CHECK(got.status == 400);
  CHECK(got.body == R"({"status":"BAD_REQUEST","message":"the user name cannot be null"})");
}

TEST_CASE("the validate action stores nothing") {
  api_fixture api;
  auto got = api.send("PUT", base + "/actions/validate", with_steps(noop));
  CHECK(got.status == 200);
  CHECK(got.body
        == R"({"timestamp":1700000000000,"type":"ACTION","action":"VALIDATE","author":"tester",)"
           R"("message":"the workflow definition is valid."})");
  CHECK_FALSE(api.asked_message);
  auto bad = api.send("PUT", base + "/actions/validate",
                      with_steps(R"({"step":{"id":"k","type":"Shell"}})"));
  CHECK(bad.status == 400);
  CHECK(bad.body.starts_with(
    R"({"status":"BAD_REQUEST","message":"Invalid workflow create request","errors":["step [k])"));
}

TEST_CASE("tags of properties are refused at a push, after the dry run, and pass a validation") {
  auto tagged = [](const std::string& more) {
    return R"({"properties":{"owner":"tester","tags":["x"]},"workflow":{"id":"w",)" + more
           + R"("steps":[)" + noop + "]}}";
  };
  CHECK(has(why_refused(tagged("")), "Cannot set workflow property tags"));
  CHECK(has(why_refused(tagged(R"("params":{"p":{"expression":"q","type":"LONG"}},)")), "dry run"));
  api_fixture api;
  CHECK(api.send("PUT", base + "/actions/validate", tagged("")).status == 200);
}

TEST_CASE("an error of the engine has its status") {
  auto status_of = [](ec code) {
    api_fixture api;
    api.answers = error{code, "no"};
    return api.send("POST", base, with_steps(noop)).status;
  };
  CHECK(status_of(ec::bad_request) == 400);
  CHECK(status_of(ec::precondition_failed) == 412);
  CHECK(status_of(ec::conflict) == 409);
  CHECK(status_of(ec::timeout) == 408);
  CHECK(status_of(ec::overloaded) == 429);
  CHECK(status_of(ec::unavailable) == 503);
}

TEST_CASE("time triggers that cannot fire are refused in the words of the original") {
  auto refused = [](const std::string& trigger) {
    return why_refused(with_steps(noop, R"("time_triggers":[)" + trigger + "],"));
  };
  CHECK(
    has(refused(R"({"type":"CRON","cron":"bad"})"),
        "workflow.timeTriggers[0].cron [cron expression] is not valid - rejected value is [bad]"));
  CHECK(has(refused(R"({"type":"CRON","cron":"0 5 * * *","timezone":"PST"})"),
            "workflow.timeTriggers[0].timezone [timezone expression] is not valid"));
  CHECK(has(refused(R"({"type":"CRON","cron":"* * * * *"})"),
            "the interval between time triggers is less than the minimal value [120000] millis"));
  CHECK(has(refused(R"({"type":"CRON","cron":"0 5 * * *","fuzzy_max_delay":"10m"})"),
            "workflow.timeTriggers[0].fuzzyMaxDelay timeout [0 ms]"));
  CHECK(has(refused(R"({"type":"INTERVAL","interval":"60 s"})"), "minimal value [120000] millis"));
  CHECK(has(refused(R"({"type":"INTERVAL"})"), "interval must not be null"));
}

TEST_CASE("a workflow tells when its time triggers start it") {
  api_fixture api;
  auto got = api.send(
    "POST", base,
    with_steps(noop,
               R"("time_triggers":[{"type":"CRON","cron":"0 5 * * *","timezone":"Asia/Tokyo"}],)"));
  REQUIRE_MESSAGE(got.status == 200, got.body);
  // 1700000000 is the evening of 2023-11-14 in UTC, 07:13 of the next day in Tokyo.
  constexpr std::int64_t next = 1'700'078'400'000;
  auto extras = api.object(base + "/w/versions/active?enriched=true").at("enriched_extras");
  CHECK(extras.at("next_execution_time") == next);
  CHECK(extras.at("next_execution_times").as_array().size() == 1);
  auto why = api.object(base + "/w/why").at("reasons").at(0);
  CHECK(why.at("waits_for") == "time");
  CHECK(why.at("until") == next);
  CHECK(api.object(base).at("elements").at(0).at("next_execution_time") == next);
  CHECK(api.get(base + "/none/why").status == 404);
}
