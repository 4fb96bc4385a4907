#include "runtime/plans/prepare.hpp"
#include "test/scenario/actions/binding_world.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <random>

// Restarts and skips of any step of a run in progress.

using namespace tutti;
using namespace tutti::scenario;

namespace {

struct live_request {
  std::string step{};
  bool skips = false;
  std::string version{};
  run_at of{};
};

result<engine::action_command> live_command(world& w, const live_request& request) {
  model::restart_config config;
  config.restart_path.push_back({request.of.workflow, request.of.instance, request.step});
  config.restart_policy = run_policy::restart_from_specific;
  if (request.skips)
    config.skip_steps.emplace().add(request.step);
  auto point = TUTTI_TRY(engine::views::find_restart_point(w.reader(), std::move(config), true));
  if (!request.version.empty())
    TUTTI_TRY(engine::views::choose_version(point, request.version));
  point.order.caller = "ana";
  point.order.uuid = w.make_uuid();
  auto command = engine::restart_command({request.of.workflow, request.of.instance, 0},
                                         request.step, std::move(point));
  command.kind = request.skips ? engine::action_kind::skip : engine::action_kind::restart;
  return command;
}

/// `ok`, or the message of the rejection.
std::string apply_live(world& w, const live_request& request) {
  const auto command = live_command(w, request);
  if (!command)
    return command.error().message;
  const auto response = w.ask(command->to, command->what);
  return response ? "ok" : response.error().message;
}

engine::action_plan plan_live(world& w, const live_request& request) {
  const auto rows = w.reader();
  const auto language = w.language();
  auto plan = engine::plan_command({.rows = &rows,
                                    .around = {.now = w.now,
                                               .make_uuid = [&] { return w.make_uuid(); },
                                               .options = &w.options(),
                                               .language = language.get()}},
                                   live_command(w, request).value());
  REQUIRE_MESSAGE(plan, (plan ? "" : plan.error().message));
  return std::move(*plan);
}

/// The reference: a scheduler that clears a task with its downstream tasks.
struct clearing_model {
  struct task {
    std::vector<std::size_t> parents{}; ///< earlier tasks
    bool is_all_done = false;
    std::string status = "NOT_CREATED";
    bool is_marked = false;
    int starts = 0;
    int version = 1; ///< of its command
  };

  std::vector<task> tasks;
  int version = 1;

  std::vector<bool> clear(std::size_t named, bool skips) {
    std::vector<bool> cleared(tasks.size());
    for (auto at = named; at < tasks.size(); ++at) {
      cleared[at] = at == named || std::ranges::any_of(tasks[at].parents, [&](auto parent) -> bool {
                      return cleared[parent];
                    });
      if (cleared[at])
        tasks[at].status = "NOT_CREATED";
    }
    tasks[named].is_marked = skips;
    return cleared;
  }

  void schedule() {
    std::vector<bool> failed;
    std::vector<bool> done;
    for (auto& one : tasks) {
      const auto is_reached = std::ranges::all_of(one.parents,
                                                  [&](auto at) -> bool { return done[at]; });
      const auto is_blocked = is_reached && !one.is_all_done
                              && std::ranges::any_of(one.parents,
                                                     [&](auto at) -> bool { return failed[at]; });
      if (one.status == "NOT_CREATED" && is_reached && !is_blocked) {
        one.status = std::exchange(one.is_marked, false) ? "SKIPPED" : "STARTING";
        ++one.starts;
      }
      failed.push_back(is_blocked || one.status == "FATALLY_FAILED");
      done.push_back(is_blocked || (one.status != "NOT_CREATED" && one.status != "STARTING"));
    }
  }
};

std::string task_name(std::size_t at) {
  return fmt::format("t{}", at);
}

void push_model(world& w, const clearing_model& reference) {
  std::string jobs = "\n    jobs:\n      - job: {id: other, type: shell, command: work}";
  beyond_yaml more;
  for (std::size_t at = 0; at < reference.tasks.size(); ++at) {
    std::string children;
    for (auto child = at; child < reference.tasks.size(); ++child)
      if (std::ranges::count(reference.tasks[child].parents, at) > 0)
        children += (children.empty() ? "" : ", ") + task_name(child);
    jobs += fmt::format("\n      - job: {{id: t{}, type: shell, command: v{}, transition: [{}]}}",
                        at, reference.tasks[at].version, children);
    more.retry[task_name(at)] = R"({"error_retry_limit": 0})";
    if (reference.tasks[at].is_all_done)
      more.rules[task_name(at)] = model::trigger_rule::all_done;
  }
  w.push(jobs, more);
}

void compare_with_model(const world& w, const clearing_model& reference) {
  const auto shown = w.steps();
  INFO(shown);
  REQUIRE(shown.find("other#1 STARTING") != std::string::npos);
  for (std::size_t at = 0; at < reference.tasks.size(); ++at) {
    const auto& one = reference.tasks[at];
    const auto expected = one.status == "NOT_CREATED"
                            ? fmt::format("t{} NC", at)
                            : fmt::format("t{}#{} {}", at, one.starts, one.status);
    REQUIRE_MESSAGE(shown.find(expected) != std::string::npos, expected);
    if (one.status == "STARTING")
      REQUIRE(w.step_param(task_name(at), "command") == fmt::format("\"v{}\"", one.version));
  }
}

void clear_in_both(world& w, clearing_model& reference, std::size_t at, std::uint64_t choice) {
  live_request request{.step = task_name(at), .skips = choice == 0};
  if (choice == 1 && reference.version < 5) {
    reference.tasks[at].version = ++reference.version;
    push_model(w, reference);
    request.version = "active";
  }
  const auto plan = plan_live(w, request);
  const auto cleared = reference.clear(at, request.skips);
  for (std::size_t other = 0; other < cleared.size(); ++other)
    REQUIRE(plan.run->steps[other + 1].is_affected == cleared[other]);
  REQUIRE(apply_live(w, request) == "ok");
}

const std::string chain_and_branch = R"(
    jobs:
      - job: {id: a, type: shell, command: work, params: {n: 0}, transition: [b]}
      - job: {id: b, type: shell, command: work, params: {seen: 'use ${n@a}'}}
      - job: {id: other, type: shell, command: work})";

} // namespace

