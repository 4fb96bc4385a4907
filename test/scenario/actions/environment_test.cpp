#include "runtime/dsl/project_file.hpp"
#include "runtime/engine/bookkeeping/sink/event.hpp"
#include "runtime/engine/definition/environment.hpp"
#include "runtime/engine/definition/environment_settings.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/stored.hpp"
#include "runtime/model/trial_ids.hpp"
#include "runtime/plans/environment_removal.hpp"
#include "runtime/views/survey/survey.hpp"
#include "test/scenario/support/world.hpp"

#include <set>

/// Environments: their names, what their runs leave alone, and their deletion.
namespace tutti::scenario {

using namespace engine;

namespace {

const std::string branch = "sales@pr-1";
const std::string prefix = "env--sales--pr-1.";
const std::string with_class = "environments: {pr-*: {params: {schema: '{env_id}', rows: 2}}}";

run_at copy_of(const std::string& id = "sales.wf", std::int64_t run = 0) {
  return {1, run, prefix + id};
}

/// `settings` is the body of a request, or the key `environments` of a project file.
model::project branch_with(const std::string& settings = "{}", time_ms now = 0) {
  model::project record{.name = branch, .base = "sales"};
  if (settings.starts_with("environments:")) {
    record.declared.classes
      = dsl::read_project_file("project: {name: sales, " + settings + "}").value().environments;
    return model::with_class_settings(record);
  }
  REQUIRE(apply_environment_settings(record, model::parse_text(settings).value().as_object(), now));
  return record;
}

void deploy(world& w, std::string_view keys, const std::string& id = "sales.wf",
            const std::string& settings = "{}") {
  auto request = definition(keys, {.workflow = id});
  request.properties->owner->name = model::project_owner(branch);
  REQUIRE(adapt_to_environment(branch_with(settings), request, {}));
  REQUIRE(w.ask(workflow_entity(prefix + id), push_definition{request, {"ci", {}, false}}));
}

workflow_state state_of_workflow(const world& w, const std::string& id) {
  return load_workflow(id, w.reader().of(workflow_entity(id))).value().state;
}

bool has_event(const world& w, const std::string& signal) {
  return !views::signal(w.reader(), signal, 1).value().is_null();
}

void store_record(world& w, const std::string& table, const std::string& key,
                  const std::string& value) {
  REQUIRE(w.ask(records_entity(), change_records{{{table, key, value}}}));
}

/// The tables that have a key with this text.
std::string tables_with(const world& w, const std::string& text) {
  std::set<char> tables;
  for (shard_no shard = 0; shard < w.reader().shards; ++shard)
    REQUIRE(w.reader().rows(shard).scan("", "\xff", [&](std::string_view key, std::string_view) {
      if (key.find(text) != std::string_view::npos)
        tables.insert(key.front());
      return true;
    }));
  return {tables.begin(), tables.end()};
}

/// Sends one request of each plan, as a node would that crashes after each.
void sweep(world& w) {
  for (int round = 0; round < 80; ++round) {
    const auto requests = plan_environment_removal(w.reader(), branch, w.now).value();
    if (!requests.empty())
      CHECK(w.ask(requests.back().to, requests.back().what));
    w.pass(1);
  }
}

} // namespace

TEST_CASE("a version of an environment becomes that of production again") {
  const auto written = definition(R"(
    params: {schema: prod, other: $schema}
    start_on: {orders: {day: $day}}
    on_failure: {webhook: "https://example.com/page"}
    jobs:
      - job: {id: a, type: shell, command: x, tags: [db], secrets: {KEY: {secret: key}}}
      - job: {id: b, type: noop, announce: {done: {day: $day}}}
      - subworkflow: {id: call, workflow_id: sales.child})",
                                  {.workflow = "sales.wf"});
  auto placed = written;
  REQUIRE(adapt_to_environment(branch_with(R"({"params": {"schema": "test"}})"), placed, {}));
  REQUIRE(placed.workflow.steps.size() < written.workflow.steps.size());
  auto without_list = placed.workflow;
  without_list.environment.reset();
  for (auto stored : {placed.workflow, without_list}) {
    REQUIRE(undo_environment(stored, written.workflow, true));
    CHECK(model::json_text(stored) == model::json_text(written.workflow));
  }
}

