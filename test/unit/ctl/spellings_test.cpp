#include "runtime/base/list_text.hpp"
#include "test/support/places.hpp"
#include "test/unit/ctl/fake_server.hpp"
#include "test/unit/ctl/shell.hpp"
#include "tools/ctl/spellings.hpp"

#include <algorithm>

using namespace tutti;
using namespace tutti::ctl;

namespace {

/// Runs command lines against a server that knows nothing.
struct recording_shell : shell {
  recording_shell() { variables["TUTTI_SERVER"] = server.url(); }

  /// The first request with its sorted query, or an empty string.
  std::string first_request(const words& line) {
    server.forget_requests();
    code = run(line);
    auto requests = server.asked();
    if (requests.empty())
      return {};
    auto& first = requests.front();
    std::ranges::sort(first.query);
    auto text = first.method + " " + first.path;
    // `any_state` admits requests that 0.4.0 rejects, and a server of that release ignores it.
    for (const auto& [name, value] : first.query)
      if (name != "any_state" && (name != "cursor" || !value.empty()))
        text.append(" ").append(name).append("=").append(value);
    return text;
  }

  fake_server server;
  exit_code code = exit_code::ok;
};

/// In 0.4.0, the CLI itself searched for the workflows or runs of these commands.
bool uses_newer_route(const std::string& name, const std::string& request) {
  return (name == "bulk" && request == "GET /api/v3/capabilities")
         || ((name == "pause" || name == "resume") && request == "POST /api/v3/bulk-actions")
         || (name == "template" && request.starts_with("GET /api/v3/usages "));
}

} // namespace

// tools/dev/released_commands.py has recorded the file with the CLIs of 0.4.0 and later.
TEST_CASE("the commands of the released manuals keep their meaning") {
  std::ifstream file{test::in_sources("test/fixtures/releases/commands.jsonl")};
  recording_shell sh;
  sh.terminal = false;
  auto count = 0;
  for (std::string text; std::getline(file, text); ++count) {
    CAPTURE(text);
    const auto released = boost::json::parse(text);
    auto line = strings_of(released, "words");
    if (const auto name = text_of(released, "command"); !name.empty()) {
      line.insert(line.end(), {"-o", "none"});
      REQUIRE(sh.run(line) == exit_code::usage);
      CHECK(sh.complained().starts_with("tutti " + name + ": -o none:"));
      continue;
    }
    if (const auto request = sh.first_request(line); !uses_newer_route(line.front(), request))
      CHECK(request == text_of(released, "request"));
    CHECK(static_cast<int>(sh.code) == number_of(released, "exit_code"));
  }
  CHECK(count > 400);
}

TEST_CASE("the help has about twenty commands, and leads to every other one") {
  std::size_t count = 0;
  for (const auto& section : help_sections())
    count += section.commands().size();
  CHECK(count <= 22);
  for (const auto& top : all_commands()) {
    CAPTURE(top.name);
    const auto replaces_it = [&](const spelling& row) {
      return split_list(row.released, ' ').front() == top.name;
    };
    CHECK((!is_superseded(top) || std::ranges::any_of(spellings(), replaces_it)));
  }
}

TEST_CASE("a current spelling sends the request of the released one") {
  recording_shell sh;
  for (const std::string released : {"ps --all",
                                     "failed",
                                     "late --by 5m",
                                     "attention",
                                     "kill w 1",
                                     "watch w",
                                     "errors w",
                                     "files w 1 -d out",
                                     "approve w 1 a",
                                     "skip w 1 a",
                                     "resume w 1 a",
                                     "resume w",
                                     "pause w",
                                     "unblock w",
                                     "starts",
                                     "get w --definition",
                                     "usages secret s",
                                     "usages signal s --event 2",
                                     "signal s --list",
                                     "signal s --undeclare",
                                     "partitions s -p a=1",
                                     "lineage s",
                                     "permits",
                                     "permits t",
                                     "permits t 2",
                                     "permits t --remove",
                                     "audit",
                                     "doctor"}) {
    const auto current = in_current_spelling("tutti " + released).substr(sizeof "tutti");
    CAPTURE(current);
    const auto expected = sh.first_request(split_list(released, ' '));
    CHECK(current != released);
    CHECK_FALSE(expected.empty());
    CHECK(sh.first_request(split_list(current, ' ')) == expected);
  }
  CHECK(sh.first_request({"admin", "cluster", "status"}) == "GET /api/v3/cluster");
}

TEST_CASE("a line that fits both spellings keeps the released meaning, with a hint") {
  recording_shell sh;
  CHECK(contains(sh.first_request({"run", "watch", "-d"}), "/workflows/watch/"));
  CHECK(contains(sh.complained(), "tutti run watch ID"));
  CHECK(contains(sh.first_request({"stop", "bulk", "3"}), "/workflows/bulk/"));
  CHECK(sh.first_request({"signal", "source"}) == "POST /api/v3/signals");
  CHECK(sh.first_request({"signal", "list"}) == "POST /api/v3/signals");
  CHECK(contains(sh.complained(), "tutti signal --list"));
  std::istringstream typed{"\n"};
  sh.keyboard = &typed;
  CHECK(sh.first_request({"signal", "list"}).empty());
  CHECK(sh.first_request({"signal", "list", "s"}).starts_with("GET /api/v3/signals "));
}
