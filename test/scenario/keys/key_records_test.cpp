#include "runtime/engine/bookkeeping/index/datasets.hpp"
#include "runtime/engine/entities/census/state.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/model/connections/connection.hpp"
#include "runtime/views/survey/reader.hpp"
#include "test/scenario/keys/keyed_world.hpp"

#include <random>

/// What the records of keys say about dates, intervals and the past of a step.
namespace tutti::scenario {

using namespace engine;

namespace {

constexpr std::int64_t keyed_day_s = 86'400;

const std::string keyed_job = one_job("retry: {errors: 0}");
const std::string keyed_past_job = one_job("retry: {errors: 0}, depends_on_past: true");

void push_daily(keyed_world& w, const std::string& keys) {
  w.push(keys + "\nrun_strategy: parallel\nschedule: 0 6 * * *", {.is_active = false});
}

/// `2023-11-14T06:00Z 2023-11-15T06:00Z`
std::string stored_interval(const world& w, std::int64_t instance, std::int64_t run = 1) {
  const auto id = instance_entity("wf", instance, run);
  const auto interval = load_run(id, w.reader().of(id)).value()->spec.interval.value();
  return utc_minute_text(interval.start) + " " + utc_minute_text(interval.end);
}

bool waits_with(const keyed_world& w, std::int64_t instance, std::string_view part) {
  return w.steps(instance) == "a#1 WAITING_FOR_SIGNALS" && w.is_stalled_by(part);
}

model::param_map one_param(const std::string& name, model::value value) {
  return {{name, model::make_param(std::move(value))}};
}

/// At that hour in UTC, on a day that counts from 2023-01-01.
std::int64_t start_at(keyed_world& w, int day, int hour) {
  auto request = w.start_order();
  const auto time = ((keyed_world::first_day + day - 1) * 24 + hour) * 3'600'000;
  request.request.run_params = one_param("RUN_TS", model::value{time});
  return w.start_with(std::move(request)).value().instance_id;
}

void restart_setting(keyed_world& w, const std::string& name, const std::string& value) {
  restart_instance restart;
  restart.run_params = one_param(name, model::value{value});
  REQUIRE(w.restart_with(std::move(restart), 1));
}

void upgrade(keyed_world& w) {
  for (shard_no shard = 0; shard < w.options().shards; ++shard)
    w.post(census_entity(shard), make_message(resume_entity{}));
  w.settle();
  w.pass(10);
}

constexpr int november_15 = 319;

} // namespace

TEST_CASE("the calendar, a backfill and the open failures agree with the last run of each date") {
  keyed_world w;
  push_daily(w, keyed_job);
  std::mt19937 random{65};
  std::map<int, std::string> last;
  std::map<int, int> open;
  for (auto i = 0; i < 40; ++i) {
    const auto day = 1 + static_cast<int>(random() % 10);
    if (random() % 4 == 0)
      w.start_plan(w.plan(day, day, "again" + std::to_string(i)));
    else
      w.start_day(day);
    last[day] = random() % 2 == 0 ? "done" : "failed";
    open[day] = last[day] == "done" ? 0 : open[day] + 1;
    last[day] == "done" ? w.done("a", w.instances()) : w.user_error("a", w.instances());
    std::string expected;
    auto failures = 0;
    for (auto one = 1; one <= 10; ++one) {
      expected += (one > 1 ? " " : "") + (last.contains(one) ? last[one] : "missing");
      failures += open[one];
    }
    REQUIRE(w.calendar(1, 10) == expected);
    REQUIRE(w.planned(1, 10) == expected);
    REQUIRE(views::survey::failure_causes(w.reader(), w.all()).value().at("count") == failures);
  }
}

TEST_CASE("a run with other params does not stand for the date, and a default value does") {
  keyed_world w;
  push_daily(w, keyed_job + "params: {region: eu}");
  w.finish_jobs();
  w.start_day(1, R"(, "region": {"type": "STRING", "value": "us"})");
  w.start_day(2, R"(, "region": {"type": "STRING", "value": "eu"})");
  CHECK(w.planned(1, 2) == "missing done");
  CHECK(w.calendar(1, 2) == "missing done");
}

TEST_CASE("a backfill leaves out a date that another run takes after its plan") {
  keyed_world w;
  push_daily(w, keyed_job);
  const auto plan = w.plan(1, 2);
  w.start_day(1);
  w.start_plan(plan);
  CHECK(w.instances() == 2);
  CHECK(w.planned(1, 2) == "running running");
}

TEST_CASE("a date stays done when a schedule is added or moved") {
  keyed_world w;
  w.push(keyed_job);
  w.finish_jobs();
  w.backfill(1, 1);
  push_daily(w, keyed_job);
  w.activate("wf", "latest");
  w.backfill(1, 2);
  w.push(keyed_job + "schedule: 0 9 * * *");
  CHECK(w.planned(1, 3) == "done done missing");
  CHECK(w.calendar(1, 3) == "done done missing");
}

TEST_CASE("a record outlives its run, and expires after its own retention") {
  keyed_world w;
  w.options().partition_retention_ms = 10 * keyed_day_s * 1000;
  push_daily(w, keyed_past_job + "retention: {max_age: 1h, min_runs: 0}");
  w.done("a", w.start_day(1));
  w.pass(9 * keyed_day_s);
  REQUIRE(w.run(1) != "SUCCEEDED");
  CHECK(w.planned(1, 1) == "done");
  w.pass(2 * keyed_day_s);
  CHECK(w.planned(1, 1) == "missing");
  CHECK(w.plan(1, 1).warnings.size() == 1);
  CHECK(w.key_rows() == 0);
}

TEST_CASE("no run or record expires while the node is unsure of the cluster's retention") {
  for (const std::int64_t delay_from_s : {0, 7200}) {
    keyed_world w;
    w.options().partition_retention_ms = 10 * keyed_day_s * 1000;
    push_daily(w, keyed_past_job + "retention: {max_age: 1h, min_runs: 0}");
    w.done("a", w.start_day(1));
    w.pass(delay_from_s);
    w.options().retention_delay_ms = [] { return keyed_day_s * 1000; };
    w.pass(12 * keyed_day_s);
    CHECK((w.run(1) == "SUCCEEDED") == (delay_from_s == 0));
    CHECK(w.planned(1, 1) == "done");
    w.options().retention_delay_ms = [] { return 0; };
    w.pass(12 * keyed_day_s);
    CHECK(w.run(1) != "SUCCEEDED");
    CHECK(w.key_rows() == 0);
  }
}

TEST_CASE("records are deleted with their workflow") {
  keyed_world w;
  w.push_consumer("wf", {"raw"});
  w.finish_jobs();
  w.send_day("raw", 1);
  REQUIRE(w.ask(workflow_entity("wf"), delete_workflow{"ana"}));
  w.pass(60);
  CHECK(w.key_rows() == 0);
}

TEST_CASE("the runs from before protocol 5 get their records in the background") {
  keyed_world w;
  // Days 1 to 25 of a daily workflow. Day 2 has failed, and day 3 is running.
  w.load_snapshot("protocol-4-daily-runs");
  CHECK(w.key_rows() == 0);
  upgrade(w);
  CHECK(w.state().keys.is_complete());
  CHECK(w.planned(1, 4) == "done failed running done");
  CHECK(w.planned(25, 26) == "done missing");
  w.done("a", 3);
  CHECK(w.calendar(1, 4) == "done failed done done");
}

TEST_CASE("an interval stays with its run, and the next one starts where it ends") {
  keyed_world w;
  w.push(keyed_job + "schedule: 0 6 * * *");
  w.pass(keyed_day_s);
  w.user_error("a", 1);
  w.push(keyed_job + "schedule: 0 9 * * *");
  restart_instance restart;
  restart.version.emplace().name = "latest";
  REQUIRE(w.restart_with(std::move(restart), 1));
  CHECK(stored_interval(w, 1, 2) == "2023-11-14T06:00Z 2023-11-15T06:00Z");
  w.done("a", 1);
  w.pass(keyed_day_s);
  CHECK(stored_interval(w, 2) == "2023-11-15T06:00Z 2023-11-16T09:00Z");
  CHECK(w.state().keys.gaps.empty());
}

TEST_CASE("a daily backfill of an hourly schedule covers whole days") {
  keyed_world w;
  w.push(keyed_job + "schedule: 0 * * * *", {.is_active = false});
  w.start_plan(
    views::plan_backfill(
      w.reader(), {.workflow_id = "wf", .from = "20230102", .to = "20230102", .daily = true}, w.now)
      .value());
  CHECK(stored_interval(w, 1) == "2023-01-01T23:00Z 2023-01-02T23:00Z");
}

namespace {

void check_backfill_fills_gap(const std::string& schedule) {
  keyed_world w;
  w.push(keyed_past_job + "schedule: " + schedule);
  w.finish_jobs();
  w.pass(keyed_day_s);
  w.activate("wf", "");
  w.pass(2 * keyed_day_s);
  w.activate("wf", "latest");
  w.pass(keyed_day_s);
  CHECK(w.runs(3) == "SUCCEEDED SUCCEEDED NC");
  CHECK(w.attention() == "gap");
  const auto* from = "2023-11-15T06:00:01";
  const auto* to = "2023-11-17T06:00:00";
  CHECK(
    w.explains("wf", fmt::format("tutti backfill wf --from {} --to {} --timezone UTC --by-run-time",
                                 from, to)));
  w.start_plan(
    views::plan_backfill(w.reader(),
                         {.workflow_id = "wf", .from = from, .to = to, .by_run_time = true}, w.now)
      .value());
  CHECK(w.runs(5) == "SUCCEEDED SUCCEEDED SUCCEEDED SUCCEEDED NC");
  CHECK(w.attention().empty());
}

} // namespace

TEST_CASE("times that the schedule has left out are a gap until a backfill covers them") {
  check_backfill_fills_gap("0 6 * * *");
}

TEST_CASE("the remedy for a gap also fits a schedule that selects by interval start") {
  check_backfill_fills_gap("{cron: 0 6 * * *, backfill_by_interval_start: true}");
}

TEST_CASE("a step starts as soon as its previous date is complete, also after a resume") {
  keyed_world w;
  push_daily(w, keyed_past_job);
  w.backfill(1, 4);
  w.done("a", 1);
  CHECK(w.has_job("a", 2));
  CHECK_FALSE(w.has_job("a", 3));
  REQUIRE(w.ask(workflow_entity("wf"), change_backfill{.id = 1, .action = backfill_action::stop}));
  for (const auto instance : {2, 3, 4})
    CHECK(w.restart(run_policy::restart_from_incomplete, instance) == "CREATED");
  for (const auto instance : {2, 3}) {
    CHECK_FALSE(w.has_job("a", instance + 1));
    w.done("a", instance);
  }
  CHECK(w.has_job("a", 4));
}

TEST_CASE("a failed date holds up the next one in any backfill, until any run repairs it") {
  keyed_world w;
  push_daily(w, keyed_past_job);
  w.backfill(1, 2);
  w.done("a", 1);
  w.user_error("a", 2);
  w.backfill(1, 3);
  CHECK(waits_with(w, 3, "run 2 has failed for 2023-01-02"));
  w.done("a", w.start_day(2));
  CHECK(w.has_job("a", 3));
}

TEST_CASE("a requested date waits if no run has started for the scheduled time before it") {
  keyed_world w;
  push_daily(w, keyed_past_job);
  w.finish_jobs();
  w.backfill(1, 2);
  w.backfill(4, 4);
  CHECK(waits_with(w, 3, "no run has started for 2023-01-03"));
  w.backfill(3, 3);
  CHECK(w.run(3) == "SUCCEEDED");
  CHECK(w.run(w.start()) == "SUCCEEDED");
}

TEST_CASE("a step that its condition skips passes on the state of the date before") {
  keyed_world w;
  push_daily(w,
             one_job("retry: {errors: 0}, depends_on_past: true, if: \"RUN_DATE != '20230102'\""));
  w.user_error("a", w.start_day(1));
  CHECK(w.run(w.start_day(2)) == "SUCCEEDED");
  CHECK(waits_with(w, w.start_day(3), "run 1 has failed"));
}

TEST_CASE("a run that never started does not count as the past") {
  keyed_world w;
  w.push(keyed_past_job + "run_strategy: serial_latest_only\nschedule: 0 6 * * *");
  w.pass(3 * keyed_day_s);
  w.done("a", 1);
  w.done("a", 3);
  CHECK(w.runs(3) == "SUCCEEDED STOPPED SUCCEEDED");
}

TEST_CASE("triggers with different params have a past each") {
  keyed_world w;
  w.push(keyed_past_job + "run_strategy: parallel\nparams: {region: none}\n"
         + "schedule: [{cron: 0 6 * * *, params: {region: north}},"
           " {cron: 0 7 * * *, params: {region: south}}]");
  w.pass(keyed_day_s);
  w.user_error("a", 1);
  w.done("a", 2);
  w.pass(32'400); // until 07:13
  CHECK(waits_with(w, 3, "run 1 has failed"));
  CHECK(w.has_job("a", 4));
}

TEST_CASE("two runs of one date execute a step that depends on its past one after the other") {
  keyed_world w;
  push_daily(w, keyed_past_job);
  for (auto i = 0; i < 3; ++i)
    w.start();
  CHECK_FALSE(w.has_job("a", 2));
  w.done("a", 1);
  CHECK_FALSE(w.has_job("a", 3));
  w.user_error("a", 2);
  CHECK(w.has_job("a", 3));
}

TEST_CASE("a stop that reaches the previous run first does not fail a waiting step") {
  keyed_world w;
  push_daily(w, keyed_past_job);
  w.backfill(1, 3);
  for (const auto instance : {1, 2}) {
    stop_instance stop;
    stop.instance_id = instance;
    REQUIRE(w.ask(workflow_entity("wf"), std::move(stop)));
    w.pass(1);
  }
  w.pass(10);
  CHECK(w.runs(3) == "STOPPED STOPPED IN_PROGRESS");
  CHECK_FALSE(w.has_job("a", 3));
}

TEST_CASE("RUN_DATE alone does not stand for a day whose workflow uses another date") {
  for (const std::string name :
       {"RUN_DATE_ISO", "RUN_DATE_MINUS_1", "TARGET_RUN_DATE", "DATA_INTERVAL_START"}) {
    CAPTURE(name);
    keyed_world w;
    push_daily(w, fmt::format("{}params: {{since: ${}}}", keyed_job, name));
    w.done("a", w.start_day(1));
    CHECK(w.planned(1, 1) == (name == "RUN_DATE_ISO" ? "done" : "missing"));
    CHECK(w.calendar(1, 1) == w.planned(1, 1));
  }
}

TEST_CASE("RUN_DATE does not stand for a local day whose scheduled run has another one") {
  keyed_world w;
  w.push(keyed_job + "schedule: {cron: 0 6 * * *, timezone: Asia/Tokyo}");
  w.done("a", w.start_day(1));
  CHECK(w.planned(1, 1) == "missing");
}

TEST_CASE("a run before the scheduled time does not stand for a day whose interval it lacks") {
  keyed_world w;
  push_daily(w, keyed_job + "params: {since: $DATA_INTERVAL_START}");
  w.finish_jobs();
  start_at(w, 1, 5);
  start_at(w, 2, 7);
  CHECK(w.planned(1, 2) == "missing done");
  CHECK(w.calendar(1, 2) == "missing done");
}

TEST_CASE("a run that stands for a day also fills its gap") {
  keyed_world w;
  w.push(keyed_job + "schedule: 0 6 * * *");
  w.finish_jobs();
  w.pass(keyed_day_s);
  w.activate("wf", "");
  w.pass(keyed_day_s);
  w.activate("wf", "latest");
  w.pass(keyed_day_s);
  REQUIRE(w.attention() == "gap");
  start_at(w, november_15 + 1, 0);
  CHECK(w.attention().empty());
}

TEST_CASE("a new run of a failed day covers the failed interval after a change of the schedule") {
  keyed_world w;
  w.push(keyed_job + "schedule: 0 6 * * *");
  w.pass(keyed_day_s);
  w.user_error("a", 1);
  w.push(keyed_job + "schedule: 0 23 * * *");
  w.pass(3600);
  CHECK(stored_interval(w, 2) == "2023-11-14T06:00Z 2023-11-15T23:00Z");
  w.user_error("a", 2);
  CHECK(stored_interval(w, start_at(w, november_15, 23)) == stored_interval(w, 2));
}

TEST_CASE("a restart that sets a param back to its default stands for the date") {
  keyed_world w;
  push_daily(w, keyed_job + "params: {region: eu}");
  w.user_error("a", w.start_day(1, R"(, "region": {"type": "STRING", "value": "ue"})"));
  w.finish_jobs();
  restart_setting(w, "region", "eu");
  CHECK(w.planned(1, 1) == "done");
  CHECK(w.calendar(1, 1) == "done");
}

TEST_CASE("a restart that changes the date key counts for the new date, also before protocol 5") {
  for (const auto is_old : {false, true}) {
    keyed_world w;
    if (is_old) {
      w.load_snapshot("protocol-4-changed-key");
    } else {
      w.push_consumer("wf", {"raw"}, "params: {day: '20230109'}");
      w.send_day("raw", 1);
      w.user_error("a", 1);
      w.finish_jobs();
      restart_setting(w, "day", "20230102");
    }
    upgrade(w);
    CHECK(w.planned(1, 2) == "missing done");
  }
}

TEST_CASE("the calendar follows a restart to another date key, also through the next restart") {
  keyed_world w;
  w.push_consumer("wf", {"raw"}, "params: {day: '20230109'}");
  w.send_day("raw", 1);
  w.user_error("a", 1);
  restart_setting(w, "day", "20230102");
  CHECK(w.calendar(1, 2) == "none running");
  w.user_error("a", 1);
  w.finish_jobs();
  w.restart(run_policy::restart_from_beginning, 1);
  CHECK(w.calendar(1, 2) == "none done");
}

TEST_CASE("the default of a date key does not stand for its day if the workflow uses RUN_DATE") {
  keyed_world w;
  w.push_consumer("wf", {"raw"}, "params: {day: '20230101', since: $RUN_DATE}");
  w.done("a", w.start());
  CHECK(w.planned(1, 1) == "missing");
}

TEST_CASE("before its records exist, a backfill rejects a day that may have run") {
  keyed_world w;
  // Day 1 of a daily workflow has succeeded.
  w.load_snapshot("protocol-4-one-day");
  CHECK_FALSE(views::plan_backfill(
    w.reader(), {.workflow_id = "wf", .from = "20230101", .to = "20230102"}, w.now));
  CHECK(w.planned(2, 2) == "missing");
  upgrade(w);
  CHECK(w.planned(1, 2) == "done missing");
}

TEST_CASE("a resumed backfill leaves out the dates that other runs have completed") {
  keyed_world w;
  w.push(keyed_job + "schedule: 0 6 * * *");
  w.backfill(1, 3);
  REQUIRE(w.ask(workflow_entity("wf"), change_backfill{.id = 1, .action = backfill_action::stop}));
  w.pass(1);
  w.finish_jobs();
  w.start_day(1);
  w.start_day(2);
  CHECK_FALSE(views::read_backfill(w.reader(), "wf", 1).value().slots.front().restartable);
  REQUIRE(
    w.ask(workflow_entity("wf"), change_backfill{.id = 1, .action = backfill_action::resume}));
  w.pass(1);
  CHECK(w.instances() == 6);
  CHECK(w.planned(1, 3) == "done done done");
}

TEST_CASE("a lower retention applies to the records of an idle workflow") {
  for (const std::int64_t days : {0, 800}) {
    keyed_world w;
    w.options().partition_retention_ms = days * keyed_day_s * 1000;
    push_daily(w, keyed_job + "retention: {max_age: 1h, min_runs: 0}");
    w.finish_jobs();
    for (auto day = 1; day <= 25; ++day)
      w.start_day(day);
    w.pass(5 * keyed_day_s);
    w.options().partition_retention_ms = 10 * keyed_day_s * 1000;
    for (shard_no shard = 0; shard < w.options().shards; ++shard)
      w.post(census_entity(shard), make_message(resume_entity{}));
    w.settle();
    w.pass(4 * keyed_day_s);
    CHECK(w.planned(25, 25) == "done");
    w.pass(2 * keyed_day_s);
    CHECK(w.key_rows() == 0);
  }
}

TEST_CASE("the calendar starts with the first push, or with an earlier date that has a run") {
  keyed_world w;
  push_daily(w, keyed_job);
  const auto first_date = [&] {
    return views::survey::calendar(w.reader(), "wf", 5, 5, w.now).value().at("first_date");
  };
  w.pass(3 * keyed_day_s);
  CHECK(first_date() == "2023-11-14");
  w.start_day(2);
  CHECK(first_date() == "2023-01-02");
}

TEST_CASE("a run without a key does not stand for a scheduled time in the calendar") {
  keyed_world w;
  w.push(keyed_job + "schedule: 0 6,18 * * *");
  w.finish_jobs();
  w.start();
  w.start();
  CHECK(w.calendar(november_15 - 1, november_15 - 1) == "missing");
}

TEST_CASE("an upgrade indexes the connections of a workflow that is not pushed again") {
  keyed_world w;
  // A workflow with a SQL step for the connection `dwh`.
  w.load_snapshot("protocol-4-sql-workflow");
  const auto is_indexed = [&] {
    const auto shards = w.reader();
    views::survey::reader read{shards};
    views::survey::merged_scan scan{read};
    const auto name = std::string{model::connection_prefix} + "dwh";
    scan.add_all(rows::facet_prefix(facet::credential, name));
    return scan.more() && read.uses("wf").at(0).name == "dwh";
  };
  CHECK(!is_indexed());
  upgrade(w);
  CHECK(is_indexed());
}

TEST_CASE("a dataset has the time of its last write, also within one instance") {
  keyed_world w;
  w.push(keyed_job);
  const auto workflow = workflow_entity("wf");
  const datasets_used report{.instance_id = start_at(w, 1, 0),
                             .step_id = "a",
                             .outputs = {{.name_space = "db", .name = "orders"}}};
  for (auto i = 0; i < 2; ++i) {
    w.pass(60);
    w.post(workflow, make_message(report));
    w.settle();
    CHECK(read_dataset_links("wf", w.reader().of(workflow)).value().links.at(0).time == w.now);
  }
}

} // namespace tutti::scenario
