#include "runtime/engine/messages/interval_algebra.hpp"
#include "runtime/model/json.hpp"
#include "test/scenario/support/world.hpp"

// No result is shown or passed on under inputs that did not produce it.

using namespace tutti;
using namespace tutti::scenario;

namespace {

constexpr auto incomplete = run_policy::restart_from_incomplete;

std::string sequence(const std::string& jobs, const std::string& keys = {}) {
  return "\n    " + keys + "\n    dag: sequential\n    jobs: [" + jobs + "]";
}

std::string shell(const std::string& id, const std::string& keys = {}) {
  return "job: {id: " + id + ", type: shell, command: work, " + keys + "}, ";
}

/// The foreach `f` over `x`, one iteration at a time. `values` is an expression.
std::string each(const std::string& values, const std::string& jobs, const std::string& keys = {}) {
  return "foreach: {id: f, concurrency: 1, loop_params: {'!x<array<string>>': \"" + values
         + ".split(',')\"}, dag: sequential, jobs: [" + jobs + "], " + keys + "}, ";
}

std::string call(const std::string& keys = {}) {
  return "subworkflow: {id: c, workflow_id: child, " + keys + "}, ";
}

std::string given(const std::string& name, const std::string& text) {
  return R"({")" + name + R"(": {"type": "STRING", "value": ")" + text + R"("}})";
}

run_at child(std::int64_t instance = 1) {
  return {instance, 0, "child"};
}

/// Its jobs `a` and `b` see a path that is derived from `x`.
void push_child(world& w) {
  w.push(sequence(shell("a", "params: {seen: $path}") + shell("b", "params: {seen: $path}"),
                  "params: {x: none, tag: none, path: /data/$x}\n    run_strategy: parallel"),
         {.workflow = "child"});
}

/// Ends the job `s` of one iteration after the other: `+` succeeds, `-` fails, `.` is left alone.
void finish(world& w, std::string_view results) {
  std::int64_t number = 0;
  for (const auto result : results)
    if (const auto run = w.iteration("f", ++number); result == '+')
      w.done("s", run);
    else if (result == '-')
      w.kill_step("s", run);
}

/// With `step`, a restart of that step; with `chosen`, of only that iteration of it.
engine::started restart_latest(world& w, const std::string& step = {}, std::int64_t chosen = 0) {
  engine::restart_instance request;
  request.version = engine::restart_version{.name = "latest"};
  if (!step.empty()) {
    auto& config = request.restart.emplace();
    config.restart_path.push_back({"wf", 1, step});
    request.policy = config.restart_policy = run_policy::restart_from_specific;
    if (chosen != 0)
      config.iterations = engine::set_bytes(engine::set_between(chosen, chosen));
  }
  const auto response = w.restart_with(request);
  REQUIRE(response);
  return *response;
}

run_at round_of(const world& w, std::int64_t number) {
  return {number, 0,
          std::string{w.artifact("w", "maestro_while").at("loop_workflow_id").as_string()}};
}

std::string pages(const std::string& first) {
  return "while: {id: w, condition: page < 9, loop_params: {" + first + "}, jobs: ["
         + shell("s", "params: {seen: $page, '!page<long>': page + 1}") + "]}";
}

} // namespace

// -- params ---------------------------------------------------------------------------------------

TEST_CASE("a param given to a restart renews the params derived from it, and no others") {
  world w;
  w.push(
    sequence(shell("a", "params: {seen: $path}") + shell("b", "params: {seen: $file, lot: $dice}"),
             "params: {table: ordrs, path: /data/$table, file: $path/1, "
             "'!dice<double>': Math.random()}"));
  w.start();
  w.done("a");
  const auto lot = w.step_param("b", "lot");
  w.kill();
  w.restart(incomplete, {}, given("table", "orders"));
  w.done("a");
  CHECK(w.step_param("b", "seen") == R"("/data/orders/1")");
  CHECK(w.step_param("b", "lot") == lot);
  CHECK(w.tells("Step [a] runs again, because the params [file, path, table] have changed"));
  w.kill();
  w.restart(incomplete, {}, given("path", "/mine"));
  w.kill();
  w.restart(incomplete, {}, given("table", "items"));
  w.done("a");
  CHECK(w.step_param("b", "seen") == R"("/mine/1")");
}

