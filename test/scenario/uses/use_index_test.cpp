#include "runtime/views/survey/lineage.hpp"
#include "test/scenario/uses/use_world.hpp"

namespace tutti::scenario {

using namespace engine;

namespace {

/// The IDs of the workflows on all pages.
std::set<std::string> all_affected(const world& w, const std::string& focus) {
  std::set<std::string> affected;
  std::vector<std::string> cursors{""};
  for (std::size_t i = 0; i < cursors.size(); ++i) {
    const auto page
      = views::survey::lineage(w.reader(), {.focus = focus, .affected = true, .cursor = cursors[i]})
          .value();
    CHECK(page.is_incomplete == (i == 0));
    for (const auto& workflow : page.affected.value())
      affected.insert(workflow.node.name);
    for (const auto& cursor : page.next_cursors)
      if (std::ranges::count(cursors, cursor) == 0)
        cursors.push_back(cursor);
  }
  return affected;
}

} // namespace

TEST_CASE("the index is not complete until every older workflow is in it") {
  use_world w;
  w.load_old_rows("protocol-5-announcing-workflow"); // The step `a` of `wf` announces `s`.
  CHECK(w.rows_with_prefix("eN") + w.rows_with_prefix("eA") == 0);
  w.hold_back = [](const entity_id&, const message& what) {
    return what.get_if<record_uses>() != nullptr;
  };
  w.upgrade();
  w.finish_walks();
  CHECK(views::survey::lineage(w.reader(), {.focus = "s"})->is_incomplete);
  CHECK(w.users_of_signal("s") == "wf a announces");
  w.hold_back = nullptr;
  w.upgrade();
  w.finish_walks();
  CHECK(!views::survey::lineage(w.reader(), {.focus = "s"})->is_incomplete);
  CHECK(w.users_of_signal("s") == "wf a announces");
}

TEST_CASE("only a step that computes a name reports it") {
  use_world w;
  auto reports = 0;
  w.hold_back = [&](const entity_id&, const message& what) {
    reports += what.get_if<record_uses>() ? 1 : 0;
    return false;
  };
  w.push(one_noop("announce: {s: {n: 1}}"), {.workflow = "child"});
  w.push("jobs: [subworkflow: {id: child}, job: {id: a, type: shell, script: x, wait_for: {s: {n: "
         "1}}}]");
  w.start();
  CHECK(reports == 0);
  w.done("a", 1,
         R"({"params": {}, "artifacts": {"maestro_dynamic_output": {"type": "DYNAMIC_OUTPUT",
         "signal_outputs": [{"type": "MAP", "evaluated_result": {"name": "t"}}]}}})");
  CHECK(reports == 1);
  CHECK(w.users_of_signal("t") == "wf a announces");
  w.hold_back = nullptr;
}

TEST_CASE("computed names replace the oldest, and a run with too many makes answers incomplete") {
  use_world w{true};
  w.push(one_noop());
  const auto report = [&](std::int64_t instance, std::size_t count) {
    record_uses names;
    for (std::size_t i = 0; i < count; ++i)
      names.computed.push_back({.name = fmt::format("s{}/{}", instance, i),
                                .role = use_role::announces,
                                .step_id = "a",
                                .origin = use_origin::job,
                                .instance_id = instance});
    w.post(workflow_entity("wf"), make_message(std::move(names)));
    w.settle();
    CHECK(w.rows_with_prefix("eg") == computed_uses_max);
  };
  report(1, computed_uses_max);
  report(2, 1);
  CHECK(w.users_of_signal("s1/0").empty());
  CHECK(w.users_of_signal("s2/0") == "wf a announces");
  CHECK(w.is_index_complete());
  report(3, computed_uses_max + 1);
  CHECK(!w.is_index_complete());
}

TEST_CASE("an event lists the steps that it has unblocked until it expires") {
  use_world w;
  w.options().signal_retention_ms = 400LL * 86'400'000;
  w.options().signals_kept = 1;
  w.options().deletion_rows_max = 2;
  w.push("jobs: [foreach: {id: each, loop_params: {i: [1, 2]}, jobs: [job: {id: b, type: noop, "
         "wait_for: {s: {n: 1}}}]}]");
  w.start();
  w.announce("s", R"({"n": 1})");
  w.announce("s", R"({"n": 2})");
  CHECK(w.users_of_signal("s", 1) == "wf b awaited");
  CHECK(w.users_of_signal("s", 2).empty());
  w.starts(4);
  CHECK(w.users({.name = "s", .event = 1}).size() == 5);
  w.pass(std::int64_t{410} * 86'400);
  w.finish_walks();
  CHECK(w.rows_with_prefix("#ub") == 0);
  CHECK(w.rows_of('n') == 1);
}

TEST_CASE("the pages of a lineage have all workflows downstream, also in a cycle") {
  use_world w{true};
  constexpr std::size_t consumers = 510;
  // With their signals, they exceed both the dependents of a node and the nodes of a page.
  auto request = definition(
    one_noop("wait_for: {s: {n: 1}}, announce: {a: {n: 1}, b: {n: 1}, c: {n: 1}, d: {n: 1}}"));
  for (std::size_t i = 0; i < consumers; ++i) {
    auto consumer = request;
    consumer.workflow.id = fmt::format("c{:03}", i);
    for (auto& output : *consumer.workflow.steps.front().signal_outputs)
      output.name += std::to_string(i);
    REQUIRE(
      w.ask(workflow_entity(consumer.workflow.id), push_definition{consumer, {"ana", {}, false}}));
  }
  w.push(one_noop("wait_for: {d499: {n: 1}}"), {.workflow = "leaf"});
  w.push(one_noop("wait_for: {d509: {n: 1}}, announce: {s: {n: 1}}"), {.workflow = "source"});
  auto affected = all_affected(w, "workflow:source");
  affected.erase("source");
  CHECK(affected.size() == consumers + 1);
  CHECK(views::survey::lineage(w.reader(), {.focus = "s"})->nodes.at(1).node.name == "source");
}

} // namespace tutti::scenario
