#include "tools/sim/world.hpp"

#include <doctest/doctest.h>

using namespace tutti;

TEST_CASE("a loop starts over when a step that it reads was skipped and then runs again") {
  sim::world_options options;
  options.seed = 100'073;
  options.features.emplace();
  CHECK(sim::simulate(options).violations.empty());
}
