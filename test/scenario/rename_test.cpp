#include "runtime/engine/definition/environment.hpp"
#include "runtime/model/trial_ids.hpp"
#include "runtime/plans/workflow_names.hpp"
#include "test/scenario/support/world.hpp"

#include <fmt/format.h>

/// Renamed workflows, and calls of workflows that have moved between projects.
namespace tutti::scenario {

using namespace engine;

namespace {

/// Does what the API does with a push. An owner with `@` is an environment.
status push_named(world& w, const std::string& id, const std::string& keys,
                  const std::vector<std::string>& earlier_ids = {},
                  const std::string& owner = "sales") {
  auto request = definition(keys, {.workflow = id});
  request.properties->owner->name = model::project_owner(owner);
  if (!earlier_ids.empty())
    request.workflow.renamed_from = earlier_ids;
  if (!model::environment_part_of(owner).empty())
    REQUIRE(adapt_to_environment({.name = owner, .base = "sales"}, request, {}));
  const auto rows = w.reader();
  const auto resolved = TUTTI_TRY(workflow_names{&rows}.resolve(
    request.workflow, [](const auto&, const auto&) { return status{unit{}}; }));
  for (const auto& alias : resolved.aliases)
    REQUIRE(w.ask(workflow_entity(alias), set_alias{request.workflow.id}));
  REQUIRE(w.ask(workflow_entity(request.workflow.id), push_definition{request, {"ci", {}, false}}));
  return unit{};
}

std::string caller_keys(const std::string& callee, bool is_computed = true) {
  return fmt::format("\n    params: {{callee: {}}}\n    run_strategy: parallel\n"
                     "    jobs: [subworkflow: {{id: c, workflow_id: '{}'}}]",
                     callee, is_computed ? "${callee}" : callee);
}

/// Empty if there is no such workflow.
workflow_state named_state(const world& w, const std::string& id) {
  return find_named_workflow(w.reader(), id).value().value_or(workflow_state{});
}

std::string history_of(const world& w, const std::string& id) {
  const auto state = named_state(w, id);
  auto history = fmt::format("paused={}", state.paused);
  for (std::int64_t instance = 1; instance <= state.latest_instance_id; ++instance) {
    const run_at run{instance, 0, state.workflow_id};
    history += fmt::format("\n{} run {} at {}", w.run(run), w.time("workflow_run_id", run),
                           w.time("create_time", run));
  }
  return history + "\n";
}

/// Without `renames`, each rename and rollback is a push under the same ID.
std::string generated_history(unsigned seed, bool renames) {
  const auto keys = R"(
    schedule: "*/10 * * * *"
    start_on: {left: {day: $day}, right: {day: $day}}
    params: {day: none}
    jobs: [job: {id: a, type: sleep, sleep_seconds: 90}])";
  world w{seed % 2 == 0};
  std::mt19937 random{seed};
  std::vector<std::string> ids{"sales.first"};
  REQUIRE(push_named(w, ids.front(), keys));
  std::int64_t call = 0;
  for (auto turn = 0; turn < 40; ++turn) {
    const auto id = ids[random() % ids.size()];
    const auto is_odd = random() % 2 == 1;
    switch (random() % 8) {
      case 0:
        ids.push_back(renames ? fmt::format("sales.name{}", turn) : id);
        REQUIRE(push_named(w, ids.back(), keys, std::vector<std::string>(renames ? 1 : 0, id)));
        break;
      case 1:
        REQUIRE(push_named(w, id, keys));
        break;
      case 2:
        w.start(named_state(w, id).workflow_id);
        break;
      case 3:
        REQUIRE(push_named(w, "wf", caller_keys(id, is_odd)));
        call = w.start();
        break;
      case 4:
        if (call != 0 && w.stop(call).starts_with("STOPPED"))
          CHECK(w.restart(run_policy::restart_from_incomplete, call) == "CREATED");
        break;
      case 5:
        w.announce(is_odd ? "left" : "right", fmt::format(R"({{"day": "d{}"}})", turn / 20));
        break;
      case 6:
        REQUIRE(
          w.ask(workflow_entity(named_state(w, id).workflow_id), pause_workflow{is_odd, "ana"}));
        break;
      default:
        w.pass(400);
    }
  }
  return history_of(w, ids.back()) + history_of(w, "wf");
}

} // namespace

TEST_CASE("a history with renames and rollbacks equals the same history without them") {
  std::string all;
  for (unsigned seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    const auto expected = generated_history(seed, false);
    CHECK(generated_history(seed, true) == expected);
    all += expected;
  }
  CHECK(all.find("SUCCEEDED run 2") != std::string::npos);
}

TEST_CASE("a rename merges no histories, and a deletion frees all IDs") {
  world w;
  REQUIRE(push_named(w, "a", one_noop()));
  REQUIRE(push_named(w, "b", one_noop()));
  CHECK_FALSE(push_named(w, "b", one_noop(), {"a"}));
  CHECK_FALSE(w.ask(workflow_entity("b"), set_alias{"a"}));
  REQUIRE(push_named(w, "c", one_noop(), {"a"}));
  CHECK(said(w.start_with(w.start_order(), "c")) == "404");
  REQUIRE(w.ask(workflow_entity("a"), delete_workflow{"ana"}));
  for (auto round = 0; round < 5; ++round)
    w.pass(60);
  REQUIRE(push_named(w, "a", one_noop()));
  REQUIRE(push_named(w, "c", one_noop()));
  CHECK(named_state(w, "c").workflow_id == "c");
}

TEST_CASE("aliases whose pushes never arrived fail a call, also in a cycle") {
  world w;
  REQUIRE(w.ask(workflow_entity("a"), set_alias{"b"}));
  REQUIRE(w.ask(workflow_entity("b"), set_alias{"a"}));
  w.push(caller_keys("a"));
  CHECK(w.run(w.start()) == "FAILED");
}

TEST_CASE("an environment calls its copy of what its project owns, and trials of the rest") {
  const std::string prefix = "env--sales--dev.";
  world w;
  for (const auto* id : {"adopted", "unlisted", "sales.old", "sales.removed"})
    REQUIRE(push_named(w, id, one_noop()));
  REQUIRE(push_named(w, "sales.new", one_noop(), {"sales.old"}));
  REQUIRE(push_named(w, "sales.gone", one_noop(), {"hr.gone"}, "hr"));
  for (const auto* id : {"adopted", "sales.new"})
    REQUIRE(push_named(w, id, one_noop(), {}, "sales@dev"));
  const std::map<std::string, std::string> children{{"adopted", "adopted"},
                                                    {"sales.old", "sales.new"},
                                                    {"unlisted", "unlisted.trial-env"},
                                                    {"sales.gone", "sales.gone.trial-env"},
                                                    {"hr.gone", "sales.gone.trial-env"},
                                                    {"sales.removed", ""}};
  for (const auto& entry : children) {
    CAPTURE(entry.first);
    const auto before = named_state(w, prefix + entry.second).latest_instance_id;
    REQUIRE(push_named(w, "sales.wf", caller_keys(entry.first), {}, "sales@dev"));
    const run_at run{w.start(prefix + "sales.wf"), 0, prefix + "sales.wf"};
    CHECK(w.run(run) == (entry.second.empty() ? "FAILED" : "SUCCEEDED"));
    CHECK(named_state(w, prefix + entry.second).latest_instance_id
          == before + (entry.second.empty() ? 0 : 1));
    CHECK(named_state(w, entry.first).latest_instance_id == 0);
  }
}

} // namespace tutti::scenario
