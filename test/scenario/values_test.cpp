#include "runtime/engine/entities/step/entity.hpp"
#include "test/scenario/support/world.hpp"
#include "test/scenario/support/yaml_format.hpp"

/// What steps see of other steps after retries, restarts and skips.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

/// `b` has the param `seen` and follows `a`; `slow` keeps the run going.
std::string reader_behind_a(const std::string& seen) {
  return R"(
    jobs:
      - job: {id: a, type: shell, command: work, params: {who: old}, transition: [b]}
      - job: {id: slow, type: shell, command: work}
      - job: {id: b, type: noop, params: {seen: ")"
         + seen + "\"}}";
}

const std::string reader_behind_loop = R"~(
    dag: sequential
    jobs:
      - foreach:
          id: f
          concurrency: 1
          failure_mode: IGNORE_FAILURE
          loop_params: {i: [1, 2, 3]}
          jobs: [job: {id: s, type: shell, command: work}]
      - job: {id: b, type: noop, params: {"!all<array<long>>": "params.getFromForeach('f', 's', 'n')"}})~";

const std::string reader_behind_child = R"~(
    dag: sequential
    jobs:
      - job: {id: first, type: shell, command: work}
      - subworkflow: {id: s, workflow_id: child}
      - job: {id: b, type: noop, params: {"!n<long>": "params.getFromSubworkflow('s', 'a', 'n')"}})~";

void succeed_with_child(world& w) {
  w.push(one_job(), {.workflow = "child"});
  w.push(reader_behind_child);
  w.start();
  w.done("first");
  w.done("a", {1, 0, "child"}, R"({"n": 1})");
  REQUIRE(w.step_param("b", "n") == "1");
}

} // namespace

TEST_CASE("behind a step that was restarted in place, others see its last attempt") {
  world w;
  w.push(reader_behind_a("${who@a} ${n@a} ${step_attempt_id@a}"));
  w.start();
  w.kill_step("a");
  w.restart_step("a", {}, run_policy::restart_from_incomplete,
                 R"({"who": {"type": "STRING", "value": "new"}})");
  w.done("a", {}, R"({"n": 7})");
  CHECK(w.step_param("b", "seen") == R"("new 7 2")");
}

TEST_CASE("a step that is skipped between attempts hands on the params that it was given") {
  world w;
  w.push(reader_behind_a("${who@a} ${a__step_attempt_id}"));
  w.start();
  w.user_error("a");
  w.skip("a");
  CHECK(w.step_param("b", "seen") == R"("old 2")");
}

