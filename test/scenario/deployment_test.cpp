#include "runtime/base/error_reasons.hpp"
#include "runtime/base/md5.hpp"
#include "runtime/dsl/dsl.hpp"
#include "runtime/engine/entities/record/state.hpp"
#include "runtime/engine/entities/signal/source/rules.hpp"
#include "runtime/engine/entities/signal/source/state.hpp"
#include "runtime/engine/entities/workflow/bundles.hpp"
#include "runtime/engine/messages/blob_reasons.hpp"
#include "runtime/engine/messages/deployment_reasons.hpp"
#include "runtime/engine/state/deployment_history.hpp"
#include "runtime/plans/deployment_plan.hpp"
#include "runtime/plans/unfinished_runs.hpp"
#include "runtime/views/rows.hpp"
#include "test/scenario/support/world.hpp"

using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

constexpr std::int64_t one_day_s = 86'400;

/// The engine does not verify digests.
std::string digest_of(const std::string& bytes) {
  return md5_hex(bytes) + md5_hex(bytes);
}

project_object file(const std::string& id, const std::string& keys = "params: {n: 1}",
                    const std::string& job = "job: {id: a, type: noop}") {
  push_definition push;
  push.request = dsl::read_workflow("tutti: 2\nworkflow: {id: " + id + ", owner: 'project:p', "
                                    + keys + ", jobs: [" + job + "]}")
                   .value();
  push.deployed.emplace().mark.project = "p";
  for (const auto& digest : bundles_of(push.request.workflow))
    push.deployed->bundle_sizes.set(digest, 4);
  return {.name = id, .definition = packed_push{push}};
}

project_object file_with_code(const std::string& id, const std::string& code) {
  return file(id, "params: {n: 1}",
              "job: {id: a, type: shell, script: x, bundle: 'blob:sha256:" + digest_of(code)
                + "'}");
}

project_object removed(const std::string& id) {
  return {.name = id, .action = object_action::retire};
}

class deployment_world : public world {
public:
  const deployment_target target{"p"};
  const entity_id project = deployments_entity("p");
  queue_action queued = queue_action::keep;

  std::string upload(const std::string& bytes) {
    REQUIRE(ask(project, put_blob_rows{project_blob_scope("p"), digest_of(bytes), std::ssize(bytes),
                                       0, bytes}));
    return digest_of(bytes);
  }

  deployment latest() const { return read_latest_deployment(reader().of(project), target).value(); }

  accept_deployment prepare(std::vector<project_object> objects, const std::string& code = {}) {
    REQUIRE(compare_objects(reader(), target, objects));
    deployment entry{.number = latest().number + 1, .uuid = make_uuid()};
    entry.manifest = upload(entry.uuid);
    if (!code.empty())
      entry.bundles = {upload(code)};
    for (auto& object : objects)
      if (auto* push = std::get_if<packed_push>(&object.definition))
        push->deployed.mark.number = entry.number;
    const auto oldest
      = find_unfinished_runs(reader(), {{"p", entry.number - 1}, 0, queued != queue_action::keep},
                             objects)
          .value()
          .oldest_deployment;
    const auto batches = deployment_batches(objects, {target, entry.number, reader().shards, "ci",
                                                      now, true, oldest, queued})
                           .value();
    for (const auto& batch : batches)
      entry.batches.push_back(upload(model::encode(batch)));
    return {entry};
  }

  void complete(const accept_deployment& request) {
    REQUIRE(ask(project, request));
    REQUIRE_FALSE(is_being_applied(latest()));
    REQUIRE(latest().failures.empty());
  }

  void deploy(std::vector<project_object> objects, const std::string& code = {}) {
    complete(prepare(std::move(objects), code));
  }

  workflow_state stored(const std::string& id) const {
    return views::read_workflow(reader(), id).value().value_or(workflow_state{});
  }

  bool has_blob(const std::string& bytes) const {
    return project_blob_size(reader().of(project), "p", digest_of(bytes)).value().has_value();
  }

