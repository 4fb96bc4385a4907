#include "runtime/engine/rules/job/papermill_json.hpp"
#include "runtime/engine/rules/job/pod.hpp"
#include "test/scenario/support/world.hpp"

#include <boost/json.hpp>

/// Steps that run in pods, notebooks, and what jobs report (spec 04b §10.4, §10.5, §12).
namespace tutti::scenario {

using namespace engine;
using phase = pod_update::phase_type;

namespace {

boost::json::value text(const std::string& x) {
  return boost::json::string_view{x};
}

std::string one_pod(const std::string& more = {}) {
  return "jobs: [job: {id: a, type: kubernetes, kubernetes: {image: busybox, command: [work]}"
         + (more.empty() ? more : ", " + more) + "}]\n";
}

std::string one_notebook(const std::string& more = {}, const std::string& params = {}) {
  return "params: {day: monday}\n"
         "jobs: [job: {id: a, type: notebook, params: {n: 3, " + params + "}, notebook: {input_path: \"it's.ipynb\", "
         "output_path: /tmp/out.ipynb}"
         + (more.empty() ? more : ", " + more) + "}]\n";
}

boost::json::object manifest(const world& w, const std::string& step = "a") {
  auto text = w.pod_of(step).manifest_json;
  REQUIRE(!text.empty());
  return boost::json::parse(text).as_object();
}

bool has(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

const beyond_yaml no_user_retry{.retry = {{"a", R"({"error_retry_limit": 0})"}}};

} // namespace

TEST_CASE("a Kubernetes step orders a pod that is as its params say") {
  world w;
  w.options().kubernetes = true;
  w.push("jobs: [job: {id: a, type: kubernetes, timeout: 60, kubernetes: {image: busybox, "
         "command: [sh, -c], args: [\"echo $HOME\"], cpu: '0.5', memory: 1Gi, gpu: '1', "
         "disk: 2Gi, env: {WHO: me}}}]\n");
  w.start();
  auto order = w.pod_of("a");
  CHECK(order.name == order.step_uuid);
  auto pod = manifest(w);
  auto& metadata = pod.at("metadata");
  CHECK(metadata.at("name") == text(order.name));
  CHECK(metadata.at("labels").at("dedupKey") == text(order.name));
  CHECK(metadata.at("labels").at(pod_label) == text(order.step_uuid));
  CHECK(metadata.at("annotations").at("workflow_identity") == "[wf][1][1]");
  CHECK(metadata.at("annotations").at(pod_owner) == text(order.step_uuid));
  auto& spec = pod.at("spec");
  CHECK(spec.at("restartPolicy") == "Never");
  CHECK(spec.at("activeDeadlineSeconds") == 360);
  auto& container = spec.at("containers").at(0);
  // The kubelet halves each pair of dollar signs.
  CHECK(container.at("args").at(0) == "echo $$HOME");
  CHECK(boost::json::serialize(container.at("resources"))
        == R"({"limits":{"cpu":"0.5","memory":"1Gi","ephemeral-storage":"2Gi",)"
           R"("nvidia.com/gpu":"1"}})");
  CHECK(container.at("env").at(0).at("value") == "me");
  CHECK(std::ranges::any_of(container.at("env").as_array(),
                            [](const auto& x) { return x.at("name") == "MAESTRO_OUTPUT_START"; }));
  w.pod("a", phase::created);
  CHECK(w.steps() == "a#1 RUNNING");
  w.pod("a", phase::succeeded);
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("what a pod prints and what its job uploads become params, and what it prints wins") {
  world w;
  w.options().kubernetes = true;
  w.push(one_pod("params: {x: old, y: old}"));
  w.start();
  w.pod("a", phase::created);
  w.upload("a", R"({"params":{"x":{"type":"STRING","value":"up","evaluated_result":"up"},)"
                R"("y":{"type":"STRING","value":"up","evaluated_result":"up"}},)"
                R"("artifacts":{"mine":{"value":{"k":1}}}})");
  CHECK(w.rows_of('o') == 1);
  w.pod("a", phase::succeeded, {}, R"({"y":"printed","n":5})");
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.step_param("a", "x") == "\"up\"");
  CHECK(w.step_param("a", "y") == "\"printed\"");
  CHECK(w.step_param("a", "n") == "5");
  CHECK(w.artifact("a", "mine").at("value").at("k") == 1);
  CHECK(w.rows_of('o') == 0);
  auto artifact = w.artifact("a", "maestro_kubernetes");
  CHECK(artifact.at("job_id") == text(w.pod_of("a").name));
  CHECK(artifact.at("execution_script") == "work");
  CHECK(artifact.at("execution_output") == "the end");
  CHECK(artifact.at("command").at("image") == "busybox");
  CHECK(artifact.at("type") == "KUBERNETES");
}

TEST_CASE("a pod fails if its log was rotated unseen, or may have been and a default stands") {
  const auto fails = [](time_ms first, time_ms last, const std::string& params) {
    world w;
    w.options().kubernetes = true;
    w.push(one_pod(params));
    w.start();
    pod_update update;
    update.step_uuid = w.pod_of("a").step_uuid;
    for (const auto next : {phase::running, phase::succeeded}) {
      update.phase = next;
      update.log_start = next == phase::running ? first : last;
      w.post(step_entity("wf", 1, 1, "a"), make_message(update));
      w.settle();
    }
    CHECK(w.step_tells("a", "print the outputs last") == (w.run() == "FAILED"));
    return w.run() != "SUCCEEDED";
  };
  CHECK(fails(5, 6, ""));
  CHECK(fails(0, 6, "params: {rows: 0}"));
  CHECK_FALSE(fails(0, 6, ""));
  CHECK_FALSE(fails(5, 5, "params: {rows: 0}"));
  CHECK_FALSE(fails(5, 0, "params: {rows: 0}"));
}

TEST_CASE("the timeline of a pod says if its log lacks the outputs that its command prints") {
  for (const std::string command : {"work", "echo MAESTRO_OUTPUT_START_TOKEN"})
    for (const std::string outputs : {"", R"({"n":5})"}) {
      world w;
      w.options().kubernetes = true;
      w.push("jobs: [job: {id: a, type: kubernetes, kubernetes: {image: i, entrypoint: " + command
             + "}}]\n");
      w.start();
      w.pod("a", phase::succeeded, {}, outputs);
      CHECK(w.run() == "SUCCEEDED");
      CHECK(w.step_tells("a", "has no outputs") == (command != "work" && outputs.empty()));
    }
}

TEST_CASE("an upload that no step asks for goes after a time") {
  world w;
  w.options().kubernetes = true;
  w.push(one_pod());
  w.start();
  w.pod("a", phase::created);
  w.pod("a", phase::succeeded);
  w.upload("a", R"({"params":{}})");
  w.pass(10 * 24 * 3600);
  w.upload("a", R"({"params":{}})");
  w.pass(10 * 24 * 3600);
  CHECK(w.rows_of('o') == 1);
  w.pass(2 * 24 * 3600);
  CHECK(w.rows_of('o') == 0);
}

TEST_CASE("B10: a job that says so is not tried again") {
  constexpr auto no_retry = R"({"artifacts":{"maestro_retry":{"type":"RETRY","retryable":false}}})";
  world w;
  w.options().kubernetes = true;
  w.push(one_pod());
  w.start();
  w.pod("a", phase::created);
  w.pod("a", phase::failed, "exit code 1", no_retry);
  CHECK(w.attempts("a") == "#1 FATALLY_FAILED");
  CHECK(w.step_tells("a", "exit code 1; the step marked the failure as non-retryable"));
  w.push(one_job());
  w.start();
  job_update how;
  how.phase = job_update::phase_type::ended;
  how.exit_code = 1;
  how.outputs_json = no_retry;
  how.step_uuid = w.jobs.at("[wf][2][1][a]").step_uuid;
  w.post(step_entity("wf", 2, 1, "a"), make_message(std::move(how)));
  w.settle();
  CHECK(w.attempts("a", 2) == "#1 FATALLY_FAILED");
}

TEST_CASE("a pod that fails is a failure of the user, one that is gone one of the platform") {
  world w;
  w.options().kubernetes = true;
  w.push(one_pod());
  w.start();
  auto first = w.pod_of("a").name;
  w.pod("a", phase::created);
  w.pod("a", phase::gone, "The pod was deleted externally");
  CHECK(w.attempts("a") == "#1 PLATFORM_FAILED");
  CHECK(w.step_tells("a", "deleted externally"));
  w.pass(60);
  CHECK(w.pod_of("a").name != first);
  w.pod("a", phase::created);
  w.pod("a", phase::failed, "exit code 3");
  CHECK(w.attempts("a") == "#1 PLATFORM_FAILED, #2 USER_FAILED");
  w.stop();
}

TEST_CASE("a stop deletes the pod, and the step ends when that is done") {
  world w;
  w.options().kubernetes = true;
  w.jobs_obey = false;
  w.push(one_pod());
  w.start();
  w.pod("a", phase::created);
  w.stop();
  CHECK(w.is_told_to_end("a"));
  CHECK(w.run() == "IN_PROGRESS");
  w.pod("a", phase::deleted);
  CHECK(w.steps() == "a#1 STOPPED");
}

TEST_CASE("a pod that runs over the timeout of its step is deleted") {
  world w;
  w.options().kubernetes = true;
  w.push(one_pod("timeout: 5"), no_user_retry);
  w.start();
  w.pod("a", phase::created);
  w.pass(6);
  CHECK(w.is_told_to_end("a"));
  CHECK(w.attempts("a") == "#1 TIMED_OUT");
}

TEST_CASE("an order that is repeated says whether the pod was there") {
  world w;
  w.options().kubernetes = true;
  w.push(one_pod());
  w.start();
  auto resume = [&] {
    auto before = w.pod_of("a");
    w.pods.clear();
    w.post(step_entity("wf", 1, 1, "a"), make_message(resume_entity{}));
    w.settle();
    CHECK(w.pod_of("a").manifest_json == before.manifest_json);
    return w.pod_of("a").created;
  };
  CHECK(!resume());
  w.pod("a", phase::created);
  CHECK(resume());
  w.pod("a", phase::succeeded);
}

TEST_CASE("without Kubernetes such a step fails at once, and names the option") {
  world w;
  w.push(one_pod());
  w.start();
  CHECK(w.attempts("a") == "#1 FATALLY_FAILED");
  CHECK(w.step_tells("a", "option kubernetes-api"));
}

TEST_CASE("params that Kubernetes would not take fail the step with their names") {
  world w;
  w.options().kubernetes = true;
  w.push("jobs: [job: {id: a, type: kubernetes, kubernetes: {image: x, job_deduplication_key: "
         "Not_A_Name}}]\n");
  w.start();
  CHECK(w.attempts("a") == "#1 INTERNALLY_FAILED");
  CHECK(has(boost::json::serialize(w.step_view("a").at("timeline")),
            "kubernetes.job_deduplication_key is [Not_A_Name]"));
}

TEST_CASE("a notebook step runs papermill in a container where there is Kubernetes") {
  world w;
  w.options().kubernetes = true;
  w.push(one_notebook("kubernetes: {image: python}"));
  w.start();
  std::string script{manifest(w).at("spec").at("containers").at(0).at("command").at(2).as_string()};
  CHECK(has(script, R"( && papermill 'it'\''s.ipynb' '/tmp/out.ipynb' -y '{)"));
  CHECK(script.ends_with("}' --log-output --start_timeout 600"));
  CHECK(has(script, R"("day":"monday")"));
  CHECK(has(script, R"("n":3)"));
  CHECK(has(script, R"("attempt_number":0)"));
  CHECK(has(script, R"("owner":"tester")"));
  CHECK(has(script, R"("RUN_DATE":"20231114")"));
  CHECK(!has(script, "step_instance_uuid"));
  w.pod("a", phase::created);
  w.pod("a", phase::succeeded);
  CHECK(w.artifact("a", "maestro_notebook").at("output_path") == "/tmp/out.ipynb");
  CHECK(w.artifact("a", "maestro_kubernetes").at("execution_script") == text(script));
}

TEST_CASE("without Kubernetes a notebook runs as a local process, and needs no image") {
  world w;
  w.push(one_notebook());
  w.start();
  auto job = w.jobs.at("[wf][1][1][a]");
  CHECK(has(job.script, R"('papermill' 'it'\''s.ipynb' '/tmp/out.ipynb' -f "$TUTTI_PARAMS")"));
  CHECK(has(job.params_json, R"("day":"monday")"));
  w.done("a", {}, R"({"rows":7})");
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.step_param("a", "rows") == "7");
  CHECK(w.artifact("a", "maestro_notebook").at("output_path") == "/tmp/out.ipynb");
}

TEST_CASE("where papermill is missing a notebook fails at once, and its step says so") {
  world w;
  w.push(one_notebook());
  w.start();
  job_update how;
  how.phase = job_update::phase_type::ended;
  how.exit_code = 127;
  how.step_uuid = w.jobs.at("[wf][1][1][a]").step_uuid;
  w.post(step_entity("wf", 1, 1, "a"), make_message(std::move(how)));
  w.settle();
  CHECK(w.attempts("a") == "#1 FATALLY_FAILED");
  CHECK(w.step_tells("a", "pip install papermill"));
}

TEST_CASE("a notebook may lie in a repository, and a command may come before it") {
  world w;
  w.push("jobs: [job: {id: a, type: notebook, notebook: {input_path: sub/x.ipynb, output_path: o, "
         "init_command: 'pip install papermill', git_repo: 'https://h/r.git', git_branch: b, "
         "git_commit: c1, papermill_arguments: [--start-timeout, '5']}}]\n");
  w.start();
  CHECK(has(w.jobs.at("[wf][1][1][a]").script,
            "pip install papermill && git clone -b 'b' 'https://h/r.git' "
            "maestro_notebook_git_repo && cd \"maestro_notebook_git_repo/$(dirname "
            "'sub/x.ipynb')\" && git checkout 'c1' && { ! python3 "));
  CHECK(has(w.jobs.at("[wf][1][1][a]").script,
            " && 'papermill' \"$(basename 'sub/x.ipynb')\" "
            "'o' -f \"$TUTTI_PARAMS\" --no-progress-bar --stdout-file - --log-output "
            "'--start-timeout' '5'"));
  w.done("a");
}

TEST_CASE("numbers and characters are spelled so that YAML reads what JSON means") {
  CHECK(papermill_json("[1.25E7,-1e21,1E+7,1E-7,1.0E-5,2.5,10,true]")
        == "[1.25E+7,-1.0E+21,1.0E+7,1.0E-7,1.0E-5,2.5,10,true]");
  CHECK(papermill_json(R"({"1e5":"\"1e5\\","n":1e5})") == R"({"1e5":"\"1e5\\","n":1.0E+5})");
  CHECK(papermill_json("\"\x7F \xC2\x85 \xC2\x9F \xE2\x80\xA8 \xEF\xBF\xBF\"")
        == R"("\u007F \u0085 \u009F \u2028 \uFFFF")");
  const std::string printable = "\"\xC2\xA0 \xF0\x9F\x8E\xBB\"";
  CHECK(papermill_json(printable) == printable);
}

TEST_CASE("a notebook gets large numbers as numbers, and no param named like a keyword") {
  world w;
  w.push(one_notebook({}, "revenue: 12500000.5, from: a, to: b, lambda: 1"));
  w.start();
  const auto params = w.jobs.at("[wf][1][1][a]").params_json;
  CHECK_MESSAGE(has(params, R"("revenue":1.25000005E+7)"), params);
  CHECK(has(params, R"("to":"b")"));
  CHECK(!has(params, R"("from")"));
  CHECK(!has(params, R"("lambda")"));
  w.done("a");
}

TEST_CASE("dollars in the params of a notebook survive the expansion by the kubelet") {
  world w;
  w.options().kubernetes = true;
  w.push(one_notebook("kubernetes: {image: python}", "sql: 'DO $$$$ $$(HOME)'"));
  w.start();
  CHECK(has(w.pod_of("a").manifest_json, "DO $$$$ $$(HOME)"));
  w.pod("a", phase::succeeded);
  CHECK(has(boost::json::serialize(w.artifact("a", "maestro_kubernetes")), "DO $$ $(HOME)"));
}

TEST_CASE("without Kubernetes a notebook that names an image runs only where that is allowed") {
  world w;
  w.push(one_notebook("kubernetes: {image: 'python:${n}'}"));
  SUBCASE("by default it fails at once") {
    w.start();
    CHECK(w.jobs.empty());
    CHECK(w.attempts("a") == "#1 FATALLY_FAILED");
    CHECK(w.step_tells("a", "[python:3]"));
    CHECK(w.step_tells("a", "set notebook-ignore-image"));
  }
  SUBCASE("the option lets it run on the host") {
    w.options().notebook_ignore_image = true;
    w.start();
    w.done("a");
    CHECK(w.run() == "SUCCEEDED");
  }
}

TEST_CASE("a pod that has ended in time does not time out over its log, but fails for its loss") {
  world w;
  w.options().kubernetes = true;
  w.push(one_pod("timeout: 5"));
  w.start();
  w.pod("a", phase::created);
  pod_update news;
  news.step_uuid = w.pod_of("a").step_uuid;
  news.phase = phase::waiting;
  news.has_ended = true;
  w.post(step_entity("wf", 1, 1, "a"), make_message(news));
  w.settle();
  w.pass(60);
  news.phase = phase::succeeded;
  news.warning = "no log";
  w.post(step_entity("wf", 1, 1, "a"), make_message(news));
  w.settle();
  CHECK(w.attempts("a") == "#1 FATALLY_FAILED");
  CHECK(w.step_tells("a", "no log"));
}

} // namespace tutti::scenario
