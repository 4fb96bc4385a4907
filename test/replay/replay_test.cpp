#include "actors/admin/service.hpp"
#include "actors/transport/http_client/http_client.hpp"
#include "runtime/cron/schedule.hpp"
#include "runtime/model/json.hpp"
#include "test/replay/conversation.hpp"
#include "test/replay/known_differences.hpp"
#include "test/support/conclusive.hpp"
#include "test/support/places.hpp"
#include "test/support/skip.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <optional>
#include <thread>

/// Conversations with the original server about definitions, replayed against a node in this
/// process. A case that fails names the request and the place in its answer.
namespace tutti::replay {

namespace {

namespace fs = std::filesystem;

const fs::path recordings = test::in_sources("../shared/fixtures/golden");
const std::string sample_pushes = "000-samples-create-all";

std::string replaced(std::string text, const std::string& from, const std::string& to) {
  for (auto at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size()))
    text.replace(at, from.size(), to);
  return text;
}

class replay_node {
public:
  replay_node() {
    auto pattern = (fs::temp_directory_path() / "tutti-replay-XXXXXX").string();
    if (const auto* made = ::mkdtemp(pattern.data()))
      folder_ = made;
    config::node_options options;
    options.data = (folder_ / "data").string();
    options.http = {"127.0.0.1", 0};
    options.shards = 8;
    options.log_level = "error";
    // As the original: what does not parse fails when run.
    options.strict_push = false;
    options.http_step_hosts = "localhost,127.0.0.1";
    auto started = actors::service::start(options);
    REQUIRE_MESSAGE(started, (started ? "" : started.error().message));
    service_ = std::move(*started);
    auto link = client::http_client::to("http://" + service_->address());
    REQUIRE(link);
    link_ = std::make_unique<client::http_client>(std::move(*link));
    // The shards begin to serve one by one.
    while (send("GET", "/readyz", {}, {}).status != 200)
      std::this_thread::sleep_for(std::chrono::milliseconds{10});
  }

  replay_node(const replay_node&) = delete;
  replay_node& operator=(const replay_node&) = delete;

  ~replay_node() {
    link_.reset();
    service_->drain();
    service_.reset();
    std::error_code ignored;
    fs::remove_all(folder_, ignored);
  }

  live_answer send(const std::string& method, const std::string& path, const json::object& headers,
                   const std::string& body) {
    client::headers extra;
    for (auto& x : headers)
      extra.emplace_back(x.key(), x.value().as_string());
    // HTTP steps of the recordings call the server itself.
    const std::string recorded = "localhost:8080";
    const auto live = "localhost" + service_->address().substr(service_->address().rfind(':'));
    auto got = link_->call(method, path, extra, replaced(body, recorded, live),
                           std::chrono::seconds{60});
    live_answer out;
    if (!got)
      return out;
    out.status = got->status;
    if (got->body.empty())
      return out;
    auto text = replaced(std::move(got->body), live, recorded);
    auto read = model::parse_text(text);
    out.body = read ? *read : json::value(text);
    return out;
  }

