#include "runtime/cluster/health.hpp"

#include <doctest/doctest.h>

namespace tutti::cluster {

namespace {

std::vector<shard_view> one_shard_on(std::vector<node_no> voters) {
  return {{0, 1, std::move(voters), {}, {}}};
}

} // namespace

TEST_CASE("three good copies need no warning, but one on a disk that takes nothing is not good") {
  std::vector<node_view> nodes{{1}, {2}, {3}};
  CHECK(assess_health(nodes, one_shard_on({1, 2, 3}), {}).warnings.empty());
  nodes[2].read_only = true;
  auto found = assess_health(nodes, one_shard_on({1, 2, 3}), {});
  CHECK(found.copies_min == 2);
  CHECK(found.incomplete.size() == 1);
  CHECK(found.warnings.at(0).starts_with("node 3 cannot write"));
}

TEST_CASE("too few nodes for all copies are told with what that risks") {
  const std::vector<node_view> nodes{{1}, {2}};
  auto two = assess_health(nodes, one_shard_on({1, 2}), {});
  CHECK(two.replicas_wanted == 2);
  CHECK(two.warnings.at(0).starts_with("shards keep only two replicas"));
  auto one = assess_health(nodes, one_shard_on({1}), {});
  CHECK(one.warnings.at(0).starts_with("shards keep only one replica: a disk failure loses data"));
}

TEST_CASE("a removal warns only if it costs a copy") {
  std::vector<node_view> nodes{{1}, {2}, {3}, {4, node_mode::leaving}};
  CHECK(removal_warning(nodes, {}).empty());
  CHECK(removal_warning(nodes, {.replicas = 4}).empty());
  nodes[2].mode = node_mode::leaving;
  CHECK(removal_warning(nodes, {}).starts_with("shards will keep only two replicas"));
  nodes[1].mode = node_mode::leaving;
  CHECK(removal_warning(nodes, {}).starts_with("shards will keep only one replica"));
}

TEST_CASE("an outage names the unreachable nodes that have a replica, and how many are needed") {
  std::vector<node_view> nodes{{1}, {2}, {3}, {4}, {5}};
  nodes[1].reachable = nodes[2].reachable = nodes[4].reachable = false;
  const auto found = find_outages(nodes, {{1, {1, 2, 3}}, {2, {1, 2, 3}}, {3, {1, 2, 4}}, {4, {}}});
  REQUIRE(found.size() == 2);
  CHECK(outage_warning(found[0]) == "2 shards have no quorum: bring back 1 of nodes 2, 3");
  CHECK(outage_warning(found[1]) == "shard 4 has no reachable replica: bring back nodes 2, 3, 5");
}

} // namespace tutti::cluster
