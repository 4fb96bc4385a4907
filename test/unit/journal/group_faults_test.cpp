// Groups under outdated orders, slow disks, refused writes and unreadable rows.

#include "test/unit/journal/groups_world.hpp"

#include <doctest/doctest.h>

using namespace tutti;
using namespace tutti::actors;
using namespace tutti::actors::test;

namespace {

/// Three voters that hear each other and have the row "a".
struct trio {
  explicit trio(group_settings settings = {}) {
    settings.voters = {1, 2, 3};
    for (settings.node = 1; settings.node <= 3; ++settings.node)
      all.add(settings);
    for (raft::node_no id = 1; id <= 3; ++id)
      all.see(id, true);
    all.commit("a", "1");
    leader = all.elect();
    follower = leader % 3 + 1;
    term = all[leader].told.leads.at(0);
  }

  void pass(int ticks) {
    for (auto i = 0; i < ticks; ++i)
      all.round();
  }

  bool same_lead() { return all.leader() == leader && all[leader].told.leads.at(0) == term; }

  world all{21};
  raft::node_no leader = 0;
  raft::node_no follower = 0;
  storage::term_no term = 0;
};

} // namespace

TEST_CASE("a move that was planned from an old view changes nothing") {
  trio sut;
  for (const auto& move : std::vector<cluster::move>{
         cluster::transfer_leader{0, sut.leader}, cluster::transfer_leader{0, 9},
         cluster::add_learner{0, sut.leader}, cluster::add_learner{0, sut.follower},
         cluster::promote{0, 9, sut.follower}, cluster::promote{0, sut.leader, sut.follower}}) {
    sut.all[sut.leader].groups->move(move);
    sut.pass(3);
    REQUIRE(sut.same_lead());
    CHECK(sut.all[sut.leader].groups->look(0).led.at(0).voters
          == std::vector<raft::node_no>{1, 2, 3});
  }
}

TEST_CASE("a write that the store refuses costs its own shard a term, and no other") {
  world around;
  node sut{around, {}};
  sut.start(2);
  sut.run();
  const auto terms = sut.told.leads;
  sut.propose(0, "a", "1");
  const auto batch = sut.propose(1, "b", "2");
  REQUIRE(sut.gather());
  for (auto& part : sut.rounds.front().work.parts)
    if (part.shard == 0)
      part.append.front().index += 5;
  sut.run();
  REQUIRE_FALSE(sut.down);
  CHECK(sut.told.committed[1].contains(batch));
  CHECK(sut.told.committed[0].empty());
  CHECK(sut.told.leads.at(0) > terms.at(0));
  CHECK(sut.told.leads.at(1) == terms.at(1));
}

TEST_CASE("rows are not applied behind rows that a full disk refused") {
  trio sut;
  auto& leader = sut.all[sut.leader];
  std::vector<std::vector<wire::raft_mail>> appends;
  for (const auto* key : {"b", "c"}) {
    leader.propose(0, key, "2");
    leader.run();
    appends.push_back(std::exchange(sut.all.mail, {}));
  }
  for (auto& mail : appends) {
    sut.all.mail = std::move(mail);
    while (sut.all.deliver())
      sut.all[sut.follower].run();
    REQUIRE(leader.gather());
  }
  std::vector<storage::shard_id> refused;
  leader.disk->set_faults({.full = true});
  CHECK_FALSE(perform(*leader.store, leader.rounds.at(0).work, refused));
  leader.disk->set_faults({});
  CHECK(perform(*leader.store, leader.rounds.at(1).work, refused));
  CHECK(leader.rows() == "a=1;");
}

TEST_CASE("disks that all stand still for a while cost no lead, and acknowledge nothing") {
  trio sut;
  for (auto& [id, x] : sut.all.nodes)
    x->hold_writes = true;
  auto& leader = sut.all[sut.leader];
  const auto batch = leader.propose(0, "b", "2");
  sut.pass(50);
  CHECK(leader.rounds.size() == 1);
  leader.hold_writes = false;
  sut.pass(5);
  CHECK_FALSE(leader.told.committed[0].contains(batch));
  sut.all[sut.follower].hold_writes = false;
  sut.pass(1);
  CHECK(leader.told.committed[0].contains(batch));
  CHECK(sut.same_lead());
}

