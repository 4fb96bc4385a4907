#include "tools/sim/world.hpp"

#include <doctest/doctest.h>

using namespace tutti;

TEST_CASE("a loop starts over when a step that it reads was skipped and then runs again") {
  sim::world_options options;
  options.seed = 100'073;
  options.features.emplace();
  CHECK(sim::simulate(options).violations.empty());
}

TEST_CASE("a loop counts the leaves of an iteration that a restart keeps without launching it") {
  sim::world_options options;
  options.seed = 2'693'575'871;
  CHECK(sim::simulate(options).violations.empty());
}

TEST_CASE("a permit that is held for the next step of a run is no violation") {
  sim::world_options options;
  options.seed = 2'693'575'201;
  CHECK(sim::simulate(options).violations.empty());
}

TEST_CASE("a trial may wait for a deletion that a wrong clock delays") {
  sim::world_options options;
  options.seed = 9758;
  options.nodes = 3;
  CHECK(sim::simulate(options).violations.empty());
}
