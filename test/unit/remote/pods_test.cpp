#include "actors/executors/kubernetes/pods.hpp"
#include "test/support/fake_kubernetes.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/send.hpp>
#include <doctest/doctest.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <vector>

using namespace tutti;
using phase = engine::pod_update::phase_type;

namespace {

const auto step = engine::step_entity("wf", 1, 1, "a");

/// A node as far as pods are concerned. Another one on the same cluster is the node after a
/// restart.
class node {
public:
  explicit node(const test::fake_kubernetes& api,
                std::chrono::milliseconds pause = std::chrono::milliseconds{10}) {
    remote::pods_deps deps;
    deps.client = std::make_shared<remote::http_client>();
    deps.place.api = api.url();
    deps.tell = [this](const engine::entity_id& to, const engine::message_ptr& what) {
      CHECK(to == step);
      const std::lock_guard guard{lock_};
      told_.push_back(what->get<engine::pod_update>());
      changed_.notify_all();
    };
    deps.leads = [this](const engine::entity_id&, std::uint64_t) {
      was_asked = was_asked || !leads;
      return leads.load();
    };
    deps.now = [] { return engine::time_ms{1'800'000'000'000}; };
    deps.pause_min = pause;
    deps.pause_max = 5 * pause;
    actor_ = remote::spawn_pods(system_, std::move(deps));
  }

  node(const node&) = delete;
  node& operator=(const node&) = delete;

  ~node() { caf::anon_send_exit(actor_, caf::exit_reason::user_shutdown); }

  void order(const std::string& uuid, bool created = false, const std::string& name = {},
             const std::string& spec = "{}") {
    engine::run_pod what;
    what.step_uuid = uuid;
    what.name = name.empty() ? uuid : name;
    what.manifest_json = R"({"metadata":{"name":")" + what.name + R"(","labels":{"tutti-step":")"
                         + uuid + R"("},"annotations":{"step_uuid":")" + uuid + R"("}},"spec":)"
                         + spec + "}";
    what.created = created;
    send(std::move(what));
  }

  void end(const std::string& uuid, bool remove) { send(engine::end_remote{uuid, uuid, remove}); }

  /// Waits for the next news, which must be of this phase. An end is told until it is recorded;
  /// here it counts once. News of the wait for a log are passed over, unless a wait is expected.
  engine::pod_update next(phase expected) {
    std::unique_lock guard{lock_};
    auto is_old = [&](auto& x) {
      const auto awaits_log = x.phase == phase::waiting && x.has_ended;
      return ended_.contains(x.step_uuid) || (awaits_log && expected != phase::waiting);
    };
    REQUIRE(changed_.wait_for(guard, std::chrono::seconds{20}, [&] {
      std::erase_if(told_, is_old);
      return !told_.empty();
    }));
    auto out = told_.front();
    told_.erase(told_.begin());
    if (out.phase != phase::created && out.phase != phase::running && out.phase != phase::waiting)
      ended_.insert(out.step_uuid);
    CHECK_MESSAGE(out.phase == expected, out.message);
    return out;
  }

  std::atomic<bool> leads = true;
  std::atomic<bool> was_asked = false; ///< and said that it does not lead

private:
  void send(engine::effect what) {
    caf::anon_send(actor_,
                   wire::work{step, std::make_shared<const engine::effect>(std::move(what)), 1});
  }

  std::mutex lock_;
  std::condition_variable changed_;
  std::vector<engine::pod_update> told_;
  std::set<std::string> ended_;
  caf::actor_system_config settings_;
  caf::actor_system system_{settings_};
  wire::pods_actor actor_;
};

constexpr auto prints_outputs = R"(MAESTRO_OUTPUT_START_TOKEN{"n":5}MAESTRO_OUTPUT_END_TOKEN)";

bool has(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

} // namespace

TEST_CASE("a pod is made, heard of, and its output read when it has ended") {
  test::fake_kubernetes api;
  node n{api};
  n.order("u1");
  n.next(phase::created);
  REQUIRE(api.wait_for_watch());
  api.finish("u1", 0, "hello\nMAESTRO_OUTPUT_START_TOKEN{\"n\":5}MAESTRO_OUTPUT_END_TOKEN\nbye\n");
  auto end = n.next(phase::succeeded);
  CHECK(end.outputs_json == R"({"n":5})");
  CHECK(end.last_lines.starts_with("hello\n"));
  CHECK(end.last_lines.ends_with("\nbye\n"));
  // The pod stays for who wants to look at it, and is listed no more.
  n.end("u1", false);
  CHECK(api.wait_until_released("u1"));
  CHECK(!api.pod("u1").is_null());
}

