#include "runtime/engine/rules/job/pod_grant.hpp"
#include "runtime/engine/rules/job/pod_patch.hpp"
#include "runtime/engine/rules/job/run_as.hpp"
#include "runtime/views/why.hpp"
#include "test/scenario/support/world.hpp"
#include "test/scenario/support/yaml_format.hpp"

#include <boost/json.hpp>

namespace tutti::scenario {

namespace {

using pod_phase = engine::pod_update::phase_type;
using job_phase = engine::job_update::phase_type;

constexpr std::int64_t start_timeout_s = 100;

/// Runs the step `a`, and plays Kubernetes and the executor in its pod.
class pod_world : public world {
public:
  pod_world() {
    jobs_obey = false;
    options().kubernetes = true;
    options().kubernetes_pod_rules = std::make_shared<const engine::pod_rules>(
      engine::pod_rules{.pod_template = {},
                        .allowed_fields = *engine::parse_pod_fields("default"),
                        .executor_image = "tutti:1",
                        .executor_arguments = {"--join", "members:7072"},
                        .start_timeout_ms = start_timeout_s * 1000});
  }

  void start_job(const std::string& keys
                 = "type: shell, command: work, kubernetes: {image: trainer}") {
    push("jobs: [job: {id: a, retry: {errors: 0, platform: 1, backoff: 1s}, " + keys + "}]\n");
    start();
  }

  void set_template(const std::string& spec) {
    auto rules = *options().kubernetes_pod_rules;
    rules.pod_template["spec"] = boost::json::parse(spec);
    options().kubernetes_pod_rules = std::make_shared<const engine::pod_rules>(std::move(rules));
  }

  std::string uuid() const { return pod_of("a").step_uuid; }

  boost::json::value manifest() const { return boost::json::parse(pod_of("a").manifest_json); }

  void report_pod(pod_phase phase, const std::string& text = {}) {
    deliver_news(pod_news(phase, text));
  }

  void report_exit(pod_phase phase, bool out_of_memory = false) {
    auto update = pod_news(phase, {});
    update.has_exited = true;
    update.out_of_memory = out_of_memory;
    deliver_news(std::move(update));
  }

  void propose(std::uint64_t executor, std::uint64_t session) {
    auto update = job_news(job_phase::placed);
    update.executor = model::executor_ref{executor, session, "pod"};
    deliver_news(std::move(update));
  }

  void connect(std::uint64_t session = 1) { propose(engine::pod_executor_id(uuid()), session); }

  void report_job(job_phase phase, std::optional<std::string> external_id = {}) {
    auto update = job_news(phase);
    update.external_id = std::move(external_id);
    update.external_id_seq = 1;
    deliver_news(std::move(update));
  }

  void interrupt_job() {
    auto update = job_news(job_phase::lost);
    update.was_terminated = true;
    update.message = "The pod was told to stop";
    deliver_news(std::move(update));
  }

  void expire_lease() {
    auto update = job_news(job_phase::lost);
    update.is_lease_expired = true;
    deliver_news(std::move(update));
  }

  void run_job() {
    report_pod(pod_phase::running);
    connect();
    report_job(job_phase::started);
  }

  void change_leader() { deliver_news(engine::resume_entity{}); }

  std::string reason() const {
    const auto found = engine::views::why(reader(), {"wf", 1, 0}, "a");
    REQUIRE(found);
    return found->reasons.at(0).reason.message;
  }

  std::vector<engine::launch_job> launches;
  std::vector<std::string> deleted;  ///< the UUIDs of the jobs whose pods were deleted
  std::vector<std::string> given_up; ///< those of the jobs that were not awaited

protected:
  void on_effect(const engine::entity_id& sender, const engine::effect& effect) override {
    world::on_effect(sender, effect);
    if (const auto* launch = std::get_if<engine::launch_job>(&effect))
      launches.push_back(*launch);
    else if (const auto* end = std::get_if<engine::end_remote>(&effect); end && end->discard)
      deleted.push_back(end->step_uuid);
    else if (const auto* stop = std::get_if<engine::terminate_job>(&effect);
             stop && stop->executor_exited)
      given_up.push_back(stop->step_uuid);
  }

private:
  engine::pod_update pod_news(pod_phase phase, const std::string& text) const {
    engine::pod_update update;
    update.step_uuid = uuid();
    update.phase = phase;
    update.message = text;
    update.is_scheduled = phase != pod_phase::created;
    return update;
  }

  engine::job_update job_news(job_phase phase) const {
    engine::job_update update;
    update.step_uuid = uuid();
    update.phase = phase;
    update.time = now;
    return update;
  }

