#include "actors/executors/http/request_queue.hpp"

#include <doctest/doctest.h>

using namespace tutti::remote;
using admission = request_queue::admission;

TEST_CASE("a host that has filled its slots and its share of the queue leaves room for others") {
  request_queue queue{{.per_host_max = 1, .queued_max = 4}};
  CHECK(queue.add(1, "slow", 0) == admission::runs);
  CHECK(queue.add(2, "slow", 0) == admission::waits);
  CHECK(queue.add(3, "slow", 0) == admission::waits);
  CHECK(queue.add(4, "slow", 0) == admission::refused);
  CHECK(queue.add(5, "quick", 0) == admission::runs);
  CHECK(queue.add(6, "quick", 0) == admission::waits);
  CHECK(queue.why_waiting(2) == http_wait::host_limit);
  queue.remove(5);
  CHECK(queue.next() == 6U);
  CHECK_FALSE(queue.next());
}

TEST_CASE("the queue of requests is bounded in bytes") {
  request_queue queue{{.in_flight_max = 0, .queued_bytes_max = 100}};
  CHECK(queue.add(1, "a", 40) == admission::waits);
  CHECK(queue.add(2, "a", 40) == admission::refused);
  CHECK(queue.add(3, "b", 40) == admission::waits);
  CHECK(queue.add(4, "c", 40) == admission::refused);
  queue.remove(1);
  CHECK(queue.add(5, "c", 40) == admission::waits);
}

TEST_CASE("hosts take turns, and the requests of each keep their order") {
  request_queue queue{{.in_flight_max = 1}};
  request_queue::request_id id = 0;
  for (const auto* host : {"a", "a", "a", "a", "b", "b"})
    queue.add(++id, host, 0);
  CHECK(queue.why_waiting(5) == http_wait::total_limit);
  queue.remove(1);
  for (const auto expected : {2U, 5U, 3U, 6U, 4U}) {
    CHECK(queue.next() == expected);
    queue.remove(expected);
  }
}

TEST_CASE("the last slots are kept for hosts that have none") {
  request_queue queue{{.in_flight_max = 8}};
  for (auto id = 1U; id <= 7; ++id)
    CHECK(queue.add(id, "slow", 0) == admission::runs);
  CHECK(queue.add(8, "slow", 0) == admission::waits);
  CHECK(queue.add(9, "quick", 0) == admission::runs);
}

TEST_CASE("an owner with many requests to a host does not keep others from it") {
  request_queue queue{{.per_host_max = 8}};
  for (auto id = 1U; id <= 20; ++id)
    queue.add(id, "host", 0, "loop");
  CHECK(queue.add(21, "host", 0, "single") == admission::runs);
  CHECK(queue.add(22, "host", 0, "another") == admission::waits);
  queue.remove(1);
  CHECK(queue.next() == 22U);
  CHECK_FALSE(queue.next());
}
