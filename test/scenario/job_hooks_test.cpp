#include "test/scenario/support/world.hpp"

/// The hooks of one job.
namespace tutti::scenario {

namespace {

/// Job `a` has all four hooks, and job `b` runs beside it.
std::string hooked_pair(const std::string& keys = "retry: {errors: 0}") {
  std::string hooks;
  for (const std::string key : {"on_success", "on_failure", "on_stop", "on_exit"})
    hooks += key + ": {job: {type: shell, command: page, params: {said: $run_status}}}, ";
  return "\n    jobs: [job: {id: a, type: shell, command: work, " + hooks + keys
         + "}, job: {id: b, type: shell, command: work}]";
}

/// The hooks whose job is running.
std::string running_hooks(const world& w) {
  std::string running;
  for (const std::string key : {"on_success", "on_failure", "on_stop", "on_exit"})
    if (w.has_job("a_" + key))
      running += (running.empty() ? "" : " ") + key;
  return running;
}

} // namespace

TEST_CASE("the hooks of a job start while other jobs run, and the run waits for them") {
  world w;
  w.push(hooked_pair());
  w.start();
  w.done("a");
  CHECK(running_hooks(w) == "on_success on_exit");
  w.done("b");
  w.done("a_on_success");
  CHECK(w.run() == "IN_PROGRESS");
  w.user_error("a_on_exit");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("the failure hook of a job starts after its last retry") {
  world w;
  w.push(hooked_pair("retry: {errors: 1, backoff: 5s}"));
  w.start();
  w.user_error("a");
  CHECK(running_hooks(w).empty());
  w.pass(5);
  w.user_error("a");
  CHECK(running_hooks(w) == "on_failure on_exit");
  CHECK(w.step_param("a_on_exit", "said") == "\"FAILED\"");
}

TEST_CASE("an ignored failure starts the failure hook of its job") {
  world w;
  w.push(hooked_pair("retry: {errors: 0}, failure_mode: IGNORE_FAILURE"));
  w.start();
  w.user_error("a");
  CHECK(running_hooks(w) == "on_failure on_exit");
}

TEST_CASE("a stopped run starts the stop hook of its running job") {
  world w;
  w.push(hooked_pair());
  w.start();
  w.stop();
  CHECK(running_hooks(w) == "on_stop on_exit");
}

TEST_CASE("a skipped job starts no hook") {
  world w;
  w.push(hooked_pair());
  w.start();
  w.skip("a");
  w.done("b");
  CHECK(running_hooks(w).empty());
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("a job that is restarted in its run starts each hook at most once") {
  world w;
  w.push(hooked_pair());
  w.start();
  w.user_error("a");
  w.done("a_on_failure");
  w.done("a_on_exit");
  w.restart_step("a");
  w.done("a");
  CHECK(running_hooks(w) == "on_success");
  CHECK(w.attempts("a_on_exit") == "#1 SUCCEEDED");
}

} // namespace tutti::scenario
