#include "actors/api/events/event_log.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "test/unit/http/api_fixture.hpp"

using namespace tutti;

namespace {

/// A loop of two jobs that run, and a client whose stream has told all there is.
struct followed_loop : test::api_fixture {
  followed_loop() {
    const std::string loop = "/api/v3/workflows/w/instances/1/runs/1/steps/f/iterations";
    world.push(R"({"id":"w","steps":[{"foreach":{"id":"f","params":{"loop_params":{
      "type":"MAP","value":{"i":{"value":[1,2],"type":"LONG_ARRAY"}}}},"steps":[
      {"step":{"id":"a","type":"Shell","params":{"command":{"value":"x","type":"STRING"}}}}]}}]})");
    world.start("w");
    inline_id = object(loop + "/status")["inline_workflow_id"].as_string().c_str();
    client = open("GET", loop + "/stream");
    tick();
  }

  void end_iteration(std::int64_t number) {
    world.job(engine::step_entity(inline_id, number, 1, "a"),
              engine::job_update::phase_type::ended);
  }

  void note_write(const std::string& workflow_id) const {
    const auto key = engine::rows::step(engine::step_entity(workflow_id, 1, 1, "a"), 1);
    changes->observe({storage::shard_write{.apply = {storage::put_row(key, "")}}});
  }

  /// Whether the next tick tells of changed statuses.
  bool tick() {
    client->events.clear();
    wake(*client);
    return client->events.find("event: ranges") != std::string::npos;
  }

  std::string inline_id;
  std::shared_ptr<test::fake_client> client;
};

} // namespace

TEST_CASE("the stream of a loop reads only after a write of its own steps") {
  followed_loop api;
  api.end_iteration(1);
  api.note_write("other");
  CHECK_FALSE(api.tick());
  SUBCASE("that of the loop") {
    api.note_write("w");
    CHECK(api.tick());
  }
  SUBCASE("that of an iteration") {
    api.note_write(api.inline_id);
    CHECK(api.tick());
  }
}

TEST_CASE("the stream of a loop finds what no write has announced by its next ping") {
  followed_loop api;
  api.end_iteration(1);
  auto ticks = 1;
  while (!api.tick() && ticks < 100)
    ++ticks;
  CHECK(ticks == 13);
}

TEST_CASE("the stream of a loop reads at each tick on a node that lacks a shard") {
  followed_loop api;
  api.changes->unseen_shards = [] { return std::vector<engine::shard_no>{1}; };
  api.end_iteration(1);
  CHECK(api.tick());
}

TEST_CASE("a topic that may lack some says so, and no other does") {
  const auto topics_with_more = [](const http::applied_changes& changes) {
    http::event_log log;
    log.append(changes, 1, 1);
    std::string out;
    for (const auto& event : log.events())
      if (http::event_data(event, "w").find(R"("more":true)") != std::string::npos)
        out.append(event.topic).append(" ");
    return out;
  };
  CHECK(topics_with_more({.runs_partial = true}) == "begun ended ");
  CHECK(topics_with_more({.progressed_partial = true}) == "progress ");
  CHECK(topics_with_more({.names_partial = true}) == "changed ");
}