TEST_CASE("a while goes on with the values of a step that was restarted in place") {
  world w;
  w.push(R"(
    jobs:
      - while:
          id: l
          loop_params: {page: 1}
          condition: page < 5
          jobs:
            - job: {id: a, type: shell, command: work, params: {page: 1}}
            - job: {id: slow, type: shell, command: work})");
  w.start();
  const run_at round{
    1, 1, std::string{w.artifact("l", "maestro_while").at("loop_workflow_id").as_string()}};
  w.kill_step("a", round);
  w.restart_step("a", round);
  w.done("a", round, R"({"page": 5})");
  w.done("slow", round);
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("iterations that fail or never begin after a restart have no values of the run before") {
  world w;
  w.push(reader_behind_loop);
  w.start();
  for (auto i : {1, 2, 3})
    w.done("s", w.iteration("f", i), R"({"n": 1})");
  w.restart(run_policy::restart_from_beginning);
  w.done("s", w.iteration("f", 1), R"({"n": 2})");
  w.kill_step("s", w.iteration("f", 2));
  CHECK(w.step_param("b", "all") == "[2]");
}

TEST_CASE("a restarted iteration keeps the values of steps that it does not repeat") {
  world w;
  w.push(R"~(
    dag: sequential
    jobs:
      - foreach:
          id: f
          loop_params: {i: [1]}
          dag: sequential
          jobs: [job: {id: s, type: noop, params: {n: 4}}, job: {id: t, type: shell, command: work}]
      - job: {id: b, type: noop, params: {"!all<array<long>>": "params.getFromForeach('f', 's', 'n')"}})~");
  w.start();
  w.kill();
  w.restart();
  w.done("t", w.iteration("f", 1));
  CHECK(w.step_param("b", "all") == "[4]");
}

TEST_CASE("an output that a restarted child does not report again is missing") {
  world w;
  succeed_with_child(w);
  w.restart(run_policy::restart_from_beginning);
  w.done("first");
  w.done("a", {1, 0, "child"});
  CHECK(w.attempts("b") == "#1 INTERNALLY_FAILED");
}

TEST_CASE("a restart from the beginning that is interrupted still repeats the child") {
  world w;
  succeed_with_child(w);
  w.restart(run_policy::restart_from_beginning);
  w.kill();
  w.restart();
  w.done("first");
  REQUIRE(w.run({1, 2, "child"}) == "IN_PROGRESS");
  w.done("a", {1, 0, "child"}, R"({"n": 2})");
  CHECK(w.step_param("b", "n") == "2");
}

TEST_CASE("a matched or bypassed signal stays so over restarts of other steps") {
  world w;
  w.push(R"~(
    jobs:
      - job: {id: a, type: shell, command: work, params: {"!n<long>": "params.getFromSignalDependency('0', 'n')"}}
      - job: {id: z, type: shell, command: work})~",
         {.dependencies = {{"a", R"([{"name": "s"}, {"name": "never"}])"}}});
  w.start();
  w.announce("s", R"({"n": 1})");
  w.bypass("a");
  w.kill();
  w.announce("s", R"({"n": 2})");
  w.restart_step("z");
  w.done("z");
  w.restart();
  REQUIRE(w.has_job("a"));
  CHECK(w.step_param("a", "n") == "1");
}

