#include "test/unit/ctl/fake_server.hpp"
#include "test/unit/ctl/shell.hpp"
#include "tools/ctl/actions/run_node.hpp"
#include "tools/ctl/dev/discovery.hpp"

#include <filesystem>

using namespace tutti;
using namespace tutti::ctl;

TEST_CASE("a file is not run by the 'tutti dev' of another directory, unless the user selects it") {
  const auto state = std::filesystem::absolute("ctl-state-" + std::to_string(::getpid()));
  fake_server server;
  scratch_file file{".yaml", ""};
  shell sh;
  sh.variables["XDG_STATE_HOME"] = state;
  surroundings around{sh.out, sh.err, shell::from(sh.variables), false, 0, 0, "nowhere", sh.plan};
  const auto starts_own_server = [&](const std::string& argument, const std::string& option = {}) {
    invocation call{around, {}, server.url(), option == "server", "ann", false, false, {}};
    call.command_name = "run";
    call.given.words = {argument};
    if (!option.empty())
      call.given.flags[option] = {"true"};
    REQUIRE(use_dev_server(call).has_value());
    return needs_own_node(call);
  };
  const dev_directory other{around.variables, state / "other"};
  const auto lock = other.lock();
  REQUIRE(lock.has_value());
  std::ofstream{other.server_file()} << R"({"url":")" << server.url() << R"("})";
  // It has stopped, and an ordinary server has its address.
  CHECK_FALSE(starts_own_server(file.name()));

  const auto listener = other.listen();
  REQUIRE(listener.has_value());
  CHECK(starts_own_server(file.name()));
  CHECK_FALSE(starts_own_server(file.name(), "server"));
  CHECK_FALSE(starts_own_server(file.name(), "detach"));
  CHECK_FALSE(starts_own_server("orders"));
  std::filesystem::remove_all(state);
}
