#include "runtime/dsl/template_reader.hpp"
#include "runtime/engine/rules/params/template_link.hpp"
#include "runtime/plans/prepare.hpp"
#include "test/scenario/support/world.hpp"
#include "tools/sim/features/plan_comparison.hpp"

#include <fmt/format.h>

#include <random>
#include <set>

// Plans and preconditions. The reference for a plan is what its action then does.

using namespace tutti;
using namespace tutti::scenario;

namespace {

using engine::action_command;
using engine::action_kind;
using engine::action_options;

/// A restart or skip, as a client asks for it.
struct restart_request {
  run_at of{};
  std::string step{};
  std::string params{}; ///< JSON
  bool from_beginning = false;
  bool skips = false;
  std::string version{};
  engine::interval_set iterations{};
  std::string caller = "ana";
};

std::string text_params(const std::string& name, const std::string& text) {
  return fmt::format(R"({{"{}": {{"type": "STRING", "value": "{}"}}}})", name, text);
}

result<action_command> command_for(world& w, const restart_request& request) {
  model::restart_config config;
  config.restart_path.push_back({request.of.workflow, request.of.instance, std::nullopt});
  config.restart_policy = config.downstream_policy = request.from_beginning
                                                       ? run_policy::restart_from_beginning
                                                       : run_policy::restart_from_incomplete;
  const auto given = *model::parse_json<model::param_map>(request.params.empty() ? "{}"
                                                                                 : request.params);
  if (request.step.empty()) {
    config.restart_params = given;
  } else {
    config.restart_path.back().step_id = request.step;
    config.restart_policy = run_policy::restart_from_specific;
    config.step_restart_params.emplace().set(request.step, given);
  }
  if (request.skips)
    config.skip_steps.emplace().add(request.step);
  if (!request.iterations.empty())
    config.iterations = engine::set_bytes(request.iterations);
  auto point = engine::views::find_restart_point(w.reader(), std::move(config));
  if (!point)
    return point.error();
  if (!request.version.empty())
    if (auto ok = engine::views::choose_version(*point, request.version); !ok)
      return ok.error();
  point->order.caller = request.caller;
  point->order.uuid = w.make_uuid();
  auto command = engine::restart_command({request.of.workflow, request.of.instance, 0},
                                         request.step, std::move(*point));
  command.kind = request.skips ? action_kind::skip : action_kind::restart;
  return command;
}

result<engine::prepared_action> prepared(world& w, const action_command& command,
                                         const action_options& options) {
  const auto rows = w.reader();
  const auto language = w.language();
  return engine::prepare_action({.rows = &rows,
                                 .around = {.now = w.now,
                                            .make_uuid = [&] { return w.make_uuid(); },
                                            .options = &w.options(),
                                            .language = language.get()}},
                                command, *engine::with_plan_expectations(options));
}

engine::action_plan plan_for(world& w, const action_command& command) {
  const auto rows_before = w.row_count();
  auto got = prepared(w, command, {.dry_run = true});
  REQUIRE_MESSAGE(got, (got ? "" : got.error().message));
  CHECK(w.row_count() == rows_before);
  return std::move(*got->plan);
}

engine::action_plan plan_for(world& w, const restart_request& request) {
  const auto command = command_for(w, request);
  REQUIRE(command);
  return plan_for(w, *command);
}

/// Does what the routes do. `applied`, or the code and the message of the refusal.
std::string apply_request(world& w, const restart_request& request, const action_options& options) {
  const auto command = command_for(w, request);
  const auto ready
    = command ? prepared(w, *command, options)
              : engine::explain_refusal(w.reader(), {request.of.workflow, request.of.instance, 0},
                                        request.step, *engine::with_plan_expectations(options),
                                        command.error());
  const auto answer = ready ? w.ask(ready->command.to, ready->command.what) : ready.error();
  return answer ? "applied" : code(answer.error()) + " " + answer.error().message;
}

/// `a KEEP complete, b RUN incomplete`.
std::string effects_of(const engine::action_plan& plan) {
  std::vector<std::string> out;
  const auto json = engine::plan_json({}, plan);
  for (const auto& step : json.at("run").at("steps").as_array())
    out.push_back(fmt::format("{} {} {}", step.at("step_id").as_string().c_str(),
                              step.at("effect").as_string().c_str(),
                              step.at("reason").as_string().c_str()));
  return fmt::to_string(fmt::join(out, ", "));
}

std::string planned_value(const engine::planned_step& step, const std::string& name) {
  const auto found = std::ranges::find(step.params, name, &engine::planned_param::name);
  if (found == step.params.end())
    return "none";
  return found->value ? model::json_text(*found->value) : "unknown";
}

std::string work(const std::string& id, const std::string& keys = {}) {
  return fmt::format("job: {{id: {}, type: shell, command: work, retry: {{errors: 0}}, {}}}, ", id,
                     keys);
}

std::string graph_of(const std::string& jobs, const std::string& keys = {}) {
  return "\n    " + keys + "\n    jobs: [" + jobs + "]";
}

/// a has succeeded, b has failed, c is in progress, and d waits for b and c.
void fail_in_diamond(world& w, const std::string& keys = {}) {
  w.push(
    graph_of(work("a", "transition: [b, c], params: {rows: 0}")
               + work("b", "transition: [d], params: {target: prod, seen: '${rows@a}', out: 0}")
               + work("c", "transition: [d]") + work("d", "params: {fixed: 1, seen: '${out@b}'}"),
             keys));
  w.start();
  w.done("a", {}, R"({"rows": 7})");
  w.user_error("b");
}

action_command step_action(action_kind kind, model::step_instance_action action,
                           const std::string& step) {
  return {.kind = kind,
          .target = {"wf", 1, 0},
          .step_id = step,
          .to = engine::instance_entity("wf", 1, 1),
          .what = engine::make_message(engine::act_on_step{action, step, "ana", false, 0})};
}

} // namespace

