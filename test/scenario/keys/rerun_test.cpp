#include "runtime/model/signals/signal_keys.hpp"
#include "runtime/views/partitions/stale_runs.hpp"
#include "runtime/views/rows.hpp"
#include "test/scenario/support/partition_world.hpp"
#include "test/support/view_json.hpp"

#include <fmt/format.h>

/// The bulk action that runs what is missing, failed or stale.
namespace tutti::scenario {

using namespace engine;

namespace {

constexpr std::int64_t new_year = 20'454;
const std::string from_raw = R"("focus": "signal:raw")";

void send_day(world& w, std::int64_t day) {
  send_event(w, "raw", R"({"day": ")" + model::compact_date_of(new_year + day) + "\"}");
}

void push_triggered(world& w, const std::string& keys = {}) {
  w.push(keys + R"(
start_on: {raw: {day: $day}}
jobs: [{job: {id: a, type: shell, script: work, retry: {errors: 0}, announce: {wf: {day: $day}}}}])");
}

/// It announces a signal of its own name.
void push_waiting(world& w, const std::string& id, const std::string& input) {
  w.push(fmt::format(R"(
    params: {{day: "0"}}
    jobs:
      - job: {{id: a, type: shell, script: work, retry: {{errors: 0}}, wait_for: {{{}: {{day: $day}}}}, announce: {{{}: {{day: $day}}}}}})",
                     input, id),
         {.workflow = id});
}

void start_day(world& w, const std::string& id, std::int64_t day) {
  auto request = w.start_order();
  request.request.run_params = model::param_map{
    {"day", model::make_param(model::value{model::compact_date_of(new_year + day)})}};
  w.pass(1);
  REQUIRE(w.start_with(std::move(request), id));
}

void let_jobs_end(world& w, const std::string& failing_workflow = {}) {
  w.exit_code_of = [failing_workflow](const entity_id& step) {
    return step.workflow_id == failing_workflow ? 1 : 0;
  };
}

void drive_for(world& w, int seconds) {
  bulk_driver driver{driver_ports(w)};
  for (; seconds > 0; --seconds) {
    while (driver.poll(w.now)) {
    }
    w.pass(1);
  }
}

/// `wf: Starts 1 run with version 1: 1 stale`
std::string messages_of(const boost::json::value& whole) {
  std::vector<std::string> all;
  for (const auto& item : whole.at("items").as_array())
    all.push_back(string_at(item, "workflow_id") + ": " + string_at(item, "message"));
  return fmt::format("{}", fmt::join(all, "; "));
}

std::string planned(world& w, const std::string& fields = from_raw) {
  return messages_of(bulk_plan_json(plan_rerun_of(w, fields)));
}

std::string result_of(const world& w, std::int64_t id) {
  return messages_of(read_bulk_action_json(w.reader().of(bulk_entity()), id).value());
}

std::string rerun(world& w, const std::string& fields = from_raw, int seconds = 20) {
  const auto id = store_rerun(w, plan_rerun_of(w, fields));
  drive_for(w, seconds);
  CHECK(is_action_finished(w, id));
  return result_of(w, id);
}

std::int64_t instance_count(const world& w, const std::string& id = "wf") {
  return views::read_workflow(w.reader(), id).value()->latest_instance_id;
}

void miss_days(world& w, std::int64_t first, std::int64_t last, const std::string& keys = {}) {
  REQUIRE(w.ask(workflow_entity("wf"), change_activation{"", "ana"}));
  for (auto day = first; day <= last; ++day)
    send_day(w, day);
  push_triggered(w, keys);
}

/// `clean` and `report` have read days 0 and 1, and day 1 has been corrected since.
void make_stale_chain(world& w) {
  let_jobs_end(w);
  push_waiting(w, "report", "clean");
  push_waiting(w, "clean", "raw");
  for (const auto day : {0, 1}) {
    send_day(w, day);
    start_day(w, "clean", day);
    start_day(w, "report", day);
  }
  send_day(w, 1);
}