TEST_CASE("the log waits for a member that installs a snapshot, up to a bound in bytes") {
  for (auto fits : {true, false}) {
    CAPTURE(fits);
    trio sut{group_settings{
      .log_keep = 4, .log_keep_bytes = 4000, .catch_up_bytes_max = fits ? 100'000U : 10'000U}};
    auto& late = sut.all[sut.follower];
    auto work = [&] {
      for (auto i = 0; i < 60; ++i)
        sut.all.commit("k" + std::to_string(i), std::string(500, 'v'));
    };
    auto log_length = [&] {
      const auto at = sut.all[sut.leader].position();
      return at.last - at.truncated;
    };
    late.crash(1);
    work();
    late.hold_installs = true;
    late.start(1);
    work();
    CHECK(sut.all.pictures == 1);
    CHECK(late.groups->read_index(0, "x").value() == node_groups::read_place::elsewhere);
    CHECK((log_length() > 50) == fits);
    late.hold_installs = false;
    CHECK(sut.all.level());
    CHECK((sut.all.pictures == 1) == fits);
    sut.all.commit("z", "1");
    CHECK(log_length() < 12);
  }
}

TEST_CASE("a log of few large entries is cut by its bytes") {
  trio sut{group_settings{.log_keep_bytes = 50'000}};
  for (auto i = 0; i < 40; ++i)
    sut.all.commit("k", std::string(10'000, 'v'));
  for (auto& [id, x] : sut.all.nodes) {
    CHECK(x->position().last - x->position().truncated >= 5);
    CHECK(x->position().last - x->position().truncated <= 11);
  }
}

TEST_CASE(
  "a batch that is too large is refused with those behind it, and no election timeout passes") {
  trio sut;
  auto& leader = sut.all[sut.leader];
  const auto large = leader.propose(0, "b", std::string(RAFTC_MAX_ENTRY_BYTES, 'x'));
  const auto next = leader.propose(0, "c", "3");
  CHECK(leader.told.refused[0] == std::set{large, next});
  CHECK(leader.groups->find(0) != nullptr);
  sut.pass(2);
  CHECK(sut.all.leader() == sut.follower);
  sut.all.commit("d", "4");
  CHECK(sut.all.level());
  CHECK(leader.rows() == "a=1;d=4;");
}

TEST_CASE("a leader with damaged rows hands over, and its copy is filled anew") {
  trio sut;
  auto& old = sut.all[sut.leader];
  old.groups->cannot_serve(0, sut.term, ec::corrupt);
  sut.pass(2);
  REQUIRE(sut.all.leader() == sut.follower);
  CHECK(old.groups->look(0).lost.size() == 1);
  sut.all[sut.follower].groups->move(cluster::remove_replica{0, sut.leader});
  sut.pass(2);
  old.groups->move(cluster::forget_copy{0, sut.leader});
  sut.pass(2);
  CHECK(old.rows().empty());
  CHECK(old.groups->look(0).lost.empty());
  sut.all[sut.follower].groups->move(cluster::add_learner{0, sut.leader});
  CHECK(sut.all.level());
  CHECK(old.rows() == "a=1;");
}

TEST_CASE("one failed read costs the lead and not the copy") {
  trio sut;
  sut.all[sut.leader].groups->cannot_serve(0, sut.term, ec::io);
  sut.pass(2);
  CHECK(sut.all.leader() == sut.follower);
  CHECK(sut.all[sut.leader].groups->look(0).lost.empty());
}

TEST_CASE("two copies with damaged rows still give the third one a majority") {
  trio sut;
  for (auto id : {sut.leader, sut.follower}) {
    sut.all[id].groups->cannot_serve(0, sut.all[id].told.leads.at(0), ec::corrupt);
    sut.pass(2);
  }
  sut.all.commit("b", "2");
  CHECK(sut.all.leader() == 6 - sut.leader - sut.follower);
  CHECK(sut.all[sut.leader].groups->look(0).lost.size() == 1);
  CHECK(sut.all[sut.leader].groups->look(60'000).lost.empty());
}

TEST_CASE("a node alone that cannot read its rows tries again for as long as it takes") {
  world all;
  auto& sut = all.add({});
  all.commit("a", "1");
  for (auto i = 0; i < 10; ++i) {
    const auto term = sut.told.leads.at(0);
    sut.groups->cannot_serve(0, term, ec::corrupt);
    CHECK(sut.groups->needs_ticks());
    REQUIRE(all.rounds_until([&] { return sut.told.last_term[0] > term; }, 40));
    CHECK(sut.groups->look(0).lost.empty());
  }
  all.commit("b", "2");
  CHECK(sut.rows() == "a=1;b=2;");
  CHECK_FALSE(sut.groups->needs_ticks());
}
