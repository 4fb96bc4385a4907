#include "runtime/views/why.hpp"
#include "test/support/skip.hpp"
#include "test/unit/ctl/fake_server.hpp"
#include "test/unit/ctl/shell.hpp"
#include "tools/ctl/completion.hpp"
#include "tools/ctl/help.hpp"
#include "tools/ctl/command_groups.hpp"

#include <cstdlib>

using namespace tutti;
using namespace tutti::ctl;

namespace {

constexpr std::string_view yaml
  = "workflow:\n  id: wf\n  owner: ann\n  limit: 3\n  retryPolicy: none\n"
    "  jobs:\n    - job: {id: a, type: noop}\n";

constexpr std::string_view hint = ":5:3: warning: unknown key is treated as a param";

} // namespace

TEST_CASE("help of help and of version is the page of the program") {
  shell sh;
  for (const char* word : {"help", "version"}) {
    CHECK(sh.run({"help", word}) == exit_code::ok);
    CHECK(contains(sh.said(), "Usage: tutti COMMAND"));
  }
  CHECK(sh.run({"help", "hlep"}) == exit_code::usage);
  CHECK(contains(sh.complained(), "did you mean 'help'?"));
}

TEST_CASE("every verb has examples that call it") {
  for (const auto& x : all_commands()) {
    CAPTURE(x.name);
    CHECK(contains(x.examples.data(), "tutti " + std::string{x.name}));
    CHECK(contains(command_help(x), "Examples:"));
  }
}

// -- hints ------------------------------------------------------------------------

TEST_CASE("validate gives hints, which are no mistakes") {
  shell sh;
  scratch_file file{".yaml", std::string{yaml}};
  CHECK(sh.run({"validate", file.name()}) == exit_code::ok);
  CHECK(sh.said() == file.name() + ": valid\n");
  CHECK(contains(sh.complained(), file.name() + std::string{hint}));
  CHECK(sh.run({"validate", file.name(), "-o", "json"}) == exit_code::ok);
  CHECK(contains(sh.said(), "\"hints\": [\n"));
}

TEST_CASE("validate says where a mistake is that the definition as a whole has") {
  scratch_file file{".yaml", R"(workflow:
  id: w
  jobs:
    - job: {id: a, type: NoOp, transition: [b]}
    - job: {id: b, type: NoOp, transition: [a]}
)"};
  shell sh;
  CHECK(sh.run({"validate", file.name()}) == exit_code::refused);
  CHECK(sh.complained().find(":4:17: error: the steps of workflow \"w\" form a cycle: a -> b -> a")
        != std::string::npos);
}

TEST_CASE("validate hints at names in expressions that nothing gives a value to") {
  scratch_file file{".json", R"({"workflow": {"id": "w",
    "params": {"days": {"type": "LONG", "value": 3}},
    "steps": [{"step": {"id": "a", "type": "NoOp", "params": {
      "n": {"type": "LONG", "expression": "return dais + days;"}}}}]}})"};
  shell sh;
  CHECK(sh.run({"validate", file.name()}) == exit_code::ok);
  CHECK(sh.complained().find("step [a], param [n]: no param is defined for [dais]")
        != std::string::npos);
  CHECK(sh.complained().find("[days],") == std::string::npos);
}

TEST_CASE("validate finds what a server would refuse") {
  shell sh;
  scratch_file file{".yaml", "workflow:\n  id: wf\n  jobs:\n    - job: {id: a, type: shell}\n"};
  CHECK(sh.run({"validate", file.name()}) == exit_code::refused);
  CHECK(contains(sh.complained(), "exactly one of them must be defined"));
}

TEST_CASE("a reference to what nothing gives a value to is a hint with a guess") {
  shell sh;
  scratch_file file{".yaml", "workflow:\n  id: wf\n  jobs:\n"
                             "    - job: {id: make, type: noop}\n"
                             "    - foreach:\n        id: loop\n"
                             "        loop_params: {region: [a, b]}\n        jobs:\n"
                             "          - job: {id: fill, type: noop, text: "
                             "\"${regoin} ${region} ${make__x} ${workflow_id} ${mke__x}\"}\n"};
  CHECK(sh.run({"validate", file.name()}) == exit_code::ok);
  CHECK(contains(sh.complained(), "step [fill], param [text]: no param is defined for [regoin], so "
                                  "it must be set when the run starts, or the step fails"));
  CHECK(contains(sh.complained(), "write $$regoin; did you mean 'region'?"));
  CHECK(contains(sh.complained(), "no param is defined for [mke__x]"));
  for (auto known : {"[region]", "[make__x]", "[workflow_id]"})
    CHECK_FALSE(contains(sh.complained(), std::string{"no param is defined for "} + known));
}

TEST_CASE("push and run give hints on standard error") {
  fake_server server;
  shell sh;
  scratch_file file{".yaml", std::string{yaml}};
  for (const char* verb : {"push", "run"}) {
    CHECK(sh.run({verb, file.name(), "-s", server.url()}) == exit_code::refused);
    CHECK(contains(sh.complained(), hint));
    CHECK_FALSE(contains(sh.said(), "warning"));
  }
}

