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

constexpr auto skipping_output = R"({"tutti_outcome": {"status": "skipped"}})";
constexpr auto plain_call = "subworkflow: {id: call, workflow_id: child";

std::string with_call(std::string jobs, const std::string& call) {
  return jobs.replace(jobs.find(plain_call), std::string_view{plain_call}.size(), call);
}

/// What happens to `z` while `call` is upstream-failed, skipped and in progress.
std::string fates_after_call(const std::string& jobs, const std::string& child_jobs) {
  world w{true};
  w.push(child_jobs, {.workflow = "child"});
  w.push("run_strategy: parallel\n" + jobs);
  w.starts(3);
  w.user_error("a", 1);
  w.done("a", 2, skipping_output);
  w.done("a", 3);
  std::string fates;
  for (const auto instance : {1, 2, 3})
    fates += fmt::format("{} {}; ", w.has_job("z", instance), w.run(instance));
  return fates;
}

/// The reference is the same workflow with the step of the subworkflow in place of the call.
void compare_call_with_own_step(const std::string& jobs) {
  INFO(jobs);
  for (const std::string step :
       {"job: {id: call, approval: {prompt: Ship}", "job: {id: call, type: shell, command: work"}) {
    const auto child = "jobs: [" + step + "}]";
    CHECK(fates_after_call(jobs, child) == fates_after_call(with_call(jobs, step), child));
  }
}

} // namespace

TEST_CASE("rules treat a subworkflow like the approval or the job in it") {
  for (const auto* rule : {"all_success", "all_done", "all_done_min_one_success",
                           "all_done_setup_success", "none_failed", "none_failed_min_one_success",
                           "none_skipped", "one_success", "one_failed", "always"})
    for (const auto* required : {"", "requires_success: [call]"})
      for (const auto has_side_edge : {false, true})
        compare_call_with_own_step(
          jobs_after_review(fmt::format("trigger_rule: {}, {}", rule, required), has_side_edge));
}

TEST_CASE("teardowns treat a subworkflow like the approval or the job in it") {
  for (const auto* setup : {"id: b,", "id: side,"}) {
    auto jobs = jobs_after_review("lifecycle: teardown", true);
    compare_call_with_own_step(jobs.insert(jobs.find(setup), "lifecycle: setup, "));
  }
}

TEST_CASE("a rule passes a subworkflow only if it is known to have no approval") {
  for (const std::string id : {"plain", "recursive", "child", "middle", "missing", "'${name}'"}) {
    INFO(id);
    world w;
    w.push(one_noop(), {.workflow = "plain"});
    w.push(one_noop(), {.workflow = "child"});
    w.push("jobs: [subworkflow: {id: plain}, subworkflow: {id: child}]", {.workflow = "middle"});
    w.push("jobs: [subworkflow: {id: recursive}]", {.workflow = "recursive"});
    w.push("params: {name: child}\n"
           + with_call(jobs_after_review("trigger_rule: all_done"),
                       "subworkflow: {id: call, workflow_id: " + id));
    w.start();
    w.push(reviewing_jobs, {.workflow = "child"});
    w.user_error("a");
    CHECK(w.run() == (id == "plain" || id == "recursive" ? "IN_PROGRESS" : "FAILED"));
  }
}

TEST_CASE("a job in a loop can skip a subworkflow only if that has no approval") {
  for (const auto has_approval : {false, true}) {
    world w;
    w.push(has_approval ? std::string{reviewing_jobs} : one_noop(), {.workflow = "child"});
    w.push("jobs: [foreach: {id: loop, loop_params: {i: [1]}, " + jobs_after_review("") + "}]");
    w.start();
    w.done("a", w.iteration("loop", 1), skipping_output);
    CHECK(w.run() == (has_approval ? "FAILED" : "SUCCEEDED"));
  }
}

TEST_CASE("no rule passes a subworkflow that has failed before it called the approval") {
  world w;
  w.push(reviewing_jobs, {.workflow = "child"});
  w.push(jobs_after_review(""), {.workflow = "middle"});
  w.push(with_call(jobs_after_review("trigger_rule: all_done"),
                   "subworkflow: {id: call, workflow_id: middle"));
  w.start();
  w.done("a");
  w.user_error("a", {1, 0, "middle"});
  CHECK(w.run() == "FAILED");
}