TEST_CASE("live restart: random graphs and requests agree with the reference") {
  for (std::uint64_t seed = 1; seed <= 24; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random{seed};
    clearing_model reference{.tasks = std::vector<clearing_model::task>(5)};
    for (std::size_t at = 0; at < reference.tasks.size(); ++at) {
      auto& one = reference.tasks[at];
      for (std::size_t parent = 0; parent < at; ++parent)
        if (random() % 5 < 2)
          one.parents.push_back(parent);
      one.is_all_done = seed % 4 < 2 && !one.parents.empty() && random() % 2 == 0;
    }
    world w{seed % 2 == 0};
    push_model(w, reference);
    w.start();
    for (int turn = 0; turn < 30; ++turn) {
      reference.schedule();
      compare_with_model(w, reference);
      const auto at = random() % reference.tasks.size();
      auto& status = reference.tasks[at].status;
      if (random() % 4 == 0) {
        clear_in_both(w, reference, at, random() % 3);
      } else if (status == "STARTING") {
        status = random() % 4 == 0 ? "FATALLY_FAILED" : "SUCCEEDED";
        status == "SUCCEEDED" ? w.done(task_name(at)) : w.user_error(task_name(at));
      }
    }
    w.stop();
    CHECK(w.run({1, 1}) != "IN_PROGRESS");
  }
}

TEST_CASE("live restart: a step runs again only after its readers have stopped") {
  world w;
  w.push(chain_and_branch);
  w.start();
  w.done("a", {}, R"({"n": 1})");
  w.jobs_obey = false;
  const auto command = live_command(w, {"a"}).value();
  REQUIRE(w.ask(command.to, command.what));
  CHECK(w.is_told_to_end("b"));
  CHECK(w.attempts("a") == "#1 SUCCEEDED");
  w.done("b");
  w.done("a", {}, R"({"n": 2})");
  REQUIRE(w.ask(command.to, command.what));
  CHECK(w.attempts("a") == "#1 SUCCEEDED, #2 SUCCEEDED");
  CHECK(w.step_param("b", "seen") == R"("use 2")");
  w.done("b");
  w.done("other");
  CHECK(w.run({1, 1}) == "SUCCEEDED");
  CHECK(w.leaf_count() == 3);
}

TEST_CASE("live restart: a discarded result does not count when the run fails") {
  world w;
  w.push(chain_and_branch, {.retry = {{"a", R"({"error_retry_limit": 0})"}}});
  w.start();
  w.done("a");
  w.done("b");
  REQUIRE(apply_live(w, {"a"}) == "ok");
  w.user_error("a");
  w.done("other");
  REQUIRE(w.restart() == "CREATED");
  w.done("a");
  CHECK(w.steps() == "a#1 SUCCEEDED, b#1 STARTING");
}

TEST_CASE("live restart: it reaches the steps that an earlier run has completed") {
  world w;
  w.push(chain_and_branch);
  w.start();
  w.done("a", {}, R"({"n": 1})");
  w.done("b");
  w.stop();
  REQUIRE(w.restart_step("other") == "CREATED");
  REQUIRE(apply_live(w, {"a"}) == "ok");
  w.done("a", {}, R"({"n": 2})");
  CHECK(w.step_param("b", "seen") == R"("use 2")");
  w.done("b");
  w.done("other");
  CHECK(w.run({1, 2}) == "SUCCEEDED");
}

TEST_CASE("live restart: a skip removes the outputs, and its plan names the reader") {
  world w;
  w.push(R"(
    jobs:
      - job: {id: a, type: shell, command: work, params: {n: 0}, transition: [b]}
      - job: {id: b, type: noop, params: {'!x<string>': "params.getFromStepOrDefault('a', 'm', '') + params.getFromStep('a', 'n');"}}
      - job: {id: other, type: shell, command: work})");
  w.start();
  w.done("a");
  CHECK(
    plan_live(w, {"a", true}).warnings
    == std::vector<std::string>{"Step [b] will fail: it reads [n] of step [a], which is skipped."});
  REQUIRE(apply_live(w, {"a", true}) == "ok");
  CHECK(w.attempts("b") == "#1 SUCCEEDED, #2 INTERNALLY_FAILED");
}