  template <class Message>
  void deliver_news(Message news) {
    post_news(engine::step_entity("wf", 1, 1, "a"), engine::make_message(std::move(news)));
    settle();
  }
};

void start_and_interrupt(pod_world& pods) {
  pods.start_job();
  pods.run_job();
  CHECK(pods.launches.at(0).lease_ms == job_lease::base_ms);
  pods.interrupt_job();
  pods.change_leader();
  pods.interrupt_job();
  CHECK(pods.attempts("a") == "#1 RUNNING");
  CHECK(pods.deleted.empty());
}

bool includes(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

} // namespace

TEST_CASE("the job of a pod is sent after its executor is committed, and the pod is then deleted") {
  pod_world w;
  w.start_job();
  w.report_pod(pod_phase::running);
  CHECK(w.launches.empty());
  w.connect(7);
  REQUIRE(w.launches.size() == 1);
  CHECK(w.launches[0].executor->session == 7);
  w.report_job(job_phase::started);
  CHECK(w.deleted.empty());
  w.report_job(job_phase::ended);
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.deleted == std::vector{w.uuid()});
}

TEST_CASE("the manifest of an executor pod has the resources and the account, but not the job") {
  pod_world w;
  w.options().run_as = std::make_shared<engine::run_as_policy>(
    engine::run_as_policy{*engine::parse_run_as_rules("* = 2002/loader")});
  w.start_job("type: shell, command: confidential, kubernetes: {image: trainer, cpu: 2, "
              "memory: 1Gi, gpu: 1, pod: {spec: {nodeSelector: {pool: gpu}}}}");
  const auto spec = w.manifest().at("spec");
  CHECK(spec.at("serviceAccountName") == "loader");
  CHECK(spec.at_pointer("/nodeSelector/pool") == "gpu");
  CHECK(spec.at_pointer("/containers/0/image") == "trainer");
  CHECK(boost::json::serialize(spec.at_pointer("/containers/0/resources/limits"))
        == R"({"cpu":"2","memory":"1Gi","nvidia.com/gpu":"1"})");
  CHECK(spec.at_pointer("/initContainers/0/image") == "tutti:1");
  CHECK(boost::json::serialize(spec.at_pointer("/initContainers/0/resources/limits"))
        == R"({"cpu":"2","memory":"1Gi"})");
  CHECK(!includes(w.pod_of("a").manifest_json, "confidential"));
}

TEST_CASE("only the first executor of the pod gets the job, also under a new leader") {
  pod_world w;
  w.start_job();
  w.propose(12345, 1);
  w.change_leader();
  CHECK(w.launches.empty());
  w.connect(1);
  w.connect(2);
  w.change_leader();
  REQUIRE(w.launches.size() > 1);
  for (const auto& launch : w.launches)
    CHECK(launch.executor->session == 1);
  CHECK(w.pod_of("a").created);
}

TEST_CASE("a pod that vanishes is awaited until its job is reported as lost") {
  pod_world w;
  w.start_job();
  w.run_job();
  w.report_pod(pod_phase::gone, "The pod was deleted externally");
  w.pass(10 * start_timeout_s);
  CHECK(w.attempts("a") == "#1 RUNNING");
  CHECK(w.given_up.empty());
  const auto first = w.uuid();
  w.report_job(job_phase::lost);
  w.pass(2);
  CHECK(w.attempts("a") == "#1 PLATFORM_FAILED, #2 STARTING");
  CHECK(w.uuid() != first);
  CHECK(w.deleted == std::vector{first});
}

TEST_CASE("the job of a container that has terminated is given up, also by a new leader") {
  pod_world w;
  w.start_job();
  w.run_job();
  w.report_exit(pod_phase::failed);
  CHECK(w.given_up.size() == 1);
  w.change_leader();
  CHECK(w.given_up.size() > 1);
}

TEST_CASE("a job that a signal to its pod has stopped waits for the cause") {
  pod_world pods;
  start_and_interrupt(pods);
  CHECK(includes(pods.reason(), "has not reported the cause yet: The pod was told to stop"));
  pods.report_pod(pod_phase::gone, "Evicted: ephemeral storage");
  CHECK(includes(boost::json::serialize(pods.step_view("a", 1)), "stop. Evicted: ephemeral"));
  CHECK(pods.deleted.size() == 1);
}

TEST_CASE("the wait for the final status of a pod is limited") {
  pod_world pods;
  start_and_interrupt(pods);
  pods.pass(30);
  CHECK(pods.attempts("a").starts_with("#1 PLATFORM_FAILED"));
  CHECK(pods.deleted.size() == 1);
}

TEST_CASE("a stop ends the wait for the final status of a pod") {
  pod_world pods;
  start_and_interrupt(pods);
  pods.stop();
  CHECK(pods.run() == "STOPPED");
  CHECK(pods.deleted.size() == 1);
}

TEST_CASE("the second minute of an expired lease counts toward the backoff") {
  pod_world pods;
  pods.options().job_lease_ms = job_lease::member_max_ms;
  pods.push("jobs: [job: {id: a, retry: {platform: 1, backoff: 90s}, type: shell, command: work, "
            "kubernetes: {image: trainer}}]\n");
  pods.start();
  pods.run_job();
  pods.expire_lease();
  pods.pass(29);
  CHECK(pods.attempts("a") == "#1 PLATFORM_FAILED");
  pods.pass(1);
  CHECK(pods.attempts("a") == "#1 PLATFORM_FAILED, #2 STARTING");
}

TEST_CASE("a pod that exits with 0 does not make its step succeed") {
  pod_world w;
  w.start_job();
  w.report_exit(pod_phase::succeeded);
  CHECK(w.attempts("a").starts_with("#1 PLATFORM_FAILED"));
}

TEST_CASE("a pod that runs out of memory is the step's failure") {
  pod_world w;
  w.start_job();
  w.run_job();
  w.report_exit(pod_phase::failed, true);
  w.report_job(job_phase::lost);
  CHECK(w.attempts("a") == "#1 FATALLY_FAILED");
  CHECK(w.step_tells("a", "raise kubernetes.memory"));
}

TEST_CASE("the start timeout of a pod counts from its scheduling, also under a new leader") {
  pod_world w;
  w.start_job("type: shell, command: work, timeout: 5, kubernetes: {image: trainer}");
  w.report_pod(pod_phase::created);
  w.pass(10 * start_timeout_s);
  CHECK(includes(w.reason(), "is not scheduled yet"));
  w.report_pod(pod_phase::waiting, "ImagePullBackOff");
  w.pass(start_timeout_s - 1);
  w.change_leader();
  CHECK(includes(w.reason(), "ImagePullBackOff"));
  CHECK(w.attempts("a") == "#1 STARTING");
  w.pass(1);
  CHECK(w.attempts("a").starts_with("#1 PLATFORM_FAILED"));
  CHECK(includes(boost::json::serialize(w.step_view("a", 1)), "ImagePullBackOff"));
  CHECK(w.deleted.size() == 1);
}

TEST_CASE("a step that is stopped before its pod has connected never starts its job") {
  pod_world w;
  w.start_job();
  w.report_pod(pod_phase::running);
  w.stop();
  CHECK(w.run() == "STOPPED");
  w.connect();
  CHECK(w.launches.empty());
  CHECK(w.deleted.size() == 1);
}

TEST_CASE("a stopped job keeps its pod until it has ended, and another pod cancels its work") {
  pod_world w;
  w.start_job();
  w.run_job();
  w.report_job(job_phase::started, "query-7");
  const auto first = w.uuid();
  w.stop();
  CHECK(w.deleted.empty());
  w.report_job(job_phase::ended);
  CHECK(w.deleted == std::vector{first});
  REQUIRE(w.uuid() != first);
  w.run_job();
  CHECK(w.launches.back().env.contains("TUTTI_CANCEL"));
  w.report_job(job_phase::ended);
  CHECK(w.run() == "STOPPED");
  CHECK(w.deleted == std::vector{first, w.uuid()});
}

TEST_CASE("a shell step of Maestro's format keeps its param on a server without executor pods") {
  const maestro_format format;
  pod_world w;
  w.options().kubernetes_pod_rules.reset();
  w.start_job("type: shell, command: deploy, kubernetes: {image: web, namespace: prod}");
  REQUIRE(w.launches.size() == 1);
  CHECK(w.launches[0].env.contains("kubernetes"));
  CHECK(w.step_tells("a", "kubernetes.image is ignored"));
}

TEST_CASE("secrets in env and in kubernetes.env reach the job, and not the manifest") {
  pod_world w;
  w.start_job("type: shell, command: work, env: {FIRST: {secret: one}}, "
              "kubernetes: {image: trainer, env: {SECOND: {secret: two}, PLAIN: text}}");
  CHECK(!includes(w.pod_of("a").manifest_json, "SECOND"));
  w.run_job();
  REQUIRE(w.launches.size() == 1);
  CHECK(w.launches[0].credentials.secrets.contains("FIRST"));
  CHECK(w.launches[0].credentials.secrets.contains("SECOND"));
  CHECK(w.launches[0].env.contains("PLAIN"));
}

TEST_CASE("a read-only pod gets a volume at /tmp, unless it has one") {
  for (const std::string mounts : {"", R"({"name": "own", "mountPath": "/tmp"})"}) {
    pod_world w;
    w.set_template(R"({"containers": [{"securityContext": {"readOnlyRootFilesystem": true},
                       "volumeMounts": [)"
                   + mounts + "]}]}");
    w.start_job();
    const auto all = w.manifest().at_pointer("/spec/containers/0/volumeMounts").as_array();
    REQUIRE(all.size() == 2);
    CHECK(all[1].at("mountPath") == "/tmp");
  }
}

TEST_CASE("the template sets fields of the init container, which a plain pod does not have") {
  const std::string spec = R"({"initContainers": [{"name": "tutti-executor",
    "imagePullPolicy": "Never", "resources": {"limits": {"cpu": "1"}}}]})";
  pod_world w;
  w.set_template(spec);
  w.start_job("type: shell, command: work, kubernetes: {image: trainer, cpu: 2, memory: 1Gi}");
  const auto all = w.manifest().at_pointer("/spec/initContainers").as_array();
  REQUIRE(all.size() == 1);
  CHECK(all[0].at("imagePullPolicy") == "Never");
  CHECK(boost::json::serialize(all[0].at("resources")) == R"({"limits":{"cpu":"1"}})");
  pod_world plain;
  plain.set_template(spec);
  plain.start_job("type: kubernetes, kubernetes: {image: trainer}");
  CHECK(!includes(plain.pod_of("a").manifest_json, "tutti-executor"));
}