TEST_CASE("an unknown id leads to the list of workflows") {
  fake_server server;
  shell sh;
  for (const words& call :
       {words{"run", "nosuch"}, words{"stop", "nosuch", "1"},
        words{"stop", "--kill", "nosuch", "1"}, words{"restart", "nosuch", "1"}}) {
    CAPTURE(call);
    auto texts = call;
    texts.insert(texts.end(), {"-s", server.url()});
    CHECK(sh.run(texts) == exit_code::refused);
    CHECK(contains(sh.complained(), "Next: tutti workflow list\n"));
  }
}

// -- logs -------------------------------------------------------------------------

TEST_CASE("logs -f waits for a step that has not begun, and for a server that went away") {
  const std::string run = "/api/v3/workflows/wf/instances/3";
  auto progress = [](const char* status) {
    return R"({"workflow_id":"wf","workflow_instance_id":3,"workflow_run_id":1,)"
           R"("status":"IN_PROGRESS","steps":[{"step_id":"a","status":")"
           + std::string{status} + R"("}]})";
  };
  fake_server server;
  server.answer("GET " + run, 200,
                R"({"workflow_id":"wf","workflow_instance_id":3,"workflow_run_id":1})");
  server.answer("GET " + run + "/runs/1/progress", 200, progress("NOT_CREATED"));
  server.answer("GET " + run + "/runs/1/progress", 200, progress("RUNNING"));
  const auto log = "GET " + run + "/runs/1/steps/a/attempts/latest/logs";
  server.answer(log, 200, R"({"next_offset":4,"text":"one\n"})");
  server.answer(log, 503, "{}");
  server.answer(log, 200, R"({"next_offset":8,"text":"two\n"})");
  server.answer(log, 200, R"({"next_offset":8,"text":"","complete":true})");
  shell sh;
  CHECK(sh.run({"logs", "wf", "3", "a", "-f", "--stdout", "-s", server.url()}) == exit_code::ok);
  CHECK(sh.said() == "one\ntwo\n");
  CHECK(contains(sh.complained(), "step 'a' has not started yet"));
}

// -- completion ---------------------------------------------------------------------

TEST_CASE("the completion knows every verb and option") {
  const auto script = bash_completion();
  for (const auto& x : all_commands()) {
    CHECK(contains(script, " " + std::string{x.name}));
    for (const auto& f : x.flags)
      CHECK(contains(script, "--" + std::string{f.name}));
  }
  shell sh;
  CHECK(sh.run({"completion", "bash"}) == exit_code::ok);
  CHECK(sh.said() == script);
  CHECK(sh.run({"completion", "fish"}) == exit_code::usage);
}

TEST_CASE("bash reads the completion and completes with it") {
  if (std::system("command -v bash >/dev/null") != 0) {
    tutti::test::skip_unsupported("bash is not installed");
    return;
  }
  scratch_file script{".bash", bash_completion()
                                 + "compopt() { :; }\nCOMP_WORDS=(tutti \"${@:1}\")\n"
                                   "COMP_CWORD=$#\n_tutti tutti\n"
                                   "[[ \" ${COMPREPLY[*]} \" == *\" $wanted \"* ]]\n"};
  auto completes = [&](const std::string& typed, const std::string& wanted) {
    return std::system(("wanted=" + wanted + " bash " + script.name() + " " + typed).c_str()) == 0;
  };
  CHECK(completes("run wa", "watch"));
  CHECK(completes("run --de", "--detach"));
  CHECK(completes("-s http://x logs --fo", "--follow"));
  CHECK(completes("runs -o js", "json"));
  CHECK(completes("help pus", "push"));
  CHECK_FALSE(completes("runs --fo", "--follow"));
  CHECK(completes("secret de", "delete"));
  CHECK(completes("help node dr", "drain"));
  CHECK(completes("token create --pu", "--purpose"));
  CHECK(completes("token --data d create --da", "--data"));
  CHECK_FALSE(completes("token list --pu", "--purpose"));
  CHECK(completes("get wf la", "latest"));
  CHECK(completes("workflow ro", "rollback"));
  CHECK(completes("admin cluster st", "status"));
  CHECK(completes("run files --na", "--name"));
  CHECK_FALSE(completes("run files --de", "--detach"));
  CHECK_FALSE(completes("s", "sink"));
  CHECK(completes("completion b", "bash"));
}

TEST_CASE("a suggested command has the present ID of a renamed workflow") {
  const auto renamed = [](const std::string& command) {
    boost::json::object remedy{{"command", command}};
    tutti::engine::views::reasons::rename_in_command(remedy, "a", "bb");
    return text_of(remedy, "command");
  };
  CHECK(renamed("tutti why a/1") == "tutti why bb/1");
  CHECK(renamed("tutti step approve a 1 a") == "tutti step approve bb 1 a");
  CHECK(renamed("tutti workflow disable a && tutti workflow enable a")
        == "tutti workflow disable bb && tutti workflow enable bb");
  CHECK(renamed("tutti signal send a") == "tutti signal send a");
}