TEST_CASE("a plan lists what runs and what is kept, with the values that are known") {
  world w;
  fail_in_diamond(w);
  w.done("c");
  const auto plan = plan_for(w, restart_request{});
  CHECK(effects_of(plan)
        == "a KEEP complete, b RUN incomplete, c KEEP complete, d RUN not_started");
  CHECK(planned_value(plan.run->steps[1], "seen") == "7");
  CHECK(planned_value(plan.run->steps[3], "fixed") == "1");
  CHECK(planned_value(plan.run->steps[3], "seen") == "unknown");
  CHECK(engine::plan_summary({}, plan)
        == "This creates attempt 2 with version 1, runs 2 steps and keeps 2 results.");
  CHECK(effects_of(plan_for(w, {.step = "c"}))
        == "a KEEP complete, b NONE not_requested, c RUN requested, d NONE upstream_incomplete");
}

TEST_CASE("a plan shows that a step loses the value of an earlier restart") {
  world w;
  fail_in_diamond(w);
  w.restart_step("b", {}, run_policy::restart_from_incomplete, text_params("target", "staging"));
  w.user_error("b");
  const auto plan = plan_for(w, {.step = "b", .params = text_params("batch", "5")});
  CHECK(effects_of(plan)
        == "a KEEP complete, b RUN requested, c CONTINUE in_progress, d RUN not_started");
  CHECK(planned_value(plan.run->steps[1], "target") == R"("prod")");
  REQUIRE(plan.warnings.size() >= 1);
  CHECK(plan.warnings.back().find(R"(target = "staging")") != std::string::npos);
}