  void deactivate(const std::string& id) {
    REQUIRE(ask(workflow_entity(id), change_activation{.version = {}, .caller = "on-call"}));
  }
};

project_object waiting_parent(const std::string& keys = "params: {n: 1}") {
  return file(
    "p.parent", "dag: sequential, " + keys,
    "job: {id: a, type: shell, command: x}, subworkflow: {id: call, workflow_id: p.child}");
}

class pinning_world : public deployment_world {
public:
  /// Lets a parent continue, and returns the version that it calls.
  std::int64_t called_version(std::int64_t instance) {
    done("a", {instance, 0, "p.parent"});
    return time("workflow_version_id", {stored("p.child").latest_instance_id, 0, "p.child"});
  }

  void start_version(const std::string& version) {
    auto order = start_order();
    order.version = version;
    REQUIRE(start_with(order, "p.parent"));
  }
};

} // namespace

TEST_CASE("a deployment of more workflows than one batch has creates one version of each") {
  deployment_world w;
  std::vector<project_object> files(300);
  for (std::size_t i = 0; i < files.size(); ++i)
    files[i] = file("p.w" + std::to_string(i));
  const auto request = w.prepare(files);
  // Each deployment also has a batch that opens it, and one that completes it.
  CHECK(request.planned.batches.size() == 2 + 2);
  w.complete(request);
  w.complete(request);
  CHECK(std::ranges::all_of(files, [&](const auto& one) {
    return w.stored(one.name).active_version == 1;
  }));
  CHECK(w.prepare(files).planned.batches.size() == 2);
}

TEST_CASE("each deployment has its version of a workflow, whatever was pushed in between") {
  deployment_world w;
  w.deploy({file("p.other")});
  w.deploy({file("p.a")});
  auto single = std::get<packed_push>(file("p.a", "params: {n: 2}").definition).unpack().value();
  single.deployed.reset();
  REQUIRE(w.ask(workflow_entity("p.a"), single));
  w.deploy({file("p.a", "params: {n: 3}")});
  w.deploy({file("p.a", "params: {n: 3}")});
  const auto version_in = [&](std::int64_t number) {
    return deployed_version_as_of(w.reader().of(workflow_entity("p.a")), w.stored("p.a"),
                                  {"p", number})
      .value();
  };
  CHECK(version_in(1) == 0);
  CHECK(version_in(2) == 1);
  CHECK(version_in(3) == 3);
  CHECK(version_in(4) == 3);
}

TEST_CASE("a stored batch with pins makes a caller use the new version of its subworkflow") {
  deployment_world w;
  w.deploy({file("p.child")});
  auto request = w.prepare({file("p.child", "params: {n: 2}"), waiting_parent()});
  // Release 0.6.0 wrote these pins, and its deployment may be unfinished at the upgrade.
  for (auto& digest : request.planned.batches) {
    auto batch = model::decode<deployment_batch>(
                   read_project_blob(w.reader().of(w.project), "p", digest).value())
                   .value();
    for (auto& write : batch.writes) {
      write.is_pinned = write.to == workflow_entity("p.child");
      if (write.to == workflow_entity("p.parent"))
        write.pins.set("call", "p.child");
    }
    digest = w.upload(model::encode(batch));
  }
  w.complete(request);
  const auto parent = views::read_version(w.reader(), "p.parent", 1).value().value();
  const auto& called = parent.workflow.steps.at(1).params->find("subworkflow_version")->literal;
  CHECK(*called->as<std::string>() == "2");
}

TEST_CASE("a deployment is rejected while another is applied, and after it") {
  deployment_world w;
  const auto first = w.prepare({file("p.a")});
  const auto second = w.prepare({file("p.b")});
  w.hold_back = [](const entity_id& to, const message&) { return to.workflow_id == "p.a"; };
  REQUIRE(w.ask(w.project, first));
  CHECK(w.ask(w.project, second).error().reason == error_reason::deployment_in_progress);
  CHECK_FALSE(w.ask(w.project, forget_deployments{}));
  w.hold_back = {};
  w.post(w.project, make_message(object_deployed{.failure = "no space"}));
  w.settle();
  CHECK(w.ask(w.project, second).error().reason == error_reason::state_changed);
  CHECK(w.latest().failures.size() == 1);
  CHECK(w.stored("p.b").latest_version == 0);
}