TEST_CASE("live restart: a running step of another branch is reset if the version edits it") {
  world w;
  w.push(chain_and_branch);
  w.start();
  w.push("jobs: [job: {id: other, type: shell, command: fixed}, "
         "job: {id: a, type: shell, command: fixed}]");
  REQUIRE(apply_live(w, {"a", false, "active"}) == "ok");
  CHECK(w.attempts("other") == "#1 STOPPED, #2 STARTING");
  CHECK(w.step_param("other", "command") == R"("fixed")");
}

TEST_CASE("live restart: other branches keep their version, also for retries") {
  world w;
  w.push(chain_and_branch);
  w.start();
  w.push(R"(
    jobs:
      - job: {id: added, type: noop}
      - job: {id: other, type: shell, command: work, transition: [added]}
      - job: {id: a, type: shell, command: fixed})");
  REQUIRE(apply_live(w, {"a", false, "active"}) == "ok");
  CHECK(w.step_param("a", "command") == R"("fixed")");
  w.user_error("other");
  w.pass(600);
  CHECK(w.attempts("other") == "#1 USER_FAILED, #2 STARTING");
  CHECK(w.step_view("other").at("workflow_version_id") == 1);
  w.done("other");
  CHECK(w.attempts("added") == "#1 SUCCEEDED");
  CHECK(apply_live(w, {"a", false, "1"}).find("older than version 2") != std::string::npos);
  w.push(one_job());
  CHECK(apply_live(w, {"a", false, "active"}).find("version 3 removes it") != std::string::npos);
  w.done("a");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("live restart: loops and subworkflows downstream start over") {
  world w;
  w.push(one_job(), {.workflow = "child"});
  w.push(R"(
    jobs:
      - job: {id: first, type: noop, transition: [each, call]}
      - foreach: {id: each, loop_params: {i: [1, 2]}, jobs: [job: {id: x, type: shell, command: work}]}
      - subworkflow: {id: call, workflow_id: child, version: active})");
  w.start();
  w.done("x", w.iteration("each", 1));
  CHECK(plan_live(w, {"first"}).stopped_run_count == 1);
  REQUIRE(apply_live(w, {"first"}) == "ok");
  CHECK(w.running("each") == 2);
  CHECK(w.run({1, 2, "child"}) == "IN_PROGRESS");
  REQUIRE(apply_live(w, {.step = "x", .of = w.iteration("each", 1)}) == "ok");
  CHECK(w.attempts("x", w.iteration("each", 1)) == "#1 STOPPED, #2 STARTING");
  w.done("x", w.iteration("each", 1));
  w.done("x", w.iteration("each", 2));
  REQUIRE(apply_live(w, {.step = "x", .of = w.iteration("each", 2)}) == "ok");
  CHECK(w.running("each") == 1);
  w.done("x", w.iteration("each", 2));
  w.done("a", {1, 0, "child"});
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.leaf_count() == 4);
}

TEST_CASE("live restart: it neither bypasses an approval nor reuses its answer") {
  binding_world w;
  w.begin(bound_chain(bound_plain("a") + bound_gate() + bound_plain("pay") + bound_plain("mail")
                      + bound_plain("z")));
  w.done("a");
  REQUIRE(apply_live(w, {"pay"}) == "ok");
  REQUIRE(apply_live(w, {"mail", true}) == "ok");
  CHECK(apply_live(w, {"ok", true}) != "ok");
  CHECK(w.steps() == "a#1 SUCCEEDED, mail NC, pay NC, z NC, ok#1 RUNNING");
  w.approve();
  w.done("pay");
  CHECK(apply_live(w, {"pay"}).find("must ask again") != std::string::npos);
  CHECK(apply_live(w, {"a"}) == "ok");
  w.done("a");
  CHECK(w.steps() == "a#2 SUCCEEDED, mail NC, pay NC, z NC, ok#2 RUNNING");
}

TEST_CASE("live restart: a later run does not continue the work that it has discarded") {
  world w;
  w.push(one_job(), {.workflow = "child"});
  w.push(R"(
    jobs:
      - job: {id: first, type: noop, transition: [each, call]}
      - foreach: {id: each, loop_params: {i: [1, 2]}, jobs: [job: {id: x, type: shell, command: work}]}
      - subworkflow: {id: call, workflow_id: child, version: active})");
  w.start();
  w.done("x", w.iteration("each", 1));
  w.done("a", {1, 0, "child"});
  w.add_breakpoint("each");
  w.add_breakpoint("call");
  REQUIRE(apply_live(w, {"first"}) == "ok");
  w.stop();
  w.remove_breakpoint("each");
  w.remove_breakpoint("call");
  REQUIRE(w.restart() == "CREATED");
  CHECK(w.running("each") == 2);
  CHECK(w.run({1, 2, "child"}) == "IN_PROGRESS");
}