TEST_CASE("a retry from an outdated page is rejected, and names who was faster") {
  world w;
  fail_in_diamond(w);
  const auto plan = plan_for(w, {.step = "b"});
  const action_options saw_attempt{.expected = {.run_id = 1, .attempt = 1}};
  const auto checked = prepared(w, *command_for(w, {.step = "b"}), saw_attempt);
  REQUIRE(apply_request(w, {.step = "b", .caller = "bob"}, saw_attempt) == "applied");
  const auto check_rejections = [&] {
    const auto rows_before = w.row_count();
    for (const auto& options : {saw_attempt, action_options{.plan_id = plan.id}}) {
      const auto answer = apply_request(w, {.step = "b"}, options);
      CHECK(answer.starts_with("409"));
      CHECK(answer.find("[bob]") != std::string::npos);
    }
    // It had passed the checks of the API before bob's restart.
    const auto raced = w.ask(checked->command.to, checked->command.what);
    REQUIRE(!raced);
    CHECK(raced.error().reason == "state_changed");
    CHECK(w.row_count() == rows_before);
  };
  check_rejections();
  w.user_error("b");
  check_rejections();
  w.done("c");
  check_rejections();
}

TEST_CASE("a guarded restart of a step that is sent twice is applied once") {
  world w;
  fail_in_diamond(w);
  const auto ready = prepared(w, *command_for(w, {.step = "b"}), {.expected = {.attempt = 1}});
  REQUIRE(w.ask(ready->command.to, ready->command.what));
  w.user_error("b");
  CHECK(w.ask(ready->command.to, ready->command.what));
  CHECK(w.attempts("b") == "#1 FATALLY_FAILED, #2 FATALLY_FAILED");
}

TEST_CASE("a plan names the runs that the run strategy stops, and holds only for those") {
  world w;
  fail_in_diamond(w, "run_strategy: last_only");
  w.done("c");
  const auto alone = plan_for(w, restart_request{});
  CHECK(alone.stopped_run_count == 0);
  const auto checked = prepared(w, *command_for(w, {}), {.plan_id = alone.id});
  w.start();
  CHECK(apply_request(w, {}, {.plan_id = alone.id}).starts_with("409"));
  CHECK(!w.ask(checked->command.to, checked->command.what));
  const auto sparing = engine::guarded(*command_for(w, {}), {.spares_other_runs = true});
  CHECK(w.ask(sparing.to, sparing.what).error().reason == "workflow_busy");
  CHECK(w.run(2) == "IN_PROGRESS");
  const auto plan = plan_for(w, restart_request{});
  CHECK(plan.stopped_runs == std::vector{engine::instance_entity("wf", 2, 1)});
  CHECK(apply_request(w, {}, {.plan_id = plan.id}) == "applied");
  CHECK(w.run(2) == "STOPPED");
}

TEST_CASE("a plan holds only for its version and its params") {
  world w;
  fail_in_diamond(w, "params: {region: eu}");
  w.done("c");
  const restart_request request{.params = text_params("region", "us"), .version = "latest"};
  const auto plan = plan_for(w, request);
  CHECK(apply_request(w, {.params = text_params("region", "asia"), .version = "latest"},
                      {.plan_id = plan.id})
          .starts_with("409"));
  const auto checked = prepared(w, *command_for(w, request), {.plan_id = plan.id});
  w.push(graph_of(work("a"), "params: {region: eu}"));
  CHECK(apply_request(w, request, {.plan_id = plan.id}).find("version 2, not 1")
        != std::string::npos);
  CHECK(!w.ask(checked->command.to, checked->command.what));
  CHECK(w.run({1, 2}) == "NC");
}

TEST_CASE("a plan is right while the workflow has not heard that the run has finished") {
  world w;
  fail_in_diamond(w);
  std::optional<engine::envelope> held;
  w.hold_back = [&](const engine::entity_id& to, const engine::message& what) {
    if (const auto* end = what.get_if<engine::run_ended>())
      held = {to, engine::make_message(*end)};
    return what.is<engine::run_ended>();
  };
  w.done("c");
  const auto early = plan_for(w, restart_request{});
  w.hold_back = nullptr;
  w.post(held->to, held->what);
  w.settle();
  CHECK(apply_request(w, {}, {.plan_id = early.id}) == "applied");
}

