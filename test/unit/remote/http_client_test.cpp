#include "actors/executors/http/http_client.hpp"
#include "test/unit/http/parking_lot.hpp"
#include "test/unit/remote/raw_server.hpp"

#include <doctest/doctest.h>

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <netinet/in.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <future>
#include <optional>

using namespace tutti;
using namespace tutti::remote;
using namespace std::chrono_literals;
using tutti::test::parking_lot;
using tutti::test::raw_server;

namespace {

/// What will be told of one exchange.
struct ending {
  std::shared_ptr<std::promise<result<http_response>>> told
    = std::make_shared<std::promise<result<http_response>>>();
  std::future<result<http_response>> heard = told->get_future();

  http_client::on_end done() const {
    return [told = told](result<http_response> x) { told->set_value(std::move(x)); };
  }

  result<http_response> wait() {
    REQUIRE(heard.wait_for(10s) == std::future_status::ready);
    return heard.get();
  }
};

result<http_response> exchange(http_client& client, http_request what) {
  ending end;
  REQUIRE(client.send(std::move(what), end.done()));
  return end.wait();
}

std::string answer_of(const std::string& status, const std::string& body,
                      const std::string& header = "") {
  return "HTTP/1.1 " + status + "\r\nContent-Length: " + std::to_string(body.size())
         + "\r\nConnection: close\r\n" + header + "\r\n" + body;
}

/// A server that keeps all who ask waiting.
struct slow_server {
  parking_lot lot;
  std::unique_ptr<http::server> server;

  slow_server() {
    http::server_options options;
    options.port = 0;
    auto started = http::server::start(options, lot.handler());
    REQUIRE(started);
    server = std::move(*started);
  }

  http_request request() const {
    http_request out;
    out.url = "http://127.0.0.1:" + std::to_string(server->port()) + "/";
    return out;
  }
};

/// IPv4 addresses of this machine, also as IPv6 has them.
std::vector<std::string> own_addresses() {
  std::vector<std::string> out;
  ifaddrs* all = nullptr;
  REQUIRE(::getifaddrs(&all) == 0);
  for (auto* x = all; x; x = x->ifa_next)
    if (x->ifa_addr && x->ifa_addr->sa_family == AF_INET) {
      char text[INET_ADDRSTRLEN] = "";
      ::inet_ntop(AF_INET, &reinterpret_cast<const sockaddr_in*>(x->ifa_addr)->sin_addr, text,
                  sizeof text);
      out.emplace_back(text);
      out.push_back("[::ffff:" + out.back() + "]");
    }
  ::freeifaddrs(all);
  return out;
}

struct file {
  explicit file(const std::string& text) {
    char name[] = "/tmp/tutti-remote-XXXXXX";
    ::close(::mkstemp(name));
    path = name;
    write(text);
  }

  ~file() { std::filesystem::remove(path); }

  void write(const std::string& text) const { std::ofstream{path} << text; }

  std::string path;
};

} // namespace

TEST_CASE("a request arrives as it was given, and nothing is added that means something") {
  raw_server server{[](auto&) { return answer_of("201 Created", "made"); }};
  http_client client;
  http_request what;
  what.method = "POST";
  what.url = server.url() + "/a%20b?x=1";
  what.headers = {{"X-One", "1"}, {"X-None", ""}};
  what.body = std::string{"a\0b", 3};
  auto answer = exchange(client, what);
  REQUIRE(answer);
  CHECK(answer->status == 201);
  CHECK(answer->body == "made");
  const auto got = server.asked().at(0);
  CHECK(got.starts_with("POST /a%20b?x=1 HTTP/1.1\r\n"));
  CHECK(got.find("X-One: 1\r\n") != std::string::npos);
  CHECK(got.find("X-None:\r\n") != std::string::npos);
  CHECK(got.find("Content-Type") == std::string::npos);
  CHECK(got.find("Expect") == std::string::npos);
  CHECK(got.ends_with(std::string{"\r\n\r\na\0b", 7}));
}

TEST_CASE("answers of any status are answers, and redirects are not followed") {
  raw_server server{[&](const std::string& asked) {
    return asked.find("/moved") != std::string::npos
             ? answer_of("302 Found", "there", "Location: /other\r\n")
             : answer_of("503 Busy", "");
  }};
  http_client client;
  http_request what;
  what.url = server.url() + "/moved";
  auto moved = exchange(client, what);
  REQUIRE(moved);
  CHECK(moved->status == 302);
  CHECK(moved->body == "there");
  what.url = server.url();
  what.method = "HEAD";
  auto busy = exchange(client, what);
  REQUIRE(busy);
  CHECK(busy->status == 503);
  CHECK(server.asked().size() == 2);
}