TEST_CASE("a signal that matched an old value does not count for the new one") {
  world w;
  w.push(sequence(shell("a"), "params: {day: mon}"),
         {.dependencies = {{"a", R"([{"name": "s", "match_params": {"day": {"param":
            {"type": "STRING", "value": "${day}"}, "operator": "="}}}])"}}});
  w.start();
  w.announce("s", R"({"day": "mon"})");
  w.kill();
  w.restart(incomplete, {}, given("day", "tue"));
  CHECK(w.attempts("a") == "#1 WAITING_FOR_SIGNALS");
  w.announce("s", R"({"day": "tue"})");
  CHECK(w.has_job("a"));
}

// -- subworkflows ---------------------------------------------------------------------------------

TEST_CASE("the child of a position with other values derives its params again") {
  world w;
  push_child(w);
  w.push(sequence(each("list", call()), "params: {list: 'p,q'}"));
  w.start();
  w.done("a", child());
  w.kill(child());
  w.restart(incomplete, {}, given("list", "q"));
  CHECK(w.step_param("a", "seen", child()) == R"("/data/q")");
}

TEST_CASE("a child starts over when a param of its step is changed or dropped") {
  world w;
  push_child(w);
  w.push(sequence(call("params: {x: ordrs}")));
  w.start();
  for (const auto& [keys, path] :
       {std::pair{"params: {x: orders}", R"("/data/orders")"}, {"", R"("/data/none")"}}) {
    w.done("a", child());
    w.kill(child());
    w.push(sequence(call(keys)));
    restart_latest(w);
    CHECK(w.step_param("a", "seen", child()) == path);
    CHECK(w.step_tells("c", "its params [x] have changed"));
  }
}

TEST_CASE("a child repeats its finished steps under a changed workflow param") {
  world w;
  push_child(w);
  w.push(sequence(call("params: {tag: $step_instance_uuid}"), "params: {x: old}"));
  w.start();
  w.done("a", child());
  w.kill(child());
  w.restart(incomplete, {}, given("x", "new"));
  CHECK(w.steps(child()) == "a#1 STARTING, b NC");
  CHECK(w.step_param("a", "seen", child()) == R"("/data/new")");
}

TEST_CASE("a child that succeeded runs again after a step before it") {
  world w;
  push_child(w);
  w.push(sequence(shell("pick", "params: {v: ''}") + call("params: {x: '${v@pick}'}")));
  w.start();
  w.done("pick", {}, R"({"v": "p"})");
  w.done("a", child());
  w.done("b", child());
  w.restart_step("pick");
  w.done("pick", {}, R"({"v": "p"})");
  w.done("a", child());
  w.done("b", child());
  CHECK(w.run() == "SUCCEEDED");
  w.restart_step("pick");
  w.done("pick", {}, R"({"v": "q"})");
  CHECK(w.step_param("a", "seen", child()) == R"("/data/q")");
}

TEST_CASE("a restart that changes the id of a subworkflow runs that workflow") {
  world w;
  push_child(w);
  w.push(one_job(), {.workflow = "other"});
  w.push(sequence("subworkflow: {id: c, workflow_id: $callee}", "params: {callee: child}"));
  w.start();
  w.kill(child());
  w.restart(incomplete, {}, given("callee", "other"));
  CHECK(w.has_job("a", {1, 0, "other"}));
}

// -- foreach --------------------------------------------------------------------------------------

