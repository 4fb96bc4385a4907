#include "test/unit/ctl/fake_server.hpp"
#include "test/unit/ctl/shell.hpp"

using namespace tutti::ctl;

TEST_CASE("the status says that shards which lack a copy serve, and shows warnings") {
  fake_server server;
  server.answer("GET /api/v3/cluster", 200, R"({"replicas_wanted":3,"warnings":["mind this"],
    "shards":{"total":64,"whole":0,"without_leader":[]},"nodes":[]})");
  shell sh;
  CHECK(sh.run({"-s", server.url(), "cluster", "status"}) == exit_code::ok);
  CHECK(
    contains(sh.said(), "0 of 64 shards fully replicated (3 replicas each); all 64 available\n"));
  CHECK(contains(sh.said(), "Warning: mind this\n"));
}

TEST_CASE("a removal that costs a copy succeeds and says so") {
  fake_server server;
  server.answer("POST /api/v3/cluster/nodes/3/actions/remove", 200, R"({"warning":"two copies"})");
  shell sh;
  CHECK(sh.run({"-s", server.url(), "node", "remove", "3"}) == exit_code::ok);
  CHECK(contains(sh.said(), "Warning: two copies\n"));
}

TEST_CASE("the command to join has the token in a variable, and an address for the API") {
  fake_server server;
  server.answer("GET /api/v3/cluster", 200, R"({"node":1,"nodes":[{"node":1,"address":"a:1"}]})");
  server.answer("POST /api/v3/cluster/tokens", 200, R"({"token":"abc","valid_s":3600})");
  shell sh;
  CHECK(sh.run({"-s", server.url(), "node", "join"}) == exit_code::ok);
  CHECK(contains(
    sh.said(),
    "  TUTTI_JOIN_TOKEN=abc tuttid --data DIR --http HOST:8080 --listen HOST:PORT --join a:1\n"));
  CHECK(contains(sh.said(), " --token abc\n"));
}

TEST_CASE("a finding that the server tells twice is shown once") {
  fake_server server;
  server.answer("GET /api/v3/cluster", 400, R"({"message":"no","errors":["flaw","flaw"]})");
  shell sh;
  CHECK(sh.run({"-s", server.url(), "cluster", "status"}) != exit_code::ok);
  REQUIRE(contains(sh.complained(), "flaw"));
  CHECK(sh.complained().find("flaw") == sh.complained().rfind("flaw"));
}

TEST_CASE("waiting for a cluster is silent until its nodes are up and its shards are replicated") {
  fake_server server;
  const auto answer = [&](const std::string& second_node, int whole) {
    server.answer("GET /api/v3/cluster", 200,
                  R"({"nodes":[{"up":true},{"up":)" + second_node
                    + R"(}],"shards":{"total":4,"serving":4,"whole":)" + std::to_string(whole)
                    + "}}");
  };
  answer("false", 4);
  answer("true", 3);
  answer("true", 4);
  shell sh;
  CHECK(sh.run({"-s", server.url(), "cluster", "wait", "--nodes", "2"}) == exit_code::ok);
  CHECK(sh.said() + sh.complained() == "");
  CHECK(std::ranges::count(server.asked(), "/api/v3/cluster", &tutti::http::request::path) == 3);

  CHECK(sh.run({"-s", server.url(), "cluster", "wait", "--nodes", "3", "--timeout", "1ms"})
        == exit_code::unreachable);
  CHECK(contains(sh.complained(), "2 of 3 nodes are up"));
}
