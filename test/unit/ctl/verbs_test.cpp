#include "test/unit/ctl/fake_server.hpp"
#include "test/unit/ctl/shell.hpp"
#include "tools/ctl/api/start_run.hpp"
#include "tools/ctl/help.hpp"

#include <filesystem>

using namespace tutti;
using namespace tutti::ctl;

namespace {

const std::string instance = "/api/v3/workflows/wf/instances/3";
const std::string definition
  = R"({"properties":{"owner":"ann"},"workflow":{"id":"wf","steps":[{"step":{"id":"a","type":"NoOp"}}]}})";

std::string progress(std::string_view status, std::string_view step_status) {
  return R"({"workflow_id":"wf","workflow_instance_id":3,"workflow_run_id":1,"status":")"
         + std::string{status}
         + R"(","create_time":1000,"start_time":1000,"now":3000,"steps":[{"step_id":"a","status":")"
         + std::string{step_status}
         + R"(","attempt":1,"start_time":1000,"end_time":2000,"message":"boom"}]})";
}

void answer_instance(fake_server& server) {
  server.answer("GET /api/v3/workflows/wf/overview", 200,
                R"({"workflow_id":"wf","latest_instance_id":3})");
  server.answer("GET " + instance, 200,
                R"({"workflow_id":"wf","workflow_instance_id":3,"workflow_run_id":1,)"
                R"("status":"IN_PROGRESS"})");
}

void answer_run(fake_server& server, std::string_view status, std::string_view step_status) {
  server.answer("POST /api/v3/workflows", 200,
                R"({"workflow_definition":{"metadata":{"workflow_id":"wf",)"
                R"("workflow_version_id":2},"is_active":true}})");
  server.answer("POST /api/v3/workflows/wf/versions/2/actions/start", 200,
                R"({"workflow_id":"wf","workflow_version_id":2,"workflow_instance_id":3,)"
                R"("workflow_run_id":1,"status":"CREATED"})");
  server.answer("GET " + instance + "/runs/1/progress", 200, progress("IN_PROGRESS", "RUNNING"));
  server.stream(instance + "/runs/1/progress/stream",
                {{"", progress(status, step_status)}, {"end", "{}"}});
}

} // namespace

// -- the command line -----------------------------------------------------------------------------

TEST_CASE("help is a success and lists every verb") {
  shell sh;
  CHECK(sh.run({"help", "--all"}) == exit_code::ok);
  for (const auto& x : all_commands())
    CHECK(contains(sh.said(), "  " + std::string{x.name}));
  CHECK(sh.run({"--help"}) == exit_code::ok);
  CHECK(contains(sh.said(), "130"));
}

TEST_CASE("every verb has a help page, by both ways") {
  for (const auto& x : all_commands()) {
    CAPTURE(x.name);
    shell sh;
    CHECK(sh.run({"help", std::string{x.name}}) == exit_code::ok);
    const auto page = sh.said();
    CHECK(contains(page, "Usage: tutti " + std::string{x.name}));
    CHECK(sh.run({std::string{x.name}, "--help"}) == exit_code::ok);
    CHECK(sh.said() == page);
  }
}

TEST_CASE("no verb at all prints the help as a mistake") {
  shell sh;
  CHECK(sh.run({}) == exit_code::usage);
  CHECK(contains(sh.complained(), "Usage: tutti"));
}

TEST_CASE("version is one line") {
  shell sh;
  CHECK(sh.run({"version"}) == exit_code::ok);
  CHECK(contains(sh.said(), "tutti "));
  CHECK(sh.run({"--version"}) == exit_code::ok);
}

TEST_CASE("mistakes on the command line end with 2 and the help to read") {
  shell sh;
  CHECK(sh.run({"wacth", "wf"}) == exit_code::usage);
  CHECK(contains(sh.complained(), "did you mean 'run watch'?"));
  for (const words& wrong :
       {words{"get"}, words{"get", "a", "1", "s", "x"}, words{"runs", "-o", "xml"},
        words{"runs", "-n", "0"}, words{"runs", "--server", "ftp://x"},
        words{"logs", "wf", "--attempt=1"}, words{"restart", "wf"}, words{"get", "wf", "x"},
        words{"run", "watch", "wf", "1", "s"}, words{"logs", "wf", "3", "a", "--attempt", "x"},
        words{"push", "nowhere.yaml"}, words{"run", "nowhere.yaml"}, words{"run", "wf", "-p", "x"},
        words{"run", "wf", "--data", "d", "--server", "http://x"},
        words{"run", "wf", "--wait", "--detach"}}) {
    CAPTURE(wrong);
    CHECK(sh.run(wrong) == exit_code::usage);
    CHECK(contains(sh.complained(), "Next: tutti help " + wrong.front()));
  }
}

