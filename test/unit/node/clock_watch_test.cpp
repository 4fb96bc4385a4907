#include "actors/node/monitoring/clock_watch.hpp"

#include <doctest/doctest.h>

#include <atomic>
#include <chrono>
#include <future>

using namespace tutti;

TEST_CASE("a wall clock that was set is told, once for each time") {
  std::atomic<engine::time_ms> wall = 1'800'000'000'000;
  std::promise<void> behind, right;
  std::atomic<int> told = 0;
  actors::clock_watch watch{[&] { return wall.load(); }, [] { return engine::time_ms{5'000}; },
                            [&] {
                              if (++told == 1)
                                behind.set_value();
                              else
                                right.set_value();
                            }};
  constexpr auto patience = std::chrono::seconds{30};
  wall -= 600'000;
  CHECK(behind.get_future().wait_for(patience) == std::future_status::ready);
  wall += 600'000;
  CHECK(right.get_future().wait_for(patience) == std::future_status::ready);
  CHECK(told == 2);
}
