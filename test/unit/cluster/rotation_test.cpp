#include "runtime/cluster/rotation.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>

using namespace tutti;
using namespace tutti::cluster;

namespace {

struct member_disk {
  member_certificate own{};
  std::vector<std::string> pinned{};

  bool accepts(const member_certificate& peer) const {
    return peer.generation >= own.generation || std::ranges::count(pinned, peer.fingerprint) > 0;
  }
};

/// Three members that take the steps of a renewal one at a time.
struct rotating_cluster {
  struct renewal {
    member_disk next{};
    bool is_recorded = false;
  };

  membership state;
  std::map<node_no, member_disk> disks;
  std::map<node_no, renewal> renewals; ///< lost in a crash
  int issued = 0;

  rotating_cluster() {
    state.cluster.emplace().authority_key = "key";
    for (node_no number = 1; number <= 3; ++number) {
      disks[number].own = {std::to_string(++issued), 0};
      state.nodes[number].node = number;
      REQUIRE(apply(record_certificates{number, {disks[number].own}}));
    }
  }

  status apply(const membership_command& command) {
    const auto change = TUTTI_TRY(decide(state, command, 1));
    for (const auto& row : change.rows)
      TUTTI_TRY(evolve(state, row));
    return unit{};
  }

  std::uint64_t generation() const { return state.cluster->authorities.generation; }

  rotate_authority rotation() const {
    return {generation() + 1,
            "CA " + std::to_string(generation() + 1),
            "key",
            {generation(), state.cluster->authority_certificate}};
  }

  std::vector<std::string> pins() const {
    return pinned_certificates(*state.cluster,
                               {state.nodes.at(1), state.nodes.at(2), state.nodes.at(3)});
  }

  void step(node_no number) {
    auto& disk = disks[number];
    if (const auto open = renewals.extract(number)) {
      const auto& next = open.mapped().next;
      if (open.mapped().is_recorded)
        disk = next;
      else if (apply(record_certificates{number, {disk.own, next.own}}))
        renewals[number] = {next, true};
    } else if (disk.own.generation < generation()) {
      renewals[number].next = {{std::to_string(++issued), generation()}, pins()};
    } else {
      disk.pinned = pins();
      REQUIRE(apply(record_certificates{number, {disk.own}}));
    }
  }

  bool all_connect() const {
    return std::ranges::all_of(disks, [&](const auto& a) {
      return std::ranges::all_of(disks,
                                 [&](const auto& b) { return a.second.accepts(b.second.own); });
    });
  }
};

} // namespace

TEST_CASE("all members can connect at each point of overlapping rotations and crashes") {
  for (unsigned seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    std::mt19937 random{seed};
    rotating_cluster cluster;
    const auto first = cluster.disks[1].own;
    while (cluster.generation() < 8) {
      const auto event = random() % 10;
      if (event == 0)
        REQUIRE(cluster.apply(cluster.rotation()));
      else if (event == 1)
        cluster.renewals.erase(1 + random() % 3);
      else
        cluster.step(1 + random() % 3);
      REQUIRE(cluster.all_connect());
    }
    for (node_no turn = 0; turn < 21; ++turn)
      cluster.step(1 + turn % 3);
    CHECK(cluster.pins().empty());
    CHECK_FALSE(cluster.disks[2].accepts(first));
  }
}

TEST_CASE("a repeated rotation changes nothing, and one from an outdated CA is rejected") {
  rotating_cluster cluster;
  auto command = cluster.rotation();
  REQUIRE(cluster.apply(command));
  CHECK(decide(cluster.state, command, 2).value().rows.empty());
  ++command.generation;
  CHECK(cluster.apply(command).error().code == ec::conflict);
}

TEST_CASE("a rotation that would lock out a member is rejected") {
  rotating_cluster cluster;
  SUBCASE("its certificate is unknown") {
    cluster.state.nodes[1].certificates.clear();
  }
  SUBCASE("it has missed too many") {
    while (cluster.generation() < former_authorities_max)
      REQUIRE(cluster.apply(cluster.rotation()));
  }
  CHECK(cluster.apply(cluster.rotation())
          .error()
          .message.starts_with("a rotation would lock out node 1"));
}

TEST_CASE("a removed member counts as a holder of the key until the next rotation") {
  rotating_cluster cluster;
  REQUIRE(cluster.apply(set_mode{3, node_mode::leaving}));
  CHECK_FALSE(cluster.apply(cluster.rotation()));
  REQUIRE(cluster.apply(forget_node{3}));
  CHECK(cluster.state.cluster->retired_node == 3);
  REQUIRE(cluster.apply(cluster.rotation()));
  CHECK(cluster.state.cluster->retired_node == 0);
}