TEST_CASE("a silent server ends with 3 and how to start one") {
  shell sh;
  // Port 9 is "discard"; nothing listens there in a test.
  CHECK(sh.run({"runs", "--server", "http://127.0.0.1:9"}) == exit_code::unreachable);
  CHECK(contains(sh.complained(), "127.0.0.1:9"));
  CHECK(contains(sh.complained(), "Next: start a server with 'tutti dev'"));
}

// -- looking --------------------------------------------------------------------------------------

TEST_CASE("the server is that of the flag, else of the variable") {
  fake_server server;
  server.answer("GET /api/v3/runs", 200, R"({"elements":[]})");
  shell sh;
  sh.variables["TUTTI_SERVER"] = server.url();
  CHECK(sh.run({"runs"}) == exit_code::ok);
  sh.variables["TUTTI_SERVER"] = "http://127.0.0.1:9";
  CHECK(sh.run({"--server", server.url() + "/", "runs"}) == exit_code::ok);
}

TEST_CASE("every request carries the name of the user") {
  fake_server server;
  server.answer("GET /api/v3/runs", 200, R"({"elements":[]})");
  shell sh;
  CHECK(sh.run({"runs", "-s", server.url()}) == exit_code::ok);
  CHECK(server.last("GET /api/v3/runs").user == "ann");
  sh.variables["TUTTI_USER"] = "bob";
  CHECK(sh.run({"runs", "-s", server.url()}) == exit_code::ok);
  CHECK(server.last("GET /api/v3/runs").user == "bob");
  CHECK(sh.run({"runs", "-s", server.url(), "-u", "eve"}) == exit_code::ok);
  CHECK(server.last("GET /api/v3/runs").user == "eve");
}

TEST_CASE("lists ask for active runs, or for all workflows, and as many as wanted") {
  fake_server server;
  server.answer("GET /api/v3/runs", 200, R"({"elements":[]})");
  server.answer("GET /api/v3/workflows", 200, R"({"elements":[]})");
  shell sh;
  CHECK(sh.run({"runs", "--active", "-n", "5", "-s", server.url()}) == exit_code::ok);
  CHECK(*http::find_value(server.last("GET /api/v3/runs").query, "first") == "5");
  CHECK(sh.run({"workflow", "list", "-s", server.url()}) == exit_code::ok);
  CHECK(contains(sh.said(), "No workflows yet"));
}

TEST_CASE("output is text on a terminal, JSON elsewhere, and what -o says anywhere") {
  fake_server server;
  server.answer("GET /api/v3/node", 200, R"({"version":"1","uptime_ms":5})");
  shell sh;
  CHECK(sh.run({"node", "-s", server.url()}) == exit_code::ok);
  CHECK(contains(sh.said(), "node, version 1"));
  CHECK(sh.run({"node", "-o", "json", "-s", server.url()}) == exit_code::ok);
  CHECK(contains(sh.said(), "\"uptime_ms\": 5"));
  sh.terminal = false;
  CHECK(sh.run({"node", "-s", server.url()}) == exit_code::ok);
  CHECK(contains(sh.said(), "\"uptime_ms\": 5"));
  CHECK(sh.run({"node", "-o", "text", "-s", server.url()}) == exit_code::ok);
  CHECK(contains(sh.said(), "node, version 1"));
}

TEST_CASE("get finds the latest instance when none is named") {
  fake_server server;
  answer_instance(server);
  shell sh;
  CHECK(sh.run({"get", "wf", "-s", server.url()}) == exit_code::ok);
  CHECK(contains(sh.said(), "RUNNING  wf/3"));
}

TEST_CASE("get of a workflow that has never run shows the workflow") {
  fake_server server;
  server.answer("GET /api/v3/workflows/wf/overview", 200, R"({"workflow_id":"wf"})");
  shell sh;
  CHECK(sh.run({"get", "wf", "-s", server.url()}) == exit_code::ok);
  CHECK(contains(sh.said(), "wf has never run"));
}

TEST_CASE("get of something unknown is refused with 4") {
  fake_server server;
  shell sh;
  CHECK(sh.run({"get", "wf", "-s", server.url()}) == exit_code::refused);
  CHECK(contains(sh.complained(), "tutti: unknown"));
  CHECK(contains(sh.complained(), "Next: tutti workflow list"));
}

