#include "actors/cluster/peer_read_queue.hpp"

#include <doctest/doctest.h>

#include <future>

namespace tutti::actors {

TEST_CASE("reads of a shard that never answers take neither time nor room from other shards") {
  std::promise<bool> served;
  auto later = served.get_future();
  peer_read_queue queue{std::chrono::hours{1}};
  auto ignore = [](const result<bool>&) {};
  for (std::size_t i = 0; i < peer_read_queue::per_shard_max; ++i)
    REQUIRE(queue.add(1, ignore));
  CHECK_FALSE(queue.add(1, ignore));
  auto done = queue.add(2, [&](const result<bool>& x) { served.set_value(x && *x); });
  REQUIRE(done);
  (*done)(true);
  REQUIRE(later.wait_for(std::chrono::seconds{30}) == std::future_status::ready);
  CHECK(later.get());
}

TEST_CASE("a read whose barrier does not come fails once, and a late barrier does nothing") {
  std::promise<bool> served;
  auto later = served.get_future();
  auto queue = std::make_unique<peer_read_queue>(std::chrono::milliseconds{1});
  auto done = queue->add(1, [&](const result<bool>& x) { served.set_value(x.has_value()); });
  REQUIRE(done);
  REQUIRE(later.wait_for(std::chrono::seconds{30}) == std::future_status::ready);
  CHECK_FALSE(later.get());
  (*done)(true);
  queue.reset();
  (*done)(true);
}

} // namespace tutti::actors
