#include "actors/transport/peer/local_account.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <doctest/doctest.h>

#include <sys/fsuid.h>
#include <unistd.h>

using namespace tutti;

namespace {

/// As root, the client belongs to another account, so that a wrong result of 0 shows.
struct loopback_pair {
  using tcp = boost::asio::ip::tcp;

  boost::asio::io_context context;
  tcp::socket client{context};
  tcp::socket accepted{context};
  std::uint32_t client_uid = ::geteuid() == 0 ? 41001 : ::geteuid();

  /// False if the machine has no such address.
  bool connect(const char* server_address, const char* target_address) {
    boost::system::error_code failure;
    const tcp::endpoint server{boost::asio::ip::make_address(server_address), 0};
    tcp::acceptor acceptor{context};
    if (acceptor.open(server.protocol(), failure) || acceptor.bind(server, failure))
      return false;
    acceptor.listen();
    const tcp::endpoint target{boost::asio::ip::make_address(target_address),
                               acceptor.local_endpoint().port()};
    ::setfsuid(client_uid);
    client.open(target.protocol(), failure);
    // The call returns the account that was in effect. A user namespace may have only root.
    client_uid = static_cast<std::uint32_t>(::setfsuid(::geteuid()));
    if (failure || client.connect(target, failure))
      return false;
    acceptor.accept(accepted);
    return true;
  }

  /// -1 if the account is unknown.
  std::int64_t owner() {
    const auto uid = link::loopback_peer_uid(accepted.native_handle());
    const auto is_same_in_proc = link::loopback_peer_uid_in_proc(accepted.native_handle()) == uid;
    CHECK(is_same_in_proc);
    return uid ? std::int64_t{*uid} : -1;
  }
};

} // namespace

TEST_CASE("the kernel names the account of a client over IPv4, IPv6 and mapped addresses") {
  for (const auto& addresses : {std::pair{"127.0.0.1", "127.0.0.1"},
                                {"127.0.0.2", "127.0.0.2"},
                                {"127.0.0.1", "::ffff:127.0.0.1"},
                                {"::ffff:127.0.0.1", "127.0.0.1"},
                                {"::1", "::1"}}) {
    loopback_pair pair;
    if (pair.connect(addresses.first, addresses.second))
      CHECK(pair.owner() == std::int64_t{pair.client_uid});
  }
}

TEST_CASE_FIXTURE(loopback_pair, "a client that has only finished sending keeps its account") {
  REQUIRE(connect("127.0.0.1", "127.0.0.1"));
  client.shutdown(tcp::socket::shutdown_send);
  CHECK(owner() == std::int64_t{client_uid});
}

TEST_CASE_FIXTURE(loopback_pair, "a client that has closed its socket has no account") {
  REQUIRE(connect("127.0.0.1", "127.0.0.1"));
  SUBCASE("in order") {}
  SUBCASE("with a reset") {
    client.set_option(tcp::socket::linger{true, 0});
  }
  client.close();
  CHECK(owner() == -1);
}
