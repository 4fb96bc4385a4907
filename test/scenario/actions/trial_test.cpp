#include "runtime/engine/bookkeeping/sink/state.hpp"
#include "runtime/engine/definition/trial.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/trial_ids.hpp"
#include "runtime/views/survey/survey.hpp"
#include "runtime/views/trials.hpp"
#include "test/scenario/support/world.hpp"

/// Trials: what they leave alone, what their children inherit, trials of one step, and expiry.
namespace tutti::scenario {

using namespace engine;

namespace {

const std::string own_trial = "wf.trial-ana";
const std::string trial_of_child = "child.trial-ana";
constexpr std::int64_t trial_lifetime_s = trial_lifetime_ms / 1000;

run_at in_trial(std::int64_t instance = 1) {
  return {instance, 0, own_trial};
}

result<started> ask_for_trial(world& w, start_trial trial, const std::string& params = "{}") {
  static int requests = 0;
  trial.start.uuid = "trial-" + std::to_string(++requests);
  trial.start.request.run_params = model::parse_json<model::param_map>(params).value();
  const auto to = workflow_entity(trial.request.workflow.id);
  auto response = w.ask(to, std::move(trial));
  if (!response)
    return response.error();
  return std::get<started>(*response);
}

result<started> try_definition(world& w, std::string_view keys) {
  return ask_for_trial(w, {.request = as_trial(definition(keys), "ana")});
}

/// Runs one step of `keys` with the inputs of the first instance of `wf`.
result<started> try_step(world& w, std::string_view keys, const std::string& step,
                         const std::string& params = "{}") {
  const auto request = as_trial(definition(keys), "ana");
  auto trial = views::single_step_trial(w.reader(), request.workflow, step, {"wf", 1, 0});
  if (!trial)
    return trial.error();
  trial->request.properties = request.properties;
  return ask_for_trial(w, std::move(*trial), params);
}

workflow_state stored_workflow(const world& w, const std::string& id) {
  return load_workflow(id, w.reader().of(workflow_entity(id))).value().state;
}

constexpr auto calls_child = "\n    jobs: [subworkflow: {id: c, workflow_id: child}]";

void push_busy_child(world& w, const std::string& strategy) {
  w.push("\n    run_strategy: " + strategy + R"(
    on_exit: {job: {type: shell, command: page}}
    jobs: [job: {id: a, type: shell, command: work, retry: {errors: 0}, announce: {done: {n: 1}}}])",
         {.workflow = "child"});
  w.start("child");
}

constexpr auto derived_pipeline = R"~(
    params: {table: orders, path: /data/$table}
    dag: sequential
    jobs:
      - job: {id: extract, type: shell, command: work, params: {rows: 0}}
      - foreach:
          id: each
          ranges: {i: {to: 3}}
          jobs: [job: {id: square, type: noop, params: {"!n<long>": i * i}}]
      - subworkflow: {id: c, workflow_id: child}
      - job:
          id: load
          type: shell
          command: work
          retry: {errors: 0}
          if: table == 'orders'
          params:
            to: $path ${rows@extract}
            "!squares<array<long>>": params.getFromForeach('each', 'square', 'n')
            "!k<long>": params.getFromSubworkflow('c', 'a', 'k')
      - job: {id: publish, type: noop})~";

void run_derived_pipeline(world& w) {
  w.push(one_noop("params: {k: 5}"), {.workflow = "child"});
  w.push(derived_pipeline);
  w.start();
  w.done("extract", {}, R"({"rows": 7})");
  w.user_error("load");
}

constexpr auto scratch_table = R"({"table": {"type": "STRING", "value": "scratch"}})";

} // namespace

TEST_CASE("the children of trials leave a busy workflow as it is, whatever its run strategy") {
  world w;
  std::int64_t instance = 0;
  for (const auto* strategy : {"LAST_ONLY", "FIRST_ONLY", "SEQUENTIAL", "SERIAL_LATEST_ONLY"}) {
    CAPTURE(strategy);
    push_busy_child(w, strategy);
    const run_at production{++instance, 0, "child"};
    const auto before = stored_workflow(w, "child");
    REQUIRE(try_definition(w, calls_child));
    w.done("a", {instance, 0, trial_of_child});
    CHECK(w.run(in_trial(instance)) == "SUCCEEDED");
    CHECK(w.step_tells("a", "No signals are sent", {instance, 0, trial_of_child}));
    CHECK(stored_workflow(w, "child") == before);
    CHECK(w.has_job("a", production));
    w.user_error("a", production);
    w.done("on_exit", production);
  }
  CHECK(w.rows_of('n') == 0);
}

