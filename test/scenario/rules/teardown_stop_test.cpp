#include "test/scenario/support/world.hpp"

namespace tutti::scenario {

namespace {

class teardown_world : public world {
public:
  explicit teardown_world(const std::string& keys = {}) {
    push(keys
         + "jobs: [job: {id: up, type: shell, command: x, lifecycle: setup, transition: [a, down]},"
           " job: {id: a, type: shell, command: x, transition: [down]},"
           " job: {id: down, type: shell, command: x, lifecycle: teardown, transition: [z]},"
           " job: {id: z, type: noop}]");
    start();
  }
};

} // namespace

TEST_CASE("a teardown runs after a stop, and the step after it does not") {
  teardown_world w;
  w.done("up");
  w.stop();
  CHECK(w.run() == "IN_PROGRESS");
  w.done("down");
  CHECK(w.attempts("down") == "#1 SUCCEEDED");
  CHECK(w.attempts("z") == "#1 STOPPED");
  CHECK(w.run() == "STOPPED");
}

TEST_CASE("a stop does not interrupt a teardown, but a kill does") {
  teardown_world w;
  w.done("up");
  w.done("a");
  w.stop();
  CHECK(!w.is_told_to_end("down"));
  w.kill();
  CHECK(w.run() == "FAILED");
}

TEST_CASE("a teardown does not run after a stop during its setup") {
  teardown_world w;
  w.stop();
  CHECK(w.run() == "STOPPED");
}

TEST_CASE("a run that has timed out waits an hour for its teardown") {
  teardown_world w{"timeout: 10min\n"};
  w.done("up");
  w.pass(600);
  REQUIRE(w.has_job("down"));
  w.pass(3599);
  CHECK(w.run() == "IN_PROGRESS");
  w.pass(1);
  CHECK(w.run() == "TIMED_OUT");
}

} // namespace tutti::scenario
