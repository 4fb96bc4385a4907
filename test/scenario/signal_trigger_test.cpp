#include "test/scenario/support/world.hpp"

/// Signals that start workflows (spec 06 §4, §7).
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

const std::string on_a = R"([{"definitions": {"A": {}}}])";
const std::string on_a_and_b = R"([{"definitions": {"A": {}, "B": {}}}])";

/// The signals that started an instance: `{"A":2}`.
std::string started_by(const world& w, std::int64_t instance) {
  return model::to_text(w.view(instance).at("initiator").at("signal_id_map"));
}

std::size_t instances(const world& w) {
  return w.rows_of('S');
}

/// Different params make different signals.
std::int64_t next(world& w, const std::string& name, const std::string& more = {}) {
  static std::int64_t n = 0;
  return w.announce(name, "{" + more + (more.empty() ? "" : ", ") + R"("x": )" + std::to_string(++n)
                            + "}");
}

} // namespace

TEST_CASE("a trigger starts a run for each signal that comes after the activation") {
  world w;
  next(w, "A");
  w.push(one_noop(), {.triggers = on_a});
  CHECK(instances(w) == 0);
  next(w, "A");
  next(w, "A");
  CHECK(instances(w) == 2);
  CHECK(w.runs(2) == "SUCCEEDED SUCCEEDED");
  CHECK(started_by(w, 1) == R"({"A":2})");
  CHECK(started_by(w, 2) == R"({"A":3})");
  auto initiator = w.view(1).at("initiator").as_object();
  CHECK(initiator.at("type") == "SIGNAL");
  CHECK(initiator.at("depth") == 0);
  CHECK(initiator.contains("trigger_uuid"));
}

TEST_CASE("a trigger on two signals takes the lowest of each that no match has passed over") {
  world w;
  w.push(one_noop(), {.triggers = on_a_and_b});
  next(w, "A");
  CHECK(instances(w) == 0);
  next(w, "B");
  CHECK(started_by(w, 1) == R"({"A":1,"B":1})");
  next(w, "A");
  next(w, "A");
  next(w, "B");
  CHECK(started_by(w, 2) == R"({"A":2,"B":2})");
  CHECK(instances(w) == 2);
  next(w, "B");
  CHECK(started_by(w, 3) == R"({"A":3,"B":3})");
  CHECK(w.rows_of('c') == 0);
}

TEST_CASE("joined signals have equal values; what a match passes over is never used") {
  world w;
  w.push(one_noop(), {.triggers = R"([{"definitions": {"A": {"join_keys": ["k"]},
                                   "B": {"join_keys": ["m"]}}}])"});
  next(w, "A", R"("k": 1)");
  next(w, "A", R"("k": 2)");
  next(w, "B", R"("m": "2")");
  next(w, "B");
  CHECK(instances(w) == 0);
  next(w, "B", R"("m": 2)");
  CHECK(started_by(w, 1) == R"({"A":2,"B":3})");
  next(w, "B", R"("m": 1)");
  CHECK(instances(w) == 1);
  CHECK(w.rows_of('c') == 1);
  CHECK(w.rows_of('j') == 1);
}

TEST_CASE("match params are conditions on one instance") {
  world w;
  w.push(one_noop(), {.triggers = R"([{"definitions": {"A": {"match_params":
                                   {"watermark": {"value": 10, "operator": ">="}}}}}])"});
  w.announce("A", R"({"watermark": 9})");
  w.announce("A", R"({"watermark": "10"})");
  CHECK(instances(w) == 0);
  w.announce("A", R"({"watermark": 10})");
  CHECK(started_by(w, 1) == R"({"A":3})");
}

TEST_CASE("a workflow param that reads an event fails the run, and names the remedy") {
  world w;
  w.push(R"~(
    params: {"!from<long>": "params.getFromSignal('A', 'day')"}
    jobs: [job: {id: a, type: noop}])~",
         {.triggers = R"([{"definitions": {"A": {}}}])"});
  w.announce("A", R"({"day": 7})");
  CHECK(w.run() == "FAILED");
  CHECK(boost::json::serialize(w.view()).find("move the expression to a step") != std::string::npos);
}

TEST_CASE("steps read the params of the trigger and of its signals, also inside loops") {
  world w;
  w.push(R"~(
    params: {"!from<string>": "params.getFromSignal('p')"}
    jobs:
      - job: {id: a, type: noop, params: {"!x<long>": "A__day"}, transition: [loop]}
      - foreach:
          id: loop
          loop_params: {i: [1]}
          jobs: [job: {id: in, type: noop, params: {"!x<long>": "params.getFromSignal('A', 'day')"}}])~",
         {.triggers = R"([{"definitions": {"A": {}},
                        "params": {"p": {"type": "STRING", "value": "v"}}}])"});
  w.announce("A", R"({"day": 7})");
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.step_param("a", "x") == "7");
  CHECK(w.step_param("in", "x", w.iteration("loop", 1)) == "7");
  CHECK(w.view().at("params").at("from").at("evaluated_result") == "v");
  CHECK(w.view().at("initiator").at("params").at("p").at("evaluated_result") == "v");
}

TEST_CASE("a condition that is false or fails starts nothing, and its signals are used up") {
  for (auto condition : {"1 > 2", "nothing > 1", "1 +"}) {
    CAPTURE(condition);
    test::engine_world w;
    auto trigger = std::string{R"("signal_triggers": [{"definitions": {"A": {}}, "condition": ")"}
                   + condition + "\"}]";
    w.push(R"({"id": "wf", )" + trigger + R"(, "steps": [{"step": {"id": "a", "type": "NoOp"}}]})");
    announce_signal order;
    order.what.name = "A";
    CHECK(w.ask(signal_entity("A"), order));
    auto told = views::signal_triggers(w.reader(), "wf")->as_array().at(0).as_object();
    CHECK(told.at("matches") == 1);
    CHECK(told.at("skipped") == 1);
    CHECK(told.at("used_signals").at("A") == 1);
    CHECK(views::latest_run(w.reader(), "wf", 1).value() == 0);
  }
}