TEST_CASE("plans of stops list the steps and runs that stop") {
  world w;
  fail_in_diamond(w);
  CHECK(
    effects_of(plan_for(w, step_action(action_kind::skip, model::step_instance_action::skip, "c")))
    == "a KEEP complete, b NONE not_requested, c SKIP requested, d NONE upstream_incomplete");
  CHECK(effects_of(plan_for(
          w, {.kind = action_kind::stop,
              .target = {"wf", 1, 0},
              .to = engine::workflow_entity("wf"),
              .what = engine::make_message(engine::stop_instance{1, 0, stop_kind::stop, "ana"})}))
        == "a KEEP complete, b NONE not_requested, c STOP run_stopped, d NONE run_stopped");
  w.starts(300);
  const action_command stop_all{.kind = action_kind::stop,
                                .target = {"wf", 0, 0},
                                .to = engine::workflow_entity("wf"),
                                .what = engine::make_message(
                                  engine::stop_workflow{stop_kind::stop, "ana"})};
  const auto plan = plan_for(w, stop_all);
  CHECK(plan.stopped_run_count == 301);
  CHECK(plan.stopped_runs.size() == engine::listed_runs_max);
  const auto checked = prepared(w, stop_all, {.plan_id = plan.id});
  w.start();
  CHECK(!prepared(w, stop_all, {.plan_id = plan.id}));
  CHECK(!w.ask(checked->command.to, checked->command.what));
  CHECK(w.run() == "IN_PROGRESS");
}

// -- below loops and subworkflows -----------------------------------------------------------------

namespace {

std::string loop_of(const std::string& jobs, const std::string& keys = {}, int count = 2) {
  return fmt::format("foreach: {{id: f, ranges: {{i: {{from: 1, to: {}}}}}, jobs: [{}], {}}}, ",
                     count + 1, jobs, keys);
}

std::string call_of(const std::string& keys = {}) {
  return "subworkflow: {id: s, workflow_id: child, " + keys + "}, ";
}

bool warns(const engine::action_plan& plan, std::string_view part) {
  return std::ranges::any_of(plan.warnings,
                             [&](const auto& text) { return text.find(part) != text.npos; });
}

bool is_outdated(world& w, const restart_request& request, const engine::action_plan& plan) {
  return apply_request(w, request, {.plan_id = plan.id}).starts_with("409");
}

} // namespace

TEST_CASE("a plan knows the overrides of a step in a loop") {
  world w;
  w.push(graph_of(loop_of(work("x", "params: {target: prod}"), {}, 1)));
  w.start();
  w.user_error("x", w.iteration("f", 1));
  const restart_request request{.of = w.iteration("f", 1),
                                .step = "x",
                                .params = text_params("target", "staging")};
  const auto params = plan_for(w, request).run->steps[0].below->steps[0].params;
  CHECK(std::ranges::count(params, true, &engine::planned_param::overridden) == 1);
  REQUIRE(apply_request(w, request, {}) == "applied");
  w.user_error("x", w.iteration("f", 1));
  CHECK(warns(plan_for(w, {.of = request.of, .step = "x"}), R"(target = "staging")"));
}

TEST_CASE("a plan says that a setup runs again because of its teardown") {
  world w;
  w.push(graph_of(work("up", "lifecycle: setup, transition: [x, down]")
                  + work("x", "transition: [down]") + work("down", "lifecycle: teardown")));
  w.start();
  w.done("up");
  w.user_error("x");
  w.done("down");
  CHECK(effects_of(plan_for(w, restart_request{}))
        == "up RUN torn_down, x RUN incomplete, down RUN upstream_runs");
}