/// The steps `a` and `b` announce signals of their own names. `a` waits for `raw`.
void start_two_steps(world& w, const std::string& input_of_b) {
  w.push(fmt::format(R"(
    params: {{day: "20260101"}}
    dag: sequential
    jobs:
      - job: {{id: a, type: shell, script: work, wait_for: {{raw: {{day: $day}}}}, announce: {{a: {{day: $day}}}}}}
      - job: {{id: b, type: shell, script: work, retry: {{errors: 0}}, wait_for: {{{}: {{day: $day}}}}, announce: {{b: {{day: $day}}}}}})",
                     input_of_b));
  send_day(w, 0);
  start_day(w, "wf", 0);
}

std::string newest_states(const world& w, const std::vector<std::string>& signals) {
  std::vector<std::string> all;
  all.reserve(signals.size());
  for (const auto& signal : signals)
    all.push_back(string_at(list_partitions(w, {.signal = signal}).at(0), "state"));
  return fmt::format("{}", fmt::join(all, " "));
}

} // namespace

TEST_CASE("a rerun starts the missing, failed and stale keys, once each, with the active version") {
  world w;
  push_triggered(w);
  let_jobs_end(w);
  send_day(w, 0);
  send_day(w, 1);
  let_jobs_end(w, "wf");
  send_day(w, 2);
  let_jobs_end(w);
  miss_days(w, 3, 3);
  miss_days(w, 1, 1);
  CHECK(planned(w, from_raw + R"(, "states": ["failed"])")
        == "wf: Starts 1 run with version 3: 1 failed");
  CHECK(planned(w, from_raw + R"(, "from": "2026-01-03")")
        == "wf: Starts 2 runs with version 3: 1 missing and 1 failed");
  CHECK(planned(w) == "wf: Starts 3 runs with version 3: 1 missing, 1 failed and 1 stale");
  CHECK(rerun(w) == "wf: Started 3 runs");
  CHECK(instance_count(w) == 6);
  CHECK(w.view(6).at("workflow_version_id") == 3);
  CHECK(planned(w) == "wf: Up to date");
}

TEST_CASE("a rerun refreshes producers first, also those outside its focus") {
  world w;
  make_stale_chain(w);
  const auto from_report = R"("focus": "workflow:report")";
  CHECK(
    planned(w, from_report)
    == "clean: Starts 1 run with version 1: 1 stale; report: Starts 1 run with version 1: 1 stale");
  w.ended_jobs.clear();
  CHECK(rerun(w, from_report) == "clean: Started 1 run; report: Started 1 run");
  REQUIRE(w.ended_jobs.size() == 2);
  CHECK(w.ended_jobs.front().workflow_id == "clean");
  CHECK(!views::read_workflow(w.reader(), "clean").value()->drops);
}

TEST_CASE("a partition stays stale if its key succeeds without announcing it") {
  world w;
  SUBCASE("undeclared") {}
  SUBCASE("declared") {
    declare(w, "name: clean, partitions: {day: daily}");
  }
  const auto states = [&] {
    const auto listed = list_partitions(w, {.signal = "clean"});
    return string_at(listed.at(1), "state") + " " + string_at(listed.at(0), "state");
  };
  make_stale_chain(w);
  w.push("params: {day: '0'}\njobs: [{job: {id: a, type: noop}}]", {.workflow = "clean"});
  start_day(w, "clean", 0);
  start_day(w, "clean", 1);
  CHECK(states() == "present stale");
  push_waiting(w, "clean", "raw");
  start_day(w, "clean", 1);
  CHECK(states() == "present present");
}

