#include "runtime/dsl/dsl.hpp"
#include "runtime/params/defaults.hpp"
#include "runtime/params/interval_dates.hpp"
#include "runtime/params/iso_dates.hpp"
#include "runtime/params/references.hpp"
#include "test/scenario/support/world.hpp"
#include "test/scenario/support/yaml_format.hpp"

/// The environment variables of code in the strict format.
namespace tutti::scenario {

namespace {

engine::push_definition strict_push(const std::string& keys, const std::string& id = "wf") {
  auto request
    = dsl::read_workflow("{tutti: 2, workflow: {id: " + id + ", owner: tester, " + keys + "}}");
  REQUIRE_MESSAGE(request, (request ? std::string{} : request.error().message));
  return {*std::move(request), {"tester", {}, false}};
}

void push_strict(world& w, const std::string& keys, const std::string& id = "wf") {
  REQUIRE(w.ask(engine::workflow_entity(id), strict_push(keys, id)));
}

/// The business dates exist only with a calendar.
void push_with_calendar(world& w, const std::string& keys, const std::string& id = "wf") {
  push_strict(w, "calendar: {weekdays: MON-FRI}, " + keys, id);
}

std::string variable_of(const world& w, const std::string& step, const std::string& name,
                        const run_at& run = {}) {
  const auto id = engine::step_entity(run.workflow, run.instance, 1, step);
  const auto* value = w.jobs.at(to_string(id)).env.find(name);
  return value == nullptr ? "unset" : *value;
}

std::vector<std::string> built_in_names() {
  std::vector<std::string> names;
  for (const auto table : {params::system_defaults(), params::step_defaults()})
    for (const auto& built_in : table)
      names.emplace_back(built_in.name);
  for (const auto name : params::interval_date_names())
    names.emplace_back(name);
  for (const auto& name : std::vector{names})
    if (params::date_of_iso_name(name + "_ISO"))
      names.push_back(name + "_ISO");
  return names;
}

/// A job whose script names no variable, and whose `env` has a reference to each built-in param.
std::string job_with_references(const std::string& id) {
  std::string env;
  for (const auto& name : built_in_names())
    env.append("ref_").append(name).append(": $").append(name).append(", ");
  return "job: {id: " + id + ", type: shell, script: ./called, env: {" + env + "}}";
}

void check_built_ins(const world& w, const std::string& step, const run_at& run = {}) {
  for (const auto& name : built_in_names()) {
    INFO(step << " " << name);
    CHECK(variable_of(w, step, name, run) != "unset");
    CHECK(variable_of(w, step, name, run) == variable_of(w, step, "ref_" + name, run));
  }
}

} // namespace

TEST_CASE("strict code gets each built-in param in jobs, loops, subworkflows and hooks") {
  world w;
  push_with_calendar(w, "jobs: [" + job_with_references("below") + "]", "child");
  // Dates in this zone need the expression language.
  push_with_calendar(
    w, "schedule: '0 6 * * *', timezone: CET, time_trigger_disabled: true, jobs: ["
         + job_with_references("a")
         + ", subworkflow: {id: child}, foreach: {id: f, ranges: {i: {to: 1}}, jobs: ["
         + job_with_references("inner") + "]}, job: {id: b, type: noop, on_success: {"
         + job_with_references("on_b") + "}}]");
  w.start();
  check_built_ins(w, "a");
  check_built_ins(w, "on_b");
  check_built_ins(w, "inner", w.iteration("f", 1));
  check_built_ins(w, "below", {1, 1, "child"});
  CHECK(variable_of(w, "a", "RUN_DATE_ISO") == "2023-11-14");
  CHECK(w.step_param("a", "RUN_DATE") == "none");
}

TEST_CASE("the built-in variables of strict code follow the params of the start") {
  world w;
  push_with_calendar(w, "jobs: [" + job_with_references("a") + "]");
  auto request = w.start_order();
  request.request.run_params
    = {{"TARGET_RUN_DATE", model::make_param(model::value{std::string{"20260301"}})}};
  REQUIRE(w.start_with(request));
  check_built_ins(w, "a");
  CHECK(variable_of(w, "a", "TARGET_RUN_DATE_MINUS_1_ISO") == "2026-02-28");
}

TEST_CASE("code in Maestro's format gets no built-in variables") {
  const maestro_format format;
  world w;
  w.push(one_job());
  w.start();
  CHECK(variable_of(w, "a", "RUN_DATE") == "unset");
}

TEST_CASE("a strict hook gets all the params of hooks") {
  world w;
  push_strict(w, "jobs: [job: {id: a, type: shell, command: x, retry: {errors: 0}, on_failure: ["
                 "job: {id: on_a, type: shell, command: ./page}, "
                 "job: {id: on_read, type: shell, command: x $a__rows}]}]");
  w.start();
  w.user_error("a");
  for (const auto* name :
       {"run_status", "run_message", "failed_step", "failure_message", "failure_log"})
    CHECK_MESSAGE(variable_of(w, "on_a", name) != "unset", name);
  CHECK(boost::json::serialize(w.step_view("on_read")).find("Step [a] has failed")
        != std::string::npos);
}

TEST_CASE("a setting does not hide a param of the workflow from strict code") {
  world w;
  push_strict(w, "params: {env: prod, script: s, container: c, working_dir: w}, jobs: [job: {"
                 "id: a, type: shell, script: x $RUN_DATE_ISO, env: {A: b}, working_dir: /tmp, "
                 "job_memory_mb: 5}]");
  w.start();
  std::string all;
  for (const auto* name : {"env", "script", "container", "working_dir", "job_memory_mb", "A"})
    all += variable_of(w, "a", name) + " ";
  CHECK(all == "prod s c w 5 b ");
}

TEST_CASE("a default in strict code applies to an output that is missing") {
  world w;
  push_strict(w, R"(dag: sequential, jobs: [
    job: {id: a, type: shell, command: x},
    job: {id: sk, if: "1 > 2", type: shell, command: x},
    job: {id: b, type: shell, script: 'x ${sk__rows:-0} ${a__rows:-0} $((a__n + 1))'},
    foreach: {id: f, ranges: {i: {to: 1}}, jobs: [
      job: {id: c, type: shell, script: 'x ${sk__rows:-0}'}]}])");
  w.start();
  w.done("a", {}, R"({"rows": 42, "n": 1})");
  CHECK(variable_of(w, "b", "sk__rows").empty());
  CHECK(variable_of(w, "b", "a__rows") == "42");
  CHECK(variable_of(w, "b", "a__n") == "1");
  w.done("b");
  CHECK(variable_of(w, "c", "sk__rows", w.iteration("f", 1)).empty());
}

