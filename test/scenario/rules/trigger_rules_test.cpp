#include "runtime/views/why.hpp"
#include "test/scenario/support/world.hpp"

#include <fmt/format.h>

/// Trigger rules and skips together with restarts, approvals, stops and values.
namespace tutti::scenario {

namespace {

constexpr auto skips_itself = R"({"tutti_outcome": {"status": "skipped", "reason": "no data"}})";

std::string skips_step(const std::string& id) {
  return R"({"tutti_outcome": {"skip_downstream": [")" + id + R"("]}})";
}

std::string rule_job(const std::string& id, const std::string& next, const std::string& keys = {}) {
  return fmt::format(
    "job: {{id: {}, type: shell, command: work, retry: {{errors: 0}}, transition: [{}], {}}}, ", id,
    next, keys);
}

std::string rule_gate(const std::string& next, const std::string& keys = {}) {
  return fmt::format("job: {{id: gate, approval: {{prompt: Ship}}, transition: [{}], {}}}, ", next,
                     keys);
}

std::string rule_loop(const std::string& body, const std::string& keys) {
  return fmt::format("foreach: {{id: loop, ranges: {{i: {{from: 0, to: 2}}}}, jobs: [{}], {}}}, ",
                     body, keys);
}

class rule_world : public world {
public:
  explicit rule_world(const std::string& job_list, const std::string& keys = {}) {
    push(keys + "\njobs: [" + job_list + "]");
    start();
  }

  void respond(bool approved) {
    REQUIRE(ask(engine::step_entity("wf", 1, 1, "gate"),
                engine::answer_approval{.attempt = 1, .approved = approved, .caller = "ana"}));
  }

  std::string why(const std::string& step) const {
    const auto found = engine::views::why(reader(), {"wf", 1, 0}, step);
    return found.value().reasons.at(0).reason.message;
  }
};

std::string work_and_cleanup() {
  return rule_job("a", "b") + rule_job("b", "z") + rule_job("z", "", "trigger_rule: all_done");
}

/// `wf` calls `child`, directly or through `middle`.
class parent_world : public world {
public:
  parent_world(const std::string& own_jobs, const std::string& child_jobs, bool keeps_memory)
    : world(keeps_memory) {
    push("result_from: leaves\njobs: [" + child_jobs + "]", {.workflow = "child"});
    push("jobs: [subworkflow: {id: child}]", {.workflow = "middle"});
    push("result_from: leaves\njobs: [" + own_jobs + "]");
    start();
  }

