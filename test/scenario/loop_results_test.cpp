#include "runtime/views/iterations/output_page.hpp"
#include "test/scenario/support/world.hpp"

#include <fmt/format.h>

#include <limits>

/// The results of loops: pages of outputs, `getFromForeach` and `getFromWhile`.
namespace tutti::scenario {

using engine::iterations::output_request;

namespace {

std::string shell_job(const std::string& id, const std::string& params = {}) {
  return "job: {id: " + id + ", type: shell, command: work, retry: {errors: 0}, params: {" + params
         + "}}, ";
}

std::string noop_job(const std::string& id, const std::string& params = {}) {
  return "job: {id: " + id + ", type: noop, params: {" + params + "}}, ";
}

std::string each_of(const std::string& values, const std::string& jobs) {
  return "foreach: {id: each, concurrency: 1, dag: sequential, loop_params: {i: [" + values
         + "]}, jobs: [" + jobs + "]}, ";
}

/// A while whose `n` counts up to the limit.
std::string counting(const std::string& id, int limit, const std::string& jobs = {},
                     const std::string& keys = {}) {
  return fmt::format("while: {{id: {}, loop_params: {{n: 0, label: start}}, condition: n < {}, "
                     "dag: sequential, jobs: [{}{}], {}}}, ",
                     id, limit, jobs, noop_job(id + "_next", "'!n<long>': n + 1"), keys);
}

class results_world : public world {
public:
  void begin(const std::string& list) {
    push("dag: sequential\njobs: [" + list + "]");
    start();
  }

  engine::views::json_result read_page(const std::string& id, output_request request,
                                       std::int64_t run_id = 0) const {
    return engine::iterations::output_page(reader(), {"wf", 1, run_id}, id, std::move(request));
  }

  /// One value of each iteration as JSON, or `-`.
  std::string column(const std::string& id, const std::string& pointer,
                     output_request request = {.first = 10}, std::int64_t run_id = 0) const {
    const auto page = read_page(id, std::move(request), run_id).value();
    std::vector<std::string> values;
    for (const auto& element : page.at("elements").as_array()) {
      boost::system::error_code ignored;
      const auto* value = element.find_pointer(pointer, ignored);
      values.push_back(value != nullptr ? model::to_text(*value) : "-");
    }
    return fmt::to_string(fmt::join(values, " "));
  }
};

} // namespace

TEST_CASE("an empty loop has empty results of any type") {
  const std::string collect = "params.getFromForeach('each', 'a', 'v')";
  const std::array types{"long", "double", "boolean", "string"};
  auto params = fmt::format(R"('!count<long>': "{}.length")", collect);
  for (const auto* type : types)
    params += fmt::format(R"(, '!{0}s<array<{0}>>': "{1}")", type, collect);
  results_world w;
  w.begin("foreach: {id: each, ranges: {i: {from: 0, to: 0}}, jobs: [" + noop_job("a", "v: 1")
          + "]}, " + noop_job("z", params));
  for (const std::string type : types)
    CHECK(w.step_param("z", type + "s") == "[]");
  CHECK(w.step_param("z", "count") == "0");
  CHECK(w.read_page("each", {.first = 10}).value()
        == boost::json::parse(
          R"({"page_info": {"has_next_page": false}, "total_count": 0, "elements": []})"));
}

TEST_CASE("lists, maps and mixed numbers of iterations keep their values") {
  results_world w;
  w.begin(each_of("1, 2", shell_job("a")) + noop_job("z", R"~(
    '!items<array<string>>': "params.getFromForeach('each', 'a', 'items')",
    '!pair<array<string>>': "params.getFromForeach('each', 'a', 'pair')",
    '!loss<array<double>>': "params.getFromForeach('each', 'a', 'loss')")~"));
  w.done("a", w.iteration("each", 1), R"({"items": [1, 2], "pair": {"k": "a"}, "loss": 1})");
  w.done("a", w.iteration("each", 2), R"({"items": [], "pair": {"k": "b\""}, "loss": 0.5})");
  CHECK(w.step_param("z", "items") == R"(["[1,2]","[]"])");
  CHECK(w.step_param("z", "pair") == R"(["{\"k\":\"a\"}","{\"k\":\"b\\\"\"}"])");
  CHECK(w.step_param("z", "loss") == "[1.0,0.5]");
  CHECK(w.column("each", "/steps/a/outputs/items") == "[1,2] []");
  CHECK(w.column("each", "/steps/a/outputs/pair") == R"({"k":"a"} {"k":"b\""})");
  CHECK(w.column("each", "/steps/a/outputs/loss") == "1 0.5");
}

