#include "test/scenario/support/world.hpp"

/// `params.getFrom…OrDefault`, and the outputs that a query leaves out because they are NULL.
using namespace tutti;
using namespace tutti::scenario;

namespace {

std::string reading_job(const std::string& type, const std::string& call) {
  return "{job: {id: a, type: noop, params: {'!v<" + type + ">': \"params." + call + "\"}}}";
}

std::string sequential_jobs(const std::string& jobs) {
  return "\n    dag: sequential\n    jobs: [" + jobs + "]";
}

/// A loop f over the job s, whose iterations report these outputs.
void finish_loop(world& w, const std::string& job, const std::string& next,
                 const std::vector<std::string>& outputs) {
  w.push(
    sequential_jobs("{foreach: {id: f, ranges: {i: {from: 0, to: " + std::to_string(outputs.size())
                    + "}}, jobs: [job: {id: s, " + job + "}]}}, " + next));
  w.start();
  std::int64_t number = 0;
  for (const auto& one : outputs)
    w.done("s", w.iteration("f", ++number), one);
}

constexpr auto command_keys = "type: shell, command: x";
constexpr auto query_keys = "sql: {connection: c, query: q, result: row}";

} // namespace

TEST_CASE("a default stands in only for an output that a completed step lacks") {
  world w;
  w.push(sequential_jobs(R"~({job: {id: s, type: shell, command: x}},
    {job: {id: a, type: noop, params: {'!v': "params.getFromStepOrDefault('s', 'x', 'none')",
                                       '!u': "params.getFromStepOrDefault('s', 'y', 'none')"}}})~"));
  w.start();
  w.done("s", {}, R"({"x": "here"})");
  CHECK(w.step_param("a", "v") == R"("here")");
  CHECK(w.step_param("a", "u") == R"("none")");
}

TEST_CASE("a default does not hide a misspelled step") {
  world w;
  w.push(sequential_jobs("{job: {id: s, type: noop}}, "
                         + reading_job("string", "getFromStepOrDefault('t','x','')")));
  w.start();
  CHECK(w.steps() == "a#1 INTERNALLY_FAILED, s#1 SUCCEEDED");
  CHECK(w.step_tells("a", "[t]"));
}

TEST_CASE("a default takes the place and the type of the missing values of a loop") {
  world w;
  finish_loop(w, command_keys,
              reading_job("array<long>", "getFromForeachOrDefault('f', 's', 'x', '-1')"),
              {"{}", R"({"x": 5})", "{}"});
  CHECK(w.step_param("a", "v") == "[-1,5,-1]");
}

TEST_CASE("a default fills a loop in which no iteration has the output") {
  world w;
  finish_loop(w, command_keys,
              reading_job("array<string>", "getFromForeachOrDefault('f', 's', 'x', 'no')"),
              {"{}", "{}"});
  CHECK(w.step_param("a", "v") == R"(["no","no"])");
}

TEST_CASE("a default does not hide a misspelled step of a loop") {
  world w;
  finish_loop(w, command_keys,
              reading_job("array<string>", "getFromForeachOrDefault('f', 't', 'x', 'no')"), {"{}"});
  CHECK(w.attempts("a") == "#1 INTERNALLY_FAILED");
  CHECK(w.step_tells("a", "[t]"));
}

TEST_CASE("a default of another type than the values of a loop fails the step") {
  world w;
  finish_loop(w, command_keys,
              reading_job("array<long>", "getFromForeachOrDefault('f', 's', 'x', 'no')"),
              {"{}", R"({"x": 5})"});
  CHECK(w.step_tells("a", "the default [no] is no LONG"));
}

TEST_CASE("a NULL of a query in a loop is not collected as zero") {
  world w;
  finish_loop(w, query_keys, reading_job("array<long>", "getFromForeach('f', 's', 'x')"),
              {R"({"row_count": 1, "x": 5})", R"({"row_count": 1})"});
  CHECK(w.run() == "FAILED");
  CHECK(w.step_tells("a", "for [x] in iteration 2 of [f]"));
}

TEST_CASE("a NULL of a query in a loop takes a default") {
  world w;
  finish_loop(w, query_keys,
              reading_job("array<double>", "getFromForeachOrDefault('f', 's', 'x', '0.5')"),
              {R"({"row_count": 1, "x": 5})", R"({"row_count": 1})"});
  CHECK(w.step_param("a", "v") == "[5.0,0.5]");
}

TEST_CASE("a default stands in for an output of a subworkflow, but not for its step") {
  world w;
  w.push("\n    jobs: [job: {id: s, type: noop, params: {x: here}}]", {.workflow = "child"});
  w.push(sequential_jobs(R"~({subworkflow: {id: c, workflow_id: child}},
    {job: {id: a, type: noop, params: {'!v': "params.getFromSubworkflowOrDefault('c', 's', 'x', 'none')",
                                       '!u': "params.getFromSubworkflowOrDefault('c', 's', 'y', 'none')"}}},
    {job: {id: b, type: noop, params: {'!v': "params.getFromSubworkflowOrDefault('c', 't', 'x', '')"}}})~"));
  w.start();
  CHECK(w.step_param("a", "v") == R"("here")");
  CHECK(w.step_param("a", "u") == R"("none")");
  CHECK(w.run() == "FAILED");
}

TEST_CASE("a default applies inside a loop to an upstream step without params") {
  world w{true};
  w.push(sequential_jobs("{job: {id: s, type: noop}}, {foreach: {id: f, loop_params: {i: [1]}, "
                         "jobs: [foreach: {id: g, loop_params: {k: [1]}, jobs: ["
                         + reading_job("string", "getFromStepOrDefault('s', 'x', 'none')")
                         + "]}]}}"));
  // On a node, the rows of the step may not be applied yet, so the run must pass it to the loop.
  auto is_passed = false;
  w.hold_back = [&](const engine::entity_id& to, const engine::message& sent) {
    if (const auto* start = sent.get_if<engine::start_step>(); start && to.step_id == "f")
      is_passed = start->upstream && start->upstream->size() == 1;
    return false;
  };
  w.start();
  CHECK(is_passed);
  REQUIRE(w.run() == "SUCCEEDED");
  CHECK(w.step_param("a", "v", w.iteration("g", 1, w.iteration("f", 1))) == R"("none")");
}