TEST_CASE("no name leads out of an environment") {
  for (const auto* name : {"sales.daily", "shared/key", "env--sales--pr-2.x", "env--sales--pr-1",
                           "env--sales--pr-10.x", "${x}"}) {
    const auto stored = model::name_in_environment(branch, name);
    CHECK(stored == prefix + name);
    CHECK(model::name_in_environment(branch, stored) == stored);
    CHECK(model::environment_of(stored) == branch);
    CHECK(model::project_of_name(stored) == branch);
    CHECK(model::plain_name(stored) == name);
  }
  for (const auto* name : {"sales.x", "env--a.x", "env--a--.x", "env--a--b", "env--a---b.x",
                           "env--a--b--c.x", "env--a@b--c.x"})
    CHECK(model::environment_of(name).empty());
  const auto longest = std::string(40, 'a') + "@" + std::string(40, 'b');
  const auto id = model::name_in_environment(longest, std::string(40, 'w'));
  CHECK(model::environment_of(model::trial_id(id, std::string(100, 'u'))) == longest);
  CHECK(model::environment_of(model::alternate_trial_id(id, std::string(100, 'u'))) == longest);
}

TEST_CASE("a computed subworkflow in a loop is the environment's, and never production's") {
  world w;
  w.push(one_job(), {.workflow = "sales.child"});
  const auto before = state_of_workflow(w, "sales.child");
  deploy(w, R"(
    params: {team: sales}
    jobs: [foreach: {id: each, ranges: {i: {to: 1}}, jobs: [subworkflow: {id: c, workflow_id: "${team}.child"}]}])");
  w.start(prefix + "sales.wf");
  CHECK(w.run(copy_of()) == "FAILED");
  deploy(w, one_noop(), "sales.child");
  w.start(prefix + "sales.wf");
  CHECK(w.run({2, 0, prefix + "sales.wf"}) == "SUCCEEDED");
  CHECK(w.run(copy_of("sales.child")) == "SUCCEEDED");
  CHECK(state_of_workflow(w, "sales.child") == before);
}

TEST_CASE("a subworkflow outside the project is a trial with the environment's secrets") {
  world w;
  w.push(R"(
    run_strategy: LAST_ONLY
    jobs: [job: {id: a, type: shell, command: work, secrets: {KEY: {secret: hr/key}}, announce: {done: {n: 1}}}])",
         {.workflow = "hr.load"});
  w.start("hr.load");
  const auto before = state_of_workflow(w, "hr.load");
  deploy(w, "\n    jobs: [subworkflow: {id: c, workflow_id: hr.load}]");
  w.start(prefix + "sales.wf");
  const auto job = w.jobs.at(to_string(step_entity(prefix + "hr.load.trial-env", 1, 1, "a")));
  CHECK(job.credentials.secrets.find("KEY")->secret == prefix + "hr/key");
  CHECK(*job.env.find("TUTTI_ENV") == branch);
  w.stop(copy_of());
  CHECK(w.restart(run_policy::restart_from_incomplete, copy_of()) == "CREATED");
  w.done("a", copy_of("hr.load.trial-env", 2));
  CHECK(w.run(copy_of()) == "SUCCEEDED");
  CHECK(state_of_workflow(w, "hr.load") == before);
  CHECK(w.rows_of('n') == 0);
}

TEST_CASE("a step stays in its environment even if its definition has production's names") {
  world w;
  change_tag_permit closed;
  closed.request.tag = "gpu";
  closed.request.max_allowed = 0;
  REQUIRE(w.ask(permits_entity(), closed));
  w.push(R"(
    jobs: [job: {id: a, type: shell, command: work, tags: [gpu], secrets: {KEY: {secret: key}}, wait_for: {ready: {n: 1}}, announce: {done: {n: 1}}}])",
         {.workflow = prefix + "sales.wf"});
  w.start(prefix + "sales.wf");
  w.announce("ready", R"({"n": 1})");
  CHECK(w.attempts("a", copy_of()) == "#1 WAITING_FOR_SIGNALS");
  w.announce(prefix + "ready", R"({"n": 1})");
  REQUIRE(w.has_job("a", copy_of()));
  CHECK(w.jobs.begin()->second.credentials.secrets.find("KEY")->secret == prefix + "key");
  w.done("a", copy_of());
  CHECK(has_event(w, prefix + "done"));
  CHECK_FALSE(has_event(w, "done"));
}

TEST_CASE("triggers are off until they are requested, and then get only the environment's events") {
  world w;
  constexpr auto keys = R"~(
    params: {n: 0}
    start_on: {ready: {n: $n}}
    jobs: [job: {id: a, type: noop, params: {"!got<long>": "params.getFromSignal('ready', 'n')"}}])~";
  deploy(w, keys);
  deploy(w, "schedule: '0 * * * *'\n" + one_noop(), "sales.hourly");
  w.announce(prefix + "ready", R"({"n": 1})");
  w.pass(7200);
  CHECK(w.run(copy_of()) == "NC");
  CHECK(w.run(copy_of("sales.hourly")) == "NC");
  deploy(w, keys, "sales.on", R"({"triggers": true})");
  w.announce("ready", R"({"n": 2})");
  w.announce(prefix + "ready", R"({"n": 3})");
  CHECK(state_of_workflow(w, prefix + "sales.on").latest_instance_id == 1);
  CHECK(w.step_param("a", "got", copy_of("sales.on")) == "3");
}