TEST_CASE("a pod that fails tells its exit code, and outputs that are no JSON are a failure") {
  test::fake_kubernetes api;
  node n{api};
  n.order("u1");
  n.next(phase::created);
  api.finish("u1", 3, "no\n");
  CHECK(n.next(phase::failed).message == "The pod failed: exit code 3");
  n.order("u2");
  n.next(phase::created);
  api.finish("u2", 0, "MAESTRO_OUTPUT_START_TOKEN{MAESTRO_OUTPUT_END_TOKEN");
  CHECK(has(n.next(phase::failed).message, "are not JSON"));
}

TEST_CASE("an order that is repeated after a restart finds its pod") {
  test::fake_kubernetes api;
  {
    node n{api};
    n.order("u1");
    n.next(phase::created);
  }
  node again{api};
  again.order("u1");
  again.next(phase::created);
  api.finish("u1");
  again.next(phase::succeeded);
  CHECK(api.made().size() == 1);
}

TEST_CASE("a pod that was deleted while no node ran is gone, and not made again") {
  test::fake_kubernetes api;
  node n{api};
  n.order("u1", true);
  n.next(phase::gone);
  CHECK(api.made().empty());
}

TEST_CASE("a pod that others delete or evict is gone") {
  test::fake_kubernetes api;
  node n{api};
  n.order("u1");
  n.next(phase::created);
  api.remove("u1");
  CHECK(has(n.next(phase::gone).message, "deleted externally"));
  n.order("u2");
  n.next(phase::created);
  api.evict("u2");
  CHECK(has(n.next(phase::gone).message, "Evicted: no memory"));
}

TEST_CASE("a pod with a disk limit is gone if only an event reports its eviction") {
  test::fake_kubernetes api;
  node n{api};
  const auto finish = [&](const std::string& uuid, int exit_code, phase expected) {
    n.order(uuid, false, {},
            R"({"containers":[{"resources":{"limits":{"ephemeral-storage":"1Mi"}}}]})");
    n.next(phase::created);
    api.finish(uuid, exit_code);
    return n.next(expected).message;
  };
  finish("forbidden", 0, phase::succeeded);
  api.set_events(R"([{"reason":"Started"}])");
  finish("complete", 0, phase::succeeded);
  api.set_events(R"([{"reason":"Evicted","message":"over 1Mi"},{"reason":"Killing"}])");
  CHECK(has(finish("trapped", 0, phase::gone), "Evicted: over 1Mi"));
  CHECK(has(finish("killed", 143, phase::gone), "Evicted: over 1Mi"));
}

TEST_CASE("a name that another attempt has is refused") {
  test::fake_kubernetes api;
  api.put("same", "u0");
  node n{api};
  n.order("u1", false, "same");
  CHECK(has(n.next(phase::refused).message, " exists for another attempt [u0]"));
  CHECK(api.made().empty());
}

TEST_CASE("a pod is deleted as asked, also one that another node has made, or nobody") {
  test::fake_kubernetes api;
  node first{api};
  first.order("u1");
  first.next(phase::created);
  node n{api};
  n.end("u1", true);
  n.next(phase::created);
  n.next(phase::deleted);
  CHECK(api.wait_until_gone("u1"));
  n.end("u2", true);
  n.next(phase::deleted);
}

TEST_CASE("what happened in a gap of the watch is found by a new list") {
  test::fake_kubernetes api;
  node n{api};
  for (auto* uuid : {"u1", "u2", "u3", "u4", "u5"}) {
    n.order(uuid);
    n.next(phase::created);
  }
  REQUIRE(api.wait_for_watch());
  // The next watch is told 410; pods come in several pages.
  api.forget_history();
  api.finish("u5");
  CHECK(n.next(phase::succeeded).step_uuid == "u5");
  REQUIRE(api.wait_for_watch(2));
  api.remove("u3");
  api.forget_history();
  CHECK(n.next(phase::gone).step_uuid == "u3");
}

TEST_CASE("an API that does not answer is asked again, and the step hears why it waits, once") {
  test::fake_kubernetes api;
  // The list of pods uses up refusals, too: they are counted once the order has had one.
  api.break_down(1'000'000);
  node n{api};
  n.order("u1");
  CHECK(has(n.next(phase::waiting).message, "status 503, not now"));
  api.break_down(5);
  n.next(phase::created);
  api.wait("u1", "ErrImagePull", "no such image");
  CHECK(has(n.next(phase::waiting).message, "no such image"));
  api.wait("u1", "ImagePullBackOff", "back-off");
  api.run("u1");
  n.next(phase::running);
}

