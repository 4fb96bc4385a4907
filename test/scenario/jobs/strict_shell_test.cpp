#include "runtime/model/json.hpp"
#include "runtime/model/push_defaults.hpp"
#include "test/scenario/support/world.hpp"
#include "test/scenario/support/yaml_format.hpp"

/// Which code runs in the default shell. test/e2e/test_strict_shell.py shows what that shell does.
namespace tutti::scenario {

namespace {

bool runs_in_default_shell(const world& w) {
  REQUIRE(w.jobs.size() == 1);
  return w.jobs.begin()->second.env.contains("TUTTI_SHELL_START");
}

bool is_default_shell_of(const std::string& keys) {
  world w;
  w.push(keys);
  w.start();
  return runs_in_default_shell(w);
}

} // namespace

TEST_CASE("only code that names no interpreter runs in the default shell") {
  const auto job = [](const std::string& keys) {
    return "jobs: [job: {id: a, type: shell, " + keys + "}]";
  };
  CHECK(is_default_shell_of(job("script: work")));
  CHECK(is_default_shell_of(job("command: work")));
  CHECK_FALSE(is_default_shell_of(job("command: [work]")));
  CHECK_FALSE(is_default_shell_of(job(R"(script: "#!/bin/sh\nwork")")));
  CHECK_FALSE(is_default_shell_of(job("script: work, interpreter: sh")));
  CHECK_FALSE(is_default_shell_of("defaults: {shell: /bin/sh}\n" + job("command: work")));
}

TEST_CASE("a version from before the default shell keeps /bin/sh") {
  world w;
  w.test::engine_world::push(R"({"id":"wf","steps":[{"step":{"id":"a","type":"Shell",
    "params":{"command":{"type":"STRING","value":"work"}}}}]})");
  w.start();
  const auto& job = w.jobs.begin()->second;
  CHECK(job.argv == std::vector<std::string>{"/bin/sh", "-c", "work"});
  CHECK_FALSE(job.env.contains("TUTTI_BACKGROUND_TIMEOUT"));
}

TEST_CASE("the script of a template runs in the shell that was the default at its push") {
  for (const auto has_defaults : {false, true}) {
    world w;
    auto stored = model::parse_json<model::job_template>(
      R"({"metadata":{"owner":"t","create_time":1},"definition":{"job_type":"hello",
      "step_type":"Shell","version":"default","params":{"script":{"type":"STRING","value":"x"}}}})");
    REQUIRE(stored);
    if (has_defaults)
      model::add_push_defaults(*stored->definition);
    REQUIRE(w.ask(engine::template_entity("hello"), engine::put_job_template{*stored}));
    w.test::engine_world::push(
      R"({"id":"wf","steps":[{"step":{"id":"a","type":"Shell","sub_type":"hello"}}]})");
    w.start();
    CHECK(runs_in_default_shell(w) == has_defaults);
  }
}

TEST_CASE("the entrypoint of a pod keeps Maestro's shell in Maestro's format") {
  const auto has_pipefail = [] {
    world w;
    w.options().kubernetes = true;
    w.push("jobs: [job: {id: a, type: kubernetes, kubernetes: {image: i, entrypoint: work}}]");
    w.start();
    return w.pod_of("a").manifest_json.find("pipefail") != std::string::npos;
  };
  CHECK(has_pipefail());
  const maestro_format format;
  CHECK_FALSE(has_pipefail());
}

} // namespace tutti::scenario