TEST_CASE("a stop and a restart of a trial reach its own child") {
  world w;
  push_busy_child(w, "SEQUENTIAL");
  const auto before = stored_workflow(w, "child");
  REQUIRE(try_definition(w, calls_child));
  w.stop(in_trial());
  CHECK(w.run({1, 1, trial_of_child}) == "STOPPED");
  CHECK(w.restart(run_policy::restart_from_incomplete, in_trial()) == "CREATED");
  w.done("a", {1, 2, trial_of_child});
  CHECK(w.run(in_trial()) == "SUCCEEDED");
  CHECK(stored_workflow(w, "child") == before);
  CHECK(stored_workflow(w, trial_of_child).latest_version == 1);
}

TEST_CASE("the field trial makes the children of any workflow trials, but does not expire it") {
  world w;
  w.push(one_noop(), {.workflow = "child"});
  auto request = definition(calls_child);
  request.workflow.trial = true;
  REQUIRE(w.ask(workflow_entity("wf"), push_definition{request, {"ana", {}, false}}));
  w.start();
  CHECK(w.run() == "SUCCEEDED");
  CHECK(stored_workflow(w, "child").latest_instance_id == 0);
  w.pass(2 * trial_lifetime_s);
  CHECK(stored_workflow(w, "wf").latest_version == 1);
}

TEST_CASE("a trial needs the run role on its subworkflow") {
  world w;
  w.options().login_required = [] { return true; };
  w.options().require_of_user = [](const auto&, const auto&) { return status{unit{}}; };
  w.options().role_on_workflow = [](const auto&, const auto&, const auto&) {
    return result<access::role>{access::role::view};
  };
  auto child = definition(one_noop(), {.workflow = "child"});
  child.properties->owner = model::user{"other", {}, false};
  REQUIRE(w.ask(workflow_entity("child"), push_definition{child, {"other", {}, false}}));
  REQUIRE(try_definition(w, calls_child));
  CHECK(w.run(in_trial()) == "FAILED");
  CHECK(stored_workflow(w, trial_of_child).latest_version == 0);
}

TEST_CASE("a failed trial is in no event log and needs no attention") {
  world w;
  REQUIRE(
    w.ask(census_entity(0),
          put_sinks{.list = {.version = 1, .salt = "s", .sinks = {{.name = "all", .id = 1}}}}));
  const auto count_events = [&] {
    std::int64_t count = 0;
    for (shard_no shard = 0; shard < w.options().shards; ++shard)
      count += static_cast<std::int64_t>(read_event_log_bounds(w.reader().rows(shard))->last);
    return count;
  };
  const auto count_attention = [&] {
    return views::survey::attention(w.reader(), {})->at("elements").as_array().size();
  };
  REQUIRE(try_definition(w, one_job("retry: {errors: 0}")));
  w.user_error("a", in_trial());
  CHECK(count_events() == 0);
  CHECK(count_attention() == 0);
  w.push(one_job("retry: {errors: 0}"));
  w.start();
  w.user_error("a");
  CHECK(count_events() > 0);
  CHECK(count_attention() == 1);
}

TEST_CASE("a trial expires a week after its last run, and can then be started again") {
  world w;
  REQUIRE(try_definition(w, one_job()));
  w.pass(trial_lifetime_s + 60);
  w.done("a", in_trial());
  w.pass(trial_lifetime_s - 60);
  CHECK(w.run(in_trial()) == "SUCCEEDED");
  for (auto i = 0; i < 4; ++i)
    w.pass(3600);
  CHECK(stored_workflow(w, own_trial).latest_version == 0);
  CHECK(w.rows_of('V') + w.rows_of('s') + w.rows_of('i') + w.rows_of('d') == 0);
  CHECK(try_definition(w, one_noop())->instance_id == 2);
}

