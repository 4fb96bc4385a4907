#include "actors/executors/http/http_caller.hpp"
#include "test/unit/http/parking_lot.hpp"
#include "test/unit/remote/raw_server.hpp"

#include <doctest/doctest.h>

#include <variant>

/// The calls of HTTP steps, as a node carries them out.
using namespace tutti;
using namespace tutti::remote;
using engine::http_answered;
using outcome = http_answered::outcome_type;

namespace {

/// Whatever steps are told.
class listener {
public:
  http_caller::tell_fn tell() {
    return [this](const engine::entity_id&, const engine::message_ptr& news) {
      const std::lock_guard guard{lock_};
      heard_.push_back(news->get<http_answered>());
    };
  }

  std::size_t count() const {
    const std::lock_guard guard{lock_};
    return heard_.size();
  }

  http_answered next() {
    REQUIRE(test::eventually([&] { return count() > taken_; }));
    const std::lock_guard guard{lock_};
    return heard_.at(taken_++);
  }

private:
  mutable std::mutex lock_;
  std::vector<http_answered> heard_;
  std::size_t taken_ = 0;
};

const auto step = engine::step_entity("wf", 1, 1, "a");

engine::call_http call_to(const std::string& url, std::int64_t number = 1) {
  engine::call_http out;
  out.step_uuid = "u";
  out.call = number;
  out.method = "GET";
  out.url = url;
  return out;
}

caller_options may_call(std::vector<std::string> hosts) {
  caller_options out;
  out.hosts = std::move(hosts);
  return out;
}

/// A server that keeps all who ask waiting.
struct slow_server {
  test::parking_lot lot;
  std::unique_ptr<http::server> server;

  slow_server() {
    http::server_options options;
    options.port = 0;
    auto started = http::server::start(options, lot.handler());
    REQUIRE(started);
    server = std::move(*started);
  }

  std::string url() const { return "http://127.0.0.1:" + std::to_string(server->port()) + "/"; }
};

} // namespace

TEST_CASE("hosts are allowed by name, by what is above them, or all") {
  const std::vector<std::string> some{"api.example.com", "*.example.org"};
  CHECK(find_host(some, "api.example.com") == host_match::itself);
  CHECK(find_host(some, "x.api.example.com") == host_match::none);
  CHECK(find_host(some, "a.b.example.org") == host_match::by_pattern);
  CHECK(find_host(some, "example.org") == host_match::none);
  CHECK(find_host(some, "badexample.org") == host_match::none);
  CHECK(find_host({}, "api.example.com") == host_match::none);
  CHECK(find_host({"*"}, "anything") == host_match::by_pattern);
  CHECK(find_host({"*", "localhost"}, "localhost") == host_match::itself);
}

TEST_CASE("a step hears of the answer, whatever its status") {
  test::raw_server server{
    [](auto&) { return "HTTP/1.1 503 Busy\r\nContent-Length: 4\r\n\r\nwait"; }};
  listener heard;
  http_caller caller{may_call({"127.0.0.1"}), heard.tell()};
  caller.call(step, call_to(server.url(), 7));
  const auto news = heard.next();
  CHECK(news.outcome == outcome::answered);
  CHECK(news.step_uuid == "u");
  CHECK(news.call == 7);
  CHECK(news.status_code == 503);
  CHECK(news.body == "wait");
}

TEST_CASE("an order that comes again behind its answer gets the answer, and nothing is sent") {
  test::raw_server server{[](auto&) { return "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"; }};
  listener heard;
  http_caller caller{may_call({"127.0.0.1"}), heard.tell()};
  caller.call(step, call_to(server.url()));
  CHECK(heard.next().body == "ok");
  caller.call(step, call_to(server.url()));
  CHECK(heard.next().body == "ok");
  CHECK(server.asked().size() == 1);
  caller.call(step, call_to(server.url(), 2));
  CHECK(heard.next().call == 2);
  CHECK(server.asked().size() == 2);
}

TEST_CASE("what may not be called is refused, and nothing is sent") {
  test::raw_server server{[](auto&) { return "HTTP/1.1 200 OK\r\n\r\n"; }};
  listener heard;
  {
    http_caller caller{may_call({}), heard.tell()};
    caller.call(step, call_to(server.url()));
    CHECK(heard.next().message.find("http-step-hosts is empty") != std::string::npos);
  }
  http_caller caller{may_call({"*"}), heard.tell()};
  caller.call(step, call_to(server.url()));
  const auto near = heard.next();
  CHECK(near.outcome == outcome::refused);
  CHECK(near.message.find("the server's own machine") != std::string::npos);
  http_caller trusting{may_call({"127.0.0.1"}), heard.tell()};
  for (auto* name : {"Host", "content-length", "Transfer-Encoding"}) {
    auto what = call_to(server.url());
    what.headers = {{name, "5"}};
    trusting.call(step, what);
    const auto news = heard.next();
    CHECK(news.outcome == outcome::refused);
    CHECK(news.message.starts_with("restricted header name: \"" + std::string{name} + "\""));
  }
  CHECK(server.asked().empty());
}

TEST_CASE("an order that comes again is the same call, and the next one ends it") {
  slow_server slow;
  listener heard;
  http_caller caller{may_call({"127.0.0.1"}), heard.tell()};
  caller.call(step, call_to(slow.url()));
  caller.call(step, call_to(slow.url()));
  auto first = slow.lot.take();
  caller.call(step, call_to(slow.url(), 2));
  auto second = slow.lot.take();
  second({200, "text/plain", "second", {}, {}});
  const auto news = heard.next();
  CHECK(news.call == 2);
  CHECK(news.body == "second");
  first({200, "text/plain", "first", {}, {}});
  caller.stop();
  CHECK(heard.count() == 1);
}

TEST_CASE("whoever gave up a call hears nothing of it, nor does anybody when the node ends") {
  slow_server slow;
  listener heard;
  http_caller caller{may_call({"127.0.0.1"}), heard.tell()};
  caller.call(step, call_to(slow.url()));
  auto first = slow.lot.take();
  caller.end("u");
  caller.call(step, call_to(slow.url(), 2));
  auto second = slow.lot.take();
  caller.stop();
  CHECK(heard.count() == 0);
}

TEST_CASE("a step hears that its call waits and begins; one of a lost lead is not made") {
  slow_server slow;
  listener heard;
  auto options = may_call({"127.0.0.1"});
  options.limits.per_host_max = 1;
  options.leads = [](const engine::entity_id&, std::uint64_t term) { return term == 2; };
  http_caller caller{options, heard.tell()};
  caller.call(step, call_to(slow.url()), 1);
  auto first = slow.lot.take();
  for (const auto& [uuid, term] : {std::pair{"lost", 1U}, {"kept", 1U}, {"kept", 2U}}) {
    auto what = call_to(slow.url());
    what.step_uuid = uuid;
    caller.call(step, what, term);
    const auto waits = heard.next();
    CHECK(waits.call == 0);
    CHECK(waits.queued_call == 1);
    CHECK(waits.message.find("http-step-calls-per-host") != std::string::npos);
  }
  first({200, "text/plain", "first", {}, {}});
  CHECK(heard.next().body == "first");
  const auto begins = heard.next();
  CHECK(begins.step_uuid == "kept");
  CHECK(begins.queued_call == 1);
  CHECK(begins.message.empty());
  slow.lot.take()({200, "text/plain", "second", {}, {}});
  CHECK(heard.next().step_uuid == "kept");
}
