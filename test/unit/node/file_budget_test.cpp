#include "actors/node/monitoring/file_budget.hpp"

#include <doctest/doctest.h>

TEST_CASE("all parts of a node together stay within the limit of open files") {
  tutti::config::node_options options;
  options.http_step_hosts = "*";
  for (const std::size_t limit : {200U, 1024U, 4096U})
    for (const auto slots : {4, 10'000}) {
      options.process_slots = slots;
      const auto x = tutti::actors::share_files(limit, options, {true, true});
      CHECK(x.process_slots + x.store_files + 2 * (x.accepted_links + x.http_calls)
              + 4 * x.kubernetes_calls + x.connections + x.spare_connections
            <= limit - 48);
      CHECK(x.process_slots >= 4);
      CHECK(x.connections > 0);
    }
}

TEST_CASE("with enough open files the options hold as they are") {
  tutti::config::node_options options;
  options.process_slots = 1000;
  const auto budget = tutti::actors::share_files(65'536, options, {true, true});
  CHECK(budget.process_slots == 1000);
  CHECK(budget.connections == 10'000);
}