TEST_CASE("a short retention that a user pushes expires the runs of a trial, but not the trial") {
  world w;
  auto request = definition(one_noop(), {.workflow = own_trial});
  request.workflow.trial = true;
  request.properties->retention.emplace().max_age = model::parsable_long{std::int64_t{1}};
  REQUIRE(w.ask(workflow_entity(own_trial), push_definition{request, {"ana", {}, false}}));
  w.start(own_trial);
  for (auto i = 0; i < 4; ++i)
    w.pass(3600);
  CHECK(w.rows_of('i') == 0);
  CHECK(stored_workflow(w, own_trial).trial);
  CHECK(stored_workflow(w, own_trial).latest_version == 1);
}

TEST_CASE("a trial does not replace a workflow that happens to have its ID") {
  world w;
  w.push(one_noop(), {.workflow = own_trial});
  CHECK(said(try_definition(w, one_noop())) == "409");
  CHECK_FALSE(stored_workflow(w, own_trial).trial);
}

TEST_CASE("one step gets the values that a restart of the earlier run gives it") {
  world w;
  run_derived_pipeline(w);
  const auto before = stored_workflow(w, "wf");
  const auto trial = try_step(w, derived_pipeline, "load", scratch_table);
  REQUIRE(trial);
  CHECK(trial->warnings.size() == 1);
  w.done("load", in_trial());
  CHECK(w.run(in_trial()) == "SUCCEEDED");
  CHECK(w.steps(in_trial()) == "load#1 SUCCEEDED");
  CHECK(w.step_param("load", "to", in_trial()) == "\"/data/scratch 7\"");
  CHECK(stored_workflow(w, "wf") == before);
  REQUIRE(try_step(w, derived_pipeline, "load"));
  CHECK(w.restart() == "CREATED");
  for (const auto* name : {"to", "squares", "k"})
    CHECK(w.step_param("load", name, in_trial(2)) == w.step_param("load", name));
}

TEST_CASE("a restart of a trial of one step runs only that step again") {
  world w;
  run_derived_pipeline(w);
  const auto child = stored_workflow(w, "child");
  REQUIRE(try_step(w, derived_pipeline, "load"));
  w.user_error("load", in_trial());
  CHECK(w.restart_step("c", in_trial()) == "400");
  for (const auto policy :
       {run_policy::restart_from_incomplete, run_policy::restart_from_beginning}) {
    CHECK(w.restart(policy, in_trial()) == "CREATED");
    CHECK(w.step_param("load", "squares", in_trial()) == "[0,1,4]");
    w.done("load", in_trial());
    CHECK(w.steps(in_trial()) == "load#1 SUCCEEDED");
    CHECK(w.run(in_trial()) == "SUCCEEDED");
  }
  CHECK(stored_workflow(w, "child") == child);
}

TEST_CASE("the expiry of a trial of one step leaves the earlier run whole") {
  world w;
  run_derived_pipeline(w);
  REQUIRE(try_step(w, derived_pipeline, "load"));
  w.done("load", in_trial());
  for (const auto seconds : {trial_lifetime_s, std::int64_t{3600}, std::int64_t{3600}})
    w.pass(seconds);
  CHECK(stored_workflow(w, own_trial).latest_version == 0);
  const std::string extract{w.step_view("extract").at("step_uuid").as_string()};
  CHECK(std::ranges::count(w.erased_jobs, extract) == 0);
  CHECK(w.restart() == "CREATED");
  CHECK(w.step_param("load", "squares") == "[0,1,4]");
}

TEST_CASE("one step is not tried on results that the earlier run lacks") {
  world w;
  w.push(one_noop("params: {k: 5}"), {.workflow = "child"});
  w.push(derived_pipeline);
  w.start();
  CHECK(try_step(w, derived_pipeline, "load").error().message.find("[extract] has no result")
        != std::string::npos);
  CHECK(said(try_step(w, derived_pipeline, "square")) == "400");
}

TEST_CASE("the ID of a trial fits the limit, and tells long IDs apart") {
  const std::string long_id(128, 'a');
  CHECK(model::trial_id("wf", "ana@example.com") == "wf.trial-ana_example_com");
  CHECK(model::trial_id(long_id, "ana").size() == 128);
  CHECK(model::trial_id(long_id, "ana") != model::trial_id(long_id.substr(1) + "b", "ana"));
  CHECK(model::trial_base_id(model::trial_id("a.trial-b", "")) == "a.trial-b");
  CHECK_FALSE(model::trial_base_id("a.trial-b.daily"));
}

} // namespace tutti::scenario