TEST_CASE("an unannounced partition is stale after retention, downstream and in a rerun") {
  world w;
  w.options().retention = {.max_age_ms = 60'000};
  make_stale_chain(w);
  w.push("params: {day: '0'}\njobs: [{job: {id: a, type: noop}}]", {.workflow = "clean"});
  start_day(w, "clean", 1);
  w.pass(7200);
  CHECK(newest_states(w, {"clean", "report"}) == "stale stale");
  push_waiting(w, "clean", "raw");
  CHECK(rerun(w) == "clean: Started 1 run; report: Started 1 run");
  CHECK(newest_states(w, {"clean", "report"}) == "present present");
}

TEST_CASE("a run is stale if an input changes between two steps that wait for it") {
  world w;
  start_two_steps(w, "raw");
  send_day(w, 0);
  w.done("a");
  w.done("b");
  CHECK(newest_states(w, {"a", "b"}) == "stale stale");
}

TEST_CASE("the restart of one step does not refresh an input that a kept step has read") {
  world w;
  let_jobs_end(w);
  start_two_steps(w, "raw");
  send_day(w, 0);
  w.restart_step("b");
  CHECK(newest_states(w, {"a", "b"}) == "stale stale");
  CHECK(rerun(w) == "wf: Started 1 run");
  CHECK(newest_states(w, {"a", "b"}) == "present present");
}

TEST_CASE("a restart after the repair of an input leaves the partitions of earlier steps present") {
  world w;
  start_two_steps(w, "rates");
  w.done("a");
  send_event(w, "rates", R"({"day": "20260101"})");
  w.user_error("b");
  send_event(w, "rates", R"({"day": "20260101"})");
  w.restart();
  w.done("b");
  CHECK(newest_states(w, {"a", "b"}) == "present present");
}

TEST_CASE("a partition has the inputs of the failed run that wrote it") {
  world w;
  let_jobs_end(w, "wf");
  const auto push_with = [&](const std::string& keys, const std::string& next_job) {
    w.push("params: {day: '0'}\ndag: sequential\n"
           "jobs: [job: {id: a, type: noop, announce: {wf: {day: $day}}, "
           + keys + "}, " + next_job + "]");
  };
  push_with("", "");
  start_day(w, "wf", 0);
  send_day(w, 0);
  push_with("wait_for: {raw: {day: $day}}",
            "job: {id: b, type: shell, script: work, retry: {errors: 0}}");
  start_day(w, "wf", 0);
  REQUIRE(w.runs(2) == "SUCCEEDED FAILED");
  CHECK(newest_states(w, {"wf"}) == "present");
  send_day(w, 0);
  CHECK(newest_states(w, {"wf"}) == "stale");
  push_with("wait_for: {raw: {day: $day}}", "");
  CHECK(rerun(w, R"("focus": "signal:wf", "states": ["stale"])") == "wf: Started 1 run");
  CHECK(newest_states(w, {"wf"}) == "present");
}

TEST_CASE("a caller without signals of its own has the inputs of its subworkflow") {
  world w;
  let_jobs_end(w);
  push_waiting(w, "inner", "raw");
  w.push("params: {day: '0'}\njobs: [subworkflow: {id: inner}]");
  send_day(w, 0);
  start_day(w, "wf", 0);
  send_day(w, 0);
  CHECK(newest_states(w, {"inner"}) == "stale");
  CHECK(rerun(w) == "inner: Up to date; wf: Started 1 run");
  CHECK(newest_states(w, {"inner"}) == "present");
}

TEST_CASE("a restarted wait does not refresh a kept subworkflow") {
  for (const auto& [below, state] : {std::pair{run_policy::restart_from_incomplete, "stale"},
                                     {run_policy::restart_from_beginning, "present"}}) {
    world w;
    w.push(one_noop(), {.workflow = "child"});
    w.push(R"(
      params: {day: "0"}
      dag: sequential
      jobs:
        - job: {id: wait, type: noop, wait_for: {raw: {day: $day}}}
        - subworkflow: {id: child}
        - job: {id: publish, type: noop, announce: {wf: {day: $day}}})");
    send_day(w, 0);
    start_day(w, "wf", 0);
    send_day(w, 0);
    REQUIRE(w.restart_step("wait", {}, below) == "CREATED");
    CHECK(newest_states(w, {"wf"}) == state);
  }
}

TEST_CASE("the later dates of a repair are listed as waiting for it") {
  world w;
  let_jobs_end(w);
  const auto definition = "start_on: {raw: {day: $day}}\n" + one_job("depends_on_past: true");
  w.push(definition);
  for (auto day = 0; day < 4; ++day)
    send_day(w, day);
  REQUIRE(w.ask(workflow_entity("wf"), change_activation{"", "ana"}));
  send_day(w, 1);
  send_day(w, 3);
  w.push(definition);
  views::survey::stale_run_query query;
  query.focus = "signal:raw";
  query.now = w.now;
  const auto stale = test::view_json(views::survey::stale_runs(w.reader(), query)).value();
  std::string listed;
  for (const auto& run : stale.at("runs").as_array())
    listed += string_at(run, "partition") + " " + string_at(run, "state") + ";";
  CHECK(listed == "20260102 ready;20260103 waiting;20260104 waiting;");
  query.page_reads = 1;
  query.cursor = "";
  std::set<std::string> paged;
  for (auto more = true; more;) {
    const auto page = test::view_json(views::survey::stale_runs(w.reader(), query)).value();
    CHECK(page.at("incomplete") == false);
    for (const auto& run : page.at("runs").as_array())
      paged.insert(string_at(run, "partition") + " " + string_at(run, "state") + ";");
    more = page.at("page_info").at("has_next_page").as_bool();
    query.cursor = more ? string_at(page.at("page_info"), "end_cursor") : "";
  }
  CHECK(fmt::format("{}", fmt::join(paged, "")) == listed);
}

TEST_CASE("a repeated rerun continues with the workflows that did not fit") {
  world w{true};
  let_jobs_end(w);
  send_day(w, 0);
  for (auto number = 0; number < 5; ++number) {
    const auto id = fmt::format("w{}", number);
    push_waiting(w, id, number < 3 ? "raw" : fmt::format("w{}", number - 1));
    start_day(w, id, 0);
  }
  w.pass(1);
  send_day(w, 0);
  for (const std::string_view expected : {"w0 w1 more", "w2 w3 more", "w4 "}) {
    auto plan = plan_rerun_of(w, from_raw, {}, 2);
    std::string ids;
    for (const auto& one : plan.items)
      ids += one.item.workflow_id + " ";
    CHECK(ids + (plan.is_incomplete ? "more" : "") == expected);
    store_rerun(w, std::move(plan));
    drive_for(w, 20);
  }
}

TEST_CASE("pages of any size have all stale runs") {
  world w{true};
  let_jobs_end(w);
  std::set<std::string> expected;
  for (auto day = 0; day < 3; ++day)
    send_day(w, day);
  for (auto number = 0; number < 7; ++number) {
    const auto id = fmt::format("w{}", number);
    push_waiting(w, id, number < 3 ? "raw" : fmt::format("w{}", number - 2));
    for (auto day = 0; day < 3; ++day)
      start_day(w, id, day);
    expected.insert({id + " 20260101", id + " 20260103"});
  }
  w.pass(1);
  send_day(w, 0);
  send_day(w, 2);
  views::survey::stale_run_query query{.focus = "signal:raw", .now = w.now};
  SUBCASE("one workflow") {
    query.page_workflows = 1;
  }
  SUBCASE("three workflows") {
    query.page_workflows = 3;
  }
  SUBCASE("one key") {
    query.page_reads = 1;
  }
  CHECK(test::view_json(views::survey::stale_runs(w.reader(), query))->at("incomplete") == true);
  std::set<std::string> listed;
  query.cursor = "";
  for (auto more = true; more;) {
    const auto page = test::view_json(views::survey::stale_runs(w.reader(), query)).value();
    CHECK(page.at("incomplete") == false);
    for (const auto& run : page.at("runs").as_array())
      listed.insert(string_at(run, "workflow_id") + " " + string_at(run, "partition"));
    more = page.at("page_info").at("has_next_page").as_bool();
    query.cursor = more ? string_at(page.at("page_info"), "end_cursor") : "WQ.WQ";
  }
  CHECK(listed == expected);
  CHECK(views::survey::stale_runs(w.reader(), query).error().code == ec::bad_request);
}

TEST_CASE("a key whose producer fails again is not started") {
  world w;
  make_stale_chain(w);
  let_jobs_end(w, "clean");
  const auto result = rerun(w);
  CHECK_MESSAGE(result.find("has failed in clean/3") != std::string::npos, result);
  CHECK_MESSAGE(result.ends_with("has an input that is still stale"), result);
  CHECK(instance_count(w, "clean") == 3);
  CHECK(instance_count(w, "report") == 2);
}

TEST_CASE("two reruns do not take turns at a key that always fails") {
  world w;
  push_triggered(w);
  let_jobs_end(w, "wf");
  send_day(w, 0);
  const auto first = store_rerun(w, plan_rerun_of(w, from_raw));
  rerun(w);
  CHECK(is_action_finished(w, first));
  CHECK(instance_count(w) <= 3);
}

TEST_CASE("a rerun has no limit of 1,000 runs, and continues with each new driver") {
  world w;
  push_triggered(w);
  miss_days(w, 1, 1050);
  let_jobs_end(w);
  const auto id = store_rerun(w, plan_rerun_of(w, from_raw));
  for (auto rounds = 1; rounds <= 3; ++rounds) {
    bulk_driver lost{driver_ports(w)};
    for (auto round = 0; round < 2 * rounds; ++round)
      lost.poll(w.now);
  }
  drive_for(w, 10);
  CHECK(result_of(w, id) == "wf: Started 1050 runs");
  CHECK(instance_count(w) == 1050);
}

TEST_CASE("a cancelled rerun starts no further keys") {
  world w;
  push_triggered(w);
  miss_days(w, 1, 60);
  const auto id = store_rerun(w, plan_rerun_of(w, from_raw));
  drive_for(w, 3);
  REQUIRE(w.ask(bulk_entity(), cancel_bulk_action{.id = id, .caller = "bo"}));
  drive_for(w, 3);
  CHECK(result_of(w, id) == "wf: Cancelled by bo after 50 runs had started");
  CHECK(instance_count(w) == 50);
}

TEST_CASE("reruns take turns where the run strategy would let them stop one another") {
  world w;
  push_triggered(w);
  miss_days(w, 1, 3, "run_strategy: last_only");
  store_rerun(w, plan_rerun_of(w, from_raw));
  for (std::int64_t instance = 1; instance <= 3; ++instance) {
    drive_for(w, 3);
    CHECK(instance_count(w) == instance);
    w.done("a", instance);
  }
  CHECK(w.runs(3) == "SUCCEEDED SUCCEEDED SUCCEEDED");
}

TEST_CASE("only a rerun with history starts keys from before the trigger, and scheduled times") {
  world w; // It is 2023-11-14T22:13Z.
  let_jobs_end(w);
  send_day(w, 0);
  w.pass(1);
  push_triggered(w);
  CHECK(planned(w) == "wf: Up to date");
  CHECK(rerun(w, from_raw + R"(, "history": true)") == "wf: Started 1 run");

  w.push("schedule: 0 6 * * *\n" + one_noop(), {.workflow = "daily"});
  const std::string daily = R"("focus": "workflow:daily")";
  CHECK(planned(w, daily + R"(, "from": "2023-01-01")") == "daily: Up to date");
  CHECK(rerun(w, daily + R"(, "history": true, "from": "2023-06-01", "to": "2023-06-02")")
        == "daily: Started 2 runs");
  CHECK(rerun(w, daily + R"(, "history": true)") == "daily: Started 165 runs");
  CHECK(planned(w, daily + R"(, "history": true)") == "daily: Up to date");
}

TEST_CASE("the plan of a rerun changes with its keys, and needs the role on each workflow") {
  world w;
  make_stale_chain(w);
  const auto id = plan_rerun_of(w, from_raw).id;
  CHECK(plan_rerun_of(w, from_raw).id == id);
  send_day(w, 0);
  CHECK(plan_rerun_of(w, from_raw).id != id);
  const auto only_report = [](const std::string& workflow) {
    return workflow == "report" ? status{unit{}} : error{ec::forbidden, "no role"};
  };
  store_rerun(w, plan_rerun_of(w, from_raw, {.on_workflow = only_report}));
  drive_for(w, 5);
  CHECK(instance_count(w, "clean") + instance_count(w, "report") == 4);
}

TEST_CASE("a start without a date is selected by the date of its input") {
  for (const std::string day : {"20200105", "20260105"}) {
    world w;
    let_jobs_end(w);
    w.push(one_job("wait_for: {raw: {day: '" + day + "'}}"));
    const auto range = fmt::format(R"({0}, "from": "{1}", "to": "{1}")", from_raw, day);
    const auto event = fmt::format(R"({{"day": "{}"}})", day);
    send_event(w, "raw", event);
    w.start();
    for (auto round = 0; round < 2; ++round) {
      send_event(w, "raw", event);
      views::survey::stale_run_query query;
      query.focus = "signal:raw";
      query.range = {.from = day, .to = day};
      const auto stale = test::view_json(views::survey::stale_runs(w.reader(), query)).value();
      CHECK(string_at(stale.at("runs").at(0), "partition") == day);
      CHECK(rerun(w, range, 5) == "wf: Started 1 run");
    }
  }
}

TEST_CASE("starts with the same params on different days keep their own inputs") {
  world w;
  let_jobs_end(w);
  w.push("params: {region: eu}\n" + one_job("wait_for: {raw: {day: $RUN_DATE}}"));
  for (const std::string day : {"20231114", "20231115"}) {
    send_event(w, "raw", fmt::format(R"({{"day": "{}"}})", day));
    auto request = w.start_order();
    request.request.run_params.emplace().set("region",
                                             model::make_param(model::value{std::string{"us"}}));
    request.request.runtime_tags = {model::tag{"adhoc", {}, {}, {}}};
    REQUIRE(w.start_with(std::move(request)));
    w.pass(86'400);
  }
  send_event(w, "raw", R"({"day": "20231114"})");
  CHECK(rerun(w) == "wf: Started 1 run");
  CHECK(boost::json::serialize(w.view(3)).find("adhoc") != std::string::npos);
}

TEST_CASE("the bounds of a rerun select local hours and days") {
  world w;
  w.push("schedule: {cron: 0 * * * *, timezone: Europe/Berlin}\n" + one_noop());
  const auto between = [](std::string_view from, std::string_view to) {
    return fmt::format(R"("focus": "workflow:wf", "history": true, "from": "{}", "to": "{}")", from,
                       to);
  };
  CHECK(rerun(w, between("2023-03-26T00", "2023-03-26T01")) == "wf: Started 2 runs");
  CHECK(rerun(w, between("2023-03-26", "2023-03-26")) == "wf: Started 21 runs");
}

TEST_CASE("a rerun with history does not repeat a day whose record has expired") {
  world w;
  w.options().partition_retention_ms = std::int64_t{10} * 86'400'000;
  w.push("schedule: 0 6 1 6 *\nretention: {max_age: 1h, min_runs: 0}\n" + one_noop());
  const auto* all = R"("focus": "workflow:wf", "history": true, "from": "2023-01-01")";
  CHECK(rerun(w, all) == "wf: Started 1 run");
  w.pass(std::int64_t{11} * 86'400);
  CHECK(planned(w, all) == "wf: Up to date");
}

TEST_CASE("a rerun does not wait behind a failure that blocks the queue") {
  world w;
  push_triggered(w);
  miss_days(w, 1, 3, "run_strategy: strict_sequential");
  let_jobs_end(w, "wf");
  CHECK(rerun(w).starts_with("wf: Started 1 run, but a failed run blocks the queue"));
  CHECK(planned(w).starts_with("wf: No run can start"));
  CHECK(instance_count(w) == 1);
}

TEST_CASE("a rerun does not fill a renamed key with its default") {
  world w;
  const auto job = one_job("retry: {errors: 0}");
  w.push("start_on: {raw: {day: $day, region: $region}}\n" + job);
  let_jobs_end(w, "wf");
  send_event(w, "raw", R"({"day": "20260101", "region": "us"})");
  w.push("params: {area: eu}\nstart_on: {raw: {day: $day, region: $area}}\n" + job);
  CHECK(rerun(w, from_raw + R"(, "states": ["failed"])").starts_with("wf: Started 0 runs, but"));
  CHECK(instance_count(w) == 1);
}

TEST_CASE("a rerun writes the date key in the format of the active version") {
  world w;
  push_triggered(w);
  let_jobs_end(w, "wf");
  send_day(w, 0);
  push_triggered(w, "params: {day: '2020-05-05'}");
  rerun(w);
  CHECK(string_at(w.view(2).at("params").at("day"), "evaluated_result") == "2026-01-01");
}

TEST_CASE("a key is missing after a restart has moved its only instance") {
  world w;
  push_triggered(w, "params: {day: '20260109'}");
  let_jobs_end(w, "wf");
  send_day(w, 0);
  let_jobs_end(w);
  restart_instance restart;
  restart.run_params
    = model::param_map{{"day", model::make_param(model::value{std::string{"20260102"}})}};
  REQUIRE(w.restart_with(std::move(restart), 1));
  CHECK(rerun(w, from_raw + R"(, "states": ["missing"])") == "wf: Started 1 run");
}

TEST_CASE("a rerun refreshes the dates after a repair once each, in their order") {
  world w;
  const auto definition = "run_strategy: parallel\nstart_on: {raw: {day: $day}}\n"
                          + one_job("depends_on_past: true");
  w.push(definition);
  let_jobs_end(w);
  for (auto day = 0; day < 6; ++day)
    send_day(w, day);
  REQUIRE(w.ask(workflow_entity("wf"), change_activation{"", "ana"}));
  send_day(w, 1);
  send_day(w, 4);
  w.push(definition);
  CHECK(rerun(w) == "wf: Started 5 runs");
  CHECK(planned(w) == "wf: Up to date");
}

TEST_CASE("a rerun of selected partitions runs their stale inputs first, and nothing else") {
  world w;
  let_jobs_end(w);
  push_waiting(w, "clean", "raw");
  push_waiting(w, "mart", "clean");
  for (auto day = 0; day < 3; ++day) {
    send_day(w, day);
    start_day(w, "clean", day);
    start_day(w, "mart", day);
    send_day(w, day);
  }
  const std::string cells = R"("focus": "signal:mart", "partitions": [
    {"from": "2026-01-01", "to": "2026-01-01"}, {"from": "2026-01-03", "to": "2026-01-03"}])";
  CHECK(planned(w, cells + R"(, "states": ["failed"])") == "mart: Up to date");
  CHECK(rerun(w, cells) == "clean: Started 2 runs; mart: Started 2 runs");
  for (const auto* signal : {"clean", "mart"}) {
    std::string states;
    for (const auto& partition : list_partitions(w, {.signal = signal}))
      states += string_at(partition, "state").front();
    CHECK(states == "psp");
  }
  CHECK(planned(w, cells) == "mart: Up to date");
}

} // namespace tutti::scenario