TEST_CASE("an answer over the limit is not taken, whether it says its length or not") {
  raw_server server{[](const std::string& asked) {
    return asked.find("/declared") != std::string::npos
             ? "HTTP/1.1 200 OK\r\nContent-Length: 1000000\r\n\r\nabc"
             : "HTTP/1.1 200 OK\r\n\r\n" + std::string(11, 'x');
  }};
  http_client client;
  http_request what;
  what.body_max = 10;
  for (auto* path : {"/declared", "/silent"}) {
    what.url = server.url() + path;
    auto answer = exchange(client, what);
    REQUIRE_FALSE(answer);
    CHECK(answer.error().code == ec::too_large);
    CHECK(answer.error().message == "the response is larger than the limit of 10 bytes");
  }
  what.body_max = 11;
  CHECK(exchange(client, what).value().body.size() == 11);
}

TEST_CASE("what cannot be sent is refused with its reason") {
  http_client client;
  auto code_of = [&](http_request what) { return exchange(client, std::move(what)).error().code; };
  http_request good;
  good.url = "http://127.0.0.1:1/";
  CHECK(code_of(good) == ec::unavailable);
  auto what = good;
  what.method = "GET /x HTTP/1.1\r\nA: b";
  CHECK(code_of(what) == ec::bad_request);
  what = good;
  what.headers = {{"A", "b\r\nC: d"}};
  CHECK(code_of(what) == ec::bad_request);
  what = good;
  what.url = "file:///etc/passwd";
  CHECK(code_of(what) == ec::bad_request);
  what = good;
  what.bearer_token_file = "/nowhere/token";
  CHECK(code_of(what) == ec::precondition_failed);
}

TEST_CASE("a host that is this machine is reached only where that is allowed") {
  raw_server server{[](auto&) { return answer_of("200 OK", "in"); }};
  http_client client;
  http_request what;
  what.url = server.url();
  CHECK(exchange(client, what).value().body == "in");
  what.may_be_near = false;
  const auto port = what.url.substr(what.url.rfind(':'));
  auto hosts = own_addresses();
  for (auto* x : {"127.0.0.1", "2130706433", "0", "[::ffff:127.0.0.1]", "localhost"})
    hosts.emplace_back(x);
  for (auto& host : hosts) {
    what.url = "http://" + host + port;
    auto answer = exchange(client, what);
    REQUIRE_FALSE(answer);
    CAPTURE(host);
    CHECK(answer.error().code == ec::precondition_failed);
  }
  CHECK(server.asked().size() == 1);
}

TEST_CASE("who does not answer in time delays nobody else") {
  slow_server slow;
  raw_server server{[](auto&) { return answer_of("200 OK", "fast"); }};
  http_client client;
  auto what = slow.request();
  what.timeout_ms = 300;
  ending late;
  REQUIRE(client.send(what, late.done()));
  http_request other;
  other.url = server.url();
  CHECK(exchange(client, other).value().body == "fast");
  CHECK(late.wait().error().code == ec::timeout);
}

TEST_CASE("over its limits a client refuses; a place that is free goes to who waits") {
  slow_server slow;
  http_client client{{.in_flight_max = 1, .queued_max = 1}};
  ending first;
  ending second;
  ending third;
  REQUIRE(client.send(slow.request(), first.done()));
  auto parked = slow.lot.take();
  REQUIRE(client.send(slow.request(), second.done()));
  auto refused = client.send(slow.request(), third.done());
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == ec::overloaded);
  CHECK(slow.lot.size() == 0);
  parked({200, "text/plain", "1", {}, {}});
  CHECK(first.wait().value().body == "1");
  slow.lot.take()({200, "text/plain", "2", {}, {}});
  CHECK(second.wait().value().body == "2");
}

TEST_CASE("a request that is cancelled ends soon, under way or waiting") {
  slow_server slow;
  http_client client{{.in_flight_max = 1}};
  ending first;
  ending second;
  auto one = client.send(slow.request(), first.done());
  auto two = client.send(slow.request(), second.done());
  REQUIRE((one && two));
  auto parked = slow.lot.take();
  client.cancel(*two);
  CHECK(second.wait().error().message == "the request was cancelled");
  client.cancel(*one);
  CHECK(first.wait().error().message == "the request was cancelled");
  client.cancel(*one);
}

TEST_CASE("many requests to a silent server do not hold up one to another port") {
  slow_server slow;
  raw_server server{[](auto&) { return answer_of("200 OK", "fast"); }};
  http_client client;
  for (auto i = 0; i < 200; ++i)
    REQUIRE(client.send(slow.request(), [](const auto&) {}));
  http_request other;
  other.url = server.url();
  CHECK(exchange(client, other).value().body == "fast");
}