  /// Until no message is on its way or waits for its commit. The end of a run can be read before
  /// its workflow has heard of it, and a start is answered before the run has begun.
  void settle() {
    const auto& load = service_->nucleus().counters().keepers->load;
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds{120};
    while (load > 0) {
      REQUIRE(std::chrono::steady_clock::now() < deadline);
      std::this_thread::sleep_for(std::chrono::milliseconds{1});
    }
  }

private:
  fs::path folder_;
  std::unique_ptr<actors::service> service_;
  std::unique_ptr<client::http_client> link_;
};

bool is_known(const std::string& name, const difference& x) {
  for (const auto& known : known_differences)
    if (name.starts_with(known.conversation) && (known.seq == 0 || known.seq == x.seq)
        && x.place.find(known.place) != std::string::npos)
      return true;
  return false;
}

/// The recorded push of one of the samples, which other conversations are about.
std::vector<exchange> push_of(const std::string& workflow) {
  auto all = read_conversation((recordings / sample_pushes).string());
  std::erase_if(all, [&](const exchange& x) {
    return x.request.at("method") != "POST"
           || x.request.at("body").at("workflow").at("id").as_string() != workflow;
  });
  REQUIRE(all.size() == 1);
  return all;
}

/// Conversation 007 was recorded at the same time as 003, on the same server. It sent this signal
/// event while the first step of 003 was waiting for it.
exchange concurrent_signal() {
  auto all = read_conversation((recordings / "007-sample-dag-test-5").string());
  std::erase_if(all, [](const exchange& x) {
    return x.request.at("path") != "/api/v3/signals"
           || x.request.at("body").at("name") != "signal_b";
  });
  REQUIRE(all.size() == 1);
  return all.front();
}

/// Waits until no time trigger will start a run for a while: it would be one too many.
void wait_for_silence(const exchange& push) {
  auto read = model::from_json<model::workflow_create_request>(push.request.at("body"));
  REQUIRE(read);
  auto now = [] {
    using namespace std::chrono;
    return duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count();
  };
  constexpr std::int64_t silence_ms = 20'000;
  auto is_soon = [&](const model::time_trigger& x) {
    auto made = cron::make_schedule(cron::trigger_of(x), read->workflow.id, now());
    auto next = made ? made->next(now()) : std::nullopt;
    return next && *next - now() < silence_ms;
  };
  auto& triggers = read->workflow.time_triggers;
  while (triggers && std::any_of(triggers->begin(), triggers->end(), is_soon))
    std::this_thread::sleep_for(std::chrono::milliseconds{100});
}

std::optional<time_window> window_of(const std::string& name) {
  using namespace std::chrono_literals;
  if (name.starts_with("103")) // Each run is displaced while it sleeps.
    return time_window{2, 5, 2s};
  if (name.starts_with("261")) // A deleted workflow can still be read.
    return time_window{3, 6, 2s};
  if (name.starts_with("322")) // The second run is stopped while the first one sleeps.
    return time_window{2, 4, 3s};
  return std::nullopt;
}

/// Fails on each difference that is not known for the conversation `name`.
replay_outcome check_exchanges(replay_node& node, const std::string& name,
                               const std::vector<exchange>& exchanges) {
  const replay_rules rules{.send = [&](auto&... x) { return node.send(x...); },
                           .settle = [&] { node.settle(); },
                           .excused = [&](const difference& x) { return is_known(name, x); },
                           .window = window_of(name)};
  auto found = replay(exchanges, rules);
  for (auto& x : found.differences)
    if (!is_known(name, x))
      FAIL_CHECK("request " << x.seq << " " << x.place << ": recorded " << x.recorded << ", found "
                            << x.live);
  return found;
}

void check(const std::string& name, const std::vector<std::string>& samples = {}) {
  INFO("conversation " << name);
  if (!fs::exists(recordings)) {
    tutti::test::skip_without_recording("the recorded conversations");
    return;
  }
  auto folder = recordings / name;
  auto conversation = read_conversation(folder.string());
  REQUIRE(!conversation.empty());
  if (name.starts_with("003")) // The first request starts the run.
    conversation.insert(conversation.begin() + 1, concurrent_signal());
  tutti::test::repeat_until_conclusive([&] {
    replay_node node;
    for (const auto& sample : samples) {
      INFO("push of " << sample << " from " << sample_pushes);
      auto push = push_of(sample);
      wait_for_silence(push.front());
      check_exchanges(node, sample_pushes, push);
    }
    return !check_exchanges(node, name, conversation).too_late;
  });
}

} // namespace

TEST_CASE("000 creation of all samples") {
  if (fs::exists(recordings))
    wait_for_silence(push_of("sample-time-trigger-wf").front());
  check(sample_pushes);
}