TEST_CASE("the values of an environment replace defaults, and must have their types") {
  world w;
  constexpr auto keys = R"(
    params: {table: orders, rows: 5, path: /data/$table}
    jobs: [job: {id: a, type: noop, params: {to: $path $rows}}])";
  deploy(w, keys, "sales.wf", R"({"params": {"table": "007", "rows": "2"}})");
  w.start(prefix + "sales.wf");
  CHECK(w.step_param("a", "to", copy_of()) == R"("/data/007 2")");
  for (const auto* settings : {R"({"params": {"rows": "many"}})", R"({"params": {"rows": 1.5}})",
                               R"({"params": {"rows": ""}})"}) {
    auto request = definition(keys);
    CHECK_FALSE(adapt_to_environment(branch_with(settings), request, {}));
  }
}

TEST_CASE("an environment has the most specific class") {
  const auto value_with = [](const std::string& patterns) {
    return *branch_with("environments: {'*': {params: {x: all}}, " + patterns + "}")
              .params.find("x");
  };
  CHECK(value_with("pr-10: {params: {x: other}}") == R"("all")");
  CHECK(value_with("pr-*: {params: {x: ['{env}/{env_id}']}}, p*: {params: {x: p}}")
        == R"(["pr-1/pr_1"])");
  CHECK(value_with("pr-1*: {params: {x: prefix}}, pr-1: {params: {x: 007}}") == R"("007")");
}

TEST_CASE("a class that would not do what it says is rejected") {
  for (const std::string classes :
       {"[pr-*]", "{PR-*: {}}", "{'*-pr': {}}", "{a: 7d}", "{a: {ttl: 7}}", "{a: {ttl: }}",
        "{a: {max_slots: 0}}", "{a: {triggers: [true]}}", "{a: {max_stored_bytes: 1.5GB}}",
        "{a: {secrets: [k]}}", "{a: {param: {}}}", "{a: {params: {x: }}}",
        "{a: {params: {x: {env}}}}", "{a: {params: {x: '${env}'}}}",
        "{a: {params: {x: '{{env}}'}}}", "{a: {params: {x: '{environment}'}}}",
        "{a: {params: {x: 1}}, b: {}}", "{a: {connections: {db: env--hr--qa.db}}}"})
    CHECK_MESSAGE(!dsl::read_project_file("project: {name: sales, environments: " + classes + "}"),
                  classes);
}

TEST_CASE("users have different personal environments") {
  std::set<std::string> names;
  for (const auto* user :
       {"ana", "Ana", "a.b", "a_b", "a-b", "", "someone.with.a.long.name@example.com",
        "someone.with.a.long.name@example.org"}) {
    CHECK(model::check_environment("sales@" + model::personal_environment_name(user)));
    CHECK(names.insert(model::personal_environment_name(user)).second);
  }
}

TEST_CASE("an environment replaces constants, keeps derived values, and fails other steps") {
  constexpr auto keys = R"(
    params: {schema: live, other: live}
    dag: parallel
    jobs:
      - job: {id: constant, type: noop, params: {schema: live, rows: 1000}}
      - job: {id: derived, type: noop, params: {schema: "${schema}_audit"}}
      - job: {id: argument, type: Sql, sql: {connection: db, query: "select :schema", params: {schema: live}}}
      - job: {id: hidden, type: noop, params: {schema: $other}}
      - foreach: {id: each, loop_params: {schema: [live]}, jobs: [job: {id: inner, type: noop}]})";
  for (const auto& settings :
       {with_class, std::string{R"({"params": {"schema": "pr_1", "rows": 2}})"}}) {
    CAPTURE(settings);
    world w;
    deploy(w, keys, "sales.wf", settings);
    w.start(prefix + "sales.wf");
    CHECK(w.step_param("constant", "schema", copy_of()) == R"("pr_1")");
    CHECK(w.step_param("constant", "rows", copy_of()) == "2");
    CHECK(w.step_param("derived", "schema", copy_of()) == R"("pr_1_audit")");
    CHECK(w.step_param("argument", "sql", copy_of()).find("pr_1") != std::string::npos);
    CHECK(w.attempts("hidden", copy_of()) == "#1 INTERNALLY_FAILED");
    CHECK(w.attempts("each", copy_of()) == "#1 INTERNALLY_FAILED");
  }
}

