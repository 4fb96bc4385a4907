#include "runtime/engine/rows/rows.hpp"
#include "test/unit/http/api_fixture.hpp"

using namespace tutti;
using test::api_fixture;

namespace {

const std::string run = "/api/v3/workflows/w/instances/1/runs/1";
const std::string shell = R"({"id":"w","steps":[{"step":{"id":"a","type":"Shell",
  "params":{"command":{"value":"x","type":"STRING"}}}}]})";

using phase = engine::job_update::phase_type;

struct running_api : api_fixture {
  running_api() {
    world.push(shell);
    world.start("w");
  }

  void end_job() { world.job(engine::step_entity("w", 1, 1, "a"), phase::ended); }

  void note_write(const std::string& key) const {
    changes->observe({storage::shard_write{.apply = {storage::put_row(key, "")}}});
  }

  void note_step(std::int64_t instance = 1) const {
    note_write(engine::rows::step(engine::step_entity("w", instance, 1, "a"), 1));
  }

  /// Opens a request, and lets it fall asleep.
  std::shared_ptr<test::fake_client> follow(const std::string& rest) {
    auto client = open("GET", run + rest);
    pass(*client, 4100);
    read_sessions = 0;
    return client;
  }
};

std::size_t count(const std::string& text, std::string_view part) {
  std::size_t n = 0;
  for (auto at = text.find(part); at != std::string::npos; at = text.find(part, at + 1))
    ++n;
  return n;
}

} // namespace

// -- the end of a run -----------------------------------------------------------------------------

TEST_CASE("a wait for a run answers when it has ended") {
  running_api api;
  auto client = api.open("GET", run + "?wait_ms=60000");
  CHECK_FALSE(client->response);
  CHECK(api.wake(*client) == 50);
  CHECK_FALSE(client->response);
  api.end_job();
  CHECK(api.wake(*client) == 100);
  REQUIRE(client->response);
  CHECK(client->response->body.find(R"("status":"SUCCEEDED")") != std::string::npos);
  CHECK(api.waiting.empty());
}

TEST_CASE("a wait that lasts too long answers the run as it is") {
  running_api api;
  auto client = api.open("GET", run + "?wait_ms=100");
  std::vector<std::int64_t> pauses;
  while (!client->response)
    pauses.push_back(api.wake(*client));
  CHECK(pauses == std::vector<std::int64_t>{50, 50});
  CHECK(client->response->body.find(R"("status":"IN_PROGRESS")") != std::string::npos);
}

TEST_CASE("a node that ends answers who waits for a run or a log") {
  running_api api;
  for (const auto* what :
       {"?wait_ms=60000", "/steps/a/attempts/1/logs?wait_ms=60000&offset=100000"}) {
    api.ending = false;
    auto client = api.open("GET", run + what);
    CHECK_FALSE(client->response);
    api.ending = true;
    api.pass(*client, 100);
    REQUIRE(client->response);
    CHECK(client->response->status == 200);
  }
}