TEST_CASE("a fault of the server ends with 5") {
  fake_server server;
  server.answer("GET /api/v3/node", 500, R"({"status":"INTERNAL_ERROR","message":"disk"})");
  shell sh;
  CHECK(sh.run({"node", "-s", server.url()}) == exit_code::server_error);
}

TEST_CASE("get of a step asks for that step") {
  fake_server server;
  answer_instance(server);
  server.answer("GET " + instance + "/steps/a", 200,
                R"({"workflow_id":"wf","step_id":"a","runtime_state":{"status":"RUNNING"}})");
  shell sh;
  CHECK(sh.run({"get", "wf/3/a", "-s", server.url()}) == exit_code::ok);
  CHECK(contains(sh.said(), "RUNNING"));
}

TEST_CASE("why of a workflow that has never run tells of its time triggers") {
  fake_server server;
  server.answer("GET /api/v3/workflows/wf/overview", 200, R"({"workflow_id":"wf"})");
  server.answer("GET /api/v3/workflows/wf/why", 200,
                R"({"workflow_id":"wf","reasons":[{"subject":"time trigger",)"
                R"("waits_for":"properties","message":"disabled"}]})");
  shell sh;
  CHECK(sh.run({"why", "wf", "-s", server.url()}) == exit_code::ok);
  CHECK(contains(sh.said(), "time trigger  properties"));
}

TEST_CASE("why shows the reasons of the latest run") {
  fake_server server;
  answer_instance(server);
  server.answer("GET " + instance + "/runs/1/why", 200,
                R"({"workflow_id":"wf","workflow_instance_id":3,"status":"CREATED","reasons":[)"
                R"({"subject":"run","waits_for":"concurrency","message":"1 of 1 runs"}]})");
  shell sh;
  CHECK(sh.run({"why", "wf", "-s", server.url()}) == exit_code::ok);
  CHECK(contains(sh.said(), "1 of 1 runs"));
}

TEST_CASE("logs are read piece by piece and passed on to a pipe unchanged") {
  fake_server server;
  answer_instance(server);
  const auto target = "GET " + instance + "/runs/1/steps/a/attempts/latest/logs";
  server.answer(target, 200, R"({"next_offset":4,"text":"one\n","complete":false})");
  server.answer(target, 200,
                R"({"next_offset":9,"text":"\u001btwo\n","complete":true,"dropped":5})");
  server.answer(target, 200, R"({"next_offset":9,"text":"","complete":true,"dropped":7})");
  shell sh;
  sh.terminal = false;
  CHECK(sh.run({"logs", "wf", "3", "a", "--stderr", "-f", "-s", server.url()}) == exit_code::ok);
  CHECK(sh.said() == "one\n\x1btwo\n");
  CHECK(contains(sh.complained(), "12 bytes are missing"));
  const auto query = server.last(target).query;
  CHECK(*http::find_value(query, "stream") == "stderr");
  CHECK(*http::find_value(query, "offset") == "9");
}