TEST_CASE("a step that requires a pod never runs on a node that cannot create it") {
  pod_world w;
  w.options().kubernetes_pod_rules.reset();
  w.start_job("type: shell, command: work, kubernetes: {image: trainer, executor: true}");
  CHECK(w.attempts("a") == "#1 FATALLY_FAILED");
  CHECK(w.step_tells("a", "kubernetes-executor-image"));
  CHECK(w.launches.empty());
}

TEST_CASE("a param named kubernetes without an image leaves a shell step on its node") {
  const maestro_format format;
  pod_world w;
  w.start_job("type: shell, command: work, kubernetes: {context: staging}");
  CHECK(w.pods.empty());
  REQUIRE(w.launches.size() == 1);
  CHECK(w.launches[0].env.contains("kubernetes"));
}

TEST_CASE("a jar runs in a plain pod as before") {
  pod_world w;
  w.start_job("jar: {path: /a.jar}, kubernetes: {image: temurin}");
  CHECK(w.pod_of("a").grant.empty());
  CHECK(w.manifest().at_pointer("/spec/containers/0/command/0") == "java");
}

TEST_CASE("a jar can run in an executor pod") {
  pod_world w;
  w.start_job("jar: {path: /a.jar}, kubernetes: {image: temurin, executor: true}");
  w.run_job();
  REQUIRE(w.launches.size() == 1);
  CHECK(w.launches[0].argv.at(0) == "java");
}