TEST_CASE("a node that leads a step no more makes no pod for it") {
  test::fake_kubernetes api;
  api.break_down(1'000'000);
  node n{api};
  n.order("u1");
  n.next(phase::waiting);
  n.leads = false;
  while (!n.was_asked)
    std::this_thread::yield();
  api.break_down(0);
  n.order("u2");
  n.next(phase::created);
  CHECK(api.made() == std::vector<std::string>{"u2"});
}

TEST_CASE("outputs of a pod are never lost without a word") {
  test::fake_kubernetes api;
  node n{api};
  n.order("u1");
  n.next(phase::created);
  SUBCASE("an outage is waited out") {
    api.refuse_logs(10, 502);
    api.finish("u1", 0, prints_outputs);
    CHECK(n.next(phase::succeeded).outputs_json == R"({"n":5})");
  }
  SUBCASE("one that lasts is a failure of the platform") {
    api.refuse_logs(1'000, 500);
    api.finish("u1", 0, prints_outputs);
    CHECK(has(n.next(phase::gone).message, "are lost: status 500, no log"));
  }
  SUBCASE("a log that is forbidden gives a warning") {
    api.refuse_logs(1'000, 403);
    api.finish("u1", 0, prints_outputs);
    CHECK(has(n.next(phase::succeeded).warning, "are lost: status 403, no log"));
  }
}

TEST_CASE("outputs survive the rotation of the log") {
  test::fake_kubernetes api;
  node n{api};
  n.order("u1");
  n.next(phase::created);
  api.run("u1", prints_outputs);
  REQUIRE(api.wait_for_log_reads(2));
  api.finish("u1", 0, "the newest file\n");
  CHECK(n.next(phase::succeeded).outputs_json == R"({"n":5})");
}

TEST_CASE("the starts of the first and last log file are reported, unless no output can be lost") {
  constexpr std::int64_t start = 1'800'000'000'000;
  for (const auto restarts : {false, true})
    for (const auto& [log, last_start] :
         {std::pair<std::string, std::int64_t>{"rest", start + 60'000},
          {"", start + 3'601'000},
          {prints_outputs, 0}}) {
      test::fake_kubernetes api;
      auto member = std::make_unique<node>(api);
      member->order("u1");
      member->next(phase::created);
      api.set_log_start("2027-01-15T10:00:05.250000000+02:00");
      api.run("u1", "first");
      CHECK(member->next(phase::running).log_start == start + 5250);
      if (restarts) {
        member = std::make_unique<node>(api);
        member->order("u1", true);
        member->next(phase::created);
      }
      api.set_log_start("2027-01-15T08:01:00Z");
      api.finish("u1", 0, log);
      CHECK(member->next(phase::succeeded).log_start == (restarts ? last_start : 0));
    }
}

TEST_CASE("a stop does not wait for the next try to read a log") {
  test::fake_kubernetes api;
  node n{api, std::chrono::hours{1}};
  n.order("u1");
  n.next(phase::created);
  api.refuse_logs(1, 503);
  api.finish("u1");
  CHECK(n.next(phase::waiting).has_ended);
  CHECK(has(n.next(phase::waiting).message, "status 503"));
  n.end("u1", true);
  CHECK(n.next(phase::deleted).has_ended);
}

TEST_CASE("hundreds of pods that end together have their logs read at the first try") {
  constexpr auto count = 300;
  test::fake_kubernetes api;
  node n{api, std::chrono::hours{1}};
  for (auto i = 0; i < count; ++i) {
    n.order("u" + std::to_string(i));
    n.next(phase::created);
  }
  for (const auto& name : api.made())
    api.finish(name, 0, prints_outputs);
  for (auto i = 0; i < count; ++i)
    CHECK(n.next(phase::succeeded).outputs_json == R"({"n":5})");
}

TEST_CASE("an order that loses a race for the quota is repeated") {
  test::fake_kubernetes api;
  api.refuse_pods(2, 409, "Conflict");
  node n{api};
  n.order("u1");
  CHECK(has(n.next(phase::waiting).message, "the quota says no"));
  n.next(phase::created);
}

TEST_CASE("a full quota refuses a new pod, but a repeated order finds its own") {
  test::fake_kubernetes api;
  api.put("u1", "u1");
  api.refuse_pods(2, 403, "Forbidden");
  node n{api};
  n.order("u1");
  n.next(phase::created);
  n.order("u2");
  CHECK(has(n.next(phase::refused).message, "status 403, the quota says no"));
}

TEST_CASE("a pod that its node does not admit is a failure of the platform") {
  test::fake_kubernetes api;
  node n{api};
  n.order("u1");
  n.next(phase::created);
  api.reject("u1");
  CHECK(has(n.next(phase::gone).message, "OutOfcpu: no room"));
}

TEST_CASE("among containers that the cluster has added, the one in trouble is told") {
  using kind = remote::pod_seen::phase_type;
  const auto pod = [](const std::string& its_phase, const std::string& init,
                      const std::string& proxy, const std::string& job) {
    return remote::parse_pod(R"({"metadata":{"name":"p"},"status":{"phase":")" + its_phase
                             + R"(","initContainerStatuses":[{"name":"init","state":)" + init
                             + R"(}],"containerStatuses":[{"name":"istio-proxy","state":)" + proxy
                             + R"(},{"name":"maestro-job","state":)" + job + "}]}}")
      .value();
  };
  const auto* good = R"({"terminated":{"exitCode":0,"reason":"Completed"}})";
  const auto* bad = R"({"terminated":{"exitCode":3,"reason":"Error"}})";
  const auto* lost = R"({"terminated":{"exitCode":137,"reason":"ContainerStatusUnknown"}})";
  const auto* early = R"({"waiting":{"reason":"PodInitializing"}})";
  const auto* no_image = R"({"waiting":{"reason":"ErrImagePull"}})";
  const auto* lost_child = R"({"terminated":{"exitCode":0,"reason":"OOMKilled"}})";
  CHECK(pod("Succeeded", good, good, lost_child).phase == kind::failed);
  CHECK(pod("Succeeded", good, good, lost_child).message == "exit code 0, OOMKilled");
  CHECK(pod("Succeeded", good, lost_child, good).phase == kind::succeeded);
  CHECK(pod("Failed", good, good, bad).message == "exit code 3");
  CHECK(pod("Failed", good, good, bad).phase == kind::failed);
  CHECK(pod("Failed", good, bad, good).message == "exit code 3 (container istio-proxy)");
  CHECK(pod("Failed", bad, early, early).message == "exit code 3 (container init)");
  CHECK(pod("Failed", bad, early, early).phase == kind::rejected);
  CHECK(pod("Failed", good, lost, lost).phase == kind::rejected);
  CHECK(pod("Pending", good, R"({"running":{}})", no_image).message == "ErrImagePull");
  CHECK(pod("Pending", no_image, early, early).message == "ErrImagePull (container init)");
  CHECK(pod("Pending", good, early, early).message.empty());
}

TEST_CASE("a watch begins at the version of the first page, so no change between pages is missed") {
  remote::kube_link link;
  remote::kube_link::on_end answer;
  std::string watched;
  link.send = [&](const auto&, remote::kube_link::on_end then) { answer = std::move(then); };
  link.stream = [&](const remote::http_request& what, const auto&, const auto&) {
    watched = what.url;
    return remote::http_client::call_id{1};
  };
  const auto ignore = [](const auto&) {};
  remote::pod_watch watch{link, {ignore, ignore, ignore}};
  watch.begin();
  for (const auto* page : {R"({"items":[],"metadata":{"resourceVersion":"7","continue":"c"}})",
                           R"({"items":[],"metadata":{"resourceVersion":"9"}})"})
    std::exchange(answer, nullptr)(remote::http_response{200, page});
  CHECK(has(watched, "&resourceVersion=7&"));
}

TEST_CASE("the latest event of a pod that does not start is its reason, if it is a warning") {
  const std::string warning = R"({"type":"Warning","reason":"FailedMount","message":"no map",
                                  "lastTimestamp":"2026-01-01T00:00:02Z"})";
  test::fake_kubernetes api;
  api.set_events("[" + warning + R"(,{"reason":"Scheduled","eventTime":"2026-01-01T00:00:03Z"}])");
  node n{api};
  n.order("u1");
  n.next(phase::created);
  CHECK(n.next(phase::waiting).message == "FailedMount: no map");
  api.set_events(R"([{"reason":"Pulling","lastTimestamp":"2026-01-01T00:00:09Z"},)" + warning + "]");
  CHECK(n.next(phase::waiting).message.empty());
  for (const auto* text : {"", "[]", R"({"items":null})", R"({"items":[]})"})
    CHECK(!remote::current_pod_warning(text));
}
