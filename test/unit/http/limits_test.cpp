#include "actors/http/request_cost.hpp"
#include "actors/http/request_parser.hpp"
#include "actors/http/server.hpp"
#include "actors/http/site_guard.hpp"
#include "actors/node/threads/request_threads.hpp"
#include "test/support/conclusive.hpp"
#include "test/unit/http/parking_lot.hpp"
#include "test/unit/http/raw_client.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <deque>
#include <future>
#include <optional>
#include <utility>

using namespace tutti;
using namespace tutti::test;
using namespace std::chrono_literals;

namespace {

const std::string get = "GET / HTTP/1.1\r\nHost: h\r\n\r\n";

void ok(http::request asked, http::responder answer) {
  answer({200, "text/plain", std::to_string(asked.body.size()), {}, {}});
}

std::unique_ptr<http::server> start(http::server_options options, http::handler serve = ok) {
  options.port = 0;
  auto started = http::server::start(std::move(options), std::move(serve));
  REQUIRE(started);
  return std::move(*started);
}

/// Sends the bytes and expects this answer and the end of the connection.
void check_refused(http::server& server, std::string_view bytes, int status,
                   std::string_view body) {
  raw_client client{server.port()};
  client.send(bytes);
  bool ended = false;
  const auto answer = client.read_to_end(&ended);
  CHECK(status_of(answer) == status);
  CHECK(body_of(answer).starts_with(body));
  CHECK(answer.find("Connection: close\r\n") != std::string::npos);
  CHECK(answer.find("Content-Type: application/json\r\n") != std::string::npos);
  CHECK(ended);
}

} // namespace

TEST_CASE("what is not HTTP is answered and closed") {
  auto server = start({});
  const std::string_view bad = R"({"status":"BAD_REQUEST","message":")";
  check_refused(*server, "\x16\x03\x01 hello\r\n\r\n", 400, bad);
  check_refused(*server, "GET / HTTP/2.0\r\nHost: h\r\n\r\n", 400, bad);
  check_refused(*server, "GET / HTTP/1.1\r\nHost: h\r\nbroken header\r\n\r\n", 400, bad);
  check_refused(*server, "GET / HTTP/1.1\r\n\r\n", 400, bad);
  check_refused(*server, "GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n", 400, bad);
  check_refused(*server, "GET x HTTP/1.1\r\nHost: h\r\n\r\n", 400, bad);
  check_refused(*server, "GET /%zz HTTP/1.1\r\nHost: h\r\n\r\n", 400, bad);
  check_refused(*server, "GET /%FF HTTP/1.1\r\nHost: h\r\n\r\n", 400, bad);
  check_refused(*server, "GET /?a=%00 HTTP/1.1\r\nHost: h\r\n\r\n", 400, bad);
  CHECK(server->stats().broken_total == 9);
}

TEST_CASE("a request whose end cannot be told is refused") {
  auto server = start({});
  const std::string head = "POST / HTTP/1.1\r\nHost: h\r\n";
  const std::string_view bad = R"({"status":"BAD_REQUEST")";
  check_refused(*server, head + "Content-Length: 3\r\nTransfer-Encoding: chunked\r\n\r\nabc", 400,
                bad);
  check_refused(*server, head + "Transfer-Encoding: gzip\r\n\r\nabc", 400, bad);
  check_refused(*server, head + "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n", 400, bad);
  check_refused(*server, head + "Content-Length: 3\r\nContent-Length: 4\r\n\r\nabc", 400, bad);
  check_refused(*server, head + "Content-Length: -1\r\n\r\n", 400, bad);
  check_refused(*server, head + "Content-Length: 99999999999999999999\r\n\r\n", 400, bad);
  check_refused(*server, head + "Transfer-Encoding: chunked\r\n\r\nzz\r\n", 400, bad);
}

TEST_CASE("answers that came before a broken request are not lost") {
  auto server = start({});
  raw_client client{server->port()};
  client.send(get + "rubbish\r\n\r\n");
  CHECK(status_of(client.read_response()) == 200);
  CHECK(status_of(client.read_response()) == 400);
  CHECK(client.ends());
}

