// The skin of an entity: what becomes of its memory when a rule fails.

#include "actors/shard/entity/entity.hpp"
#include "actors/executors/scheduler/process_language.hpp"
#include "test/support/engine_world.hpp"
#include "test/unit/journal/fake_keeper.hpp"

#include <caf/scheduler/test_coordinator.hpp>
#include <caf/send.hpp>
#include <doctest/doctest.h>

#include <functional>
#include <optional>
#include <stdexcept>
#include <utility>
#include <vector>

using namespace tutti;
using namespace tutti::actors;
using namespace tutti::actors::test;

TEST_CASE("memory that was given up is not made from rows that are older than it was") {
  stepwise config;
  caf::actor_system system{config};
  keeper_notes told;
  auto rows = std::make_shared<tutti::test::map_rows>();
  auto fails = false;
  entity_deps deps;
  deps.now = [&]() -> engine::time_ms {
    return std::exchange(fails, false) ? throw std::runtime_error{"a bug"} : 1;
  };
  deps.options = std::make_shared<engine::engine_options>();
  deps.rows = rows;
  auto keeper = system.spawn(fake_keeper, &told);
  auto entity = spawn_entity(system, std::make_shared<const entity_deps>(deps),
                             engine::output_data_entity("etl", "7"), 1, 1, keeper);
  std::uint64_t number = 0;
  auto ask = [&](engine::message_ptr what, std::uint64_t applied) -> const wire::commit& {
    const auto before = told.commits.size();
    if (before == 0 || !told.commits.back().again)
      ++number;
    caf::anon_send(entity, wire::deliver{number, 0, std::move(what), applied});
    dynamic_cast<caf::scheduler::test_coordinator&>(system.scheduler()).run();
    REQUIRE(told.commits.size() == before + 1);
    return told.commits.back();
  };
  const engine::put_output_data put{};
  auto written = ask(engine::make_message(put), 0).todo.rows;
  REQUIRE_FALSE(written.empty());
  fails = true;
  CHECK(ask(engine::make_message(put), 0).failure.has_value());
  // The keeper delivers it again when more is applied.
  const auto remove = engine::make_message(engine::ask_output_data{});
  CHECK(ask(remove, 0).again);
  for (auto& row : written)
    rows->items[row.key] = row.value.value_or("");
  auto& last = ask(remove, 1);
  CHECK_FALSE(last.again);
  CHECK(std::ranges::any_of(last.todo.rows, [&](const auto& row) {
    return !row.value && rows->items.contains(row.key);
  }));
}

namespace {

/// A workflow's actor, and a slow lane that works when the test says so.
struct slow_world {
  slow_world() {
    deps.now = [] { return engine::time_ms{1'700'000'000'000}; };
    deps.make_uuid = [this] { return "uuid-" + std::to_string(++uuids); };
    deps.options = std::make_shared<engine::engine_options>();
    deps.rows = std::make_shared<tutti::test::map_rows>();
    deps.language = process_language();
    deps.slow = std::make_shared<const params::slow_lane>(
      params::slow_lane{[this] { return [up = std::exchange(hurry, false)] { return up; }; },
                        [this](params::slow_work work) { lane.push_back(std::move(work)); }});
    keeper = system.spawn(fake_keeper, &told);
    entity = spawn_entity(system, std::make_shared<const entity_deps>(deps),
                          engine::workflow_entity("etl"), 1, 1, keeper);
    engine::push_definition push;
    push.request.properties.emplace().owner.emplace("me");
    push.request.workflow.id = "etl";
    push.request.workflow.params
      = model::from_json<model::param_map>(
          *model::parse_text(R"({"n":{"type":"LONG","expression":"return 1 + 1;"}})"))
          .value();
    deliver(engine::make_message(std::move(push)));
    REQUIRE(told.commits.size() == 1);
    REQUIRE_FALSE(told.commits.back().todo.refusal);
  }

  void deliver(engine::message_ptr what) {
    caf::anon_send(entity, wire::deliver{++number, 7, std::move(what), 0});
    run();
  }

  void start(const std::string& uuid) {
    engine::start_run order;
    order.version = "latest";
    order.uuid = uuid;
    deliver(engine::make_message(std::move(order)));
  }

  void run() { dynamic_cast<caf::scheduler::test_coordinator&>(system.scheduler()).run(); }

  std::int64_t started(std::size_t commit) const {
    const auto& answer = told.commits.at(commit).todo.answer;
    REQUIRE(answer);
    return std::get<engine::started>(*answer).instance_id;
  }

  stepwise config;
  caf::actor_system system{config};
  keeper_notes told;
  entity_deps deps;
  wire::shard_keeper_actor keeper;
  wire::entity_actor entity;
  std::vector<params::slow_work> lane;
  bool hurry = false; ///< the next decision has no time
  int uuids = 0;
  std::uint64_t number = 0;
};

} // namespace

TEST_CASE("a decision that takes long is made in the slow lane, and later messages wait for it") {
  slow_world x;
  x.hurry = true;
  x.start("first");
  x.start("second");
  REQUIRE(x.lane.size() == 1);
  CHECK(x.told.commits.size() == 1);
  // Of attempts that had too little time nothing is left.
  CHECK_FALSE(x.lane.front().attempt([] { return true; }));
  CHECK(x.lane.front().attempt([] { return false; }));
  x.lane.front().conclude();
  CHECK(x.told.commits.size() == 1);
  x.run();
  REQUIRE(x.told.commits.size() == 3);
  CHECK(x.started(1) == 1);
  CHECK(x.started(2) == 2);
}

TEST_CASE("a decision in the slow lane that nobody waits for any more ends at once") {
  slow_world x;
  x.hurry = true;
  x.start("first");
  REQUIRE(x.lane.size() == 1);
  x.entity = nullptr;
  x.run();
  auto looks = 0;
  CHECK(x.lane.front().attempt([&] { return ++looks < 0; }));
  x.lane.front().conclude();
  x.run();
  CHECK(x.told.commits.size() == 1);
  CHECK(looks == 0);
}
