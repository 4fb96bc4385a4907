#include "runtime/engine/views/approvals/rule_checks.hpp"
#include "test/scenario/support/world.hpp"

#include <fmt/format.h>

/// Trigger rules after a subworkflow that has an approval, but has not started or finished.
namespace tutti::scenario {

namespace {

constexpr auto reviewing_jobs = "jobs: [job: {id: gate, approval: {prompt: Ship}}]";

/// `z` follows `call` and `b`, and with `has_side_edge` also the independent step `side`.
std::string jobs_after_review(const std::string& keys, bool has_side_edge = false) {
  return fmt::format(R"(jobs: [
    job: {{id: a, type: shell, command: work, retry: {{errors: 0}}, transition: [call]}},
    subworkflow: {{id: call, workflow_id: child, transition: [b]}},
    job: {{id: b, type: noop, transition: [z]}},
    job: {{id: side, type: noop, transition: [{}]}},
    job: {{id: z, type: shell, command: work, {}}}])",
                     has_side_edge ? "z" : "", keys);
}

bool passes_rule_check(const world& w, const std::string& jobs,
                       const engine::views::pending_workflows& pending = {}) {
  const auto request = definition(jobs, {.is_strict = true});
  return engine::views::check_rules_against_approvals(w.reader(), request.workflow.steps, pending)
    .has_value();
}

/// The reference is the engine, with a subworkflow that is upstream-failed, skipped or waiting.
void compare_rule_check_with_runs(const std::string& jobs) {
  INFO(jobs);
  world w{true};
  w.push(reviewing_jobs, {.workflow = "child"});
  w.push("run_strategy: parallel\n" + jobs, {.is_strict = true});
  w.starts(3);
  w.user_error("a", 1);
  w.done("a", 2, R"({"tutti_outcome": {"status": "skipped"}})");
  w.done("a", 3);
  const auto has_bypassed = w.has_job("z", 1) || w.has_job("z", 2) || w.has_job("z", 3);
  CHECK(passes_rule_check(w, jobs) != has_bypassed);
}

} // namespace

TEST_CASE("a push rejects the rules that would run without the approval of a subworkflow") {
  for (const auto* rule : {"all_success", "all_done", "all_done_min_one_success",
                           "all_done_setup_success", "none_failed", "none_failed_min_one_success",
                           "none_skipped", "one_success", "one_failed", "always"})
    for (const auto* required : {"", "requires_success: [call]"})
      for (const auto has_side_edge : {false, true})
        compare_rule_check_with_runs(
          jobs_after_review(fmt::format("trigger_rule: {}, {}", rule, required), has_side_edge));
}

TEST_CASE("a teardown is accepted only if its setup follows the subworkflow with the approval") {
  for (const auto* setup : {"id: b,", "id: side,"}) {
    auto jobs = jobs_after_review("lifecycle: teardown", true);
    compare_rule_check_with_runs(jobs.insert(jobs.find(setup), "lifecycle: setup, "));
  }
}

TEST_CASE("the check of rules sees into loops, and the approval that a deployment adds") {
  world w;
  w.push(one_noop(), {.workflow = "child"});
  const auto jobs = "jobs: [foreach: {id: loop, loop_params: {i: [1]}, "
                    + jobs_after_review("trigger_rule: all_done") + "}]";
  CHECK(passes_rule_check(w, jobs));
  const auto child = definition(reviewing_jobs).workflow;
  CHECK_FALSE(passes_rule_check(w, jobs, {{"child", &child}}));
}

TEST_CASE("no rule passes the approval of a subworkflow that was stopped in its queue") {
  world w;
  w.push(std::string{"run_strategy: sequential\n"} + reviewing_jobs, {.workflow = "child"});
  w.start("child");
  w.push(jobs_after_review("trigger_rule: all_done"), {.is_strict = true});
  w.start();
  w.done("a");
  REQUIRE(w.run({2, 0, "child"}) == "CREATED");
  w.stop({2, 0, "child"});
  CHECK(w.attempts("call") == "#1 STOPPED");
  CHECK_FALSE(w.has_job("z"));
}

} // namespace tutti::scenario
