#include "test/scenario/support/world.hpp"

/// Signals: steps that wait for them, and steps that announce them (spec 06 §3, §5).
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

const std::string wants_v1
  = R"([{"name": "s", "match_params": {"k": {"param": {"type": "STRING", "value": "v1"},
      "operator": "="}, "n": {"param": {"type": "LONG", "value": 10}, "operator": ">="}}}])";

std::string status_of(const world& w, std::size_t at = 0, const run_at& of = {}) {
  auto step = w.step_view("a", 0, of);
  auto& all = step.at("signal_dependencies").at("dependencies").as_array();
  auto& one = all.at(at).as_object();
  auto* number = one.if_contains("signal_id");
  return std::string{one.at("status").as_string()}
         + (number ? " " + std::to_string(number->as_int64()) : "");
}

} // namespace

TEST_CASE("a step waits for a signal whose params match, and then knows them") {
  world w;
  w.push(
    R"~(jobs: [job: {id: a, type: noop, params: {"!got<long>": "params.getFromSignalDependency('0', 'n')"}
}])~",
    {.dependencies = {{"a", wants_v1}}});
  w.start();
  CHECK(w.steps() == "a#1 WAITING_FOR_SIGNALS");
  CHECK(w.announce("s", R"({"k": "v1", "n": 9})") == 1);
  CHECK(w.announce("s", R"({"k": "v2", "n": 10})") == 2);
  CHECK(w.announce("s", R"({"k": "v1", "n": "10"})") == 3);
  CHECK(status_of(w) == "PENDING");
  CHECK(w.announce("s", R"({"k": "v1", "n": 10})") == 4);
  CHECK(status_of(w) == "MATCHED 4");
  CHECK(w.step_param("a", "got") == "10");
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.rows_of('w') == 0);
}

TEST_CASE("an instance older than the workflow matches at once, the newest of all") {
  world w;
  for (auto n : {"11", "12", "9", "13"})
    w.announce("s", R"({"k": "v1", "n": )" + std::string{n} + "}");
  w.announce("s", R"({"k": "v2", "n": 14})");
  w.push(one_noop(), {.dependencies = {{"a", wants_v1}}});
  w.start();
  CHECK(status_of(w) == "MATCHED 4");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("a long history is searched in pages, while new instances come") {
  world w;
  for (auto i = 0; i < 1500; ++i)
    w.announce("s", R"({"k": "v1", "n": 1, "i": )" + std::to_string(i) + "}");
  for (auto i = 0; i < 1500; ++i)
    w.announce("s", R"({"k": "v2", "n": 20, "i": )" + std::to_string(i) + "}");
  w.push(one_noop(), {.dependencies = {{"a", wants_v1}}});
  w.start();
  CHECK(w.steps() == "a#1 WAITING_FOR_SIGNALS");
  w.announce("s", R"({"k": "v1", "n": 10})");
  CHECK(status_of(w) == "MATCHED 3001");
}

TEST_CASE("a step goes on when all its signals were there, in any order") {
  world w;
  w.push(one_noop(), {.dependencies = {{"a", R"([{"name": "s"}, {"name": "t"}, {"name": "s"}])"}}});
  w.start();
  w.announce("t");
  CHECK(status_of(w, 0) == "PENDING");
  CHECK(status_of(w, 1) == "MATCHED 1");
  w.announce("s");
  CHECK(status_of(w, 2) == "MATCHED 1");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("names and match params see the workflow and steps before, not the step itself") {
  world w;
  auto wanted = R"([{"name": "t_${day}", "match_params": {"k": {"param": {"type": "LONG",
                 "expression": "day + 1"}, "operator": "="}}}])";
  w.push(R"(
    params: {day: 5}
    jobs: [job: {id: a, type: noop, params: {day: 7}}])",
         {.dependencies = {{"a", wanted}}});
  w.start();
  w.announce("t_5", R"({"k": 6})");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("a name that cannot be evaluated fails the step") {
  world w;
  w.push(one_noop(), {.dependencies = {{"a", R"([{"name": "t_${nothing}"}])"}}});
  w.start();
  CHECK(w.steps() == "a#1 INTERNALLY_FAILED");
}