TEST_CASE("a restart without a version runs the positions whose values it changes") {
  world w;
  w.push(sequence(each("list", "job: {id: p, type: noop, params: {seen: $x}}, " + shell("s")),
                  "params: {list: 'a,b,c,d'}"));
  w.start();
  finish(w, "+++-");
  w.restart(incomplete, {}, given("list", "a,e,f"));
  CHECK(w.details("f") == R"({"IN_PROGRESS":[2],"SUCCEEDED":[1]})");
  finish(w, ".++");
  CHECK(w.step_param("p", "seen", w.iteration("f", 3)) == R"("f")");
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.leaf_count() == 6);
}

TEST_CASE("a restart of a loop in a running instance compares the values too") {
  world w;
  w.push("\n    params: {list: 'a,b'}\n    jobs: [" + shell("slow")
         + each("list", shell("s", "params: {seen: $x}")) + "]");
  w.start();
  finish(w, "+-");
  w.restart_step("f", {}, incomplete, given("list", "c,b"));
  CHECK(w.step_param("s", "seen", w.iteration("f", 1)) == R"("c")");
}

TEST_CASE("a changed position that has not run again is a gap") {
  world w;
  const auto last
    = shell("z", R"~(params: {'!xs<array<string>>': "params.getFromForeach('f', 's', 'x')"})~");
  w.push(sequence(each("'a,b,c,d'", shell("s")) + last));
  w.start();
  finish(w, "+++-");
  w.push(sequence(each("'e,d,g,h'", shell("s"), "failure_mode: IGNORE_FAILURE") + last));
  restart_latest(w);
  finish(w, "+-");
  CHECK(w.step_param("z", "xs") == R"(["e"])");
}

TEST_CASE("a restart of chosen iterations keeps no failure under a new value") {
  world w;
  w.push(sequence(each("'a,b,c'", shell("s"), "max_failures: all")));
  w.start();
  finish(w, "---");
  w.push(sequence(each("'d,e,c'", shell("s"), "max_failures: all")));
  restart_latest(w, "f", 2);
  finish(w, ".+");
  finish(w, "+");
  CHECK(w.details("f") == R"({"FAILED":[3],"SUCCEEDED":[[1,2]]})");
}

TEST_CASE("an inner loop starts over where the outer value has changed") {
  world w;
  w.push(sequence(each("list", "foreach: {id: g, concurrency: 1, loop_params: {y: [1, 2]}, jobs: ["
                                 + shell("s", "params: {seen: $x$y}") + "]}"),
                  "params: {list: a}"));
  w.start();
  const auto inner = [&](std::int64_t number) {
    return w.iteration("g", number, w.iteration("f", 1));
  };
  w.done("s", inner(1));
  w.kill_step("s", inner(2));
  w.restart(incomplete, {}, given("list", "b"));
  CHECK(w.step_param("s", "seen", inner(1)) == R"("b1")");
}

TEST_CASE("an iteration that was restarted with another loop value is not continued without it") {
  world w;
  w.push(sequence(each("'a'", shell("p", "params: {seen: $x}") + shell("s"))));
  w.start();
  w.kill_step("p", w.iteration("f", 1));
  w.restart(incomplete, w.iteration("f", 1), given("x", "b"));
  w.done("p", w.iteration("f", 1));
  finish(w, "-");
  w.restart();
  CHECK(w.step_param("p", "seen", w.iteration("f", 1)) == R"("a")");
}

TEST_CASE(
  "a loop body reads a step before the loop, and starts over when that gives other values") {
  world w;
  w.push(
    sequence(shell("pick", "params: {v: ''}")
             + each("'a,b'", shell("s", "params: {seen: '${v@pick}'}")
                               + R"~(foreach: {id: g, loop_params: {y: [1]}, jobs: [job: {id: t,
             type: noop, params: {'!seen': "params.getFromStep('pick', 'v')"}}]})~")));
  w.start();
  w.done("pick", {}, R"({"v": "old"})");
  finish(w, "+-");
  CHECK(w.step_param("t", "seen", w.iteration("g", 1, w.iteration("f", 1))) == R"("old")");
  w.restart();
  CHECK(w.step_param("s", "seen", w.iteration("f", 2)) == R"("old")");
  finish(w, ".-");
  w.restart_step("pick");
  w.done("pick", {}, R"({"v": "new"})");
  CHECK(w.step_param("s", "seen", w.iteration("f", 1)) == R"("new")");
}