TEST_CASE("a terminal gets only the colors of a log, also where a piece ends in a sequence") {
  fake_server server;
  answer_instance(server);
  const auto target = "GET " + instance + "/runs/1/steps/a/attempts/latest/logs";
  server.answer(target, 200, R"({"next_offset":4,"text":"\u001b[31mone\u001b]0;ti"})");
  server.answer(target, 200, R"({"next_offset":9,"text":"tle\u0007\u001b[2J two\n"})");
  server.answer(target, 200, R"({"next_offset":9,"text":"","complete":true})");
  shell sh;
  sh.variables.erase("NO_COLOR");
  CHECK(sh.run({"logs", "wf", "3", "a", "--stdout", "-s", server.url()}) == exit_code::ok);
  CHECK(sh.said() == "\x1b[31mone two\n\x1b[0m");
}

// -- acting ---------------------------------------------------------------------------------------

TEST_CASE("stop, kill and restart act on the instance") {
  fake_server server;
  answer_instance(server);
  const std::string done
    = R"({"workflow_id":"wf","workflow_instance_id":3,"workflow_run_id":1,)"
      R"("workflow_instance_status":"STOPPED","info":"The action is completed."})";
  server.answer("PUT " + instance + "/actions/stop", 200, done);
  server.answer("POST " + instance + "/actions/restart", 200, done);
  shell sh;
  CHECK(sh.run({"stop", "wf", "-s", server.url()}) == exit_code::ok);
  CHECK(sh.said() == "STOPPED  wf/3  The action is completed.\n");
  server.answer("PUT " + instance + "/actions/kill", 200,
                R"({"workflow_id":"wf","workflow_instance_id":3,"completed":false})");
  CHECK(sh.run({"stop", "--kill", "wf/3", "-s", server.url()}) == exit_code::ok);
  CHECK(contains(sh.said(), "Next: tutti run watch wf 3"));
  CHECK(sh.run({"restart", "wf", "3", "--from-beginning", "-s", server.url()}) == exit_code::ok);
  CHECK(server.last("POST " + instance + "/actions/restart").body
        == R"({"restart_policy":"RESTART_FROM_BEGINNING"})");
}

TEST_CASE("signal announces whole numbers and texts, and lists what was announced") {
  fake_server server;
  server.answer("POST /api/v3/signals", 200,
                R"({"name":"db/t","seq_id":3,"params":{"day":20260101,"table":"x"}})");
  server.answer("GET /api/v3/signals", 200,
                R"({"elements":[{"name":"db/t","seq_id":3,"params":{"day":20260101}}]})");
  shell sh;
  CHECK(sh.run({"signal", "send", "db/t", "-p", "day=20260101", "-p", "table=x", "--id", "r", "-s",
                server.url()})
        == exit_code::ok);
  CHECK(server.last("POST /api/v3/signals").body
        == R"({"name":"db/t","params":{"day":20260101,"table":"x"},"request_id":"r"})");
  CHECK(sh.said() == "Sent db/t  #3  day=20260101  table=\"x\"\n");
  CHECK(sh.run({"signal", "events", "db/t", "-s", server.url()}) == exit_code::ok);
  CHECK(sh.said() == "#3  day=20260101\n");
  CHECK(sh.run({"signal", "send", "t", "-p", "a=1.5", "-s", server.url()}) == exit_code::usage);
}

TEST_CASE("stop, kill, skip and restart act on a step that is named") {
  fake_server server;
  const std::string step = instance + "/steps/a";
  const std::string done
    = R"({"workflow_id":"wf","workflow_instance_id":3,"workflow_run_id":1,"step_id":"a",)"
      R"("step_attempt_id":2,"timeline_event":{"message":"done"},)"
      R"("step_runtime_state":{"status":"SKIPPED"}})";
  const std::map<std::string, words> commands{{"stop", {"stop"}},
                                              {"kill", {"stop", "--kill"}},
                                              {"skip", {"step", "skip"}}};
  for (const auto& named : commands) {
    CAPTURE(named.first);
    server.answer("PUT " + step + "/actions/" + named.first, 200, done);
    auto line = named.second;
    line.insert(line.end(), {"wf", "3", "a", "-s", server.url()});
    shell sh;
    CHECK(sh.run(line) == exit_code::ok);
    CHECK(sh.said() == "SKIPPED  wf/3/a attempt 2  done\n");
  }
  server.answer("POST " + step + "/actions/restart", 200, done);
  shell sh;
  CHECK(sh.run({"restart", "wf/3/a", "-s", server.url()}) == exit_code::ok);
  CHECK(server.last("POST " + step + "/actions/restart").body
        == R"({"restart_policy":"RESTART_FROM_INCOMPLETE"})");
  CHECK(sh.run({"step", "skip", "wf", "3", "-s", server.url()}) == exit_code::usage);
}

TEST_CASE("a breakpoint is set and removed, and what it holds resumed") {
  fake_server server;
  const std::string breakpoints = "/api/v3/workflows/steps/breakpoints";
  server.answer("POST " + breakpoints, 200, R"({"workflow_id":"wf","step_id":"a"})");
  server.answer("DELETE " + breakpoints, 200, R"({"timeline_event":{"message":"removed"}})");
  server.answer("GET " + instance + "/steps/a", 200,
                R"({"workflow_run_id":2,"step_attempt_id":4})");
  const auto resume = "PUT " + breakpoints
                      + "/wf/instances/3/runs/2/steps/a/attempts/4/actions/resume";
  server.answer(resume, 200, R"({"workflow_run_id":2,"step_attempt_id":4})");
  shell sh;
  CHECK(sh.run({"step", "break", "wf", "a", "-s", server.url()}) == exit_code::ok);
  CHECK(contains(sh.said(), "Next: tutti step resume wf RUN a"));
  CHECK(sh.run({"step", "resume", "wf", "3", "a", "-s", server.url()}) == exit_code::ok);
  CHECK(server.last(resume).content_type == "application/json");
  CHECK(sh.run({"step", "break", "wf", "a", "--remove", "-s", server.url()}) == exit_code::ok);
  CHECK(*http::find_value(server.last("DELETE " + breakpoints).query, "stepId") == "a");
}

TEST_CASE("a workflow is paused and resumed by its id") {
  fake_server server;
  const std::string actions = "PUT /api/v3/workflows/wf/actions/";
  server.answer(actions + "pause", 200, R"({"action":"PAUSE","message":"Paused workflow [wf]"})");
  server.answer(actions + "resume", 200, R"({"action":"RESUME","message":"Resumed it"})");
  shell sh;
  CHECK(sh.run({"workflow", "pause", "wf", "-s", server.url()}) == exit_code::ok);
  CHECK(sh.said() == "Paused workflow [wf]\n");
  shell other;
  CHECK(other.run({"workflow", "resume", "wf", "-s", server.url()}) == exit_code::ok);
  CHECK(other.said() == "Resumed it\n");
  CHECK(other.run({"workflow", "resume", "wf", "3", "-s", server.url()}) == exit_code::usage);
}

TEST_CASE("push sends YAML as YAML and JSON as JSON") {
  fake_server server;
  const auto made = R"({"workflow_definition":{"metadata":{"workflow_id":"wf",
    "workflow_version_id":2},"is_active":true}})";
  server.answer("POST /api/v3/workflows", 200, made);
  server.answer("POST /api/v3/workflows/yaml", 200, made);
  shell sh;
  scratch_file json{".json", definition};
  CHECK(sh.run({"push", json.name(), "-s", server.url()}) == exit_code::ok);
  CHECK(server.last("POST /api/v3/workflows").content_type == "application/json");
  scratch_file yaml{".yaml", "Workflow:\n  id: wf\n"};
  CHECK(sh.run({"push", yaml.name(), "-s", server.url()}) == exit_code::ok);
  CHECK(server.last("POST /api/v3/workflows/yaml").content_type == "application/yaml");
  CHECK(contains(sh.said(), "pushed wf version 2, active"));
}

