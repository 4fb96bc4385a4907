#include "actors/api/services/client_pins.hpp"

#include <doctest/doctest.h>

using namespace tutti;
using namespace tutti::actors;

namespace {

struct pinning_port {
  static constexpr std::int64_t day = 86'400'000;
  std::shared_ptr<record_table> pins = std::make_shared<record_table>();
  client_trust trust{.pins = pins};

  void rotate(std::int64_t now, std::int64_t overlap) {
    auto& history = trust.authority.history;
    history = after_rotation(history,
                             {.generation = history.generation, .accepted_until_ms = now + overlap},
                             history.generation + 1, now);
  }

  void write(const std::vector<engine::record_change>& changes) const {
    for (const auto& change : changes)
      if (change.value)
        (*pins)[change.key].value = *change.value;
      else
        pins->erase(change.key);
  }
};

} // namespace

TEST_CASE_FIXTURE(pinning_port, "after the overlap, only connected clients stay admitted") {
  const client_certificate connected{"executor", "a", 9000 * day};
  const client_certificate unseen{"executor", "b", 9000 * day};
  CHECK(trust.pin_connected({connected}, 0).empty());
  rotate(0, 100);
  write(trust.pin_connected({connected}, 1));
  CHECK(trust.admits(unseen, 99));
  CHECK_FALSE(trust.admits(unseen, 100));
  CHECK(trust.pin_connected({connected}, day).empty());
  write(trust.pin_connected({connected}, 60 * day));
  CHECK(trust.admits(connected, 100 * day));
  CHECK_FALSE(trust.admits(connected, 200 * day));
}

TEST_CASE_FIXTURE(pinning_port, "a second rotation shortens an overlap, but never extends it") {
  const client_certificate unseen{"executor", "a", day};
  rotate(0, 100);
  rotate(10, 10);
  rotate(30, 1000);
  CHECK_FALSE(trust.admits(unseen, 31));
}

TEST_CASE_FIXTURE(pinning_port, "the pins of a service are bounded, and expired ones are erased") {
  write(trust.pin_issued({"other", "a", day}, 2, 0));
  for (auto i = 1; i <= 9; ++i)
    write(trust.pin_issued({"billing", std::to_string(i), day + i}, 2, i));
  CHECK(pins->size() == 4);
  rotate(10, 0);
  CHECK(trust.admits({"billing", "9", day}, 11));
  CHECK(trust.admits({"other", "a", day}, 11));
  write(trust.pin_issued({"billing", "new", 9 * day}, 2, 3 * day));
  CHECK(pins->size() == 1);
}
