#include "runtime/cluster/health.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <bit>
#include <numeric>

namespace tutti::cluster {

namespace {

/// `count` members, and one shard on `voters`.
observation one_shard_on(std::vector<node_no> voters, node_no count) {
  observation seen{.shards = {{0, 1, std::move(voters), {}, {}}}, .lease_ms = 60'000};
  for (node_no node = 1; node <= count; ++node)
    seen.members.emplace_back().node = node;
  return seen;
}

void take_down(observation& seen, std::initializer_list<node_no> nodes) {
  for (const auto node : nodes) {
    auto& member = seen.members.at(node - 1);
    member.reachable = member.is_linked = false;
    member.silent_ms = 10'000;
  }
}

doctest::String problems_of(const observation& seen) {
  std::string text;
  for (const auto& one : assess_health(seen).problems)
    text += one.text() + "\n";
  return text.c_str();
}

/// The reference: tries every set of `count` further failures.
bool survives_any(const observation& seen, std::size_t count) {
  const auto size = seen.members.size();
  for (unsigned failed = 0; failed < 1U << size; ++failed) {
    const auto is_up = [&](node_no node) {
      return seen.members[node - 1].reachable && ((failed >> (node - 1)) & 1U) == 0;
    };
    const auto has_majority = [&](const std::vector<node_no>& nodes) {
      return 2 * std::ranges::count_if(nodes, is_up) > std::ssize(nodes);
    };
    std::vector<node_no> all(size);
    std::iota(all.begin(), all.end(), node_no{1});
    if (static_cast<std::size_t>(std::popcount(failed)) <= count
        && (!has_majority(all) || !has_majority(seen.shards[0].voters)))
      return false;
  }
  return true;
}

} // namespace

TEST_CASE("a shard is not available while its leader waits for the check of its clock") {
  auto seen = one_shard_on({1, 2, 3}, 3);
  seen.members[1].clock.state = clock_state::unverified;
  CHECK(state_of(0, assess_health(seen)) == "available");
  seen.members[0].clock.state = clock_state::unverified;
  CHECK(state_of(0, assess_health(seen)) == "waiting for clock");
  seen.shards[0].voters = {1};
  CHECK(assess_health(seen).waiting_for_clock.empty());
}

TEST_CASE("three good copies need no warning, but one on a disk that takes nothing is not good") {
  auto seen = one_shard_on({1, 2, 3}, 3);
  CHECK(problems_of(seen) == "");
  CHECK(assess_health(seen).risks.empty());
  seen.members[2].read_only = true;
  const auto found = assess_health(seen);
  CHECK(found.copies_min == 2);
  CHECK(found.incomplete.size() == 1);
  CHECK(found.losses_tolerated == 0);
  CHECK(found.problems.at(0).message.starts_with("node 3 cannot write"));
}

TEST_CASE("a disk that fills up is reported with a retention as its remedy, until it is full") {
  auto seen = one_shard_on({1, 2, 3}, 3);
  seen.members[2].low_disk_space = "900 MB free";
  const auto found = assess_health(seen);
  CHECK(found.copies_min == 3);
  REQUIRE(found.problems.size() == 1);
  CHECK(found.problems[0].message.starts_with("the disk of node 3 is filling up (900 MB free)"));
  CHECK(found.problems[0].remedy.find("run-retention") != std::string::npos);
  seen.members[2].read_only = true;
  CHECK(assess_health(seen).problems.size() == 1);
}

TEST_CASE("too few nodes for all copies are told with what that risks") {
  const auto two = assess_health(one_shard_on({1, 2}, 2));
  CHECK(two.replicas_wanted == 2);
  CHECK(two.risks.at(0).starts_with("shards keep only two replicas"));
  const auto one = assess_health(one_shard_on({1}, 2));
  CHECK(one.risks.at(0).starts_with("shards keep only one replica: a disk failure loses data"));
}

TEST_CASE("the tolerated losses are the most that any choice of members survives") {
  for (node_no count = 1; count <= 7; ++count)
    for (node_no replicas = 1; replicas <= count; ++replicas)
      for (const node_no down : {node_no{0}, node_no{1}, count}) {
        std::vector<node_no> voters(replicas);
        std::iota(voters.begin(), voters.end(), node_no{1});
        auto seen = one_shard_on(voters, count);
        if (down != 0)
          take_down(seen, {down});
        const auto losses = assess_health(seen).losses_tolerated;
        CHECK((losses == 0 || survives_any(seen, losses)));
        CHECK_FALSE(survives_any(seen, losses + 1));
      }
}

TEST_CASE("a removal is advised only while it can finish, and only once") {
  auto seen = one_shard_on({1, 2, 3}, 3);
  take_down(seen, {3});
  CHECK(problems_of(seen) == doctest::Contains("tutti node remove 3"));
  seen.members[2].mode = node_mode::leaving;
  CHECK(state_of(seen.members[2]) == "leaving");
  CHECK(problems_of(seen) == doctest::Contains("node 3 is leaving"));
  CHECK(problems_of(seen) != doctest::Contains("node remove"));
  take_down(seen, {2});
  seen.shards.clear();
  seen.leaderless = {{0, {1, 2, 3}}};
  CHECK(problems_of(seen)
        == doctest::Contains("shard 0 has no quorum: bring back 1 of nodes 2, 3"));
  CHECK(problems_of(seen) != doctest::Contains("node remove"));
  CHECK(problems_of(seen) != doctest::Contains("wait until"));
}

TEST_CASE("a slow member or a reconnection is no problem") {
  auto seen = one_shard_on({1, 2, 3}, 3);
  take_down(seen, {3});
  seen.members[2].silent_ms = 500;
  seen.members[1].reachable = false;
  seen.shards.clear();
  seen.leaderless = {{0, {1, 2, 3}}};
  CHECK(problems_of(seen) == "");
}

TEST_CASE("a lost executor counts down its lease, and is a finding of the doctor") {
  auto seen = one_shard_on({1, 2, 3}, 3);
  seen.executors.emplace().push_back({.name = "gpu-7", .running = 1, .lost_ms = 8000});
  CHECK(problems_of(seen) == doctest::Contains("whose attempts fail in 52 s"));
  CHECK(find_lost_executor(seen, 1, "gpu-7", 60'000).value().remaining_ms == 52'000);
  CHECK(assess_health(seen).problems.at(0).check == "executor");
  seen.executors->front().lost_ms = 61'000;
  CHECK(problems_of(seen) != doctest::Contains("attempts fail"));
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
  auto seen = one_shard_on({1}, 5);
  take_down(seen, {2, 3, 5});
  seen.leaderless = {{1, {1, 2, 3}}, {2, {1, 2, 3}}, {3, {1, 2, 4}}, {4, {}}};
  const auto found = assess_health(seen);
  REQUIRE(found.outages.size() == 2);
  CHECK(found.problems[0].subject == "shards 1, 2");
  CHECK(found.problems[0].text() == "2 shards have no quorum: bring back 1 of nodes 2, 3");
  CHECK(found.problems[1].text() == "shard 4 has no reachable replica: bring back nodes 2, 3, 5");
}

} // namespace tutti::cluster