TEST_CASE("the retry of an ignored failure repeats a setup whose teardown has run") {
  world w;
  w.push(graph_of(loop_of(work("up", "lifecycle: setup, transition: [x, down]")
                            + work("x", "failure_mode: IGNORE_FAILURE, transition: [down]")
                            + work("down", "lifecycle: teardown"),
                          {}, 1)));
  w.start();
  w.done("up", w.iteration("f", 1));
  w.user_error("x", w.iteration("f", 1));
  w.done("down", w.iteration("f", 1));
  REQUIRE(apply_request(w, {.step = "f", .iterations = engine::set_between(1, 1)}, {})
          == "applied");
  CHECK(w.has_job("up", {1, 0, w.iteration("f", 1).workflow}));
}

TEST_CASE("the plan for iterations of a running loop is applied once, with all that it starts") {
  world w;
  w.push(graph_of(loop_of(work("x"), "concurrency: 2", 5)));
  w.start();
  w.user_error("x", w.iteration("f", 1));
  const restart_request request{.step = "f", .iterations = engine::set_between(1, 1)};
  const auto plan = plan_for(w, request);
  CHECK(engine::intervals_text(plan.run->steps[0].iterations->run)
        == engine::intervals_text(set_union(engine::set_between(1, 1), engine::set_between(3, 5))));
  REQUIRE(apply_request(w, request, {.plan_id = plan.id}) == "applied");
  auto again = w.iteration("f", 1);
  again.run = 2;
  w.user_error("x", again);
  CHECK(is_outdated(w, request, plan));
}

TEST_CASE("a step after a loop or subworkflow with other failures is not planned to run") {
  world w;
  w.push(graph_of(work("x") + work("y")), {.workflow = "child"});
  w.push(graph_of(loop_of(work("x"), "transition: [after_f], max_failures: all")
                  + call_of("transition: [after_s]") + work("after_f") + work("after_s")));
  w.start();
  for (const auto iteration : {1, 2})
    w.user_error("x", w.iteration("f", iteration));
  for (const auto* step : {"x", "y"})
    w.user_error(step, {1, 1, "child"});
  for (const auto& [request, after] :
       {std::pair{restart_request{.of = w.iteration("f", 1)}, "after_f"},
        std::pair{restart_request{.of = {1, 1, "child"}, .step = "x"}, "after_s"}})
    CHECK(effects_of(plan_for(w, request)).find(after + std::string{" NONE upstream_incomplete"})
          != std::string::npos);
  CHECK(effects_of(plan_for(w, restart_request{})).find("NONE") == std::string::npos);
}

TEST_CASE("the plan of a while says where it continues, and which successes it repeats") {
  world w;
  w.push(graph_of("while: {id: w, condition: k < 3, loop_params: {k: 0}, jobs: ["
                  "job: {id: x, type: noop, params: {'!k<long>': loop_index + 1}}]}"));
  w.start();
  REQUIRE(w.run() == "SUCCEEDED");
  const std::string body{w.artifact("w", "maestro_while").at("loop_workflow_id").as_string()};
  const auto plan = plan_for(w, {.of = {2, 0, body}, .from_beginning = true});
  const auto& loop = *plan.run->steps[0].iterations;
  CHECK(!loop.exact);
  CHECK(loop.continues_from == 2);
  CHECK(warns(plan, "does not keep the iterations"));
}

TEST_CASE("a plan covers the subworkflows whose steps it cannot list") {
  for (const auto& caller : {loop_of(call_of()), call_of("params: {seen: '${rows@a}'}")}) {
    world w;
    w.push(graph_of(work("x"), "run_strategy: last_only"), {.workflow = "child"});
    w.push(graph_of(work("a", "params: {rows: 0}") + caller, "dag: sequential"));
    w.start();
    w.user_error("a");
    const auto without_run = plan_for(w, restart_request{});
    CHECK(without_run.stopped_run_count == 0);
    w.start("child");
    CHECK(is_outdated(w, {}, without_run));
    const auto plan = plan_for(w, restart_request{});
    CHECK(plan.stopped_runs == std::vector{engine::instance_entity("child", 1, 1)});
    w.push(graph_of(work("y"), "run_strategy: last_only"), {.workflow = "child"});
    CHECK(is_outdated(w, {}, plan));
  }
}

