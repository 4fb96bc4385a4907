#include "actors/shard/entity/gateway.hpp"
#include "test/unit/node/stepwise.hpp"

#include <caf/actor_system.hpp>
#include <caf/scheduler/test_coordinator.hpp>
#include <caf/send.hpp>
#include <doctest/doctest.h>

using namespace tutti;

namespace {

/// A gateway whose keeper only notes who asks.
struct gateway_world : actors::gateway_peers {
  test::stepwise settings;
  caf::actor_system system{settings};
  caf::scheduler::test_coordinator& scheduler{
    dynamic_cast<caf::scheduler::test_coordinator&>(system.scheduler())};
  engine::time_ms now = 1'800'000'000'000;
  std::uint64_t lives = 0;
  std::vector<std::pair<cluster::node_no, std::uint64_t>> abroad;
  std::vector<result<engine::answer>> answers;
  wire::gateway_actor gateway;

  ~gateway_world() override {
    if (gateway)
      end();
  }

  void begin(cluster::node_no node) {
    actors::gateway_deps deps;
    deps.life = ++lives;
    deps.shards = 1;
    deps.waiting_max = deps.end_waits_max = waiting_max;
    deps.peer = [](engine::shard_no) { return wire::shard_keeper_actor{}; };
    deps.node = node;
    deps.peers = this;
    gateway = actors::spawn_gateway(system, std::move(deps));
  }

  cluster::node_no remote_leader(engine::shard_no) const override { return 7; }

  bool send_request(cluster::node_no, const wire::request& x, std::int64_t) override {
    carried.push_back(x.client);
    return reaches;
  }

  void send_response(cluster::node_no to, const wire::reply& x) override {
    abroad.emplace_back(to, x.client);
  }

  std::uint64_t protocol() const override { return spoken; }

  void on_members_response(const engine::cluster_changed&) override {}

  void end() {
    caf::anon_send_exit(gateway, caf::exit_reason::user_shutdown);
    gateway = nullptr;
    scheduler.run();
  }

  void pass(std::int64_t span_ms) {
    now += span_ms;
    scheduler.clock().advance_time(std::chrono::milliseconds{span_ms});
    scheduler.run();
  }

  void ask(engine::message_ptr what = engine::make_message(engine::delete_workflow{"me"})) {
    wire::ask asked;
    asked.to = engine::workflow_entity("w");
    asked.what = std::move(what);
    asked.done = [this](result<engine::answer> x) { answers.push_back(std::move(x)); };
    caf::anon_send(gateway, std::move(asked));
    scheduler.run();
  }

  void reply(std::uint64_t client) {
    wire::reply word;
    word.client = client;
    word.bad = std::make_shared<const error>(error{ec::not_found, "no such workflow"});
    caf::anon_send(gateway, std::move(word));
    scheduler.run();
  }

  std::vector<std::uint64_t> carried;
  bool reaches = true;
  std::size_t waiting_max = actors::gateway_deps{}.waiting_max;
  std::uint64_t spoken = 1;
};

} // namespace

TEST_CASE("waits for the end of a run have a limit of their own") {
  gateway_world world;
  world.waiting_max = 1;
  world.begin(1);
  const auto wait = engine::make_message(engine::await_end{});
  world.ask(wait);
  world.ask();
  CHECK(world.answers.empty());
  world.ask(wait);
  CHECK(world.answers.size() == 1);
  world.reply(world.carried.front());
  world.ask(wait);
  CHECK(world.carried.size() == 3);
}

TEST_CASE("other requests do not crowd out the reports of workers") {
  gateway_world world;
  world.waiting_max = 1;
  world.spoken = 3;
  world.begin(1);
  world.ask();
  world.ask(engine::make_message(engine::worker_report{}));
  CHECK(world.answers.empty());
  CHECK(world.carried.size() == 2);
}