TEST_CASE("a refused push names the file and every mistake") {
  fake_server server;
  server.answer("POST /api/v3/workflows", 400,
                R"({"status":"BAD_REQUEST","message":"no","errors":["first","second"]})");
  shell sh;
  scratch_file file{".json", definition};
  CHECK(sh.run({"push", file.name(), "-s", server.url()}) == exit_code::refused);
  CHECK(contains(sh.complained(),
                 file.name() + ": error: first\n" + file.name() + ": error: second\n"));
  CHECK(contains(sh.complained(), "Next: correct " + file.name() + ", then: tutti push"));
}

TEST_CASE("push says where the owner goes that a first version needs") {
  fake_server server;
  server.answer("POST /api/v3/workflows/yaml", 400,
                R"({"status":400,"reason":"owner_required","detail":"no owner"})");
  shell sh;
  scratch_file file{".yaml", "workflow:\n  id: wf\n  jobs: []\n"};
  CHECK(sh.run({"push", file.name(), "-s", server.url()}) == exit_code::refused);
  CHECK(contains(sh.complained(), "add the line 'owner: NAME' below 'workflow:'\n"));
}

TEST_CASE("validate needs no server") {
  shell sh;
  scratch_file good{".json", definition};
  CHECK(sh.run({"validate", good.name()}) == exit_code::ok);
  CHECK(sh.said() == good.name() + ": valid\n");
}

TEST_CASE("validate tells the mistakes of a YAML file with their lines") {
  shell sh;
  scratch_file bad{".yaml", "Workflow:\n  id: wf\n  jobs:\n    - job: {}\n"};
  CHECK(sh.run({"validate", bad.name()}) == exit_code::refused);
  CHECK(contains(sh.complained(), bad.name() + ":4:"));
}

TEST_CASE("validate answers with JSON where no terminal is, and tells mistakes as text beside it") {
  shell sh;
  sh.terminal = false;
  scratch_file good{".json", definition};
  CHECK(sh.run({"validate", good.name()}) == exit_code::ok);
  auto checked = boost::json::parse(sh.said()).as_array();
  REQUIRE(checked.size() == 1);
  CHECK(checked[0].at("valid") == true);
  scratch_file bad{".yaml", "Workflow:\n  id: wf\n  jobs:\n    - job: {}\n"};
  CHECK(sh.run({"validate", bad.name()}) == exit_code::refused);
  CHECK(boost::json::parse(sh.said()).as_array()[0].at("valid") == false);
  CHECK(contains(sh.complained(), bad.name() + ":4:"));
}

