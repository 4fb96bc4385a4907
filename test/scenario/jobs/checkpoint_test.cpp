#include "runtime/engine/entities/step/executors/checkpoint.hpp"
#include "runtime/engine/state/blob.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "test/scenario/support/world.hpp"

using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

/// A checkpoint is a digit, which is repeated as the digest of its blob.
class checkpoint_world : public world {
public:
  const model::blob_scope scope{"wf", 1};

  /// The step `a` runs after `data`.
  void start_training(const std::string& keys = {}) {
    push("\n    params: {rate: low}\n    dag: sequential\n    jobs: [job: {id: data, type: shell, "
         "command: x}, "
         "job: {id: a, type: shell, command: x, "
         + keys + "}]");
    start();
    done("data");
  }

  entity_id step(const run_at& of = {}) const {
    return step_entity(of.workflow, of.instance, time("workflow_run_id", of), "a");
  }

  step_state latest(const run_at& of = {}) const {
    return load_latest_attempt(step(of), reader().of(step(of))).value();
  }

  save_checkpoint request(char digit, const run_at& of = {}) const {
    return {latest(of).step_uuid,
            next_checkpoint_sequence(latest(of)),
            {"wf", 1, std::string(64, digit), 100, "file"}};
  }

  entity_id ledger() { return blob_owner(scope, options().shards); }

  void save(char digit, const run_at& of = {}) {
    REQUIRE(
      ask(ledger(), put_blob_rows{scope, std::string(64, digit), 100, 0, std::string(100, digit)}));
    REQUIRE(ask(step(of), request(digit, of)));
  }

  std::string loaded(const run_at& of = {}) const {
    REQUIRE(has_job("a", of));
    return latest(of).checkpoint.value_or(checkpoint_state{}).blob.sha256.substr(0, 1);
  }

  blob_totals totals() { return read_blob_totals(reader().of(ledger())).value(); }
};

} // namespace

TEST_CASE("retries and restarts get the last checkpoint, and a success releases it") {
  checkpoint_world w;
  w.start_training("params: {label: 'try ${step_attempt_id}'}");
  CHECK(w.loaded().empty());
  w.save('1');
  const auto row_count = w.row_count();
  w.save('2');
  CHECK(w.row_count() == row_count);
  w.platform_error("a");
  w.pass(600);
  CHECK(w.loaded() == "2");
  w.user_error("a");
  w.stop();
  w.restart();
  CHECK(w.loaded() == "2");
  w.save('3');
  w.kill_step("a");
  w.restart_step("a", {}, run_policy::restart_from_incomplete,
                 R"({"job_memory_mb": {"type": "LONG", "value": 64}})");
  CHECK(w.loaded() == "3");
  CHECK(w.totals() == blob_totals{.count = 1, .row_bytes = 100});
  w.done("a");
  CHECK(w.totals() == blob_totals{});
  w.restart_step("a");
  CHECK(w.loaded().empty());
}

TEST_CASE("a late save and an outdated attempt cannot replace a checkpoint") {
  checkpoint_world w;
  w.start_training();
  const auto first = w.request('1');
  w.save('1');
  CHECK(w.ask(w.step(), first));
  w.save('2');
  CHECK_FALSE(w.ask(w.step(), first));
  const auto outdated = w.request('3');
  w.platform_error("a");
  CHECK_FALSE(w.ask(w.step(), outdated));
  w.pass(600);
  CHECK_FALSE(w.ask(w.step(), outdated));
  CHECK(w.loaded() == "2");
}

TEST_CASE("other params, a repeated upstream step and a new beginning discard a checkpoint") {
  checkpoint_world w;
  w.start_training();
  const auto save_and_fail = [&](char digit) {
    w.save(digit);
    w.kill_step("a");
  };
  const auto check_discarded = [&](std::string_view cause) {
    CHECK(w.loaded().empty());
    CHECK(w.step_tells("a", cause));
    CHECK(w.totals() == blob_totals{});
  };
  save_and_fail('1');
  restart_instance order;
  order.run_params.set("rate", model::make_param(model::value{std::string{"high"}}));
  order.review.kept_steps = {"data"};
  REQUIRE(w.restart_with(order));
  check_discarded("are different");
  save_and_fail('2');
  w.restart_step("data");
  w.done("data");
  check_discarded("[data] has run again");
  save_and_fail('3');
  // The run that starts from the beginning does not reach the step.
  w.restart(run_policy::restart_from_beginning);
  w.kill_step("data");
  w.restart();
  w.done("data");
  check_discarded("from the beginning");
}

TEST_CASE("each iteration has its own checkpoint") {
  checkpoint_world w;
  w.push("jobs: [foreach: {id: f, loop_params: {x: [1, 2]}, jobs: [job: {id: a, type: shell, "
         "command: x}]}]");
  w.start();
  w.save('1', w.iteration("f", 1));
  CHECK(w.loaded(w.iteration("f", 2)).empty());
  w.save('2', w.iteration("f", 2));
  w.stop();
  w.restart();
  CHECK(w.loaded(w.iteration("f", 1)) == "1");
  CHECK(w.loaded(w.iteration("f", 2)) == "2");
  w.stop();
  w.restart(run_policy::restart_from_beginning);
  CHECK(w.loaded(w.iteration("f", 1)).empty());
  CHECK(w.totals() == blob_totals{});
}

TEST_CASE("the object of a released checkpoint is listed until a node has deleted it") {
  checkpoint_world w;
  w.start_training();
  const auto save = w.request('1');
  REQUIRE(w.ask(w.ledger(), record_blob_object{w.scope, save.blob.sha256, save.blob.size}));
  REQUIRE(w.ask(w.step(), save));
  w.done("a");
  CHECK(w.totals() == blob_totals{.pending_deletions = 1});
  CHECK(read_released_objects(w.reader().of(w.ledger()), 10).value() == std::vector{save.blob});
  for (auto repetition = 0; repetition < 2; ++repetition)
    REQUIRE(w.ask(w.ledger(), blob_objects_deleted{.blobs = {save.blob}}));
  CHECK(w.totals() == blob_totals{});
}