TEST_CASE("the plan of a stop counts the subworkflows in loops and in subworkflows") {
  world w;
  w.push(graph_of(work("x"), "run_strategy: parallel"), {.workflow = "leaf"});
  w.push(graph_of("subworkflow: {id: s, workflow_id: leaf}", "run_strategy: parallel"),
         {.workflow = "child"});
  w.push(graph_of(loop_of(call_of())));
  w.start();
  CHECK(plan_for(w, step_action(action_kind::stop, model::step_instance_action::stop, "f"))
          .stopped_run_count
        == 4);
  const auto leaf = plan_for(
    w, {.kind = action_kind::kill,
        .target = {"leaf", 1, 0},
        .to = engine::workflow_entity("leaf"),
        .what = engine::make_message(engine::stop_instance{1, 0, stop_kind::kill, "ana"})});
  CHECK(warns(leaf, "Step [s] of [child]"));
}

TEST_CASE("a plan warns of an override that a step hides, and of an output that a skip removes") {
  world w;
  w.push(graph_of(work("a") + work("b", "params: {seen: '${token@a}'}")
                    + loop_of(work("x", "params: {target: prod}")
                              + work("y", "params: {path: $target}")),
                  "dag: sequential\n    params: {target: prod}"));
  w.start();
  w.user_error("a");
  const auto overridden = plan_for(w, {.params = text_params("target", "staging")});
  CHECK(warns(overridden, "Step [x] has its own param [target]"));
  CHECK(!warns(overridden, "Step [y]"));
  CHECK(warns(plan_for(w, {.step = "a", .skips = true}), "Step [b] will fail"));
}

TEST_CASE("a value that reads the clock is unknown in a plan") {
  world w;
  w.push(graph_of(work("a", "params: {seen: $stamp, other: $same}"),
                  "params: {k: a, '!stamp<string>': k + System.currentTimeMillis(), "
                  "'!same<string>': k + k}"));
  w.start();
  w.user_error("a");
  const restart_request request{.params = text_params("k", "b")};
  const auto plan = plan_for(w, request);
  CHECK(planned_value(plan.run->steps[0], "seen") == "unknown");
  CHECK(planned_value(plan.run->steps[0], "other") == R"("bb")");
  w.pass(5);
  CHECK(apply_request(w, request, {.plan_id = plan.id}) == "applied");
}

TEST_CASE("a plan is outdated when another action has unblocked the steps after its own") {
  world w;
  fail_in_diamond(w);
  const auto skip = step_action(action_kind::skip, model::step_instance_action::skip, "c");
  const auto plan = plan_for(w, skip);
  REQUIRE(apply_request(w, {.step = "b", .caller = "bob"}, {}) == "applied");
  CHECK(!prepared(w, skip, {.plan_id = plan.id}));
}

namespace {

/// Random workflows with branches, a loop and a subworkflow, and random actions on them.
class plan_generator {
public:
  plan_generator(world& w, std::uint64_t seed, bool with_rules)
    : w_(w),
      with_rules_(with_rules),
      with_template_(!with_rules && seed % 4 == 1),
      name_("wf" + std::to_string(seed)),
      random_(seed) {}

  /// The number of plans that were compared.
  int run() {
    w_.push(graph_of(work("x", "params: {seen: $p}, transition: [y]") + work("y"),
                     "params: {p: none}\n    run_strategy: parallel"),
            {.workflow = name_ + "-child"});
    push();
    w_.start(name_);
    finish_jobs(dice(2) == 0 ? 1000 : dice(8));
    auto compared = 0;
    for (auto round = 0; round < 8; ++round) {
      if (dice(6) == 0)
        push();
      compared += plan_and_apply(random_request()) ? 1 : 0;
      finish_jobs(1000);
      if (dice(2) == 0 && w_.restart(run_policy::restart_from_beginning, {1, 0, name_}) != "400")
        finish_jobs(dice(2) == 0 ? 1000 : dice(8));
    }
    finish_jobs(1000);
    return compared;
  }

private:
  int dice(int sides) { return static_cast<int>(random_() % static_cast<unsigned>(sides)); }

