#include "actors/http/server.hpp"
#include "test/cluster/patience.hpp"
#include "test/support/places.hpp"
#include "test/support/running_node.hpp"

#include <doctest/doctest.h>

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>

/// HTTP steps of the real daemon, and servers that they call.
using namespace tutti;
using namespace tutti::test;
using namespace std::chrono_literals;

namespace {

void push(running_node& node, const std::string& yaml) {
  auto answer = node.call("POST", "/api/v3/workflows/yaml", yaml, "application/yaml");
  REQUIRE_MESSAGE(answer.status == 200, answer.text);
}

void start(running_node& node, const std::string& id, const std::string& params = "{}") {
  auto answer = node.call("POST", "/api/v3/workflows/" + id + "/versions/active/actions/start",
                          R"({"initiator":{"type":"manual"},"run_params":)" + params + "}");
  REQUIRE_MESSAGE(answer.status == 200, answer.text);
}

std::string one_call(const std::string& url) {
  return "workflow:\n  id: call\n  owner: test\n  jobs:\n"
         "    - job: {id: a, type: http, http: {url: \""
         + url + "\", method: POST, body: hello}}\n";
}

/// Never answers the first one who asks.
class deaf_at_first {
public:
  deaf_at_first() {
    http::server_options options;
    options.port = 0;
    auto started = http::server::start(options, [this](http::request asked, http::responder to) {
      const std::lock_guard guard{lock_};
      if (++count_ == 1)
        first_ = std::move(to);
      else
        to({200, "text/plain", "you said " + asked.body, {}, {}});
    });
    REQUIRE(started);
    server_ = std::move(*started);
  }

  std::string url() const { return "http://127.0.0.1:" + std::to_string(server_->port()) + "/"; }

  int count() const { return count_; }

private:
  std::mutex lock_;
  std::atomic<int> count_{0};
  std::optional<http::responder> first_;
  std::unique_ptr<http::server> server_;
};

} // namespace

TEST_CASE("the example that asks a server how it is") {
  temporary_folder data;
  running_node node{data.path(), {"--http-step-hosts", "127.0.0.1"}};
  push(node, read_file(in_sources("examples/health.yaml")));
  start(node, "health", R"({"server":{"type":"STRING","value":")" + node.url() + R"("}})");
  auto end = node.wait_for_end("health", 1, 20s);
  REQUIRE(end.status == 200);
  CHECK(end.body.at("status") == "SUCCEEDED");
  auto log = node.call(
    "GET", "/api/v3/workflows/health/instances/1/runs/1/steps/print/attempts/latest/logs");
  CHECK_MESSAGE(log.text.find("it says {") != std::string::npos, log.text);
}

TEST_CASE("without a list of hosts an HTTP step fails, and says which option it wants") {
  temporary_folder data;
  running_node node{data.path()};
  push(node, one_call(node.url()));
  start(node, "call");
  CHECK(node.wait_for_end("call", 1, 20s).body.at("status") == "FAILED");
  auto why = node.call("GET", "/api/v3/workflows/call/instances/1/runs/1/steps/a/why");
  CHECK_MESSAGE(why.text.find("http-step-hosts") != std::string::npos, why.text);
}

TEST_CASE("a call that was under way when the daemon was killed is made again") {
  deaf_at_first server;
  temporary_folder data;
  const std::vector<std::string> options{"--http-step-hosts", "127.0.0.1"};
  {
    running_node node{data.path(), options};
    push(node, one_call(server.url()));
    start(node, "call");
    REQUIRE(comes_true([&] { return server.count() == 1; }));
    node.child().signal(SIGKILL);
    node.child().wait();
  }
  running_node node{data.path(), options};
  CHECK(node.wait_for_end("call", 1, 30s).body.at("status") == "SUCCEEDED");
  CHECK(server.count() == 2);
  auto step = node.call("GET", "/api/v3/workflows/call/instances/1/steps/a");
  CHECK(step.body.at("params").at("response_body").at("evaluated_result") == "you said hello");
  CHECK(step.body.at("step_attempt_id") == 1);
}