TEST_CASE("a header over its limit gets 431") {
  http::server_options options;
  options.header_max = 1024;
  auto server = start(options);
  const std::string_view refused
    = R"({"status":"REQUEST_HEADER_FIELDS_TOO_LARGE","message":"the request header is longer than 1024 bytes"})";
  check_refused(*server, "GET / HTTP/1.1\r\nHost: h\r\nx: " + std::string(2000, 'x') + "\r\n\r\n",
                431, refused);
  check_refused(*server, "GET /" + std::string(2000, 'x') + " HTTP/1.1\r\nHost: h\r\n\r\n", 431,
                refused);
  check_refused(*server, "GET / HTTP/1.1\r\nHost: h\r\nx: " + std::string(200'000, 'x'), 431,
                refused);
  raw_client client{server->port()};
  client.send("GET / HTTP/1.1\r\nHost: h\r\nx: " + std::string(900, 'x') + "\r\n\r\n");
  CHECK(status_of(client.read_response()) == 200);
}

TEST_CASE("a header over its limit that comes field by field gets 431") {
  http::server_options options;
  options.header_max = 1024;
  auto server = start(options);
  raw_client client{server->port()};
  client.send("GET / HTTP/1.1\r\nHost: h\r\n");
  // The server may refuse and close while the rest is being sent.
  for (int i = 0; i < 100 && server->stats().broken_total == 0; ++i)
    client.send("field: " + std::string(20, 'x') + "\r\n");
  CHECK(eventually([&] { return server->stats().broken_total == 1; }));
  CHECK(status_of(client.read_response()) == 431);
}

TEST_CASE("a body over its limit gets 413") {
  http::server_options options;
  options.body_max = 10;
  auto server = start(options);
  const std::string head = "POST / HTTP/1.1\r\nHost: h\r\n";
  const std::string_view refused
    = R"({"status":"PAYLOAD_TOO_LARGE","message":"the request body is longer than 10 bytes"})";
  check_refused(*server, head + "Content-Length: 11\r\n\r\n12345678901", 413, refused);
  check_refused(*server, head + "Content-Length: 11\r\nExpect: 100-continue\r\n\r\n", 413, refused);
  check_refused(*server, head + "Transfer-Encoding: chunked\r\n\r\n6\r\nabcdef\r\n5\r\nabcde\r\n",
                413, refused);
  raw_client client{server->port()};
  client.send(head + "Content-Length: 10\r\n\r\n1234567890");
  CHECK(body_of(client.read_response()) == "10");
}

TEST_CASE("a client that sends on after a refusal still reads it") {
  http::server_options options;
  options.body_max = 10;
  auto server = start(options);
  raw_client client{server->port()};
  client.send("POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 500000\r\n\r\n"
              + std::string(500'000, 'x'));
  CHECK(status_of(client.read_response()) == 413);
}

TEST_CASE("a chunk header without an end is refused") {
  http::server_options options;
  options.header_max = 1024;
  auto server = start(options);
  check_refused(*server,
                "POST / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n1;"
                  + std::string(200'000, 'x'),
                400, R"({"status":"BAD_REQUEST")");
}

TEST_CASE("a header that trickles in is cut by the deadline") {
  http::server_options options;
  options.header_timeout = 100ms;
  auto server = start(options);
  raw_client client{server->port()};
  client.send("GET / HTTP/1.1\r\n");
  // Bytes keep coming; they must not move the deadline.
  int bytes = 0;
  while (!client.readable_within(2ms) && ++bytes < 5000)
    client.send("x");
  CHECK(server->stats().timeouts_total == 1);
  bool ended = false;
  const auto answer = client.read_to_end(&ended);
  CHECK(ended);
  CHECK(
    body_of(answer)
    == R"({"status":"REQUEST_TIMEOUT","message":"the request header was not complete after 100 ms"})");
}

TEST_CASE("a body that does not come is cut by the deadline") {
  http::server_options options;
  options.body_timeout = 50ms;
  auto server = start(options);
  check_refused(
    *server, "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 9\r\n\r\nabc", 408,
    R"({"status":"REQUEST_TIMEOUT","message":"the request body was not complete after 50 ms"})");
}

TEST_CASE("a connection that asks nothing is closed without a word") {
  http::server_options at_first;
  at_first.header_timeout = 50ms;
  auto server = start(at_first);
  raw_client silent{server->port()};
  bool ended = false;
  CHECK(silent.read_to_end(&ended).empty());
  CHECK(ended);
  http::server_options later;
  later.idle_timeout = 50ms;
  server = start(later);
  raw_client idle{server->port()};
  idle.send(get);
  CHECK(status_of(idle.read_response()) == 200);
  CHECK(idle.read_to_end(&ended).empty());
  CHECK(ended);
}

TEST_CASE("a running request has no deadline of the connection") {
  http::server_options options;
  options.header_timeout = options.body_timeout = options.idle_timeout = options.write_timeout
    = 10ms;
  parking_lot parked;
  auto server = start(options, parked.handler());
  // A request that comes more than 10 ms after its connection is cut before it runs.
  std::optional<raw_client> waiting;
  REQUIRE(eventually([&] {
    if (!waiting || (waiting->readable_within(1ms) && parked.size() == 0))
      waiting.emplace(server->port()).send(get);
    return parked.size() == 1;
  }));
  auto answer = parked.take();
  // The deadlines of another connection pass meanwhile.
  raw_client silent{server->port()};
  CHECK(silent.ends());
  raw_client again{server->port()};
  CHECK(again.ends());
  answer({});
  CHECK(status_of(waiting->read_response()) == 200);
}

TEST_CASE("a client that does not read its answer is cut by the deadline") {
  http::server_options options;
  options.write_timeout = 50ms;
  auto server = start(options, [](http::request, http::responder answer) {
    answer({200, "text/plain", std::string(32U << 20U, 'x'), {}, {}});
  });
  raw_client client{server->port(), 4096};
  client.send(get);
  CHECK(eventually([&] { return server->stats().timeouts_total == 1; }));
  CHECK(eventually([&] { return server->stats().connections == 0; }));
}

namespace {

const std::string health = "GET /livez HTTP/1.1\r\nHost: h\r\n\r\n";
const std::string long_poll
  = "GET /api/v3/workflows/w/instances/1/runs/1?wait_ms=1 HTTP/1.1\r\nHost: h\r\n\r\n";

/// A server whose only regular connection is taken by a client that waits.
struct full_server {
  full_server() {
    waiter.send(long_poll);
    REQUIRE(eventually([&] { return parked.size() == 1; }));
  }

  static http::server_options options() {
    http::server_options out;
    out.connections_max = 1;
    out.spare_connections_max = 4;
    out.in_flight_max = 1;
    out.header_timeout = 1h;
    out.classify = http::class_of;
    return out;
  }

  void serve(const http::request& asked, const http::responder& answer) {
    if (asked.path == "/stream")
      answer.open_stream();
    else if (asked.path == "/slow"
             || (!asked.query.empty() && answer.begin_wait([this] { left = true; })))
      parked.handler()(asked, answer);
    else
      answer({});
  }

  /// The status of the answer on a new connection, which has to end behind it.
  int ask(const std::string& request) const {
    raw_client client{server->port()};
    client.send(request);
    auto ended = false;
    const auto answer = client.read_to_end(&ended);
    CHECK(ended);
    return status_of(answer);
  }

  std::atomic<bool> left{false};
  parking_lot parked;
  std::unique_ptr<http::server> server
    = start(options(), [this](const auto& asked, const auto& answer) { serve(asked, answer); });
  raw_client waiter{server->port()};
};

} // namespace

TEST_CASE("beyond the limit of connections short requests are served and waits get 503") {
  full_server full;
  CHECK(full.ask(get) == 200);
  CHECK(full.ask(long_poll) == 503);
  CHECK(full.ask("GET /stream HTTP/1.1\r\nHost: h\r\n\r\n") == 503);
  CHECK(full.server->stats().refused_total == 2);
}

TEST_CASE("health checks pass the limit of requests and a crowd of silent connections") {
  full_server full;
  raw_client slow{full.server->port()};
  slow.send("GET /slow HTTP/1.1\r\nHost: h\r\n\r\n");
  REQUIRE(eventually([&] { return full.parked.size() == 2; }));
  CHECK(full.ask(get) == 503);
  std::deque<raw_client> silent;
  for (auto i = 0; i < 12; ++i)
    silent.emplace_back(full.server->port());
  CHECK(full.ask(health) == 200);
  CHECK(full.server->stats().connections <= 5);
  CHECK(status_of(silent.front().read_response()) == 503);
}

TEST_CASE("the handler hears that a waiting client has left, and its answer frees the place") {
  full_server full;
  full.waiter.half_close();
  REQUIRE(eventually([&] { return full.left.load(); }));
  full.parked.take()({});
  REQUIRE(eventually([&] { return full.server->stats().connections == 0; }));
  raw_client next{full.server->port()};
  next.send(long_poll);
  CHECK(eventually([&] { return full.parked.size() == 1; }));
}

TEST_CASE("health checks are answered while slow requests occupy all handlers") {
  std::atomic<bool> occupied{false};
  actors::call_pool pool{1};
  std::promise<void> release;
  const auto serve = [&, released = release.get_future().share()](const http::request& asked,
                                                                  const http::responder& answer) {
    if (asked.path == "/") {
      occupied = true;
      released.wait();
    }
    answer({});
  };
  auto server = start({}, actors::on_request_threads(serve, pool, false));
  raw_client slow{server->port()};
  slow.send(get);
  CHECK(eventually([&] { return occupied.load(); }));
  raw_client probe{server->port()};
  probe.send(health);
  CHECK(status_of(probe.read_response()) == 200);
  release.set_value();
  CHECK(status_of(slow.read_response()) == 200);
}

TEST_CASE("large bodies have a limit together, until they are answered") {
  http::server_options options;
  options.bodies_max = 150'000;
  parking_lot parked;
  auto server = start(options, parked.handler());
  const auto large = "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 100000\r\n\r\n"
                     + std::string(100'000, 'x');
  raw_client client{server->port()};
  for (auto round = 0; round < 2; ++round) {
    client.send(large);
    const auto answer = parked.take();
    check_refused(*server, large, 503, R"({"status":"SERVICE_UNAVAILABLE")");
    answer({});
    CHECK(status_of(client.read_response()) == 200);
  }
}

TEST_CASE("requests over their limit get 503 and keep their connection") {
  http::server_options options;
  options.in_flight_max = 1;
  parking_lot parked;
  auto server = start(options, parked.handler());
  raw_client one{server->port()};
  one.send(get);
  auto answer = parked.take();
  raw_client two{server->port()};
  two.send(get);
  const auto refused = two.read_response();
  CHECK(status_of(refused) == 503);
  CHECK(refused.find("Retry-After: 2\r\n") != std::string::npos);
  CHECK(refused.find("Connection: close") == std::string::npos);
  answer({});
  CHECK(status_of(one.read_response()) == 200);
  two.send(get);
  parked.take()({});
  CHECK(status_of(two.read_response()) == 200);
  CHECK(server->stats().refused_total == 1);
}

TEST_CASE("the limit of a header is exact, in whatever pieces it comes") {
  const std::string header = "POST / HTTP/1.1\r\nHost: h\r\nx: y\r\nContent-Length: 2\r\n\r\n";
  const auto all = header + "ab";
  using state = http::request_parser::state;
  for (const auto limit : {header.size() - 1, header.size()})
    for (std::size_t cut = 0; cut < header.size(); ++cut) {
      http::request_parser parser{limit, 10};
      std::size_t used = 0;
      auto reached = parser.feed(all.substr(0, cut), used);
      if (reached != state::failed)
        reached = parser.feed(all.substr(used), used);
      CHECK(reached == (limit == header.size() ? state::done : state::failed));
    }
}

TEST_CASE("a body that keeps coming may take longer than the timeout, unless it trickles") {
  http::server_options options;
  options.body_timeout = 500ms;
  options.body_max = std::size_t{16} << 20U;
  auto server = start(options);
  using clock = std::chrono::steady_clock;
  clock::duration longest_gap{};
  const auto post = [&](std::size_t pieces, std::size_t piece) {
    raw_client client{server->port()};
    auto last = clock::now();
    client.send("POST / HTTP/1.1\r\nHost: h\r\nContent-Length: " + std::to_string(piece * pieces)
                + "\r\n\r\n");
    const auto note_gap = [&] {
      const auto now = clock::now();
      longest_gap = std::max(longest_gap, now - std::exchange(last, now));
    };
    for (std::size_t i = 0; i < pieces && !client.readable_within(20ms); ++i) {
      client.send(std::string(piece, 'x'));
      note_gap();
    }
    const auto status = status_of(client.read_response());
    note_gap();
    return status;
  };
  tutti::test::repeat_until_conclusive([&] {
    longest_gap = {};
    const auto steady = post(50, 200'000);
    // During a stall the body does not keep coming.
    if (steady == 408 && longest_gap > options.body_timeout / 2)
      return false;
    CHECK(steady == 200);
    return true;
  });
  CHECK(post(500, 1) == 408);
}

TEST_CASE("a request behind pipelined ones is not taken for the first of them") {
  parking_lot parked;
  auto server = start({}, [park = parked.handler()](http::request asked, http::responder answer) {
    if (asked.path == "/a")
      return park(std::move(asked), std::move(answer));
    answer({200, "text/plain", asked.path, {}, {}});
  });
  raw_client client{server->port()};
  client.send("GET /a HTTP/1.1\r\nHost: h\r\n\r\nGET /b HTTP/1.1\r\nHost: h\r\n\r\n");
  parked.take()({});
  client.read_response();
  CHECK(body_of(client.read_response()) == "/b");
  client.send("GET /c HTTP/1.1\r\nHost: h\r\n\r\n");
  CHECK(body_of(client.read_response()) == "/c");
}

TEST_CASE("pages of other sites are refused; scripts, links and the server's own pages are not") {
  auto server = start({});
  raw_client client{server->port()};
  const auto ask = [&](const std::string& method, const std::string& headers) {
    client.send(method + " / HTTP/1.1\r\nHost: LocalHost:80\r\n" + headers + "\r\n\r\n");
    return status_of(client.read_response());
  };
  for (const auto* foreign :
       {"Origin: http://other.example", "Origin: null", "Origin: http://localhost:81",
        "Sec-Fetch-Site: cross-site", "Sec-Fetch-Site: same-site"})
    for (const auto* method : {"GET", "POST"})
      CHECK_MESSAGE(ask(method, foreign) == 403, foreign);
  CHECK(ask("POST", "Accept: */*") == 200);
  CHECK(ask("POST", "Origin: http://localhost:80") == 200);
  CHECK(ask("POST", "Origin: https://proxy.example\r\nSec-Fetch-Site: same-origin") == 200);
  const auto* link = "Sec-Fetch-Site: cross-site\r\nSec-Fetch-Mode: navigate";
  CHECK(ask("GET", link) == 200);
  CHECK(ask("POST", link) == 403);
  client.send("GET / HTTP/1.1\r\nHost: other.example\r\n\r\n");
  CHECK(status_of(client.read_response()) == 403);
}

TEST_CASE(
  "an unknown host name is refused on loopback, from browsers, and where names are listed") {
  http::site_guard guard;
  const auto serves = [&](const std::string& host, bool browser) {
    http::request asked;
    asked.host = host;
    asked.origin = browser ? "http://" + host : "";
    return !http::site_refusal(guard, asked);
  };
  for (const auto* own : {"127.0.0.1:8080", "[::1]:8080", "[::1]", "localhost."})
    CHECK_MESSAGE(serves(own, true), own);
  for (const auto* foreign : {"a.example:8080", "127.0.0.1.example", "localhost.example", "a."})
    CHECK_MESSAGE(!serves(foreign, false), foreign);
  CHECK(serves("tutti", false));
  CHECK_FALSE(serves("tutti", true));
  guard.loopback = false;
  CHECK(serves("a.example", false));
  CHECK_FALSE(serves("a.example", true));
  guard.allowed_names = {"a.example", "*.b.example"};
  CHECK(serves("a.example:8080", true));
  CHECK(serves("x.b.example", true));
  CHECK_FALSE(serves("xb.example", false));
}