TEST_CASE("failed and unstarted iterations are listed, and a restart fills them in") {
  results_world w;
  w.begin(each_of("1, 2, 3", shell_job("a") + shell_job("b")));
  const auto report = [&](const char* step, int iteration, int value) {
    w.done(step, w.iteration("each", iteration), fmt::format(R"({{"v": {}}})", value));
  };
  report("a", 1, 10);
  report("b", 1, 1);
  report("a", 2, 20);
  w.user_error("b", w.iteration("each", 2));
  CHECK(w.column("each", "/status") == R"("SUCCEEDED" "FAILED" "NOT_CREATED")");
  CHECK(w.column("each", "/loop_params") == R"({"i":1} {"i":2} {"i":3})");
  CHECK(w.column("each", "/steps/b").ends_with(R"( {"status":"FATALLY_FAILED","outputs":{}} -)"));
  const auto before = w.column("each", "");
  w.restart();
  report("b", 2, 2);
  report("a", 3, 30);
  report("b", 3, 3);
  CHECK(w.column("each", "/steps/a/outputs/v") == "10 20 30");
  CHECK(w.column("each", "/steps/b/outputs/v") == "1 2 3");
  CHECK(w.column("each", "", {.first = 10}, 1) == before);
}

TEST_CASE("a while that a restart keeps is read from the later run") {
  results_world w;
  w.begin(counting("count", 3)
          + shell_job("z", R"~('!last<long>': "params.getFromWhile('count', 'n')")~"));
  w.user_error("z");
  REQUIRE(w.restart() == "CREATED");
  CHECK(w.step_param("z", "last") == "3");
  const output_request request{.names = {"n"}, .first = 10};
  CHECK(w.read_page("count", request, 2).value().at("loop_values")
        == boost::json::parse(R"({"n": 3, "label": "start"})"));
  CHECK(w.column("count", "/loop_params/n", request, 2) == "0 1 2");
  CHECK(w.column("count", "/steps/count_next/outputs/n", request, 2) == "1 2 3");
}

TEST_CASE("a branch that an iteration has not taken has no outputs") {
  results_world w;
  w.begin("foreach: {id: each, loop_params: {i: [1, 2]}, jobs: [job: {id: gate, type: noop, "
          "transition: [IF i == 2 THEN a]}, "
          + noop_job("a", "'!v<long>': i") + "]}");
  CHECK(w.column("each", "/steps", {.steps = {"a"}, .names = {"v"}, .first = 10})
        == R"({"a":{"status":"UNSATISFIED","outputs":{}}} )"
           R"({"a":{"status":"SUCCEEDED","outputs":{"v":2}}})");
}

TEST_CASE("a page of outputs rejects a step outside the body, and a size or cursor out of range") {
  results_world w;
  w.begin(each_of("1", noop_job("a")) + noop_job("z"));
  for (const auto& request : std::vector<output_request>{{.steps = {"typo"}, .first = 1},
                                                         {.steps = {"z"}, .first = 1},
                                                         {.first = 0},
                                                         {.first = 1001},
                                                         {.first = 1, .cursor = -1}}) {
    const auto page = w.read_page("each", request);
    CHECK((page ? "accepted" : code(page.error())) == "400");
  }
  CHECK(
    w.column("each", "", {.first = 1, .cursor = std::numeric_limits<std::int64_t>::max()}).empty());
}

TEST_CASE("a while has values after no iteration, and after an ignored failure") {
  results_world w;
  w.exit_code_of = [](const engine::entity_id& step) { return step.instance_id == 3 ? 1 : 0; };
  w.begin(counting("none", 0)
          + counting("failing", 5, shell_job("check"), "failure_mode: IGNORE_FAILURE")
          + noop_job("z", R"~(
    '!never<long>': "params.getFromWhile('none', 'n')",
    '!text': "params.getFromWhile('none', 'label')",
    '!reached<long>': "params.getFromWhile('failing', 'n')")~"));
  CHECK(w.step_param("z", "never") == "0");
  CHECK(w.step_param("z", "text") == R"("start")");
  CHECK(w.step_param("z", "reached") == "2");
}

TEST_CASE("getFromWhile fails for anything but a loop param of a while") {
  for (const std::string args : {"'count', 'typo'", "'each', 'i'", "'absent', 'n'"}) {
    CAPTURE(args);
    results_world w;
    w.begin(counting("count", 1) + each_of("1", noop_job("a"))
            + noop_job("z", "'!v<long>': \"params.getFromWhile(" + args + ")\""));
    CHECK(w.run() == "FAILED");
    CHECK(w.step_tells("z", "getFromWhile: ["));
  }
}

} // namespace tutti::scenario