TEST_CASE("validate can ask the server") {
  fake_server server;
  server.answer("PUT /api/v3/workflows/actions/validate", 400,
                R"({"status":"BAD_REQUEST","message":"no","errors":["bad param"]})");
  shell sh;
  scratch_file file{".json", definition};
  CHECK(sh.run({"validate", file.name(), "-s", server.url()}) == exit_code::refused);
  CHECK(contains(sh.complained(), "bad param"));
}

// -- running --------------------------------------------------------------------------------------

TEST_CASE("run pushes, starts that version with typed params, and follows to the end") {
  fake_server server;
  answer_run(server, "SUCCEEDED", "SUCCEEDED");
  shell sh;
  scratch_file file{".json", definition};
  CHECK(sh.run({"run", file.name(), "-p", "n=5", "-s", server.url()}) == exit_code::ok);
  const auto start
    = *read_json(server.last("POST /api/v3/workflows/wf/versions/2/actions/start").body);
  CHECK(text_of(member(start, "initiator"), "type") == "manual");
  CHECK(text_of(member(member(start, "run_params"), "n"), "type") == "LONG");
  CHECK(text_of(start, "request_id").size() == 36);
  CHECK(contains(sh.said(), "SUCCEEDED  wf/3 after"));
}

TEST_CASE("a failed run ends with 1, its last output and the command to try") {
  fake_server server;
  answer_run(server, "FAILED", "FATALLY_FAILED");
  // The log is read twice: to look for a traceback, and to show its last lines.
  for (int read = 0; read < 2; ++read) {
    server.answer("GET " + instance + "/runs/1/steps/a/attempts/latest/logs", 200,
                  R"({"next_offset":9,"text":"oh\nno\n","complete":true})");
    server.answer("GET " + instance + "/runs/1/steps/a/attempts/latest/logs", 200,
                  R"({"next_offset":9,"text":"","complete":true})");
  }
  shell sh;
  scratch_file file{".json", definition};
  CHECK(sh.run({"run", file.name(), "-s", server.url()}) == exit_code::run_failed);
  CHECK(contains(sh.said(), "tutti logs wf 3 a"));
  CHECK(contains(sh.said(), "  | oh\n  | no\n"));
}

TEST_CASE("run without a terminal waits quietly and closes with one JSON object") {
  fake_server server;
  answer_run(server, "SUCCEEDED", "SUCCEEDED");
  shell sh;
  sh.terminal = false;
  scratch_file file{".json", definition};
  CHECK(sh.run({"run", file.name(), "-s", server.url()}) == exit_code::ok);
  auto closing = read_json(sh.said());
  REQUIRE(closing.has_value());
  CHECK(text_of(*closing, "status") == "SUCCEEDED");
}

TEST_CASE("run --watch without a terminal prints lines on change") {
  fake_server server;
  answer_run(server, "SUCCEEDED", "SUCCEEDED");
  shell sh;
  sh.terminal = false;
  scratch_file file{".json", definition};
  CHECK(sh.run({"run", file.name(), "--watch", "-s", server.url()}) == exit_code::ok);
  CHECK(contains(sh.said(), "RUNNING  a"));
  CHECK(contains(sh.said(), "SUCCEEDED  a"));
  CHECK_FALSE(contains(sh.said(), "\x1b"));
}

TEST_CASE("run --detach starts and returns") {
  fake_server server;
  answer_run(server, "FAILED", "FATALLY_FAILED");
  shell sh;
  scratch_file file{".json", definition};
  CHECK(sh.run({"run", file.name(), "--detach", "-s", server.url()}) == exit_code::ok);
  CHECK(contains(sh.said(), "started wf/3\nWeb UI: " + server.url()
                              + "/w/wf/3\nNext: tutti run watch wf 3\n"));
}

TEST_CASE("run of an id starts the version that is asked for") {
  fake_server server;
  answer_run(server, "SUCCEEDED", "SUCCEEDED");
  shell sh;
  CHECK(sh.run({"run", "wf", "--version", "2", "-s", server.url()}) == exit_code::ok);
}

TEST_CASE("a start that is repeated keeps its request id and looks for its run") {
  fake_server server;
  answer_run(server, "SUCCEEDED", "SUCCEEDED");
  const std::string start = "POST /api/v3/workflows/wf/versions/default/actions/start";
  server.answer(start, 503, "{}");
  server.answer(start, 200,
                R"({"workflow_id":"wf","workflow_instance_id":0,"status":"DUPLICATED"})");
  shell sh;
  CHECK(sh.run({"run", "wf", "-s", server.url()}) == exit_code::refused);
  std::vector<std::string> ids;
  for (const auto& x : server.asked())
    if (x.method + " " + x.path == start)
      ids.push_back(text_of(*read_json(x.body), "request_id"));
  REQUIRE(ids.size() == 2);
  CHECK(ids[0] == ids[1]);
  CHECK(server.asked().back().path == "/api/v3/workflows/wf/requests/" + ids[0]);
}

