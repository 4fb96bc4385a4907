#include "runtime/jobs/places.hpp"
#include "runtime/jobs/room.hpp"

#include <doctest/doctest.h>

using namespace tutti::jobs;

namespace {

node_room node(node_no number, std::uint64_t slots, std::uint64_t used,
               std::vector<std::string> labels = {}) {
  node_room out;
  out.node = number;
  out.slots = slots;
  out.slots_used = used;
  out.capacity.memory_mb = 1'000;
  out.labels = std::move(labels);
  return out;
}

} // namespace

TEST_CASE("a job runs where its step is led, as long as there is room") {
  CHECK(choose_node({}, node(1, 2, 1), {node(2, 8, 0)}) == 1);
}

TEST_CASE("a job goes to the node with the largest share of free slots") {
  CHECK(choose_node({}, node(1, 2, 2), {node(2, 8, 6), node(3, 2, 1), node(4, 4, 4)}) == 3);
}

TEST_CASE("a job waits where all nodes are full") {
  CHECK(choose_node({}, node(1, 2, 2), {node(2, 1, 1)}) == 0);
}

TEST_CASE("a node that takes no jobs runs its own only if nobody else can") {
  auto self = node(1, 2, 0);
  self.open = false;
  CHECK(choose_node({}, self, {node(2, 2, 1)}) == 2);
  CHECK(choose_node({}, self, {node(2, 2, 2)}) == 1);
  auto closed = node(2, 2, 0);
  closed.open = false;
  CHECK(choose_node({}, node(1, 1, 1), {closed}) == 0);
}

TEST_CASE("a job finds the node with all of its labels") {
  needs what{{"gpu", "zone=a"}, 0};
  CHECK(choose_node(what, node(1, 2, 0, {"gpu"}), {node(2, 2, 1, {"zone=a", "gpu", "ssd"})}) == 2);
  CHECK(why_nowhere(what, node(1, 2, 2, {"gpu", "zone=a"}), {}).empty());
  CHECK(
    why_nowhere(what, node(1, 2, 0, {"gpu"}), {node(2, 2, 0)})
    == "no node has all of the labels [gpu, zone=a]; `tutti cluster status` lists those of each "
       "node");
  CHECK(why_nowhere(what, node(1, 2, 0, {"gpu"}), {})
        == "this node does not have all of the labels [gpu, zone=a]; set them with the option "
           "`labels`");
}

TEST_CASE("memory that jobs keep is not given twice") {
  places all{node(1, 4, 0)};
  const needs half{{}, 600};
  CHECK(can_run(half, all.own(true)));
  all.take("a", half);
  CHECK_FALSE(can_run(half, all.own(true)));
  CHECK(could_run(half, all.own(true)));
  CHECK(can_run({{}, 400}, all.own(true)));
  all.free("a");
  all.free("a");
  CHECK(all.own(true) == node(1, 4, 0));
  CHECK(why_nowhere({{}, 1'001}, node(1, 4, 0), {}).find("1001 MB") != std::string::npos);
}

TEST_CASE("a job is counted once, however often it is taken or found") {
  places all{node(1, 4, 0)};
  all.take("a", {{}, 10});
  all.take("a", {{}, 20});
  all.adopt("a");
  CHECK(all.own(true).slots_used == 1);
  CHECK(all.own(true).used.memory_mb == 20);
}

TEST_CASE("a node that has told nothing yet gets no jobs, and is not taken for too small") {
  places all{node(1, 1, 1)};
  auto others = all.others({node(2, 0, 0, {"gpu"})});
  CHECK(choose_node({{"gpu"}, 5'000}, all.own(true), others) == 0);
  CHECK(why_nowhere({{"gpu"}, 5'000}, all.own(true), others).empty());
}

TEST_CASE("what was sent to a node counts there until it speaks for itself") {
  places all{node(1, 1, 1)};
  const std::vector<node_room> known{node(2, 0, 0)};
  all.tell(node(2, 2, 0));
  all.expect(2, {});
  CHECK(choose_node({}, all.own(true), all.others(known)) == 2);
  all.expect(2, {});
  CHECK(choose_node({}, all.own(true), all.others(known)) == 0);
  all.tell(node(2, 2, 1));
  CHECK(choose_node({}, all.own(true), all.others(known)) == 2);
  all.fill(2);
  CHECK(choose_node({}, all.own(true), all.others(known)) == 0);
}