TEST_CASE("a restart waits for a missing signal by its own params") {
  world w;
  w.push("params: {table: typo}\n" + one_noop(),
         {.dependencies = {{"a", R"([{"name": "${table}"}])"}}});
  w.start();
  w.stop();
  w.restart(run_policy::restart_from_incomplete, {},
            R"({"table": {"type": "STRING", "value": "sales"}})");
  w.announce("sales");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("calls and pods get the step's own param, not the workflow's of that name") {
  world w;
  w.options().kubernetes = true;
  w.push(R"(
    params: {table: prod}
    jobs:
      - job: {id: a, type: http, http: {url: "http://example.test/$table"}, params: {table: scratch}}
      - job: {id: b, type: kubernetes, params: {table: scratch}, kubernetes: {image: x, env: {T: "/$table"}}})");
  w.start();
  CHECK(w.step_param("a", "http").find("/scratch") != std::string::npos);
  CHECK(w.step_param("b", "kubernetes").find("/scratch") != std::string::npos);
}

TEST_CASE("in Maestro's format, a script gets the loop value, not the next one written below it") {
  const maestro_format format;
  world w;
  w.push(R"(
    jobs:
      - while:
          id: l
          loop_params: {page: 1}
          condition: page < 5
          jobs: [job: {id: a, type: shell, script: "fetch $page", "!page<long>": page + 1}])");
  w.start();
  REQUIRE(w.jobs.size() == 1);
  CHECK(w.jobs.begin()->second.script == "fetch 1");
}

TEST_CASE("an output of nearly as many characters as the limit reaches the next step") {
  world w;
  w.push(reader_behind_a("${t@a}"));
  w.start();
  std::string text;
  for (int i = 0; i < 740'000; ++i)
    text += "ä";
  w.done("a", {}, R"({"t": ")" + text + "\"}");
  w.done("slow");
  CHECK(w.run() == "SUCCEEDED");
}

namespace {

/// Runs up to `b`, whose param `files` has so many bytes and hides one of the workflow.
void hand_on_files(world& w, std::size_t bytes, const std::string& script) {
  w.push(R"(
    params: {files: everything, region: eu}
    dag: sequential
    jobs:
      - job: {id: a, type: shell, command: work}
      - job: {id: b, type: shell, params: {files: "${files@a}"}, script: ')"
         + script + "'}");
  w.start();
  w.done("a", {}, R"({"files": ")" + std::string(bytes, 'x') + "\"}");
}

const launch_job& job_of_b(const world& w) {
  return w.jobs.at(to_string(step_entity("wf", 1, 1, "b")));
}

} // namespace

TEST_CASE("a long param is a variable as far as Linux allows") {
  world w;
  hand_on_files(w, 131'000, "echo $files");
  const auto* files = job_of_b(w).env.find("files");
  REQUIRE(files);
  CHECK(files->size() == 131'000);
  CHECK(job_of_b(w).env.contains("region"));
}

TEST_CASE("a script that reads a variable that is too long fails before it runs") {
  world w;
  hand_on_files(w, 131'070, "echo ${files}");
  CHECK(w.attempts("b") == "#1 FATALLY_FAILED");
  CHECK(w.step_tells("b", "Param [files] is too long"));
  CHECK(w.jobs.empty());
}

TEST_CASE("a param that is too long for a variable is in the file and uncovers no other value") {
  world w;
  hand_on_files(w, 200'000, "files=$(jq .files $TUTTI_PARAMS); echo $files");
  CHECK(!job_of_b(w).env.contains("files"));
  CHECK(job_of_b(w).params_json.size() > 200'000);
  CHECK(w.step_tells("b", "Param [files] is too long"));
}

TEST_CASE("a variable that is too long fails each script whose programs could read it") {
  const auto starts = [](const std::string& script) {
    world w;
    hand_on_files(w, 200'000, script);
    return !w.jobs.empty();
  };
  for (const auto* script : {"sh load.sh", "echo a; ./load", "echo $(load)", "A=1 load | cat",
                             "if load; then echo; fi", "x=files; echo ${!x}"})
    CHECK_FALSE_MESSAGE(starts(script), script);
  for (const auto* script :
       {"echo $region >&2", "mkdir out && date | tee out/a", "load $TUTTI_PARAMS"})
    CHECK_MESSAGE(starts(script), script);
}

TEST_CASE("a step can replace a variable that is too long") {
  world w;
  w.push("params: {files: " + std::string(200'000, 'x') + "}\n"
         + R"(jobs: [job: {id: b, type: shell, script: ./load, env: {files: ""}}])");
  w.start();
  CHECK(job_of_b(w).params_json.size() > 200'000);
}

TEST_CASE("a script that reads a long range as a variable fails before it runs") {
  world w;
  w.push(R"~(
    params: {"!ids<array<long>>": "Util.intsBetween(1000000000, 1000020000, 1)"}
    jobs: [job: {id: b, type: shell, script: "echo $ids"}])~");
  w.start();
  CHECK(w.attempts("b") == "#1 FATALLY_FAILED");
  CHECK(w.step_tells("b", "Param [ids] is too long"));
}

TEST_CASE("an empty param of a notebook step hides that of the workflow") {
  world w;
  w.push(R"(
    params: {table: prod}
    jobs: [job: {id: b, type: notebook, params: {table: ""}, notebook: {input_path: n.ipynb}}])");
  w.start();
  CHECK(job_of_b(w).params_json.find(R"("table":"")") != std::string::npos);
}

TEST_CASE("a param of another step that cannot be read for a moment does not fail the step") {
  struct unreadable_rows : test::map_rows {
    status
    scan_back(std::string_view, std::string_view,
              const std::function<bool(std::string_view, std::string_view)>&) const override {
      return error{ec::unavailable, "no read"};
    }
  };

  const unreadable_rows unreadable{};
  const engine_options options;
  const surroundings around{1, [] { return std::string{"u"}; }, &options, &unreadable, 0, nullptr};
  auto compiled = compile(definition(reader_behind_a("${who@a}")).workflow);
  REQUIRE(compiled);
  step_memory step;
  step.id = step_entity("wf", 1, 1, "b");
  step.run = std::make_shared<const run_context>(run_spec{}, *compiled, nullptr);
  const auto out = decide(step, *make_message(start_step{}), around);
  REQUIRE(!out);
  CHECK(out.error().message == "no read");
}
