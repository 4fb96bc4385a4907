#include "test/scenario/support/world.hpp"

/// What a hook waits for, what ends it, and what it is told.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

constexpr auto hooked_job = "job: {id: a, type: shell, command: work, retry: {errors: 0}}";

std::string with_hook(const std::string& keys, const std::string& hook_keys = {},
                      const std::string& job = hooked_job) {
  return "\n    " + keys
         + "\n    on_failure: {job: {type: shell, command: page, params: {said: $run_message}, "
         + hook_keys + "}}\n    jobs: [" + job + "]";
}

} // namespace

TEST_CASE("a hook does not wait for the step concurrency of its workflow") {
  world w;
  w.push(with_hook("run_strategy: PARALLEL"), {.step_concurrency = 1});
  w.starts(2);
  w.kill(1);
  CHECK(w.has_job("a", 2));
  CHECK(w.has_job("on_failure", 1));
}

TEST_CASE("a hook that never starts holds its run for its attempts and ten minutes") {
  world w;
  w.push(with_hook("", "timeout: 10s, retry: {errors: 1, platform: 0, timeouts: 0, backoff: 5s}"));
  w.start();
  w.user_error("a");
  w.pass(624);
  CHECK(w.run() == "IN_PROGRESS");
  w.pass(1);
  CHECK(w.run() == "FAILED");
  CHECK(w.attempts("on_failure") == "#1 TIMED_OUT");
}

TEST_CASE("only an action on its own run ends a hook") {
  world w;
  w.push(with_hook("run_strategy: LAST_ONLY"));
  w.start();
  w.user_error("a");
  w.start();
  w.stop_all();
  CHECK_FALSE(w.is_told_to_end("on_failure"));
  w.stop(1);
  CHECK(w.attempts("on_failure") == "#1 STOPPED");
  CHECK(w.run() == "FAILED");
}

TEST_CASE("the hook of a subworkflow outlives the stop of its parent") {
  world w;
  w.push(with_hook(""), {.workflow = "child"});
  w.push("\n    jobs: [subworkflow: {id: child}]");
  w.start();
  const run_at child{1, 0, "child"};
  w.user_error("a", child);
  w.stop();
  w.done("on_failure", child);
  CHECK(w.attempts("on_failure", child) == "#1 SUCCEEDED");
  CHECK(w.run() == "STOPPED");
}

TEST_CASE("a hook is told the step that failed in a loop of a subworkflow") {
  world w;
  w.push(std::string{"\n    jobs: [foreach: {id: f, loop_params: {i: [7]}, jobs: ["} + hooked_job
           + "]}]",
         {.workflow = "child"});
  w.push(with_hook("", "", "subworkflow: {id: child}"));
  w.start();
  w.user_error("a", w.iteration("f", 1, {1, 0, "child"}));
  CHECK(w.step_param("on_failure", "said")
          .starts_with("\"wf/1 FAILED at step child: Subworkflow child/1 FAILED at step f: 1 of 1 "
                       "iterations failed: 1; iteration 1 FAILED at step a: The process ended"));
}

TEST_CASE("a message hook retries status 429, and no other client error") {
  world w;
  w.push(std::string{"\n    on_failure: {chat: 'https://chat.test/x'}\n    jobs: ["} + hooked_job
         + "]");
  w.start();
  w.user_error("a");
  w.answer("on_failure", 429);
  w.pass(60);
  w.answer("on_failure", 404);
  CHECK(w.attempts("on_failure") == "#1 USER_FAILED, #2 FATALLY_FAILED");
}

TEST_CASE("a message is sent although a reference in it has no value") {
  world w;
  w.push(std::string{R"(
    params: {table: orders}
    on_failure:
      - {chat: "http://chat.example/1", message: "$$5 $$$table: ${rows@a} rows, $run_status"}
      - {webhook: "http://chat.example/2", message: "${rows@a} rows"}
      - {mail: a@example.com, subject: "${rows@a}!", message: "$table ${rows@a}"}
      - {chat: "http://chat.example/${rows@a}", message: "${rows@a} rows"}
    jobs: [)"}
         + hooked_job + "]");
  w.start();
  w.user_error("a");
  const auto has = [&](const char* hook, const char* param, const char* text) {
    return w.step_param(hook, param).find(text) != std::string::npos;
  };
  CHECK(has("on_failure", "http", "$5 $orders: [no value] rows, FAILED"));
  CHECK(has("on_failure_2", "http", "[no value] rows"));
  CHECK(has("on_failure_3", "env", "[no value]!"));
  CHECK(has("on_failure_3", "env", "orders [no value]"));
  CHECK(w.calls.size() == 2);
  CHECK(w.step_tells("on_failure", "in place of: a__rows"));
  CHECK(w.attempts("on_failure_4") == "#1 INTERNALLY_FAILED");
}