TEST_CASE("a rescheduled step has no pod while it waits, and a new one for its next call") {
  pod_world w;
  w.start_job();
  w.run_job();
  const auto first = w.uuid();
  w.done("a", {}, R"({"tutti_outcome": {"status": "rescheduled", "after": 30, "state": 1}})");
  CHECK(w.deleted == std::vector{first});
  w.report_exit(pod_phase::gone);
  w.pass(30);
  CHECK(w.uuid() != first);
  w.run_job();
  CHECK(w.launches.back().env.contains("TUTTI_CALL_STATE"));
  w.report_job(job_phase::ended);
  CHECK(w.attempts("a") == "#1 SUCCEEDED");
}

TEST_CASE("the resources of a step become the limits of its pod") {
  for (const std::string work : {"type: shell, command: work", "jar: {path: /app.jar}"}) {
    pod_world pods;
    pods.start_job(
      work + ", job_resources: {cpus: 2.5, memory_mb: 512, gpus: 1}, kubernetes: {image: a}");
    const auto container = pods.manifest().at_pointer("/spec/containers/0");
    CHECK(boost::json::serialize(container.at("resources"))
          == R"({"limits":{"cpu":"2500m","memory":"512Mi","nvidia.com/gpu":"1"}})");
    CHECK(boost::json::serialize(container.at("env")).find(R"("OMP_NUM_THREADS","value":"2")")
          != std::string::npos);
  }
}

TEST_CASE("the executor in a pod counts no resources") {
  pod_world pods;
  pods.start_job(
    "type: shell, command: work, job_resources: {cpus: 2, gpus: 1}, kubernetes: {image: a}");
  pods.run_job();
  REQUIRE(pods.launches.size() == 1);
  CHECK((pods.launches[0].needs == model::job_needs{}));
  CHECK(*pods.launches[0].env.find("OMP_NUM_THREADS") == "2");
}

TEST_CASE("a limit of a pod cannot be set twice") {
  pod_world pods;
  pods.start_job(
    "type: shell, command: work, job_resources: {gpus: 1}, kubernetes: {image: a, gpu: '2'}");
  CHECK(pods.reason().find("job_resources and kubernetes.gpu set the same limit")
        != std::string::npos);
}

} // namespace tutti::scenario