TEST_CASE("B13: the timeout of a step begins when it runs, not while it waits for a signal") {
  world w;
  w.push(one_job("timeout: 5"), {.dependencies = {{"a", R"([{"name": "s"}])"}}});
  w.start();
  w.pass(10);
  CHECK(w.steps() == "a#1 WAITING_FOR_SIGNALS");
  w.announce("s");
  w.pass(1);
  w.done("a");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("the timeout of the run counts while a step waits for a signal") {
  world w;
  w.push("timeout: 5\n" + one_noop(), {.dependencies = {{"a", R"([{"name": "s"}])"}}});
  w.start();
  w.pass(5);
  CHECK(w.run() == "TIMED_OUT");
  CHECK(w.rows_of('w') == 0);
}

TEST_CASE("C16: a bypass lets a step go on, and names the user") {
  world w;
  w.push(one_job(), {.dependencies = {{"a", R"([{"name": "s"}])"}}});
  w.start();
  CHECK(w.bypass("a") == "STARTING");
  CHECK(w.steps() == "a#1 STARTING");
  CHECK(status_of(w) == "SKIPPED");
  auto step = w.step_view("a");
  CHECK(step.at("signal_dependencies").at("info").at("message")
        == "Signal step dependencies have been bypassed by user [tester]");
  CHECK(w.rows_of('w') == 0);
  CHECK(w.bypass("a") == "400");
  w.done("a");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("a step that is stopped while it waits listens no more") {
  world w;
  w.push(one_noop(), {.dependencies = {{"a", R"([{"name": "s"}])"}}});
  w.start();
  CHECK(w.rows_of('w') == 1);
  w.stop();
  CHECK(w.run() == "STOPPED");
  CHECK(w.rows_of('w') == 0);
  w.announce("s");
  CHECK(w.steps() == "a#1 STOPPED");
}

TEST_CASE("a retry takes over what an attempt has matched") {
  world w;
  w.push(one_job(), {.dependencies = {{"a", R"([{"name": "s"}])"}}});
  w.start();
  w.announce("s");
  w.user_error("a");
  w.announce("s", R"({"k": 2})");
  w.pass(60);
  CHECK(w.attempts("a") == "#1 USER_FAILED, #2 STARTING");
  CHECK(status_of(w) == "MATCHED 1");
  w.done("a");
}

TEST_CASE("D16: a restarted step does not wait again for what was matched") {
  world w;
  w.push(one_job(), {.dependencies = {{"a", R"([{"name": "s"}, {"name": "t"}])"}}});
  w.start();
  w.announce("s");
  w.stop();
  w.announce("s", R"({"k": 2})");
  CHECK(w.restart(run_policy::restart_from_beginning) == "CREATED");
  CHECK(status_of(w, 0) == "MATCHED 1");
  CHECK(status_of(w, 1) == "PENDING");
  w.announce("t");
  w.done("a");
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.restart(run_policy::restart_from_beginning) == "CREATED");
  CHECK(status_of(w, 1) == "MATCHED 1");
  w.done("a");
}

TEST_CASE("iterations wait for signals of their own") {
  world w;
  auto wanted = R"([{"name": "s", "match_params": {"i": {"param": {"type": "LONG",
                 "expression": "i"}, "operator": "="}}}])";
  w.push(R"(
    jobs:
      - foreach:
          id: loop
          concurrency: 300
          ranges: {i: {from: 0, to: 300}}
          jobs: [job: {id: a, type: noop}])",
         {.step_concurrency = 300, .dependencies = {{"a", wanted}}});
  w.start();
  CHECK(w.running("loop") == 300);
  for (auto i = 299; i >= 0; --i)
    w.announce("s", R"({"i": )" + std::to_string(i) + "}");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("more listeners than are told at a time hear of one signal, each once") {
  world w;
  w.push(R"(
    jobs:
      - foreach:
          id: loop
          concurrency: 700
          ranges: {i: {from: 0, to: 700}}
          jobs: [job: {id: a, type: noop}])",
         {.step_concurrency = 700, .dependencies = {{"a", R"([{"name": "s"}])"}}});
  w.start();
  CHECK(w.rows_of('w') == 700);
  w.announce("s");
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.rows_of('w') == 0);
}

TEST_CASE("a step that succeeds announces its signals, and others may wait for them") {
  world w;
  auto outputs
    = R"([{"name": "done_${p}", "params": {"day": {"type": "LONG", "expression": "p + 1"}},
                  "payload": {"rows": {"type": "DOUBLE", "value": 1.5}}}])";
  w.push(R"(
    jobs:
      - job: {id: b, type: noop, params: {p: 3}}
      - job: {id: a, type: noop})",
         {.dependencies = {{"a", R"([{"name": "done_3"}])"}}, .outputs = {{"b", outputs}}});
  w.start();
  CHECK(w.run() == "SUCCEEDED");
  auto b = w.step_view("b").at("signal_outputs").as_object();
  auto& one = b.at("outputs").as_array().at(0).as_object();
  CHECK(one.at("name") == "done_3");
  CHECK(one.at("signal_id") == 1);
  CHECK(one.at("params").at("day") == 4);
  CHECK(b.at("info").at("message") == "Signal step outputs have been completed.");
  auto signal = w.signal("done_3");
  CHECK(signal.at("params").at("day") == 4);
  CHECK(model::to_text(signal.at("payload").at("rows")) == "1.5");
  auto& source = signal.at("payload").at("signal_source").as_object();
  CHECK(source.at("workflow_id") == "wf");
  CHECK(source.at("step_id") == "b");
}

TEST_CASE("a signal that exists is no reason for a step to fail") {
  world w;
  w.push(one_noop(), {.outputs = {{"a", R"([{"name": "s"}])"}}});
  w.announce("s");
  w.start();
  CHECK(w.run() == "SUCCEEDED");
  auto a = w.step_view("a").at("signal_outputs").at("outputs").as_array().at(0).as_object();
  CHECK(a.at("signal_id") == -1);
  CHECK_FALSE(a.contains("announce_time"));
}

TEST_CASE("a step that fails announces nothing") {
  world w;
  w.push(one_job(), {.retry = {{"a", R"({"error_retry_limit": 0})"}},
                     .outputs = {{"a", R"([{"name": "s"}])"}}});
  w.start();
  w.user_error("a");
  CHECK(w.run() == "FAILED");
  CHECK(w.rows_of('n') == 0);
}

TEST_CASE("a job may ask for more signals when it ends") {
  world w;
  w.push(one_job());
  w.start();
  w.done("a", 1,
         R"({"params": {}, "artifacts": {"maestro_dynamic_output": {"type": "DYNAMIC_OUTPUT",
         "signal_outputs": [{"type": "MAP", "evaluated_result":
         {"name": "s", "day": 5, "table": "t", "share": 0.5}, "evaluated_time": 1}]}}})");
  CHECK(w.run() == "SUCCEEDED");
  auto signal = w.signal("s");
  CHECK(signal.at("params").at("day") == 5);
  CHECK(signal.at("params").at("table") == "t");
  CHECK(signal.at("payload").as_object().contains("share"));
}