TEST_CASE("a repeated start asks for the run of its request id") {
  fake_server server;
  const std::string base = "/api/v3/workflows/wf";
  server.answer("POST " + base + "/versions/1/actions/start", 200, R"({"status":"DUPLICATED"})");
  server.answer("GET " + base + "/requests/known", 200, R"({"workflow_instance_id":7})");
  const auto run = start_run({server.url(), "ann"}, {"wf", "1"}, {}, "known");
  REQUIRE(run.has_value());
  CHECK(started_run(*run).instance_id == 7);
}

TEST_CASE("a list of signals follows short pages and prints no control characters") {
  fake_server server;
  server.answer("GET /api/v3/signals", 200, R"({"page_info":{"has_next_page":true,"end_cursor":"2"},
    "elements":[{"seq_id":2,"params":{"k\u0007":"a\u001b[2J\nb"}}]})");
  server.answer("GET /api/v3/signals", 200, R"({"elements":[{"seq_id":1}]})");
  shell sh;
  CHECK(sh.run({"signal", "events", "s", "-s", server.url()}) == exit_code::ok);
  CHECK(sh.said() == "#2  k=\"a\\u001b[2J\\nb\"\n#1\n");
}

TEST_CASE("mistakes of a file are told without its control characters") {
  scratch_file file{".json", R"({"workflow":{"\u001b[2J":1}})"};
  shell sh;
  for (const auto& line :
       {words{"validate", file.name()}, words{"workflow", "convert", file.name()}}) {
    CHECK(sh.run(line) == exit_code::refused);
    CHECK(contains(sh.complained(), " [2J"));
  }
}

TEST_CASE("after a restart, a step that is yet to begin is told from one that is kept") {
  fake_server server;
  server.answer("GET " + instance, 200, R"({"workflow_run_id":2})");
  for (const auto* run : {"2", "latest"})
    server.answer("GET " + instance + "/runs/" + run + "/progress", 200, R"({"workflow_run_id":2,
      "steps":[{"step_id":"a","status":"SUCCEEDED"},{"step_id":"b","status":"NOT_CREATED"}]})");
  for (const auto* step : {"a", "b"}) {
    server.answer("GET " + instance + "/steps/" + step, 200, R"({"workflow_run_id":1})");
    server.answer("GET " + instance + "/runs/1/steps/" + step + "/attempts/latest/logs", 200,
                  R"({"text":"old"})");
  }
  shell sh;
  auto said = [&](const char* name, const char* step) {
    sh.run({name, "wf", "3", step, "-s", server.url()});
    return sh.said();
  };
  CHECK(said("get", "b").starts_with("not started in attempt 2 of the run; showing attempt 1\n"));
  CHECK_FALSE(contains(said("get", "a"), "not started"));
  CHECK(said("logs", "a") == "old");
  CHECK(said("logs", "b").empty());
}

TEST_CASE("who starts a run at a server that cannot answer is told what it waits for") {
  fake_server server;
  const std::string start = "POST /api/v3/workflows/wf/versions/2/actions/start";
  for (int i = 0; i < 3; ++i)
    server.answer(start, 503, R"({"status":"UNAVAILABLE","message":"shard 3 has no leader"})");
  answer_run(server, "SUCCEEDED", "SUCCEEDED");
  shell sh;
  CHECK(sh.run({"run", "wf", "--version", "2", "-s", server.url()}) == exit_code::ok);
  CHECK(contains(sh.complained(), "shard 3 has no leader"));
  CHECK(contains(sh.complained(), "; retrying\n"));
}

TEST_CASE("watch goes on when the stream breaks off") {
  fake_server server;
  answer_instance(server);
  const auto path = instance + "/runs/1/progress";
  server.answer("GET " + path, 200, progress("IN_PROGRESS", "RUNNING"));
  server.answer("GET " + path, 503, "{}");
  server.answer("GET " + path, 200, progress("STOPPED", "STOPPED"));
  server.stream(path + "/stream", {{"", progress("IN_PROGRESS", "RUNNING")}});
  shell sh;
  CHECK(sh.run({"run", "watch", "wf", "-s", server.url()}) == exit_code::run_failed);
  CHECK(contains(sh.said(), "STOPPED  wf/3"));
}