TEST_CASE("a computed value of any type must come from the environment") {
  const std::vector<std::pair<std::string, bool>> cases{
    {R"('!tag<string>': "'latest'")", false},
    {R"('!tag<string>': "'v2-TEST'")", true},
    {R"(tag: "${tag}ing")", true},
    {R"('!db<string>': "'a-pr-1'")", true},
    {R"('!db<string>': "'a_pr_12'")", false},
    {R"('!tag<long>': "7")", true},
    {R"('!rows<long>': "1000")", false},
    {R"('!rows<long>': "rows * 3")", true},
    {R"('!rate<double>': "0.5")", true},
    {R"('!dry<boolean>': "false")", false},
    {R"('!dry<boolean>': "true")", true},
    {R"('!to<string_array>': "new String[]{'qa', 'all'};")", false},
    {R"('!to<string_array>': "new String[]{'qa'};")", true}};
  std::string keys = "params: {tag: latest, rows: 1000}\ndag: parallel\njobs:";
  for (std::size_t i = 0; i < cases.size(); ++i)
    keys += "\n- job: {id: s" + std::to_string(i) + ", type: noop, params: {" + cases[i].first
            + "}}";
  world w;
  deploy(w, keys, "sales.wf",
         "environments: {pr-*: {params: {tag: test, db: 'a_{env_id}', rows: 2, rate: 0.50, "
         "dry: true, to: [qa, dev]}}}");
  w.start(prefix + "sales.wf");
  for (std::size_t i = 0; i < cases.size(); ++i)
    CHECK_MESSAGE(w.attempts("s" + std::to_string(i), copy_of())
                    == (cases[i].second ? "#1 SUCCEEDED" : "#1 INTERNALLY_FAILED"),
                  cases[i].first);
}

TEST_CASE("a failure in an environment cleans up, and reaches only those who ask for it") {
  world w;
  deploy(w, R"(
    on_failure: {webhook: "https://example.com/page"}
    on_exit: {job: {type: shell, command: clean}}
    jobs: [job: {id: a, type: shell, command: work, retry: {errors: 0}}])");
  w.start(prefix + "sales.wf");
  w.user_error("a", copy_of());
  w.done("on_exit", copy_of());
  CHECK(w.calls.empty());
  CHECK(w.run(copy_of()) == "FAILED");
  views::survey::query query;
  query.now = w.now;
  CHECK(views::survey::attention(w.reader(), query, {}).value().at("elements").as_array().empty());
  query.filter.environment = branch;
  CHECK(views::survey::attention(w.reader(), query, {}).value().at("elements").as_array().size()
        == 1);
  const event_path path{{.workflow_id = prefix + "sales.wf"}};
  model::sink sink;
  CHECK_FALSE(selects_workflow(sink, path));
  sink.workflows = {"*"};
  CHECK_FALSE(selects_workflow(sink, path));
  sink.workflows = {prefix + "*"};
  CHECK(selects_workflow(sink, path));
}

TEST_CASE("an expired environment is deleted with all that it owns, and nothing else") {
  world w;
  w.options().deletion_rows_max = 3;
  const std::string neighbor = "env--sales--pr-10.";
  for (const auto& start : {prefix, neighbor}) {
    store_record(w, "secrets", start + "key", "x");
    store_record(w, "connections", start + "db", "x");
    for (const auto* params : {R"({"n": 1})", R"({"n": 2})", R"({"n": 3})", R"({"n": 4})"})
      w.announce(start + "done", params);
    REQUIRE(w.ask(signal_entity(start + "declared"),
                  declare_signal{.declaration = model::signal_declaration{}}));
    change_tag_permit limit;
    limit.request.tag = "connection:" + start;
    REQUIRE(w.ask(permits_entity(), limit));
    w.push("\n    jobs: [job: {id: a, type: noop, wait_for: {never: {n: 1}}}]",
           {.workflow = start + "sales.wf"});
    w.start(start + "sales.wf");
    w.start(start + "sales.wf");
  }
  const auto all = tables_with(w, prefix);
  store_record(w, "projects", branch, model::encode(branch_with(R"({"ttl": "1h"})", w.now)));
  sweep(w);
  CHECK(tables_with(w, prefix) == all);
  w.pass(3600);
  sweep(w);
  CHECK(tables_with(w, prefix) == "W");
  CHECK(tables_with(w, branch).empty());
  CHECK(tables_with(w, neighbor) == all);
  CHECK(w.announce(prefix + "done", R"({"n": 4})") == 1);
  CHECK_FALSE(w.ask(signal_entity("done"), erase_signal{}));
  CHECK_FALSE(plan_environment_removal(w.reader(), "", w.now));
}

TEST_CASE("a deployment that renews the lifetime wins against an expiry that is on its way") {
  world w;
  store_record(w, "projects", branch, model::encode(branch_with(R"({"ttl": "1h"})", w.now)));
  w.pass(3600);
  const auto expiry = plan_environment_removal(w.reader(), branch, w.now).value().at(0);
  store_record(w, "projects", branch, model::encode(branch_with(R"({"ttl": "1h"})", w.now)));
  CHECK_FALSE(w.ask(expiry.to, expiry.what));
  sweep(w);
  CHECK(tables_with(w, branch) == "x");
}

} // namespace tutti::scenario
