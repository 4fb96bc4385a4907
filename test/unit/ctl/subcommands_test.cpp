#include "test/unit/ctl/fake_server.hpp"
#include "test/unit/ctl/shell.hpp"
#include "tools/ctl/command.hpp"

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
  CHECK(sh.run({"cluster", "--replicas", "3"}) == exit_code::usage);
  CHECK(contains(sh.complained(), "--replicas is an option of 'tutti cluster set'"));
}

TEST_CASE("the value of a secret on the command line is not repeated") {
  shell sh;
  CHECK(sh.run({"secret", "set", "name", "hunter2"}) == exit_code::usage);
  CHECK_FALSE(contains(sh.complained(), "hunter2"));
}

TEST_CASE("options may precede the subcommand, and one that was ignored before is a warning") {
  fake_server server;
  server.answer("POST /api/v3/cluster/nodes/3/actions/drain", 200, "{}");
  shell sh;
  CHECK(sh.run({"node", "--uses", "2", "-s", server.url(), "drain", "3"}) == exit_code::ok);
  CHECK(contains(sh.complained(), "warning: --uses is an option of 'tutti node token'"));
}