  std::string transitions(int from) {
    std::string out;
    for (auto to = from + 1; to < step_count_; ++to)
      if (dice(with_rules_ ? 2 : 3) == 0) {
        out += fmt::format("\"{}s{}\", ", dice(4) == 0 && !with_rules_ ? "IF p == 'a' THEN " : "",
                           to);
        has_parent_.insert(to);
      }
    if (has_parent_.erase(from) > 0 && with_rules_ && dice(3) != 0)
      rules_[fmt::format("s{}", from)] = static_cast<model::trigger_rule>(dice(13));
    return out.empty() ? out : "transition: [" + out + "]";
  }

  void push() {
    std::string jobs;
    for (auto at = 0; at < step_count_; ++at) {
      const auto id = fmt::format("s{}", at);
      if (at == loop_at_ && with_template_)
        jobs += fmt::format("job: {{id: {}, type: pair, params: {{q: $p}}, {}}}, ", id,
                            transitions(at));
      else if (at == loop_at_)
        jobs += fmt::format("foreach: {{id: {}, concurrency: {}, params: {{q: $p}}, ranges: {{i: "
                            "{{from: 1, to: {}}}}}, "
                            "jobs: [{}], {}}}, ",
                            id, 1 + dice(4), 3 + dice(3),
                            work("x", "params: {seen: $i}, transition: [y]") + work("y"),
                            transitions(at));
      else if (at == child_at_)
        jobs += fmt::format("subworkflow: {{id: {}, workflow_id: {}-child, {}}}, ", id, name_,
                            transitions(at));
      else
        jobs += work(id, std::string{dice(6) == 0 ? "if: \"p != 'b'\", " : ""}
                           + "params: {q: own, seen: $path $q}, " + transitions(at));
    }
    if (with_template_)
      return push_with_template(jobs);
    w_.push(graph_of(jobs, "params: {p: a, path: /data/$p}"), {.workflow = name_, .rules = rules_});
    rules_.clear();
  }

  void push_with_template(const std::string& jobs) {
    const auto pair = dsl::read_template("tutti: 2\ntemplate: {id: pair, params: {q: none}, jobs: ["
                                         + work("x", "params: {seen: $q}, transition: [y]")
                                         + work("y") + "]}");
    REQUIRE(w_.ask(engine::template_entity("pair"),
                   engine::put_job_template{{{}, pair.value().definition}}));
    const auto type_of = [](auto name, auto) {
      return name == "pair" ? std::optional{model::step_type::template_} : std::nullopt;
    };
    auto request = dsl::read_workflow(fmt::format("tutti: 2\nworkflow: {{id: {}, owner: ana, "
                                                  "params: {{p: a, path: /data/$p}}, jobs: [{}]}}",
                                                  name_, jobs),
                                      type_of)
                     .value();
    const auto rows = w_.reader();
    REQUIRE(engine::link_templates(request.workflow, {engine::views::templates_of(rows)}));
    REQUIRE(
      w_.ask(engine::workflow_entity(name_), engine::push_definition{request, {"ana", {}, false}}));
  }

  /// Ends open jobs in a random order. Some fail.
  void finish_jobs(int count) {
    for (; count > 0; --count) {
      std::vector<std::pair<std::string, run_at>> open;
      for (const auto& run : latest_runs())
        for (const auto& id : {"x", "y", "s0", "s1", "s2", "s3", "s4", "s5"})
          if (is_open(run, id))
            open.emplace_back(id, run);
      if (open.empty())
        return;
      const auto& [id, run] = open[static_cast<std::size_t>(dice(static_cast<int>(open.size())))];
      dice(5) == 0 ? w_.user_error(id, run) : w_.done(id, run);
    }
  }