TEST_CASE("no wait is longer than a minute") {
  running_api api;
  auto client = api.open("GET", run + "?wait_ms=999999");
  api.pass(*client, 59'999);
  CHECK_FALSE(client->response);
  api.pass(*client, 1);
  CHECK(client->response);
  api.pass(*client, 2000);
  CHECK(api.waiting.empty());
}

TEST_CASE("a long wait for a run reads only after a write") {
  running_api api;
  auto client = api.follow("?wait_ms=60000");
  api.end_job();
  api.pass(*client, 10'000);
  CHECK_FALSE(client->response);
  api.note_write(engine::rows::run_state("w", 1, 1));
  api.pass(*client, 0);
  CHECK(client->response);
}

TEST_CASE("a wait for a run that does not exist is answered at once") {
  running_api api;
  CHECK(api.get("/api/v3/workflows/w/instances/9/runs/latest?wait_ms=1000").status == 404);
  CHECK(api.get("/api/v3/workflows/w/instances/1/runs/7?wait_ms=1000").status == 404);
}

TEST_CASE("a wait ends when its client goes") {
  running_api api;
  auto client = api.open("GET", run + "?wait_ms=60000");
  auto token = client->token.lock();
  REQUIRE(token);
  token->set_gone();
  token.reset();
  // Its answer comes before the next look at the run.
  REQUIRE(api.waiting.size() == 2);
  std::swap(api.waiting.front(), api.waiting.back());
  CHECK(api.wake(*client) == 0);
  REQUIRE(client->response);
  CHECK(client->response->status == 200);
  api.wake(*client);
  CHECK(api.waiting.empty());
}

// -- the stream of progress -----------------------------------------------------------------------

TEST_CASE("a stream sends what changes, and says when the run has ended") {
  running_api api;
  auto client = api.open("GET", run + "/progress/stream");
  CHECK(client->streaming);
  CHECK(count(client->events, "event: progress\n") == 1);
  api.pass(*client, 250);
  CHECK(count(client->events, "event: progress\n") == 1);
  api.world.job(engine::step_entity("w", 1, 1, "a"), phase::started);
  api.note_step();
  api.pass(*client, 0);
  CHECK(count(client->events, "event: progress\n") == 2);
  api.end_job();
  api.note_step();
  api.pass(*client, 249);
  CHECK_FALSE(client->finished);
  api.pass(*client, 1);
  CHECK(count(client->events, "event: progress\n") == 3);
  CHECK(client->events.ends_with("event: end\ndata: {\"status\":\"SUCCEEDED\"}\n\n"));
  CHECK(client->finished);
  api.pass(*client, 1000);
  CHECK(api.waiting.empty());
}

TEST_CASE("the end of a run does not wait for the pause between two reads") {
  for (const auto* rest : {"/progress/stream", "/status?wait_ms=60000"}) {
    running_api api;
    auto client = api.follow(rest);
    api.note_step();
    api.pass(*client, 1);
    api.end_job();
    api.note_write(engine::rows::summary("w", 1, 1));
    api.pass(*client, 0);
    CHECK((client->finished || client->response));
    api.pass(*client, 60'000);
    CHECK(api.read_sessions == 2);
    CHECK(api.waiting.empty());
  }
}

TEST_CASE("a stream finds an end that was written while it was opened") {
  running_api api;
  auto client = api.open("GET", run + "/progress/stream");
  api.end_job();
  api.pass(*client, 0);
  CHECK(client->finished);
}

TEST_CASE("a stream reads four times a second, however many steps are written") {
  running_api api;
  auto client = api.follow("/progress/stream");
  api.note_step();
  api.pass(*client, 100);
  // The timer of the pause that this cuts short must not start a second series of reads.
  api.note_write(engine::rows::summary("w", 1, 1));
  for (int ms = 0; ms < 10'000; ++ms) {
    for (int write = 0; write < 10; ++write)
      api.note_step();
    api.pass(*client, 1);
  }
  CHECK(api.read_sessions == 42);
}

TEST_CASE("a node without a replica asks the run to report its end") {
  running_api api;
  api.changes->unseen_shards = [&] {
    return std::vector{shard_of(engine::instance_entity("w", 1, 1), api.world.reader().shards)};
  };
  auto client = api.follow("/progress/stream");
  REQUIRE(api.unanswered);
  std::exchange(api.unanswered, nullptr)(error{ec::timeout, "no response"});
  api.pass(*client, 0);
  const auto respond = std::exchange(api.unanswered, nullptr);
  REQUIRE(respond);
  api.pass(*client, 1100);
  CHECK_FALSE(api.unanswered);
  api.end_job();
  respond(engine::answer{engine::instance_acted{}});
  api.pass(*client, 0);
  CHECK(client->finished);
}

TEST_CASE("streams sleep on one timer until a row of their run is written") {
  running_api api;
  auto other = api.follow("/progress/stream");
  auto client = api.follow("/progress/stream");
  api.end_job();
  api.note_step(2);
  api.note_write(engine::rows::run_state("w2", 1, 1));
  api.pass(*client, 5000);
  CHECK(api.read_sessions == 0);
  CHECK(api.waiting.size() == 1);
  SUBCASE("of a step") {
    api.note_step();
  }
  SUBCASE("of the run") {
    api.note_write(engine::rows::run_state("w", 1, 1));
  }
  SUBCASE("of its summary, which is all that a queued run has") {
    api.note_write(engine::rows::summary("w", 1, 1));
  }
  api.pass(*client, 0);
  other->receive();
  CHECK(client->finished);
  CHECK(other->finished);
}

TEST_CASE("a stream finds what no write has announced") {
  running_api api;
  auto client = api.follow("/progress/stream");
  std::int64_t within_ms = 15'000;
  SUBCASE("by its next ping") {}
  SUBCASE("on a node that lacks its shard") {
    api.changes->unseen_shards = [&] {
      return std::vector{shard_of(engine::instance_entity("w", 1, 1), api.world.reader().shards)};
    };
    api.pass(*client, 1000);
    within_ms = 250;
  }
  SUBCASE("on a node that was cut off") {
    api.not_ready = error{ec::unavailable, "cut off"};
    api.pass(*client, 1000);
    api.not_ready.reset();
    within_ms = 1000;
  }
  api.end_job();
  api.pass(*client, within_ms);
  CHECK(client->finished);
}

TEST_CASE("time alone is no change, but a quiet stream is kept alive") {
  running_api api;
  auto client = api.open("GET", run + "/progress/stream");
  api.pass(*client, 30'000);
  CHECK(count(client->events, "event: progress\n") == 1);
  CHECK(count(client->events, "event: ping\n") == 2);
}

TEST_CASE("a stream of an ended run has one state and the end") {
  running_api api;
  api.end_job();
  auto client = api.open("GET", "/api/v3/workflows/w/instances/1/runs/latest/progress/stream");
  CHECK(count(client->events, "event: progress\n") == 1);
  CHECK(count(client->events, "event: end\n") == 1);
  CHECK(client->finished);
}

TEST_CASE("a stream of an unknown run is not opened") {
  running_api api;
  auto got = api.get("/api/v3/workflows/w/instances/9/runs/1/progress/stream");
  CHECK(got.status == 404);
}

TEST_CASE("a stream ends when its client goes") {
  running_api api;
  auto client = api.follow("/progress/stream");
  client->stream->gone = true;
  api.pass(*client, 2000);
  CHECK(api.waiting.empty());
}

// -- logs -----------------------------------------------------------------------------------------

TEST_CASE("a log is read in pieces") {
  running_api api;
  api.log = "hello";
  CHECK(api.get(run + "/steps/a/attempts/1/logs?limit=3").body
        == R"({"text":"hel","offset":0,"next_offset":3,"dropped":0,"complete":false,"size":5})");
  CHECK(api.get(run + "/steps/a/attempts/latest/logs?offset=3").body
        == R"({"text":"lo","offset":3,"next_offset":5,"dropped":0,"complete":false,"size":5})");
  CHECK(api.get(run + "/steps/a/attempts/1/logs?stream=stderr").body.find("errors")
        != std::string::npos);
  api.end_job();
  CHECK(api.get(run + "/steps/a/attempts/1/logs?offset=5&wait_ms=1000").body
        == R"({"text":"","offset":5,"next_offset":5,"dropped":0,"complete":true,"size":5})");
}

TEST_CASE("a piece of a log does not cut a character") {
  running_api api;
  api.log = "a\xC3\xA9";
  CHECK(api.get(run + "/steps/a/attempts/1/logs?limit=2").body
        == R"({"text":"a","offset":0,"next_offset":1,"dropped":0,"complete":false,"size":3})");
}

TEST_CASE("a log can be waited for") {
  running_api api;
  auto client = api.open("GET", run + "/steps/a/attempts/1/logs?wait_ms=1000");
  CHECK_FALSE(client->response);
  api.pass(*client, 300);
  CHECK_FALSE(client->response);
  api.log = "news";
  api.pass(*client, 100);
  REQUIRE(client->response);
  CHECK(client->response->body.starts_with(R"({"text":"news")"));
}

TEST_CASE("a wait for a log ends with its step") {
  running_api api;
  auto client = api.follow("/steps/a/attempts/latest/logs?wait_ms=60000");
  api.end_job();
  api.note_step();
  api.pass(*client, 0);
  CHECK(client->response);
}

TEST_CASE("a wait for a log that no process writes reads only after a write, and ends in time") {
  running_api api;
  api.world.push(R"({"id":"v","steps":[{"step":{"id":"a","type":"Worker","sub_type":"enrich"}}]})");
  api.world.start("v");
  auto client = api.open(
    "GET", "/api/v3/workflows/v/instances/1/runs/latest/steps/a/attempts/1/logs?wait_ms=5050");
  api.pass(*client, 1000);
  api.read_sessions = 0;
  api.pass(*client, 2000);
  CHECK(api.read_sessions == 0);
  api.note_write(engine::rows::step(engine::step_entity("v", 1, 1, "a"), 1));
  api.pass(*client, 2049);
  CHECK(api.read_sessions == 1);
  CHECK_FALSE(client->response);
  api.pass(*client, 1);
  CHECK(client->response);
}

TEST_CASE("a bad question for a log is refused") {
  running_api api;
  auto status = [&](const std::string& rest) { return api.get(run + "/steps/" + rest).status; };
  CHECK(status("a/attempts/1/logs?stream=x") == 400);
  CHECK(status("a/attempts/1/logs?offset=-1") == 400);
  CHECK(status("a/attempts/1/logs?limit=zz") == 400);
  CHECK(status("zz/attempts/1/logs") == 404);
  CHECK(status("a/attempts/2/logs") == 404);
}
