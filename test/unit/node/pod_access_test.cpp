#include "actors/executors/pool/pod_access.hpp"
#include "actors/executors/pool/pod_token.hpp"
#include "runtime/model/stored.hpp"

#include <doctest/doctest.h>

#include <random>

using namespace tutti;

namespace {

using call_kind = actors::store_call::kind_type;

const engine::pod_grant own_grant{.step = engine::step_entity("wf", 1, 1, "a"),
                                  .job_uuid = "own",
                                  .pod_name = "a-own",
                                  .scope = {"wf", 1},
                                  .bundle = "bundle"};

jobs::pool::frame heartbeat_with(const engine::pod_grant& grant) {
  jobs::pool::heartbeat beat;
  beat.info
    = {.ref = {1, 2, "other"}, .labels = {"gpu"}, .slots = 50, .pod_grant = model::encode(grant)};
  beat.jobs.set("foreign", 0);
  return {.body = std::move(beat)};
}

struct connected_pod {
  connected_pod() {
    auto frame = heartbeat_with(own_grant);
    REQUIRE(access.admit(frame));
    offered = std::get<jobs::pool::heartbeat>(frame.body);
  }

  bool may_report(const engine::entity_id& step, const std::string& job,
                  const std::string& job_of_update) {
    engine::job_update update;
    update.step_uuid = job_of_update;
    jobs::pool::frame frame{.body = jobs::pool::job_report{step, job, std::move(update)}};
    return access.admit(frame).has_value();
  }

  bool may(call_kind kind, const model::blob_scope& scope, const std::string& sha256) {
    return access.check_call({.kind = kind, .scope = scope, .sha256 = sha256}).has_value();
  }

  static result<engine::views::located_inputs> locate(const engine::entity_id& /*step*/,
                                                      const ordered_map<std::string>& /*inputs*/) {
    engine::views::located_inputs inputs;
    inputs.files.emplace_back().file.sha256 = "input";
    return inputs;
  }

  result<bool> is_needed = true;
  std::int64_t now_ms = 0;
  jobs::pool::heartbeat offered;
  actors::pod_access access{actors::pod_client_id(model::encode(own_grant)),
                            {.is_needed = [this](const engine::pod_grant&) { return is_needed; },
                             .locate = locate,
                             .steady_ms = [this] { return now_ms; }}};
};

} // namespace

TEST_CASE("a pod offers no slots, and has the ID of its job") {
  const connected_pod pod;
  CHECK(pod.offered.info.ref.id == engine::pod_executor_id("own"));
  CHECK(pod.offered.info.slots == 0);
  CHECK(pod.offered.info.labels.empty());
  CHECK(pod.offered.jobs.empty());
}

TEST_CASE("a pod cannot use another grant than that of its token") {
  connected_pod pod;
  auto other = own_grant;
  other.job_uuid = "foreign";
  auto frame = heartbeat_with(other);
  CHECK(!pod.access.admit(frame));
}

TEST_CASE("a pod reports only on its own job") {
  connected_pod pod;
  CHECK(pod.may_report(own_grant.step, "own", "own"));
  CHECK(!pod.may_report(own_grant.step, "own", "foreign"));
  CHECK(!pod.may_report(own_grant.step, "foreign", "own"));
  CHECK(!pod.may_report(engine::step_entity("wf", 1, 1, "b"), "own", "own"));
}

TEST_CASE("a pod reads its bundle and its inputs, and writes only into its instance") {
  connected_pod pod;
  CHECK(pod.may(call_kind::read_blob, {"wf", 0}, "bundle"));
  CHECK(pod.may(call_kind::read_blob, {"child", 4}, "input"));
  CHECK(!pod.may(call_kind::read_blob, {"wf", 2}, "other"));
  CHECK(pod.may(call_kind::upload_piece, {"wf", 1}, "output"));
  CHECK(!pod.may(call_kind::upload_piece, {"wf", 0}, "bundle"));
  CHECK(!pod.may(call_kind::locate_inputs, {"wf", 1}, ""));
}

TEST_CASE("a pod loses its access with its attempt, but not by an outage") {
  connected_pod pod;
  CHECK(pod.access.check_attempt());
  pod.now_ms += actors::pod_access::check_interval_ms;
  pod.is_needed = error{ec::io, "no leader"};
  CHECK(pod.access.check_attempt().error().code == ec::unavailable);
  pod.is_needed = false;
  CHECK(pod.access.check_attempt().error().code == ec::unauthorized);
  CHECK(!pod.may(call_kind::read_blob, {"wf", 0}, "bundle"));
}

TEST_CASE("the token of a pod keeps any grant, and a shortened one is rejected") {
  for (std::uint32_t seed = 0; seed < 50; ++seed) {
    CAPTURE(seed);
    std::mt19937 random{seed};
    std::string grant(8 + random() % 300, '\0');
    for (auto& byte : grant)
      byte = static_cast<char>(random());
    const auto text = actors::pod_token_text({{actors::pod_client_id(grant) + ".ab", "cd"}, grant});
    const auto token = actors::parse_pod_token(text);
    REQUIRE(token);
    CHECK(token->grant == grant);
    CHECK(!actors::parse_pod_token(text.substr(0, random() % (text.size() - 4))));
  }
}