TEST_CASE("a deployment whose uploads have expired changes nothing") {
  deployment_world w;
  for (auto i = 0; i < 300; ++i)
    w.upload(std::to_string(i));
  const auto request = w.prepare({file_with_code("p.a", "code")}, "code");
  w.pass(3599);
  CHECK(w.has_blob("code"));
  w.pass(10);
  for (auto i = 0; i < 300; ++i)
    REQUIRE_FALSE(w.has_blob(std::to_string(i)));
  CHECK(w.ask(w.project, request).error().reason == error_reason::bundle_not_found);
  CHECK(w.latest().number == 0);
}

TEST_CASE("a deactivation between the plan and its commit outlasts the deployment") {
  deployment_world w;
  w.deploy({file("p.a"), file("p.b")});
  const auto request = w.prepare({file("p.a", "params: {n: 2}"), file("p.b", "params: {n: 2}")});
  w.deactivate("p.a");
  w.complete(request);
  CHECK(w.stored("p.a").latest_version == 2);
  CHECK(w.stored("p.a").active_version == 0);
  w.deploy({removed("p.a"), removed("p.b")});
  CHECK(w.stored("p.b").active_version == 0);
  w.deploy({file("p.a", "params: {n: 2}"), file("p.b", "params: {n: 2}")});
  CHECK(w.stored("p.a").active_version == 0);
  CHECK(w.stored("p.b").active_version == 3);
}

TEST_CASE("runs that start after the plan do not keep a deployment from changing the strategy") {
  deployment_world w;
  w.deploy({file("p.a", "run_strategy: parallel", "job: {id: a, type: shell, script: x}")});
  const auto request = w.prepare({file("p.a", "run_strategy: first_only")});
  w.start("p.a");
  w.start("p.a");
  w.complete(request);
  CHECK(w.stored("p.a").active_version == 2);
}

TEST_CASE("a project keeps a bundle while its history has it") {
  deployment_world w;
  for (auto i = 1000; i <= 1000 + production_deployments_kept; ++i)
    w.deploy({file_with_code("p.a", std::to_string(i))}, std::to_string(i));
  w.pass(3 * one_day_s);
  CHECK_FALSE(read_deployment(w.reader().of(w.project), w.target, 1));
  CHECK_FALSE(w.has_blob("1000"));
  CHECK(w.has_blob("1001"));
  w.deploy({file_with_code("p.a", "1001")}, "1001");
  w.pass(3 * one_day_s);
  CHECK(w.has_blob("1001"));
  CHECK(w.start("p.a") == 1);
}

TEST_CASE("a project keeps a bundle until the last workflow that uses it is deleted") {
  deployment_world w;
  w.deploy({file_with_code("p.a", "code"), file_with_code("p.b", "code")}, "code");
  REQUIRE(w.ask(w.project, forget_deployments{}));
  REQUIRE(w.ask(workflow_entity("p.a"), delete_workflow{"ana"}));
  w.pass(3 * one_day_s);
  CHECK(w.has_blob("code"));
  REQUIRE(w.ask(workflow_entity("p.b"), delete_workflow{"ana"}));
  CHECK_FALSE(w.has_blob("code"));
  w.pass(one_day_s);
}

TEST_CASE("the limit of connections rejects a plan, but not an accepted deployment") {
  deployment_world w;
  const auto connection = [](const std::string& name, std::size_t size) {
    model::connection value;
    value.name = name;
    value.description.assign(size, 'x');
    return project_object{.kind = object_kind::connection, .name = name, .definition = value};
  };
  const auto is_rejected = [&](std::size_t size) {
    std::vector objects{connection("p/other", size)};
    REQUIRE(compare_objects(w.reader(), w.target, objects));
    return objects[0].refusal.has_value();
  };
  const auto put = [&](int key, const std::optional<std::string>& value) {
    return w
      .ask(records_entity(),
           change_records{
             {{.table = model::connections_table, .key = std::to_string(key), .value = value}}})
      .has_value();
  };
  constexpr std::size_t size = 200'000;
  CHECK(is_rejected(record_value_max));
  CHECK_FALSE(is_rejected(size));
  const auto accepted = w.prepare({connection("p/a", size), connection("p/b", size)});
  for (auto key = 0; put(key, std::string(size, 'x')); ++key)
    REQUIRE(key < 200);
  CHECK(is_rejected(size));
  w.complete(accepted);
  CHECK(put(0, std::nullopt));
}

