#include "actors/node/version.hpp"
#include "test/unit/ctl/fake_server.hpp"
#include "tools/ctl/api/answer.hpp"
#include "tools/ctl/api/server_link.hpp"

namespace tutti::ctl {

TEST_CASE("a rejection names the upgrade only for what an older server lacks") {
  for (const std::string version : {"0.4.0", actors::program_version, "10.0.0", ""}) {
    fake_server server;
    server.answer("GET /api/v3/openapi.json", 200, R"({"info": {"version": ")" + version + R"("},
      "paths": {"/jobs/{id}": {"post": {"parameters": [{"name": "known"}],
        "requestBody": {"content": {"application/json": {"schema": {"$ref": "#/job"}}}}}}},
      "job": {"properties": {"known": {}, "params": {}, "jobs": {"items": {"$ref": "#/job"}}}}})");
    server.answer("POST /jobs/1", 400, R"({"message": "invalid [known] or [added]"})");
    const server_link link{server.url(), "ana"};
    const auto has_remedy = [&](const std::string& query, const std::string& body) {
      return link.send("POST", "/jobs/1" + query, body)
        .error()
        .message.ends_with("use the CLI of release " + version);
    };
    CHECK_FALSE(has_remedy("", R"({"ignored": 1})"));
    CHECK(server.asked().size() == 1);
    CHECK_FALSE(has_remedy("?known=1", R"({"known": 1, "params": {"added": 1}})"));
    const auto is_older = version == "0.4.0";
    CHECK(has_remedy("?known=1&added=1", "") == is_older);
    CHECK(has_remedy("", R"({"added": {}})") == is_older);
    CHECK(has_remedy("", R"({"jobs": [{"added": 1}]})") == is_older);
  }
}

TEST_CASE("a missing route or method names the upgrade") {
  CHECK(refusal_of(404, R"({"reason": "route_not_found"})").message.ends_with("its release"));
  CHECK(refusal_of(405, R"({"reason": "method_not_allowed"})").message.ends_with("its release"));
}

} // namespace tutti::ctl
