#include "actors/executors/blobs/read_ahead.hpp"

#include <doctest/doctest.h>

#include <atomic>
#include <random>

using namespace tutti;

TEST_CASE(
  "reading ahead returns the bytes of the object, also after failures and at an early end") {
  for (unsigned seed = 0; seed < 40; ++seed) {
    CAPTURE(seed);
    std::mt19937 random{seed};
    const auto below = [&](std::int64_t limit) {
      return static_cast<std::int64_t>(random() % limit);
    };
    std::string object(300, ' ');
    for (auto& byte : object)
      byte = static_cast<char>(random());
    const auto range = [&](std::int64_t offset, std::int64_t length) {
      return object.substr(std::min<std::size_t>(offset, object.size()), length);
    };
    std::atomic<int> calls{0};
    const auto source = [&](const std::string&, std::int64_t offset,
                            std::int64_t length) -> result<std::string> {
      if (++calls % 23 == 0)
        return error{ec::unavailable, "injected"};
      return range(offset, length);
    };
    blobs::read_ahead ahead{source, {.block_bytes = 16, .blocks_max = seed % 9}};
    std::vector<std::pair<std::int64_t, std::int64_t>> readers(1 + seed % 4);
    auto failures = 0;
    for (auto turn = 0; turn < 100; ++turn) {
      auto& reader = readers[below(std::ssize(readers))];
      if (reader.first == reader.second)
        reader = {below(50), 200 + below(150)};
      const auto length = std::min(1 + below(40), reader.second - reader.first);
      if (const auto bytes = ahead.read("key", reader.first, length, reader.second)) {
        REQUIRE(*bytes == range(reader.first, length));
        reader.first += length;
      } else {
        ++failures;
      }
    }
    CHECK(failures <= calls / 23);
  }
}

TEST_CASE("readers that disappear share one budget, and readers that time out use none") {
  for (const auto timeout_s : {0, 3600}) {
    std::atomic<std::int64_t> unread{0};
    const auto source = [&](const std::string&, std::int64_t, std::int64_t length) {
      unread += length;
      return std::string(length, 'x');
    };
    {
      blobs::read_ahead ahead{source, {100, 4, std::chrono::seconds{timeout_s}}};
      for (auto reader = 0; reader < 20; ++reader)
        for (auto offset = 0; offset < 3; ++offset)
          unread -= std::ssize(ahead.read(std::to_string(reader), offset, 1, 10'000).value());
    }
    CHECK(unread <= 400);
    CHECK((unread > 300) == (timeout_s > 0));
  }
}