TEST_CASE("clients of different nodes, and of two lives of one node, have different numbers") {
  gateway_world world;
  for (cluster::node_no node : {1, 2}) {
    world.begin(node);
    world.ask();
    world.end();
  }
  world.begin(1);
  world.ask();
  REQUIRE(world.carried.size() == 3);
  CHECK(world.carried[0] != world.carried[1]);
  CHECK(world.carried[0] != world.carried[2]);
}

TEST_CASE("the answer to a client of another node goes there") {
  gateway_world world;
  world.begin(2);
  world.ask();
  const auto number = world.carried.at(0);
  world.end();
  world.answers.clear();
  world.begin(1);
  world.ask();
  world.reply(number);
  CHECK(world.abroad == std::vector<std::pair<cluster::node_no, std::uint64_t>>{{2, number}});
  CHECK(world.answers.empty());
  world.reply(world.carried.at(1));
  CHECK(world.answers.size() == 1);
  CHECK(world.abroad.size() == 1);
}

TEST_CASE("who asked once hears of the run that his request began, also when it was asked again") {
  engine::start_run order;
  order.uuid = "u";
  engine::started known;
  known.status = engine::start_status::duplicated;
  known.known_instance_id = 3;
  known.known_run_id = 1;
  gateway_world world;
  world.begin(1);
  auto told = [&] {
    wire::reply word;
    word.client = world.carried.back();
    word.good = std::make_shared<const engine::answer>(known);
    caf::anon_send(world.gateway, std::move(word));
    world.scheduler.run();
    return std::get<engine::started>(*world.answers.back());
  };
  // The client himself has sent it twice.
  world.ask(engine::make_message(order));
  CHECK(told().status == engine::start_status::duplicated);
  CHECK(told().instance_id == 0);
  // The first answer got lost with the node that was asked.
  world.ask(engine::make_message(order));
  caf::anon_send(world.gateway, wire::node_silent{7});
  world.scheduler.run();
  world.pass(20);
  REQUIRE(world.carried.size() == 3);
  const auto first = told();
  CHECK(first.status == engine::start_status::created);
  CHECK(first.instance_id == 3);
  CHECK(first.run_id == 1);
}

TEST_CASE("a question whose leader cannot be reached is given back before its client gives up") {
  gateway_world world;
  world.reaches = false;
  world.begin(1);
  const auto asked = world.now;
  world.ask();
  while (world.answers.empty() && world.now < asked + 60'000)
    world.pass(20);
  CHECK(world.now - asked <= 5'100);
  REQUIRE(world.answers.size() == 1);
  CHECK(world.answers[0].error().code == ec::unavailable);
  CHECK(world.answers[0].error().message
        == "shard 0 has no leader that node 1 can reach; try again, or use another node");
}

TEST_CASE("a request that older nodes do not know waits until there are none") {
  gateway_world world;
  world.spoken = 0;
  world.begin(1);
  world.ask();
  CHECK(world.carried.empty());
  REQUIRE(world.answers.size() == 1);
  CHECK(world.answers[0].error().code == ec::unavailable);
  world.spoken = 1;
  world.ask();
  CHECK(world.carried.size() == 1);
}

TEST_CASE("a request times out by the steady clock, with advice that fits it") {
  gateway_world world;
  world.begin(1);
  world.ask(engine::make_message(engine::start_run{}));
  world.ask(engine::make_message(engine::stop_workflow{}));
  world.ask(engine::make_message(engine::delete_workflow{"me"}));
  world.pass(29'000);
  CHECK(world.answers.empty());
  world.pass(2'000);
  REQUIRE(world.answers.size() == 3);
  const std::string timeout = "no response within 30 s; the request may still take effect. ";
  CHECK(world.answers[0].error().message
        == timeout + "Repeat the request with the same request id");
  CHECK(world.answers[1].error().message == timeout + "The request may be repeated");
  CHECK(world.answers[2].error().message
        == timeout + "Check whether it took effect before you repeat the request");
}
