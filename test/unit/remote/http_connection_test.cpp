#include "actors/executors/http/http_client.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/write.hpp>
#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <future>
#include <memory>
#include <string>

/// Which connections the client makes, and what it offers on them.
using namespace tutti;
namespace asio = boost::asio;
using asio::ip::tcp;

namespace {

/// A client, and a port on which the test plays the server.
struct both_ends {
  asio::io_context context;
  tcp::acceptor port{context, {asio::ip::address_v4::loopback(), 0}};
  remote::http_client client;

  /// The future tells whether there was an answer.
  std::future<bool> send(const std::string& method, const std::string& scheme = "http") {
    remote::http_request what;
    what.method = method;
    what.url = scheme + "://127.0.0.1:" + std::to_string(port.local_endpoint().port());
    auto told = std::make_shared<std::promise<bool>>();
    auto out = told->get_future();
    REQUIRE(client.send(what, [told](const auto& x) { told->set_value(x.has_value()); }));
    return out;
  }

  tcp::socket accept() {
    tcp::socket out{context};
    port.async_accept(out, [](const auto&) {});
    context.restart();
    context.run_for(std::chrono::seconds{10});
    REQUIRE(out.is_open());
    return out;
  }
};

std::string read_request(tcp::socket& from) {
  std::string out;
  asio::read_until(from, asio::dynamic_buffer(out), "\r\n\r\n");
  return out;
}

} // namespace

TEST_CASE("a request that changes something has its own connection, and fails when that breaks") {
  both_ends x;
  auto first = x.send("GET");
  auto kept = x.accept();
  read_request(kept);
  asio::write(kept, asio::buffer(std::string{"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"}));
  REQUIRE(first.get());
  for (const auto* method : {"POST", "PATCH", "PUT", "DELETE"}) {
    auto answered = x.send(method);
    auto own = x.accept();
    CHECK(read_request(own).starts_with(method));
    own.close();
    CHECK_FALSE(answered.get());
  }
  CHECK(kept.available() == 0);
}

TEST_CASE("HTTP/2 is not offered, whose dead connections outlast a timeout") {
  both_ends x;
  x.send("GET", "https");
  auto peer = x.accept();
  std::array<unsigned char, 5> record_header{};
  asio::read(peer, asio::buffer(record_header));
  std::string hello(std::size_t{256} * record_header[3] + record_header[4], '\0');
  asio::read(peer, asio::buffer(hello));
  CHECK(hello.find("\x08http/1.1") != std::string::npos);
  CHECK(hello.find("\x02h2\x08http/1.1") == std::string::npos);
}