TEST_CASE("001 to 020 samples of conditions, graphs and loops") {
  for (std::string name : {"001-sample-conditional-wf", "002-sample-dag-test-1",
                           "008-sample-dag-test-6", "009-sample-dag-test-7",
                           "011-sample-dag-test-9", "012-sample-foreach-wf", "020-sample-while-wf"})
    check(name, {name.substr(4)});
  check("017-sample-nested-subworkflow-foreach-wf",
        {"sample-foreach-wf", "sample-nested-subworkflow-foreach-wf"});
}

TEST_CASE("003 to 019 samples that take minutes" * doctest::skip()) {
  const std::string dag = "sample-dag-test-3";
  const std::string loop = "sample-nested-foreach-subworkflow-wf";
  check("003-sample-dag-test-10", {"sample-dag-test-10"});
  check("005-sample-dag-test-3", {dag});
  check("013-sample-large-foreach-wf", {"sample-large-foreach-wf"});
  check("014-sample-mixed-wf", {dag, "sample-foreach-wf", "sample-nested-subworkflow-foreach-wf",
                                loop, "sample-mixed-wf"});
  check("015-sample-nested-foreach-subworkflow-wf", {dag, loop});
  check("018-sample-nested-subworkflow-wf",
        {dag, "sample-subworkflow-wf", "sample-nested-subworkflow-wf"});
  check("019-sample-subworkflow-wf", {dag, "sample-subworkflow-wf"});
}

TEST_CASE("040 params of Kubernetes steps") {
  check("040-sample-kubernetes-env-wf", {"sample-kubernetes-env-wf"});
  check("042-sample-kubernetes-output-wf", {"sample-kubernetes-output-wf"});
}

TEST_CASE("050 a workflow with a signal trigger, and steps that wait for signals") {
  check("050-sample-signal-trigger-wf", {"sample-signal-trigger-wf"});
}

TEST_CASE("051 a workflow with time triggers") {
  check("051-sample-time-trigger-wf", {"sample-time-trigger-wf"});
}

TEST_CASE("100 run strategies") {
  for (auto* name :
       {"100-run-strategy-sequential", "101-run-strategy-parallel-2", "103-run-strategy-last-only",
        "104-run-strategy-strict-sequential", "106-run-strategy-parallel-default"})
    check(name);
}

TEST_CASE("107 STRICT_SEQUENTIAL blocked and unblocked") {
  check("107-strict-sequential-blocked-unblock");
}

TEST_CASE("108 validation of run strategies") {
  check("108-run-strategy-validation");
}

TEST_CASE("110 failure modes") {
  check("110-failure-mode-fail-after-running");
  check("110-failure-mode-ignore-failure");
}

TEST_CASE("113 invalid failure modes") {
  check("113-failure-mode-invalid");
}

TEST_CASE("114 failures of HTTP steps, by failure mode") {
  for (auto* name : {"114-fatal-error-default", "114-fatal-error-fail-after-running",
                     "114-fatal-error-fail-immediately", "114-user-error-fail-immediately",
                     "114-user-error-ignore-failure"})
    check(name);
}

TEST_CASE("120 timeouts") {
  for (auto* name : {"120-retry-timeout-fixed", "130-timeout-workflow", "131-timeout-step-no-retry",
                     "131b-timeout-step-poll"})
    check(name);
}

TEST_CASE("121 retries of an HTTP step after user errors") {
  check("121-retry-user-error-fixed");
}

TEST_CASE("124 retries of an HTTP step that reaches nobody") {
  check("124-retry-platform-error");
}

TEST_CASE("125 validation of retry policies") {
  check("125-retry-validation");
}

TEST_CASE("150 params of all types") {
  check("150-params-all-types-literal");
}

TEST_CASE("140 conditions") {
  check("140-cond-diamond-unsatisfied");
  check("144-cond-status-param");
}