  void respond(bool approved, std::int64_t run_id) {
    REQUIRE(ask(engine::step_entity("child", 1, run_id, "gate"),
                engine::answer_approval{.attempt = 1, .approved = approved, .caller = "ana"}));
  }
};

void check_rejected_subworkflow(const std::string& caller, bool keeps_memory) {
  INFO(caller);
  parent_world w{caller + ", id: a, transition: [b]}, " + rule_job("b", "z")
                   + rule_job("z", "", "trigger_rule: all_done"),
                 rule_gate("x") + rule_job("x", ""), keeps_memory};
  w.respond(false, 1);
  CHECK(w.steps() == "a#1 FATALLY_FAILED, b NC, z NC");
  CHECK(w.run() == "FAILED");
  w.restart();
  w.respond(true, 2);
  w.user_error("x", {1, 0, "child"});
  CHECK(w.has_job("z"));
}

} // namespace

TEST_CASE("a failed step stays failed after a cleanup, and a restart repeats both") {
  rule_world w{work_and_cleanup()};
  w.user_error("a");
  CHECK(w.why("b").starts_with("upstream step [a] failed"));
  CHECK(w.restart_step("a") == "400");
  w.done("z");
  CHECK(w.steps() == "a#1 FATALLY_FAILED, b NC, z#1 SUCCEEDED");
  CHECK(w.run() == "FAILED");
  w.restart();
  for (const auto* id : {"a", "b", "z"})
    w.done(id);
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("a restart with a new version repeats the cleanup") {
  rule_world w{work_and_cleanup()};
  w.user_error("a");
  w.done("z");
  w.push("description: fixed\njobs: [" + work_and_cleanup() + "]");
  engine::restart_instance request;
  request.policy = run_policy::restart_from_incomplete;
  request.version.emplace().name = "latest";
  REQUIRE(w.restart_with(request));
  w.done("a");
  w.done("b");
  CHECK(w.has_job("z"));
}

TEST_CASE("a cleanup can be restarted alone, which keeps the failure before it") {
  rule_world w{work_and_cleanup()};
  w.user_error("a");
  w.user_error("z");
  CHECK(w.restart_step("z") == "CREATED");
  w.done("z");
  CHECK(w.steps() == "z#1 SUCCEEDED");
  CHECK(w.run() == "FAILED");
}

TEST_CASE("a step can be restarted in its run until a downstream step has started") {
  rule_world w{work_and_cleanup() + rule_job("c", "z")};
  w.user_error("a");
  CHECK(w.restart_step("a") == "CREATED");
  w.done("c");
  w.done("a");
  CHECK_FALSE(w.has_job("z"));
  w.done("b");
  w.done("z");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("a restart repeats a setup whose teardown has run") {
  rule_world w{rule_job("up", "a, down", "lifecycle: setup") + rule_job("a", "down")
               + rule_job("down", "", "lifecycle: teardown")};
  w.done("up");
  w.user_error("a");
  w.done("down");
  w.restart_step("a");
  CHECK_FALSE(w.has_job("a"));
  w.done("up");
  w.done("a");
  w.user_error("down");
  w.restart();
  w.done("down");
  CHECK(w.steps() == "down#1 SUCCEEDED");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("the restart of one iteration repeats all of them after their teardown") {
  rule_world w{rule_job("up", "loop, down", "lifecycle: setup")
               + rule_loop(rule_job("x", ""), "transition: [down]")
               + "job: {id: down, type: noop, lifecycle: teardown}"};
  const auto fail_second_iteration = [&] {
    w.done("up");
    REQUIRE(w.running("loop") == 2);
    w.done("x", w.iteration("loop", 1));
    w.user_error("x", w.iteration("loop", 2));
  };
  fail_second_iteration();
  w.restart_step("x", w.iteration("loop", 2));
  fail_second_iteration();
  w.skip("x", w.iteration("loop", 2));
  w.done("up");
  CHECK(w.steps() == "loop#1 FATALLY_FAILED, up#1 SUCCEEDED, down#1 SUCCEEDED");
}

TEST_CASE("a loop that cleans up runs all iterations again after a restart") {
  rule_world w{rule_job("a", "loop") + rule_loop(rule_job("x", ""), "trigger_rule: all_done")};
  w.user_error("a");
  w.done("x", w.iteration("loop", 1));
  w.done("x", w.iteration("loop", 2));
  w.restart();
  w.done("a");
  CHECK(w.running("loop") == 2);
}

TEST_CASE("one iteration starts a step early, and the run waits for the others") {
  rule_world w{rule_loop(rule_job("x", ""), "transition: [alert]")
               + rule_job("alert", "", "trigger_rule: one_failed")};
  w.user_error("x", w.iteration("loop", 2));
  w.done("alert");
  CHECK(w.run() == "IN_PROGRESS");
  w.done("x", w.iteration("loop", 1));
  CHECK(w.run() == "FAILED");
}

TEST_CASE("a cleanup inside a loop does not hide a failure from the steps after the loop") {
  rule_world w{rule_loop(rule_job("x", "z") + "job: {id: z, type: noop, trigger_rule: all_done}",
                         "transition: [b]")
               + rule_job("b", "", "trigger_rule: all_success")};
  w.done("x", w.iteration("loop", 1));
  w.user_error("x", w.iteration("loop", 2));
  CHECK(w.steps() == "b NC, loop#1 FATALLY_FAILED");
}

TEST_CASE("a stopped run starts no cleanup, and does not succeed by its leaves") {
  rule_world w{work_and_cleanup(), "result_from: leaves"};
  w.stop();
  CHECK(w.steps() == "a#1 STOPPED, b NC, z#1 STOPPED");
  CHECK(w.run() == "STOPPED");
}

TEST_CASE("requires_success holds a step back whatever its rule") {
  rule_world w{rule_job("a", "b") + rule_job("b", "z")
               + rule_job("z", "", "trigger_rule: all_done, requires_success: [a]")};
  w.user_error("a");
  CHECK(w.steps() == "a#1 FATALLY_FAILED, b NC, z NC");
}

TEST_CASE("a step reads the status of a failed step, but not the defaults of its outputs") {
  rule_world w{
    rule_job("a", "b, c", "params: {rows: 0}")
    + rule_job("b", "", "trigger_rule: all_done, params: {got: '${rows@a}'}")
    + rule_job(
      "c", "",
      R"x(trigger_rule: all_done, if: "params.getFromStep('a', 'MAESTRO_STEP_STATUS') == 'FATALLY_FAILED'")x")};
  w.user_error("a");
  CHECK(w.attempts("b") == "#1 INTERNALLY_FAILED");
  CHECK(w.has_job("c"));
}

TEST_CASE("a skip propagates through a join, also after a restart") {
  rule_world w{rule_job("a", "c") + rule_job("b", "c") + rule_job("c", "d") + rule_job("d", "")};
  w.done("a", {}, skips_itself);
  CHECK(w.why("a").ends_with("no data"));
  w.user_error("b");
  w.restart();
  w.done("b");
  CHECK(w.steps() == "b#1 SUCCEEDED, c#1 UNSATISFIED, d#1 UNSATISFIED");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("a step that a job names is skipped whatever its rule, also after a restart") {
  rule_world w{work_and_cleanup()};
  w.done("a", {}, skips_step("z"));
  w.user_error("b");
  w.restart();
  w.done("b");
  CHECK(w.steps() == "b#1 SUCCEEDED, z#1 UNSATISFIED");
}

TEST_CASE("a job can skip only downstream steps") {
  rule_world w{rule_job("a", "") + rule_job("b", "")};
  w.done("a", {}, skips_step("b"));
  CHECK(w.attempts("a") == "#1 FATALLY_FAILED");
  CHECK(w.has_job("b"));
}

TEST_CASE("a manual skip and a false condition count as success") {
  rule_world w{rule_job("a", "c") + rule_job("b", "c", "if: false")
               + rule_job("c", "", "trigger_rule: all_success")};
  w.skip("a");
  CHECK(w.has_job("c"));
}

TEST_CASE("no rule passes an approval that is open or rejected") {
  std::string steps;
  std::string ids;
  for (auto number = 0; number <= static_cast<int>(model::trigger_rule::always); ++number) {
    const auto id = fmt::format("r{}", number);
    steps += rule_job(
      id, "", fmt::format("trigger_rule: {}", to_string(static_cast<model::trigger_rule>(number))));
    ids.append(id).append(", ");
  }
  rule_world w{rule_gate("b") + rule_job("b", ids) + rule_job("a", ids) + steps,
               "result_from: leaves"};
  w.done("a");
  w.respond(false);
  CHECK(w.run() == "FAILED");
  CHECK(w.leaf_count() == 2);
}

TEST_CASE("rules apply after an approval was granted") {
  rule_world w{rule_gate("a") + work_and_cleanup()};
  w.respond(true);
  w.user_error("a");
  CHECK(w.has_job("z"));
}

TEST_CASE("a skipped approval skips all downstream steps, which cannot be restarted by name") {
  rule_world w{rule_job("a", "gate, b, c") + rule_gate("b, c") + rule_job("b", "")
               + rule_job("c", "", "trigger_rule: none_failed")};
  w.done("a", {}, skips_step("gate"));
  CHECK(w.steps() == "a#1 SUCCEEDED, b#1 UNSATISFIED, c#1 UNSATISFIED, gate#1 UNSATISFIED");
  CHECK(w.restart_step("b") == "400");
  CHECK(w.restart_step("gate") == "CREATED");
  CHECK(w.attempts("gate") == "#1 RUNNING");
}

TEST_CASE("an approval in a loop fails when a job skips it") {
  rule_world w{rule_loop(rule_job("x", "gate") + rule_gate(""), "transition: [b]")
               + rule_job("b", "")};
  w.done("x", w.iteration("loop", 1), skips_itself);
  w.done("x", w.iteration("loop", 2), skips_step("gate"));
  CHECK(w.steps() == "b NC, loop#1 FATALLY_FAILED");
}

TEST_CASE("rules apply after a subworkflow only if its approval was granted") {
  for (const auto* caller :
       {"subworkflow: {workflow_id: child", "subworkflow: {workflow_id: middle",
        "foreach: {loop_params: {n: [0]}, jobs: [subworkflow: {id: child}]",
        "while: {loop_params: {n: 0}, condition: n < 1, jobs: [subworkflow: {id: child}]"})
    for (const auto keeps_memory : {false, true})
      check_rejected_subworkflow(caller, keeps_memory);
}

TEST_CASE("a parent does not read the default outputs of a skipped or failed step") {
  for (const std::string outputs : {"", skips_itself, R"({"rows": 7})"}) {
    parent_world w{
      "subworkflow: {id: child, transition: [b]}, "
        + rule_job(
          "b", "",
          R"x(params: {'!got<long>': "params.getFromSubworkflow('child', 'a', 'rows')"})x"),
      rule_job("a", "z", "params: {rows: 0}") + "job: {id: z, type: noop, trigger_rule: all_done}",
      true};
    if (outputs.empty())
      w.user_error("a", {1, 0, "child"});
    else
      w.done("a", {1, 0, "child"}, outputs);
    CHECK(w.attempts("child") == "#1 SUCCEEDED");
    CHECK(w.has_job("b") == outputs.ends_with("7}"));
  }
}

} // namespace tutti::scenario