TEST_CASE("the limit of sources rejects a plan, but not an accepted deployment") {
  deployment_world w;
  std::vector<project_object> sources;
  for (auto i = 0; std::ssize(sources) < sources_per_shard_max + 2; ++i) {
    model::source value;
    value.signal = "p.s" + std::to_string(i);
    value.type = "webhook";
    if (shard_of(signal_entity(value.signal), w.reader().shards) == 0)
      sources.push_back({.kind = object_kind::source, .name = value.signal, .definition = value});
  }
  std::vector last{sources.back()};
  sources.pop_back();
  const auto racing = std::get<model::source>(sources.back().definition);
  sources.pop_back();
  const auto accepted = w.prepare(sources);
  REQUIRE(w.ask(signal_entity(racing.signal), put_source{racing}));
  w.complete(accepted);
  REQUIRE(compare_objects(w.reader(), w.target, last));
  CHECK(last[0].refusal.has_value());
}

TEST_CASE("a run calls the child of its deployment, although that was changed and retired") {
  pinning_world w;
  for (const auto* keys : {"params: {n: 1}", "params: {n: 2}"}) {
    w.deploy({waiting_parent(), file("p.child", keys)});
    w.start("p.parent");
  }
  w.deploy({waiting_parent(), removed("p.child")});
  w.start("p.parent");
  CHECK(w.called_version(1) == 1);
  CHECK(w.called_version(2) == 2);
  w.done("a", {3, 0, "p.parent"});
  CHECK(w.run({3, 0, "p.parent"}) == "FAILED");
}

TEST_CASE("a start of a replaced version belongs to the last deployment that had it") {
  pinning_world w;
  w.deploy({waiting_parent(), file("p.child")});
  w.deploy({waiting_parent(), file("p.child", "params: {n: 2}")});
  w.deploy({waiting_parent("params: {n: 3}"), file("p.child", "params: {n: 3}")});
  w.start_version("1");
  CHECK(w.called_version(1) == 2);
  REQUIRE(
    w.ask(workflow_entity("p.child"), change_activation{.version = "1", .caller = "on-call"}));
  w.start_version("active");
  CHECK(w.called_version(2) == 1);
}

TEST_CASE("a restart keeps its deployment unless it names a version") {
  pinning_world w;
  w.deploy({waiting_parent(), file("p.child")});
  w.start("p.parent");
  w.stop({1, 0, "p.parent"});
  w.deploy({waiting_parent(), file("p.child", "params: {n: 2}")});
  REQUIRE(w.restart(run_policy::restart_from_beginning, {1, 0, "p.parent"}) == "CREATED");
  CHECK(w.called_version(1) == 1);
  restart_instance order;
  order.policy = run_policy::restart_from_beginning;
  order.uuid = w.make_uuid();
  order.version = restart_version{.name = "active"};
  REQUIRE(w.restart_with(order, {1, 0, "p.parent"}));
  CHECK(w.called_version(1) == 2);
}

