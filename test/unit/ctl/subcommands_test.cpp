#include "runtime/base/list_text.hpp"
#include "test/unit/ctl/fake_server.hpp"
#include "test/unit/ctl/shell.hpp"
#include "tools/ctl/command_groups.hpp"
#include "tools/ctl/help.hpp"

#include <set>

using namespace tutti::ctl;

TEST_CASE("every command can be run, and every subcommand has its own help page") {
  for (const auto& top : all_commands()) {
    const std::string name{top.name};
    CAPTURE(name);
    CHECK((top.run || !top.subcommands.empty()));
    CHECK(
      (top.default_subcommand.empty() || find_command(top.subcommands, top.default_subcommand)));
    for (const auto& subcommand : top.subcommands) {
      CHECK((subcommand.run != nullptr));
      shell sh;
      CHECK(sh.run({"help", name, std::string{subcommand.name}}) == exit_code::ok);
      const auto page = sh.said();
      CHECK(contains(page, "Usage: tutti " + name + " " + std::string{subcommand.name}));
      CHECK(sh.run({name, std::string{subcommand.name}, "--help"}) == exit_code::ok);
      CHECK(sh.said() == page);
    }
  }
}

TEST_CASE("a wrong subcommand, argument or option is a usage error that names it") {
  shell sh;
  CHECK(sh.run({"secret", "delte", "a"}) == exit_code::usage);
  CHECK(contains(sh.complained(), "did you mean 'delete'?"));
  CHECK(sh.run({"node", "drain"}) == exit_code::usage);
  CHECK(contains(sh.complained(), "tutti node drain: missing argument; expected NODE"));
  CHECK(sh.run({"run", "files"}) == exit_code::usage);
  CHECK(contains(sh.complained(), "write: tutti run -- files"));
  CHECK(sh.run({"run", "errors", "--no-in-place"}) == exit_code::usage);
  CHECK(contains(sh.complained(), "write: tutti run -- errors"));
  CHECK(sh.run({"cluster", "--replicas", "3"}) == exit_code::usage);
  CHECK(contains(sh.complained(), "--replicas is an option of 'tutti cluster set'"));
}

TEST_CASE("the value of a secret on the command line is not repeated") {
  shell sh;
  CHECK(sh.run({"secret", "set", "name", "hunter2"}) == exit_code::usage);
  CHECK_FALSE(contains(sh.complained(), "hunter2"));
}

TEST_CASE("options may precede the subcommand, and that of another subcommand changes nothing") {
  fake_server server;
  server.answer("POST /api/v3/cluster/nodes/3/actions/drain", 200, "{}");
  shell sh;
  CHECK(sh.run({"node", "--uses", "2", "-s", server.url(), "drain", "3"}) == exit_code::usage);
  CHECK(contains(sh.complained(), "--uses is an option of 'tutti node token'"));
  CHECK(server.asked().empty());
  CHECK(sh.run({"node", "-s", server.url(), "drain", "3"}) == exit_code::ok);
}

TEST_CASE("the help has about twenty commands, and leads to every other one") {
  std::set<const command*> listed;
  for (const auto& section : help_sections())
    for (const auto* top : section.commands())
      listed.insert(top);
  CHECK(listed.size() <= 22);
  const auto in_sections = listed;
  for (const auto* top : in_sections)
    for (const auto* related : related_commands(top->name))
      listed.insert(related);
  for (const auto& top : all_commands()) {
    CAPTURE(top.name);
    CHECK(listed.contains(&top));
  }
}

TEST_CASE("the name of a subcommand is never taken as the name of a signal or workflow") {
  fake_server server;
  shell sh;
  sh.variables["TUTTI_SERVER"] = server.url();
  const auto first_request = [&](const std::string& line) {
    server.forget_requests();
    (void)sh.run(tutti::split_list(line, ' '));
    for (const auto& request : server.asked())
      if (request.path != "/readyz")
        return request.method + " " + request.path;
    return std::string{};
  };
  for (const auto* line : {"signal", "signal list", "signal --list"})
    CHECK(first_request(line) == "GET /api/v3/signal-names");
  CHECK(first_request("signal source").starts_with("GET "));
  CHECK(first_request("run errors").starts_with("GET "));
  for (const auto* line : {"signal send", "signal orders", "signal orders -p a=1", "run watch"})
    CHECK(first_request(line).empty());
  CHECK(first_request("signal send list") == "POST /api/v3/signals");
  CHECK(contains(first_request("run -d -- watch"), "/workflows/watch/"));
  CHECK(contains(first_request("stop bulk 3"), "/workflows/bulk/"));
  CHECK(first_request("admin cluster status") == "GET /api/v3/cluster");
}

TEST_CASE("a subcommand without its command is suggested with it") {
  shell sh;
  CHECK(sh.run({"approve", "wf", "1", "a"}) == exit_code::usage);
  CHECK(contains(sh.complained(), "unknown command 'approve'; did you mean 'step approve'?"));
  CHECK(sh.run({"docter"}) == exit_code::usage);
  CHECK(contains(sh.complained(), "did you mean 'admin doctor'?"));
}

TEST_CASE("no command takes an empty selection of an environment for production") {
  fake_server server;
  const auto check_refusal = [&](const command& top, const command* subcommand) {
    const auto name = qualified_name(top, subcommand);
    CAPTURE(name);
    auto line = tutti::split_list(name, ' ');
    line.insert(line.end(), (subcommand ? *subcommand : top).arguments.min, server.url());
    shell sh;
    sh.variables = {{"TUTTI_SERVER", server.url()}, {"TUTTI_ENV", ""}};
    // Without the refusal, a command such as `dev` would not return.
    sh.variables["TUTTI_CONTEXT"] = "missing";
    CHECK(sh.run(line) == exit_code::usage);
    CHECK(contains(sh.complained(), "TUTTI_ENV is empty"));
    sh.variables["TUTTI_ENV"] = "pr-1";
    line.insert(line.end(), {"--env", ""});
    CHECK(sh.run(line) == exit_code::usage);
    CHECK(contains(sh.complained(), "--env is empty"));
  };
  for (const auto& top : all_commands()) {
    if (top.run)
      check_refusal(top, nullptr);
    for (const auto& subcommand : top.subcommands)
      check_refusal(top, &subcommand);
  }
  CHECK(server.asked().empty());
}

TEST_CASE("an empty TUTTI_ENV does not stop a dry run, or a command that has --env") {
  fake_server server;
  server.answer("PUT /api/v3/workflows/actions/pause", 200, "{}");
  server.answer("GET /api/v3/runs", 200, R"({"elements":[]})");
  shell sh;
  sh.variables = {{"TUTTI_SERVER", server.url()}, {"TUTTI_ENV", ""}};
  CHECK(sh.run({"workflow", "pause", "--all", "--dry-run"}) == exit_code::ok);
  CHECK(sh.run({"workflow", "pause", "--all", "--dry-run=false"}) == exit_code::usage);
  CHECK(sh.run({"runs", "--env", "pr-1"}) == exit_code::ok);
}