TEST_CASE("the kubelet changes neither the code nor the values of a strict pod") {
  world w;
  w.options().kubernetes = true;
  push_strict(w, R"yaml(params: {date: 'a$$$$b $(OTHER)'}, jobs: [
    job: {id: a, kubernetes: {image: i, entrypoint: 'echo $(date) $$'}},
    job: {id: b, kubernetes: {image: i, command: [sh, -ec], args: ['x $(date)', '$(date) $$']}}])yaml");
  w.start();
  const auto first = w.pod_of("a").manifest_json;
  CHECK(first.find(R"x("echo $$(date) $$$$")x") != std::string::npos);
  CHECK(first.find(R"x({"name":"date","value":"a$$$$b $$(OTHER)"})x") != std::string::npos);
  CHECK(first.find(R"({"name":"RUN_DATE","value":"20231114"})") != std::string::npos);
  CHECK(w.pod_of("b").manifest_json.find(R"x(["x $$(date)","$(date) $$$$"])x")
        != std::string::npos);
}

TEST_CASE("a restart knows which params strict code names") {
  const auto push = strict_push("jobs: [job: {id: a, type: shell, script: 'x $region'}]");
  CHECK(params::step_references(push.request.workflow.steps.front()).contains("region"));
}

} // namespace tutti::scenario
