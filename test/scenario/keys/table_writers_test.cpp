/// The links and events of steps that write several tables.

#include "runtime/views/catalog/catalog.hpp"
#include "runtime/views/catalog/unwritten_tables.hpp"
#include "test/scenario/keys/keyed_world.hpp"
#include "test/scenario/support/partition_world.hpp"

namespace tutti::scenario {

namespace {

class dbt_world : public keyed_world {
public:
  void push_build(const std::string& select) {
    push(fmt::format("description: v{}\nparams: {{models: all}}\n"
                     "jobs: [{{job: {{id: a, dbt: {{project: /p, select: '{}'}}}}}}]",
                     ++version_, select));
  }

  /// Each letter is a table.
  static std::string report(std::string_view tables, int unselected = 0,
                            const std::string& checks = {}, std::string_view connection = "dwh/") {
    std::string writes;
    for (const auto name : tables)
      writes += fmt::format(R"({0}{{"name": "{1}", "table": "{2}{1}", "inputs": []}})",
                            writes.empty() ? "" : ",", name, connection);
    return fmt::format(R"({{"artifacts": {{"tutti_data": {{"namespace": "db", "writes": [{}],
                       "unselected_count": {}, "checks": [{}]}}}}}})",
                       writes, unselected, checks);
  }

  static std::string test_of_x(std::string_view name, std::string_view outcome) {
    return fmt::format(R"({{"name": "{}", "status": "{}",
                       "datasets": [{{"name": "x", "table": "dwh/x"}}]}})",
                       name, outcome);
  }

  void build(const std::string& outputs) {
    done("a", start(), outputs);
    pass(1);
  }

  void fail_build(const std::string& outputs) {
    const auto step = engine::step_entity("wf", start(), 1, "a");
    begins("a");
    engine::job_update failure;
    failure.step_uuid = jobs.at(to_string(step)).step_uuid;
    failure.time = now;
    failure.phase = engine::job_update::phase_type::ended;
    failure.exit_code = 1;
    failure.outputs_json = outputs;
    post_news(step, engine::make_message(std::move(failure)));
    settle();
  }

  std::string health(const std::string& table) const {
    const auto entry = engine::views::survey::data_catalog_entry(reader(), "dataset:db/" + table,
                                                                 now);
    return entry ? string_at(*entry, "status") : "unlinked";
  }

private:
  int version_ = 0;
};

} // namespace

TEST_CASE("a partial build keeps the other models, unless the step no longer selects them") {
  for (const auto& [select, expected] :
       {std::pair{"${models}", "ok"}, {"state:modified+", "ok"}, {"x", "unlinked"}}) {
    dbt_world w;
    w.push_build("x y");
    w.build(dbt_world::report("xy"));
    w.push_build(select);
    w.build(dbt_world::report("x", 1));
    CHECK(w.health("y") == expected);
  }
}

TEST_CASE("a model that is removed from the project is unlinked without a new version") {
  dbt_world w;
  w.push_build("${models}");
  w.build(dbt_world::report("xy"));
  w.build(dbt_world::report("x"));
  CHECK(w.health("x") == "ok");
  CHECK(w.health("y") == "unlinked");
}

TEST_CASE("a partial build keeps the result of a test that it has not run") {
  dbt_world w;
  w.push_build("${models}");
  w.build(dbt_world::report("xy", 0, dbt_world::test_of_x("unique", "warned")));
  w.build(dbt_world::report("y", 1, dbt_world::test_of_x("relationships", "passed")));
  CHECK(w.health("x") == "check_warned");
  w.build(dbt_world::report("xy", 0, dbt_world::test_of_x("relationships", "passed")));
  CHECK(w.health("x") == "ok");
}

TEST_CASE("a consumer waits for all tables of a loader that was started manually") {
  dbt_world w;
  w.push("dag: sequential\njobs: [{job: {id: a, dbt: {project: /p}}}, {job: {id: b, dbt: {project: "
         "/q}}}]");
  w.push("start_on: {'table:dwh/x': all, 'table:dwh/y': all}\n" + one_noop(), {.workflow = "mart"});
  for (const auto load : {1, 2, 3}) {
    w.build(dbt_world::report("x"));
    w.pass(300);
    CHECK(w.instances("mart") == load - 1);
    w.done("b", load, dbt_world::report("y"));
    w.pass(load == 2 ? 86'400 : 1);
    CHECK(w.instances("mart") == load);
  }
}

TEST_CASE("a deletion is announced unless a later step may load the table") {
  for (const auto& [next, is_announced] :
       {std::pair{"type: noop", true},
        {"sql: {connection: dwh, query: 'insert into x_log select * from x'}", true},
        {"sql: {connection: bi, query: 'insert into x values (1)'}", true},
        {"sql: {connection: dwh, query: 'INSERT INTO public.X(n) VALUES (1)'}", false},
        {"copy: {from: {path: /a.csv}, to: {connection: dwh, table: x}, mode: append}", false},
        {"type: shell, script: ./load", false}}) {
    dbt_world w;
    w.push(fmt::format("dag: sequential\njobs: [{{job: {{id: a, type: shell, script: x}}}}, "
                       "{{job: {{id: b, {}}}}}]",
                       next));
    w.build(R"({"artifacts": {"tutti_data": {"cleared_count": 1,
                "writes": [{"namespace": "db", "name": "x", "table": "dwh/x"}]}}})");
    CHECK(engine::views::silent_signal_text(w.reader(), "table:dwh/x").empty() == is_announced);
  }
}

TEST_CASE("a table that is written without a connection is explained with its step") {
  dbt_world w;
  w.push_build("x");
  w.build(dbt_world::report("x", 0, {}, ""));
  CHECK(engine::views::silent_signal_text(w.reader(), "table:dwh/x")
          .starts_with("step [a] of workflow [wf] writes [x] without a connection"));
}

TEST_CASE("a failed build announces nothing, and its consumers name the step") {
  dbt_world w;
  w.push(one_job("retry: {errors: 0}"));
  w.push("start_on: {'table:dwh/x': all}\n" + one_noop(), {.workflow = "mart"});
  w.fail_build(dbt_world::report("x"));
  CHECK(w.instances("mart") == 0);
  CHECK(w.explains("mart", "step [a] of workflow [wf] writes it"));
}

TEST_CASE("a push warns if its input is also written through another connection") {
  dbt_world w;
  w.push_build("x");
  w.build(dbt_world::report("x"));
  model::workflow consumer;
  consumer.signal_triggers.emplace().emplace_back().definitions.emplace().append("table:dwh/x");
  CHECK(engine::views::unwritten_table_warnings(w.reader(), consumer).empty());
  w.push(one_job(), {.workflow = "other"});
  w.done("a", {w.start("other"), 0, "other"}, dbt_world::report("x", 0, {}, "bi/"));
  CHECK(engine::views::unwritten_table_warnings(w.reader(), consumer).size() == 1);
}

} // namespace tutti::scenario