TEST_CASE("no rule passes the approval of a subworkflow that was stopped in its queue") {
  world w;
  w.push(std::string{"run_strategy: sequential\n"} + reviewing_jobs, {.workflow = "child"});
  w.start("child");
  w.push(jobs_after_review("trigger_rule: all_done"));
  w.start();
  w.done("a");
  REQUIRE(w.run({2, 0, "child"}) == "CREATED");
  w.stop({2, 0, "child"});
  CHECK(w.attempts("call") == "#1 STOPPED");
  CHECK_FALSE(w.has_job("z"));
}

TEST_CASE("no rule or skip passes the approval of the active version of a subworkflow") {
  const std::string unreached = "dag: sequential, jobs: [job: {id: a, type: shell, command: work, "
                                "retry: {errors: 0}}, subworkflow: {id: child}]";
  for (const auto& [form, skips] : {std::pair<std::string, bool>{"direct", false},
                                    {"nested", false},
                                    {"nested", true},
                                    {"loop", true}}) {
    INFO(form, " ", skips);
    world w;
    w.push(reviewing_jobs, {.workflow = "child"});
    w.push(one_noop(), {.workflow = "child"});
    w.push(jobs_after_review(""), {.workflow = "middle"});
    const std::string first = form == "loop"
                                ? "foreach: {id: each, loop_params: {i: [1]}, " + unreached + "}"
                              : form == "nested"
                                ? "subworkflow: {id: middle}"
                                : "job: {id: a, type: shell, command: work, retry: {errors: 0}}, "
                                  "subworkflow: {id: child}";
    w.push("result_from: leaves\ndag: sequential\njobs: [" + first
           + ", job: {id: ship, type: noop, trigger_rule: all_done}]");
    for (const auto has_approval : {false, true}) {
      const auto instance = w.start();
      const auto owner = form == "loop" ? w.iteration("each", 1, instance)
                                        : run_at{instance, 0, form == "nested" ? "middle" : "wf"};
      if (skips)
        w.done("a", owner, skipping_output);
      else
        w.user_error("a", owner);
      CHECK(w.run(instance) == (has_approval ? "FAILED" : "SUCCEEDED"));
      CHECK(doctest::String{w.steps(instance).c_str()}
            == doctest::Contains(has_approval ? "ship NC" : "ship#1 SUCCEEDED"));
      REQUIRE(w.ask(engine::workflow_entity("child"),
                    engine::change_activation{.version = "1", .caller = "ana"}));
    }
  }
}

TEST_CASE("a job skips the approval of a child that nothing waits for") {
  world w;
  w.push("dag: sequential\njobs: [job: {id: a, type: shell, command: work}, "
         "job: {id: gate, approval: {prompt: Ship}}]",
         {.workflow = "child"});
  w.push("jobs: [subworkflow: {id: child, sync: false}]");
  w.start();
  w.done("a", {1, 0, "child"}, skipping_output);
  CHECK(w.run({1, 0, "child"}) == "SUCCEEDED");
}

TEST_CASE("a rule passes a computed subworkflow only if a param of the run names a plain one") {
  for (const auto& [call, passes] :
       {std::pair{"subworkflow: {id: call, workflow_id: $callee", true},
        {"subworkflow: {id: call, workflow_id: $callee, params: {callee: child}", false},
        {"foreach: {id: call, loop_params: {callee: [child]}, "
         "jobs: [subworkflow: {id: inner, workflow_id: $callee}]",
         false}}) {
    INFO(call);
    world w;
    w.push(one_noop(), {.workflow = "plain"});
    w.push(reviewing_jobs, {.workflow = "child"});
    w.push("params: {callee: plain}\n"
           + with_call(jobs_after_review("trigger_rule: all_done"), call));
    w.start();
    w.user_error("a");
    CHECK(w.has_job("z") == passes);
  }
}

} // namespace tutti::scenario
