#include "actors/executors/http/near_address.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <doctest/doctest.h>

#include <string>

// No socket is opened here: these addresses are not ours to call, even if the rule were broken.
namespace {

bool counts_as_near(const std::string& text) {
  const boost::asio::ip::tcp::endpoint place{boost::asio::ip::make_address(text), 80};
  return tutti::remote::is_near_address(*place.data());
}

} // namespace

TEST_CASE("loopback, link-local and a cloud's addresses are near in each of their forms") {
  for (const std::string text :
       {"127.0.0.1", "127.8.9.10", "0.0.0.0", "169.254.169.254", "::", "::1", "fe80::1", "febf::1",
        "::ffff:169.254.169.254", "::169.254.169.254", "64:ff9b::a9fe:a9fe", "fd00:ec2::254"}) {
    CAPTURE(text);
    CHECK(counts_as_near(text));
  }
}

TEST_CASE("addresses beside them are not near") {
  for (const std::string text :
       {"203.0.113.77", "169.253.0.1", "128.0.0.1", "::ffff:203.0.113.77", "64:ff9b::cb00:714d",
        "2001:db8::77", "fec0::77", "fd00:ec3::254"}) {
    CAPTURE(text);
    CHECK_FALSE(counts_as_near(text));
  }
}