TEST_CASE("a loop param that only supplies the values leaves unchanged positions alone") {
  world w;
  w.push(sequence(each("items", shell("s"), "params: {items: 'a,b'}")));
  w.start();
  finish(w, "+-");
  w.restart_step("f", {}, incomplete, given("items", "a,c"));
  CHECK(w.details("f") == R"({"IN_PROGRESS":[2],"SUCCEEDED":[1]})");
}

// -- while ----------------------------------------------------------------------------------------

TEST_CASE("a while starts over when its start values change") {
  world w;
  w.push(sequence(pages("'!page<long>': first"), "params: {first: 0}"));
  w.start();
  w.done("s", round_of(w, 1));
  w.kill_step("s", round_of(w, 2));
  w.restart(incomplete, {}, R"({"first": {"type": "LONG", "value": 3}})");
  CHECK(w.step_param("s", "seen", round_of(w, 1)) == "3");
  w.kill_step("s", round_of(w, 1));
  w.push(sequence(pages("page: 5")));
  restart_latest(w);
  CHECK(w.step_param("s", "seen", round_of(w, 1)) == "5");
}

// -- versions -------------------------------------------------------------------------------------

TEST_CASE("a new transition to an unsatisfied step runs it and the unsatisfied steps after it") {
  world w;
  const auto push_with = [&](const std::string& link) {
    w.push("\n    jobs: [job: {id: a, type: noop, transition: [IF 1 > 2 THEN big]}, "
           "job: {id: k, type: noop, "
           + link + "}, " + shell("big", "transition: [after]") + shell("after") + "]");
  };
  push_with("");
  w.start();
  push_with("transition: [big]");
  restart_latest(w);
  w.done("big");
  CHECK(w.has_job("after"));
}

TEST_CASE("a loop or subworkflow that succeeded runs again when a restart names it") {
  world w;
  push_child(w);
  w.push(sequence(each("'a'", shell("s", "params: {code: old}"))));
  w.start();
  finish(w, "+");
  w.push(sequence(each("'a'", shell("s", "params: {code: old}")) + call()));
  restart_latest(w);
  w.done("a", child());
  w.done("b", child());
  restart_latest(w, "f");
  finish(w, "+");
  w.done("a", child());
  w.done("b", child());
  CHECK(w.run() == "SUCCEEDED");
  w.restart_step("c");
  CHECK(w.has_job("a", child()));
}

TEST_CASE("a loop and a subworkflow downstream of a restarted step run their new versions") {
  world w;
  const auto push_with = [&](const std::string& code) {
    w.push(one_job("params: {code: " + code + "}"), {.workflow = "child"});
    w.push(sequence("job: {id: first, type: noop}, "
                    + each("'a'", shell("s", "params: {code: " + code + "}")) + call()));
  };
  push_with("old");
  w.start();
  finish(w, "+");
  w.done("a", child());
  push_with("new");
  restart_latest(w, "first");
  CHECK(w.step_param("s", "code", w.iteration("f", 1)) == R"("new")");
  finish(w, "+");
  CHECK(w.step_param("a", "code", child()) == R"("new")");
}

TEST_CASE("a restart obeys the present step_concurrency, with or without a version") {
  world w;
  const auto loop
    = sequence("foreach: {id: f, loop_params: {i: [1, 2, 3, 4]}, jobs: [" + shell("s") + "]}");
  w.push(loop);
  w.start();
  w.kill();
  w.pass(1);
  w.push(loop, {.step_concurrency = 3});
  w.restart();
  CHECK(w.running("f") == 3);
  w.kill();
  w.pass(1);
  w.push(loop, {.step_concurrency = 2});
  restart_latest(w);
  CHECK(w.running("f") == 2);
  CHECK(w.view().at("run_properties").at("step_concurrency") == 2);
}