TEST_CASE("the slot of a cancelled request goes to one that waits") {
  slow_server slow;
  http_client client{{.in_flight_max = 1}};
  ending second;
  const auto first = client.send(slow.request(), [](const auto&) {});
  REQUIRE(client.send(slow.request(), second.done()));
  auto parked = slow.lot.take();
  client.cancel(first.value());
  slow.lot.take()({200, "text/plain", "2", {}, {}});
  CHECK(second.wait().value().body == "2");
}

TEST_CASE("a client that ends tells everybody who waits") {
  slow_server slow;
  ending first;
  ending second;
  // A responder that goes answers, so it has to outlive the client.
  std::optional<http::responder> parked;
  {
    http_client client{{.in_flight_max = 1}};
    REQUIRE(client.send(slow.request(), first.done()));
    REQUIRE(client.send(slow.request(), second.done()));
    parked = slow.lot.take();
  }
  CHECK(first.wait().error().code == ec::unavailable);
  CHECK(second.wait().error().code == ec::unavailable);
}

TEST_CASE("a stream is handed on as it comes, and can be ended from within") {
  slow_server slow;
  http_client client{{.in_flight_max = 0}};
  std::mutex lock;
  std::string taken;
  std::atomic<http_client::call_id> id{0};
  ending end;
  auto what = slow.request();
  what.timeout_ms = 0;
  what.body_max = 1;
  auto begun = client.stream(
    what,
    [&](std::string_view bytes) {
      const std::lock_guard guard{lock};
      taken += bytes;
      if (taken.find("last") != std::string::npos)
        client.cancel(id);
    },
    end.done());
  REQUIRE(begun);
  id = *begun;
  auto stream = slow.lot.take().open_stream();
  stream.send_event("", "first");
  CHECK(test::eventually([&] {
    const std::lock_guard guard{lock};
    return taken.find("first") != std::string::npos;
  }));
  stream.send_event("", "last");
  CHECK(end.wait().error().message == "the request was cancelled");
}

TEST_CASE("a stream that is refused gives the answer") {
  raw_server server{[](auto&) { return answer_of("410 Gone", "too old"); }};
  http_client client;
  http_request what;
  what.url = server.url();
  ending end;
  REQUIRE(client.stream(
    what, [](auto) { FAIL("this is no stream"); }, end.done()));
  auto answer = end.wait();
  REQUIRE(answer);
  CHECK(answer->status == 410);
  CHECK(answer->body == "too old");
}

TEST_CASE("both sides show certificates, and a token is read anew for each request") {
  const auto own = test::make_own_certificate();
  raw_server server{[](auto&) { return answer_of("200 OK", "secret"); }, own};
  const file certificate{own.certificate};
  const file key{own.key};
  const file token{"one\n"};
  http_client client;
  http_request what;
  what.url = server.url();
  CHECK(exchange(client, what).error().code == ec::unavailable); // Nobody vouches for the server.
  what.ca_file = certificate.path;
  CHECK_FALSE(exchange(client, what)); // It wants a certificate.
  what.client_cert_file = certificate.path;
  what.client_key_file = key.path;
  what.bearer_token_file = token.path;
  CHECK(exchange(client, what).value().body == "secret");
  token.write("two");
  CHECK(exchange(client, what).value().body == "secret");
  const auto asked = server.asked();
  REQUIRE(asked.size() == 2);
  CHECK(asked[0].find("Authorization: Bearer one\r\n") != std::string::npos);
  CHECK(asked[1].find("Authorization: Bearer two\r\n") != std::string::npos);
}

TEST_CASE("the host of a URL is what the client connects to") {
  CHECK(host_of("https://Example.COM:8443/a?b#c").value() == "example.com");
  CHECK(host_of("http://user:word@a.b./").value() == "a.b");
  CHECK(host_of("http://good.example@evil.example/").value() == "evil.example");
  CHECK(host_of("http://0x7f.1/").value() == "127.0.0.1");
  CHECK(host_of("http://[::1]:80/").value() == "::1");
  for (auto* url : {"", "example.com", "ftp://a/", "file:///etc/passwd", "http://", "http://a b/"})
    CHECK(host_of(url).error().code == ec::bad_request);
  CHECK(host_of("ftp://a/").error().message == "the URL does not start with http:// or https://");
  // Another name than the one that a list was asked for: U+FF0F becomes a slash.
  CHECK(host_of("http://evil.example\xEF\xBC\x8F.good.example/").error().code == ec::bad_request);
}
