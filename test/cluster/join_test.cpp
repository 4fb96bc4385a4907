#include "actors/transport/peer/join.hpp"
#include "test/support/running_cluster.hpp"

#include <doctest/doctest.h>

#include <thread>

using namespace tutti::test;
using namespace std::chrono_literals;

namespace {

std::string new_token(running_node& member) {
  const auto until = std::chrono::steady_clock::now() + 30s;
  for (;;) {
    const auto got = member.call("POST", "/api/v3/cluster/tokens");
    if (got.status == 200)
      return std::string{got.body.at("token").as_string()};
    REQUIRE(std::chrono::steady_clock::now() < until);
  }
}

std::string free_ipv6_place() {
  const auto place = free_place();
  return "[::1]" + place.substr(place.rfind(':'));
}

} // namespace

TEST_CASE("a node that cannot listen or write leaves its token for the next try") {
  const temporary_folder data;
  const auto place = free_place();
  running_node first{data.path() + "/1", {"--listen", place, "--shards", "2"}};
  const auto token = new_token(first);
  const auto taken = first.url().substr(std::string_view{"http://"}.size());
  for (const auto& [folder, listen] : {std::pair{"/2", taken}, {"/1/format/2", free_place()}}) {
    process failing{{node_program(), "--data", data.path() + folder, "--http", "127.0.0.1:0",
                     "--listen", listen, "--join", place, "--token", token}};
    CHECK(failing.wait() == 1);
  }
  running_node second{data.path() + "/2",
                      {"--listen", free_place(), "--join", place, "--token", token}};
  CHECK(second.call("GET", "/api/v3/node").body.at("node") == 2);
  const auto arguments = read_file("/proc/" + std::to_string(second.child().id()) + "/cmdline");
  CHECK(arguments.find(token) == std::string::npos);
}

TEST_CASE("a node joins and serves over IPv6") {
  if (!tutti::link::check_listen("::1", 0, false)) {
    MESSAGE("this machine has no IPv6");
    return;
  }
  const temporary_folder data;
  const auto place = free_ipv6_place();
  running_node first{data.path() + "/1", {"--listen", place, "--shards", "2"}};
  running_node second{data.path() + "/2",
                      {"--http", "[::1]:0", "--listen", free_ipv6_place(), "--join", place,
                       "--token", new_token(first)}};
  CHECK(second.url().starts_with("http://[::1]:"));
  CHECK(second.call("GET", "/api/v3/node").body.at("node") == 2);
}

TEST_CASE("a signal ends a node that waits to join") {
  const temporary_folder data;
  // Its own address, where nobody listens until it has joined.
  const auto place = free_place();
  const auto log = data.path() + "/log";
  process joining{{node_program(), "--data", data.path() + "/2", "--http", "127.0.0.1:0",
                   "--log-file", log, "--insecure", "--listen", place, "--join", place}};
  const auto until = std::chrono::steady_clock::now() + 30s;
  while (read_file(log).find("join-waits") == std::string::npos) {
    REQUIRE(std::chrono::steady_clock::now() < until);
    std::this_thread::sleep_for(10ms);
  }
  joining.signal(SIGINT);
  CHECK(joining.wait() == 0);
}