TEST_CASE("a call waits until its deployment is complete") {
  pinning_world w;
  const auto files = [](const std::string& params) {
    return std::vector{file("p.parent", "params: {callee: p.child, " + params + "}",
                            "subworkflow: {id: a, workflow_id: '${callee}'}"),
                       file("p.child", "params: {" + params + "}")};
  };
  w.deploy(files("n: 1"));
  std::vector<message_ptr> held;
  w.hold_back = [&](const entity_id& to, const message& what) {
    if (to.workflow_id == "p.child")
      held.push_back(what.is<start_run>() ? make_message(what.get<start_run>())
                                          : make_message(what.get<deploy_object>()));
    return to.workflow_id == "p.child";
  };
  REQUIRE(w.ask(w.project, w.prepare(files("n: 2"))));
  w.start("p.parent");
  w.hold_back = {};
  REQUIRE(held.size() == 2);
  for (const auto& overtaking : {held[1], held[0]})
    w.post(workflow_entity("p.child"), overtaking);
  w.settle();
  CHECK(w.time("workflow_version_id", {1, 0, "p.child"}) == 2);
}

TEST_CASE("the bundle of a child outlives the history while a run may call it") {
  pinning_world w;
  for (auto i = 1000; i <= 1002 + production_deployments_kept; ++i) {
    w.deploy({waiting_parent(), file_with_code("p.child", std::to_string(i))}, std::to_string(i));
    if (i == 1001)
      w.start("p.parent");
  }
  w.pass(3 * one_day_s);
  CHECK_FALSE(w.has_blob("1000"));
  CHECK(w.called_version(1) == 2);
}

TEST_CASE("a moved run equals a new run, in a queue of several slices") {
  pinning_world w;
  const std::string job = "job: {id: a, type: noop, params: {seen: '${n}'}}";
  w.deploy({file("wf", "params: {n: bad}", job + ", job: {id: b, type: noop}")});
  REQUIRE(w.ask(workflow_entity("wf"), pause_workflow{true, "ana"}));
  w.starts(102);
  w.queued = queue_action::move;
  w.deploy({file("wf", "params: {n: good}", job)});
  w.start();
  REQUIRE(w.ask(workflow_entity("wf"), pause_workflow{false, "ana"}));
  for (const auto instance : {1, 102, 103}) {
    CHECK(w.steps(instance) == "a#1 SUCCEEDED");
    CHECK(w.step_param("a", "seen", instance) == "\"good\"");
    CHECK(w.time("deployment_number", instance) == 2);
  }
}

TEST_CASE("a rollback stops only the queued runs that would reach a replaced definition") {
  pinning_world w;
  for (const auto* keys : {"params: {n: good}", "params: {n: bad}"}) {
    w.deploy({waiting_parent(), file("p.child", keys), file("wf")});
    for (const auto* id : {"p.parent", "wf"}) {
      REQUIRE(w.ask(workflow_entity(id), pause_workflow{true, "ana"}));
      w.start(id);
    }
  }
  w.queued = queue_action::stop;
  w.deploy({waiting_parent(), file("p.child", "params: {n: good}"), file("wf")});
  CHECK(w.run({1, 0, "p.parent"}) == "CREATED");
  CHECK(w.run({2, 0, "p.parent"}) == "STOPPED");
  CHECK(w.runs(2) == "CREATED CREATED");
}

TEST_CASE("a retired source keeps its cursor, but not for another owner or after a deletion") {
  pinning_world w;
  model::source source;
  source.signal = "p.s";
  source.type = "tickets";
  source.every_ms = 1000;
  const auto signal = signal_entity("p.s");
  const auto& shard = w.reader().of(signal);
  const auto cursor_after = [&](const std::string& owner, bool is_deleted) {
    source.owner = "project:p";
    REQUIRE(w.ask(signal, put_source{source}));
    REQUIRE(
      w.ask(signal, commit_source{.fence = read_source_state(shard, "p.s").value()->status.fence,
                                  .cursor = "7"}));
    w.deploy({{.kind = object_kind::source, .name = "p.s", .action = object_action::retire}});
    CHECK(due_sources(shard, "tickets", w.now + 5000).value().empty());
    if (is_deleted)
      REQUIRE(w.ask(signal, delete_source{}));
    source.owner = owner;
    REQUIRE(w.ask(signal, put_source{source}));
    return read_due_check(shard, "p.s", w.now).value()->cursor;
  };
  CHECK(cursor_after("project:p", false) == "7");
  CHECK(cursor_after("project:p", true).empty());
  CHECK(cursor_after("carl", false).empty());
}
