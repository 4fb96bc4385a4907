#include "tools/sim/world.hpp"

#include <doctest/doctest.h>

#include <algorithm>

using namespace tutti;

namespace {

/// Whether one of the first seeds has a violation that contains `expected`.
bool is_caught(sim::worker_sabotage fault, std::string_view expected, int nodes = 1) {
  sim::world_options options;
  options.worker_fault = fault;
  options.nodes = nodes;
  options.features.emplace();
  for (options.seed = 1; options.seed <= 20; ++options.seed) {
    const auto found = sim::simulate(options).violations;
    if (std::any_of(found.begin(), found.end(),
                    [&](const auto& x) { return x.find(expected) != std::string::npos; }))
      return true;
  }
  return false;
}

} // namespace

TEST_CASE("a report that counts with a stale fence is caught") {
  CHECK(is_caught(sim::worker_sabotage::stale_fences, "stale fence"));
  CHECK(is_caught(sim::worker_sabotage::stale_fences, "stale fence", 3));
}

TEST_CASE("a heartbeat that is accepted and dropped is caught") {
  CHECK(is_caught(sim::worker_sabotage::lost_heartbeats, "an accepted"));
}

TEST_CASE("a report that counts twice is caught") {
  CHECK(is_caught(sim::worker_sabotage::double_reports, "counted twice"));
}

TEST_CASE("an external id that goes to other work is caught") {
  CHECK(is_caught(sim::worker_sabotage::foreign_ids, "belongs to other work"));
}

TEST_CASE("a lease timer that fires late within the batch that armed it leaves no row") {
  sim::world_options options;
  options.seed = 19;
  options.nodes = 5;
  options.features.emplace();
  CHECK(sim::simulate(options).violations.empty());
}