TEST_CASE("equal texts of dedup_expr start one run only") {
  world w;
  w.push(one_noop(), {.triggers = R"([{"definitions": {"A": {}}, "dedup_expr": "'x'"}])"});
  next(w, "A");
  next(w, "A");
  CHECK(instances(w) == 1);
}

TEST_CASE("a version with the same trigger keeps it, another text begins anew") {
  world w;
  w.push(one_noop(), {.triggers = on_a_and_b});
  next(w, "A");
  w.push(one_job(), {.triggers = on_a_and_b});
  next(w, "B");
  CHECK(started_by(w, 1) == R"({"A":1,"B":1})");
  next(w, "A");
  w.push(one_noop(), {.triggers = R"([{"definitions": {"B": {}, "A": {}}}])"});
  next(w, "B");
  CHECK(instances(w) == 1);
  next(w, "A");
  CHECK(started_by(w, 2) == R"({"B":2,"A":3})");
  w.done("a");
  CHECK(w.rows_of('w') == 2);
}

TEST_CASE("a workflow without an active version, or with triggers disabled, is not started") {
  world w;
  w.push(one_noop(), {.triggers = on_a});
  CHECK(w.ask(workflow_entity("wf"), change_activation{"", "tester"}));
  next(w, "A");
  CHECK(w.rows_of('w') == 0);
  CHECK(w.ask(workflow_entity("wf"), change_activation{"latest", "tester"}));
  CHECK(instances(w) == 0);
  next(w, "A");
  CHECK(instances(w) == 1);
  change_properties off;
  off.request.properties.emplace();
  off.request.properties->signal_trigger_disabled = true;
  CHECK(w.ask(workflow_entity("wf"), off));
  next(w, "A");
  CHECK(instances(w) == 1);
  off.request.properties->signal_trigger_disabled = false;
  CHECK(w.ask(workflow_entity("wf"), off));
  next(w, "A");
  CHECK(instances(w) == 2);
}

TEST_CASE("a deleted workflow hears of no signal, and nothing of its triggers is left") {
  world w;
  w.push(one_noop(), {.triggers = on_a_and_b});
  next(w, "A");
  CHECK(w.ask(workflow_entity("wf"), delete_workflow{"tester"}));
  w.pass(60);
  next(w, "B");
  for (auto table : {'w', 't', 'c', 'j'})
    CHECK(w.rows_of(table) == 0);
}

TEST_CASE("a start that finds the queue full comes again when there is room") {
  world w;
  w.options().queued_starts_max = 1;
  w.push(one_job(), {.triggers = on_a});
  for (auto i = 0; i < 4; ++i)
    next(w, "A");
  CHECK(instances(w) == 2);
  for (auto i = 1; i <= 4; ++i) {
    w.pass(20);
    w.done("a", i);
  }
  CHECK(instances(w) == 4);
  CHECK(w.runs(4) == "SUCCEEDED SUCCEEDED SUCCEEDED SUCCEEDED");
}

TEST_CASE("a step that announces a signal starts the workflow behind it") {
  world w;
  w.push(one_noop(), {.workflow = "first", .outputs = {{"a", R"([{"name": "A"}])"}}});
  w.push(one_noop(), {.triggers = on_a});
  w.start("first");
  CHECK(started_by(w, 1) == R"({"A":1})");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("held starts of a deleted workflow do not reach the next one of its id") {
  world w;
  w.options().queued_starts_max = 0;
  w.push(one_noop(), {.triggers = on_a});
  next(w, "A");
  REQUIRE(w.ask(workflow_entity("wf"), delete_workflow{"tester"}));
  w.pass(4);
  w.options().queued_starts_max = 10;
  w.push(one_noop(), {.triggers = on_a});
  w.pass(60);
  CHECK(instances(w) == 0);
}

TEST_CASE("instances that wait for a partner are forgotten when they are old; the newest stay") {
  world w;
  w.options().signals_kept = 2;
  w.options().signal_retention_ms = 100'000;
  w.options().deletion_rows_max = 3;
  w.push(one_noop(), {.triggers = R"([
    {"definitions": {"A": {"join_keys": ["k"]}, "B": {"join_keys": ["k"]}}},
    {"definitions": {"A": {}, "C": {}}}])"});
  for (auto i = 0; i < 10; ++i)
    next(w, "A", R"("k": 1)");
  w.pass(99);
  CHECK(w.rows_of('c') == 20);
  w.pass(10);
  CHECK(w.rows_of('c') == 4);
  CHECK(w.rows_of('j') == 2);
  next(w, "B", R"("k": 1)");
  CHECK(started_by(w, 1) == R"({"A":9,"B":1})");
}

TEST_CASE("a trigger that goes takes along its timer for old instances") {
  world w;
  w.push(one_noop(), {.triggers = on_a_and_b});
  for (auto i = 0; i < 12; ++i)
    next(w, "A");
  w.push(one_noop());
  CHECK(w.rows_of('c') == 0);
}

TEST_CASE("an instance that a match has used does not count when it is told again") {
  world w;
  w.push(one_noop(), {.triggers = on_a_and_b});
  next(w, "A");
  next(w, "B");
  next(w, "B");
  std::string trigger{w.view(1).at("initiator").at("trigger_uuid").as_string()};
  w.post(triggers_entity("wf"), make_message(signal_came{trigger, 0, "A", 1, {}}));
  w.settle();
  CHECK(instances(w) == 1);
}