  engine::step_state attempt_of(const run_at& run, const std::string& id) const {
    const auto step = engine::step_entity(run.workflow, run.instance, run.run, id);
    return *engine::load_latest_attempt(step, w_.reader().of(step));
  }

  bool is_open(const run_at& run, const std::string& id) const {
    const auto attempt = attempt_of(run, id);
    return attempt.external && !is_terminal(attempt.state.status);
  }

  run_at latest(const std::string& workflow, std::int64_t instance) const {
    return {instance, *engine::views::latest_run(w_.reader(), workflow, instance), workflow};
  }

  /// The latest runs of the instance, its iterations and its children.
  std::vector<run_at> latest_runs() {
    std::vector<run_at> out{latest(name_, 1)};
    if (const auto step = attempt_of(out[0], fmt::format("s{}", loop_at_));
        step.loop || step.repeat)
      inline_id_ = step.loop ? step.loop->inline_id : step.repeat->inline_id;
    for (std::int64_t i = 1; i <= 4; ++i)
      for (const auto& workflow : {inline_id_, name_ + "-child"})
        if (!workflow.empty() && latest(workflow, i).run != 0)
          out.push_back(latest(workflow, i));
    return out;
  }

  restart_request random_request() {
    const auto runs = latest_runs();
    const auto is_below = runs.size() > 1 && dice(3) == 0;
    restart_request out{.of = runs[is_below ? 1 + random_() % (runs.size() - 1) : 0]};
    if (dice(3) != 0)
      out.step = is_below ? (dice(2) == 0 ? "x" : "y") : fmt::format("s{}", dice(step_count_));
    if (dice(3) == 0 && !is_below)
      out.params = text_params(out.step.empty() ? "p" : "q", dice(2) == 0 ? "a" : "b");
    out.from_beginning = dice(5) == 0;
    out.skips = !out.step.empty() && out.params.empty() && dice(5) == 0;
    if (dice(3) == 0)
      out.version = "latest";
    return out;
  }

  bool plan_and_apply(const restart_request& request) {
    const auto command = command_for(w_, request);
    if (!command)
      return false;
    const auto dry_run = prepared(w_, *command, {.dry_run = true});
    if (!dry_run) {
      const auto answer = w_.ask(command->to, command->what);
      REQUIRE(!answer);
      CHECK(answer.error().message == dry_run.error().message);
      return false;
    }
    sim::plan_comparison comparison{w_.reader(), *dry_run->plan};
    const auto shown = model::to_text(engine::plan_json(*command, *dry_run->plan));
    REQUIRE(apply_request(w_, request, {.plan_id = dry_run->plan->id}) == "applied");
    finish_jobs(1000);
    for (const auto& difference : comparison.differences())
      FAIL(difference << "\n" << shown);
    return true;
  }

  world& w_;
  bool with_rules_;
  bool with_template_;
  std::set<int> has_parent_;
  std::map<std::string, model::trigger_rule> rules_;
  std::string name_;
  std::mt19937_64 random_;
  int step_count_ = 3 + dice(4);
  int loop_at_ = dice(step_count_ + 1);
  int child_at_ = dice(step_count_ + 1);
  std::string inline_id_;
};

} // namespace

TEST_CASE("what random actions run is exactly their plan") {
  world w;
  const auto* more = std::getenv("TUTTI_PLAN_SEEDS"); // NOLINT(concurrency-mt-unsafe)
  const auto seeds = more ? std::stoull(more) : 60;
  auto compared = 0ULL;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    INFO("seed " << seed);
    compared += static_cast<unsigned>(plan_generator{w, seed, seed % 3 == 0}.run());
  }
  // Refusing everything must not pass.
  CHECK(compared > seeds * 3);
}