TEST_CASE("watch asks again and again where there is no stream") {
  fake_server server;
  answer_instance(server);
  const auto path = instance + "/runs/1/progress";
  server.answer("GET " + path, 200, progress("IN_PROGRESS", "RUNNING"));
  server.answer("GET " + path, 200, progress("SUCCEEDED", "SUCCEEDED"));
  shell sh;
  CHECK(sh.run({"run", "watch", "wf", "-s", server.url()}) == exit_code::ok);
}

TEST_CASE("watch -o json prints every answer on a line") {
  fake_server server;
  answer_instance(server);
  const auto path = instance + "/runs/1/progress";
  server.answer("GET " + path, 200, progress("SUCCEEDED", "SUCCEEDED"));
  shell sh;
  CHECK(sh.run({"run", "watch", "wf", "-o", "json", "-s", server.url()}) == exit_code::ok);
  auto answer = read_json(sh.said());
  REQUIRE(answer.has_value());
  CHECK(text_of(*answer, "status") == "SUCCEEDED");
}

TEST_CASE("limit lists tags, and sets and removes the limit of one") {
  fake_server server;
  const std::string path = "/api/v3/tag-permits";
  server.answer("GET " + path, 200, R"({"tag":"gpu","max_allowed":2,"timeline":[],"elements":[]})");
  server.answer("POST " + path, 200, "");
  server.answer("DELETE " + path, 200, "");
  shell sh;
  CHECK(sh.run({"limit", "-o", "text", "-s", server.url()}) == exit_code::ok);
  CHECK(contains(sh.said(), "No tag has a limit"));
  CHECK(sh.run({"limit", "set", "gpu", "2", "-o", "text", "-s", server.url()}) == exit_code::ok);
  CHECK(contains(sh.said(), "limit       2"));
  CHECK(sh.run({"limit", "delete", "gpu", "-s", server.url()}) == exit_code::ok);
  std::string asked;
  for (const auto& x : server.asked())
    asked += x.method + " " + x.body + "; ";
  CHECK(asked == R"(GET ; POST {"tag":"gpu","max_allowed":2}; GET ; DELETE ; )");
  for (const words& wrong : {words{"limit", "set", "gpu", "-1"}, words{"limit", "delete"},
                             words{"limit", "delete", "gpu", "2"}})
    CHECK(sh.run(wrong) == exit_code::usage);
}

// -- a node of one's own --------------------------------------------------------------------------

TEST_CASE("run --data starts a node, uses it and stops it") {
  fake_server server;
  answer_run(server, "SUCCEEDED", "SUCCEEDED");
  const auto here = std::filesystem::current_path() / ("ctl-node-" + std::to_string(::getpid()));
  std::filesystem::create_directories(here);
  {
    std::ofstream program{here / "tuttid"};
    program << "#!/bin/sh\n"
            << "trap 'echo stopped > \"" << (here / "stopped").string() << "\"; exit 0' TERM\n"
            << "echo \"ready http=" << server.url().substr(7) << " data=$2\"\n"
            << "while :; do sleep 0.02; done\n";
  }
  std::filesystem::permissions(here / "tuttid", std::filesystem::perms::owner_all);
  shell sh;
  sh.program_folder = here.string();
  scratch_file file{".json", definition};
  CHECK(sh.run({"run", file.name(), "--data", (here / "data").string()}) == exit_code::ok);
  CHECK(contains(sh.complained(), "started a node for this run: " + server.url() + ", data in "
                                    + (here / "data").string()));
  CHECK(std::filesystem::exists(here / "stopped"));
  CHECK(std::filesystem::exists(here / "data"));
  std::filesystem::remove_all(here);
}

TEST_CASE("a node that ends at once is a fault, with its own words") {
  const auto here = std::filesystem::current_path() / ("ctl-node-" + std::to_string(::getpid()));
  std::filesystem::create_directories(here);
  std::ofstream{here / "tuttid"} << "#!/bin/sh\necho 'folder is locked' >&2\nexit 3\n";
  std::filesystem::permissions(here / "tuttid", std::filesystem::perms::owner_all);
  shell sh;
  sh.program_folder = here.string();
  scratch_file file{".json", definition};
  CHECK(sh.run({"run", file.name(), "--data", (here / "data").string()})
        == exit_code::server_error);
  CHECK(contains(sh.complained(), "it exited before it was ready; its output: folder is locked"));
  std::filesystem::remove_all(here);
}