TEST_CASE("142 a condition fails behind others") {
  check("142-cond-step-params");
}

TEST_CASE("153 validators of params") {
  check("153-params-validator");
}

TEST_CASE("154 expressions that fail") {
  check("154-params-sel-errors");
  check("159-params-builtin");
}

TEST_CASE("156 starts with params that may not change, or are of another type") {
  check("156-params-modes");
}

TEST_CASE("157 bad definitions of params") {
  check("157-params-definition-errors");
}

TEST_CASE("200 a foreach") {
  check("200-foreach-basic");
}

TEST_CASE("202 loops over nothing, over what is no array, and over a hundred") {
  check("202-foreach-empty");
  check("203-foreach-mismatch");
  check("206-foreach-100");
}

TEST_CASE("204 an iteration fails") {
  check("204-foreach-fail-fail-after-running");
  check("204-foreach-fail-fail-immediately");
  check("204-foreach-fail-ignore-failure");
}

TEST_CASE("204b an HTTP step fails in a foreach") {
  check("204b-foreach-fatal-fail-after-running");
  check("204b-foreach-fatal-fail-immediately");
}

TEST_CASE("208 a foreach is killed") {
  check("208-foreach-kill");
}

TEST_CASE("210 a while") {
  check("210-while-basic");
  check("212-while-errors");
}

TEST_CASE("220 subworkflows") {
  check("220-subworkflow-sync");
  check("222-subworkflow-explicit-params");
  check("224-subworkflow-restart");
}

TEST_CASE("226 types of steps") {
  check("226-template-step");
}

TEST_CASE("230 tags") {
  check("230-tags");
}

TEST_CASE("232 a step waits for a permit") {
  check("232-tag-permit-bypass-skip");
}

TEST_CASE("240 a step waits for a signal") {
  check("240-signal-dependency");
}

TEST_CASE("241 a step goes on without its signals") {
  check("241-signal-bypass");
}

TEST_CASE("244 validation of signals") {
  check("244-signal-validation");
}

TEST_CASE("245 a signal trigger") {
  check("245-signal-trigger-default-noop");
}

TEST_CASE("250 validation of time triggers") {
  check("250-time-trigger-validation");
}

TEST_CASE("260 life of versions") {
  check("260-versions-lifecycle");
}

TEST_CASE("261 deletion") {
  check("261-delete-workflow");
}

TEST_CASE("262 every field of a definition") {
  check("262-workflow-def-roundtrip");
}

TEST_CASE("270 properties") {
  check("270-properties");
}

TEST_CASE("300 requests to start") {
  check("300-start-run-params-requestid");
}

TEST_CASE("310 restarts of instances") {
  check("310-restart-policies");
}

TEST_CASE("312 restarts of steps") {
  check("312-step-restart");
}

TEST_CASE("321 runs are stopped and killed") {
  check("321-stop-kill-workflow");
  check("322-stop-created");
}

TEST_CASE("331 a skip of a failed step") {
  check("331-step-skip-failed");
}

TEST_CASE("340 breakpoints") {
  check("340-breakpoints");
}

TEST_CASE("350 job templates") {
  check("350-job-templates");
}

TEST_CASE("351 uploads of output data") {
  check("351-output-data");
}

TEST_CASE("352 HTTP steps") {
  check("352-http-step");
}

TEST_CASE("360 the YAML language") {
  check("360-yaml-dsl");
}

TEST_CASE("370 bad requests") {
  check("370-bad-requests-http");
}

TEST_CASE("371 unknown ids") {
  check("371-unknown-ids");
}

TEST_CASE("374 limits of size") {
  check("374-size-limits");
}

TEST_CASE("375 validation without storing") {
  check("375-validate-endpoint");
}

TEST_CASE("377 limits of steps at a time") {
  check("377-step-concurrency");
}

TEST_CASE("378 expressions") {
  check("378-sel-corpus");
}

} // namespace tutti::replay
