/// Tables as signals, their checks by partition, and withdrawals.

#include "runtime/engine/entities/signal/state.hpp"
#include "runtime/views/catalog/catalog.hpp"
#include "runtime/views/catalog/unwritten_tables.hpp"
#include "runtime/views/partitions/stale_runs.hpp"
#include "test/scenario/keys/keyed_world.hpp"
#include "test/scenario/support/partition_world.hpp"

#include <random>

namespace tutti::scenario {

namespace {

class table_world : public keyed_world {
public:
  static constexpr auto table = "table:dwh/orders";

  table_world() { push("start_on: {landed: {day: $day}}\n" + one_job()); }

  static std::string report(const std::string& check = {}) {
    return R"({"artifacts": {"tutti_data": {"namespace": "db", "checks": [{)" + check
           + R"(}], "writes": [{"name": "orders", "table": "dwh/main.orders"}]}}})";
  }

  void load(int day, const std::string& check = {}) {
    send_day("landed", day);
    pass(1);
    done("a", instances(), report(check));
    pass(1);
  }

  void push_mart(const std::string& input = table) {
    push(fmt::format("start_on: {{'{}': {{day: $day}}}}\n", input)
           + one_noop("announce: {mart: {day: $day}}"),
         {.workflow = "mart"});
  }

  bool withdraw(int day, const std::string& name = table) {
    pass(1);
    return ask(engine::signal_entity(name),
               engine::withdraw_partition{.params = {{"day", {fmt::format("2023-01-{:02}", day)}}},
                                          .request_id = make_uuid()})
      .has_value();
  }

  /// `present`, `present failed` with the worst check, or `withdrawn`.
  std::string partition(int day, const std::string& name = table) const {
    const auto date = std::to_string(20'230'100 + day);
    const auto row
      = list_partitions(*this, {.signal = name, .range = {date, date}}).at(0).as_object();
    if (row.contains("withdrawn"))
      return "withdrawn";
    return string_at(row, "state")
           + (row.contains("checks") ? " " + string_at(row.at("checks").at(0), "status") : "");
  }

  std::string health() const {
    return string_at(
      engine::views::survey::data_catalog_entry(reader(), "dataset:db/orders", now).value(),
      "status");
  }
};

constexpr auto failed_check = R"("status": "failed")";
constexpr auto passed_check = R"("status": "passed")";

} // namespace

TEST_CASE("partitions, checks and readers of a table equal a model after loads and withdrawals") {
  table_world w;
  w.push_mart();
  std::map<int, std::string> states;
  std::mt19937 random{89}; // NOLINT(cert-msc51-cpp,cert-msc32-c,bugprone-random-generator-seed)
  auto loads = 0;
  for (auto turn = 0; turn < 30; ++turn) {
    const auto day = turn < 4 ? turn + 1 : static_cast<int>(random() % 4) + 1;
    if (const auto action = random() % (turn < 4 ? 2 : 3); action == 2) {
      CHECK(w.withdraw(day) == (std::exchange(states[day], "withdrawn") != "withdrawn"));
    } else {
      w.load(day, action == 0 ? failed_check : passed_check);
      states[day] = action == 0 ? "present failed" : "present passed";
      ++loads;
    }
    auto has_failure = false;
    for (const auto& [other, state] : states) {
      CHECK(w.partition(other) == state);
      CHECK(w.partition(other, "mart") == (state == "withdrawn" ? "stale" : "present"));
      has_failure = has_failure || state == "present failed";
    }
    CHECK(w.health() == (has_failure ? "check_failed" : "ok"));
    CHECK(w.instances("mart") == loads);
  }
}

TEST_CASE("a check of the whole table is replaced by the run of any day") {
  table_world w;
  w.load(1, R"("status": "failed", "whole": true)");
  CHECK(w.health() == "check_failed");
  w.load(2, R"("status": "passed", "whole": true)");
  CHECK(w.health() == "ok");
}

TEST_CASE("check results expire like events") {
  table_world w;
  w.options().signal_retention_ms = std::int64_t{400} * 86'400'000;
  w.load(1, failed_check);
  w.pass(std::int64_t{401} * 86'400);
  CHECK(w.health() == "check_failed");
  w.load(2, passed_check);
  CHECK(w.health() == "ok");
}

TEST_CASE("a rerun writes a withdrawn day again only if it names the day") {
  table_world w;
  w.load(1);
  w.load(2);
  REQUIRE(w.withdraw(1));
  const auto planned = [&](const std::string& fields) {
    return plan_rerun_of(w, R"("focus": "signal:table:dwh/orders")" + fields)
      .items.at(0)
      .keys.count();
  };
  const std::string range = R"("from": "2023-01-01", "to": "2023-01-02")";
  CHECK(planned("") == 0);
  CHECK(planned(", " + range) == 1);
  CHECK(planned(R"(, "partitions": [{)" + range + "}]") == 1);
  w.load(1);
  CHECK(planned(", " + range) == 0);
}

TEST_CASE("a write without a partition keeps the days listed, and their readers report it") {
  table_world w;
  w.push_mart();
  w.load(1);
  w.push(one_job(), {.workflow = "fix"});
  w.done("a", {w.start("fix"), 0, "fix"}, table_world::report());
  CHECK(w.partition(1) == "present");
  CHECK(w.explains("mart", "no run became stale"));
}

TEST_CASE("a withdrawn event satisfies no wait, and can be sent again") {
  table_world w;
  w.push(one_noop("wait_for: {prices: {day: 20230101}}"));
  REQUIRE(w.announce("prices", R"({"day": 20230102})") == 1);
  REQUIRE(w.announce("prices", R"({"day": 20230101})") == 2);
  REQUIRE(w.withdraw(1, "prices"));
  CHECK(w.signal("prices").at("seq_id") == 1);
  w.start();
  CHECK(w.run() == "IN_PROGRESS");
  CHECK(w.announce("prices", R"({"day": 20230101})") == 4);
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("the partition of a write has the keys of its run, also in a loop, but no path") {
  table_world w;
  w.push(R"(start_on: {landed: {day: $day, region: $region, path: $file}}
jobs: [{foreach: {id: each, loop_params: {n: [1]}, jobs: [{job: {id: a, type: shell, script: x}}]}}])");
  w.announce("landed", R"({"day": 20230101, "region": "eu", "path": "/in/a"})");
  w.pass(1);
  w.done("a", w.iteration("each", 1), table_world::report());
  CHECK(w.signal(table_world::table).at("params")
        == boost::json::parse(R"({"day": "20230101", "region": "eu"})"));
}

TEST_CASE("a backfilled write has the date of its run, unless the step announces another") {
  table_world w;
  w.push(one_job());
  w.backfill(5, 5);
  w.done("a", 1, table_world::report());
  CHECK(w.signal(table_world::table).at("params").at("day") == "2023-01-05");
  w.push(one_job("announce: {'table:dwh/orders': {month: '2023-01'}}"));
  w.done("a", w.start(), table_world::report());
  CHECK(w.signal(table_world::table).at("seq_id") == 2);
  CHECK(w.signal(table_world::table).at("params").at("month") == "2023-01");
}

TEST_CASE("a workflow that writes its own input runs a bounded number of times") {
  table_world w;
  w.push("start_on: {'table:dwh/orders': {day: $day}}\n" + one_job(), {.workflow = "fix"});
  w.load(1);
  w.done("a", {1, 0, "fix"}, table_world::report());
  w.pass(60);
  CHECK(w.instances("fix") == 1);
}

TEST_CASE("an announced table has its canonical name, and a repeated event is a duplicate") {
  table_world w;
  w.push(one_noop("announce: {'table:dwh/Orders': {n: 1}}"));
  w.start();
  w.start();
  CHECK(w.signal(table_world::table).at("seq_id") == 1);
}

TEST_CASE("a table that a later step announces has no event before that") {
  table_world w;
  w.push(R"(jobs: [{job: {id: a, type: shell, script: x, transition: [b]}},
    {job: {id: b, type: noop, announce: {'table:dwh/orders': {audited: 1}}}}])");
  w.done("a", w.start(), table_world::report());
  CHECK(w.signal(table_world::table).at("seq_id") == 1);
  CHECK(w.signal(table_world::table).at("params").at("audited") == 1);
}

TEST_CASE("a run may omit a table of an earlier run, unless a workflow depends on it") {
  table_world w;
  const auto stale_count = [&] {
    return engine::views::survey::stale_runs(w.reader(), {.focus = "workflow:wf"})
      .value()
      .runs.size();
  };
  w.load(1);
  w.send_day("landed", 1);
  w.pass(1);
  w.done("a", 2);
  CHECK(stale_count() == 0);
  w.push_mart();
  CHECK(stale_count() == 1);
}

TEST_CASE("a table expires entirely after its last write, unless a workflow depends on it") {
  for (const std::string_view use : {"", "start_on", "wait_for"}) {
    table_world w;
    w.options().signal_retention_ms = std::int64_t{400} * 86'400'000;
    const auto latest_after = [&](std::int64_t days) {
      w.pass(days * 86'400);
      const auto id = engine::signal_entity(table_world::table);
      return engine::load_signal(id, w.reader().of(id)).value().state.latest;
    };
    for (auto day = 1; day <= 12; ++day)
      w.load(day, failed_check);
    CHECK(latest_after(300) == 12);
    w.load(13);
    if (use == "start_on")
      w.push_mart();
    if (use == "wait_for") {
      w.push(one_noop("wait_for: {'table:dwh/orders': {day: 20230113}}"));
      w.start();
    }
    CHECK(latest_after(300) == 13);
    CHECK(latest_after(110) == (use.empty() ? 0 : 13));
  }
}

TEST_CASE("a table that nobody writes is named with the nearest one") {
  table_world w;
  w.load(1);
  for (const auto* name : {"table:dwh/ordres", "table:dw/raw.orders", "orders"}) {
    w.push_mart(name);
    CHECK_MESSAGE(w.explains("mart", "[table:dwh/orders]"), name);
  }
  CHECK(engine::views::silent_signal_text(w.reader(), table_world::table).empty());
}

TEST_CASE("a key that resembles a file name stays in the partition") {
  table_world w;
  w.push("start_on: {landed: {host: $host, path: $file}}\n" + one_job());
  w.announce("landed", R"({"host": "web1.example", "path": "dump"})");
  w.pass(1);
  w.done("a", 1, table_world::report());
  CHECK(w.signal(table_world::table).at("params")
        == boost::json::parse(R"({"host": "web1.example"})"));
}

TEST_CASE("a Copy step announces the day that it replaces") {
  for (const auto& [settings, day] : std::map<std::string, std::string>{
         {"where: 'n > 0 AND d=:RUN_DATE_MINUS_1_ISO'", "2023-01-04"},
         {"where: 'd = :d', add_columns: {d: $RUN_DATE_MINUS_1}", "2023-01-04"},
         {"where: 'd >= :RUN_DATE_MINUS_1_ISO'", "2023-01-05"},
         {"where: 'n = 1 or d = :RUN_DATE_MINUS_1_ISO'", "2023-01-05"}}) {
    table_world w;
    w.push(one_job("params: {copy: {" + settings + "}}"));
    w.backfill(5, 5);
    w.done("a", 1, table_world::report());
    CHECK(string_at(w.signal(table_world::table).at("params"), "day") == day);
  }
}

TEST_CASE("a date key that is no date does not load its rows as today") {
  keyed_world w;
  const std::string start_on = "start_on: {landed: {day: $day}}\n";
  w.push(start_on + one_noop("params: {copy: {add_columns: {day: $RUN_DATE_ISO}}}"));
  w.announce("landed", R"({"day": "25032024"})");
  w.pass(1);
  w.restart(run_policy::restart_from_beginning);
  CHECK(w.run() == "FAILED");
  w.push(start_on + one_noop("params: {today: $RUN_DATE}"));
  w.announce("landed", R"({"day": "26032024"})");
  w.pass(1);
  CHECK(w.run(2) == "FAILED");
  w.push(start_on + one_noop());
  w.announce("landed", R"({"day": "27032024"})");
  w.pass(1);
  CHECK(w.run(3) == "SUCCEEDED");
}

TEST_CASE("a step waits for each day of a range, and a correction makes its run stale") {
  table_world w;
  w.push(one_noop("wait_for: {raw: {day: {from: $RUN_DATE_ISO-3, to: $RUN_DATE_ISO-1}}}, "
                  "announce: {mart: {day: $RUN_DATE}}"));
  w.backfill(5, 5);
  for (const auto day : {4, 2, 3}) {
    CHECK(w.run() == "IN_PROGRESS");
    w.send_day("raw", day);
  }
  for (const auto day : {1, 5, 2}) {
    w.pass(1);
    w.send_day("raw", day);
    CHECK(w.partition(5, "mart") == (day == 2 ? "stale" : "present"));
  }
}

TEST_CASE("a table lacks neither the holidays of its loader nor inputs that are no dates") {
  table_world w;
  w.push("calendar: {holidays: [2023-01-09]}\nstart_on: {landed: {day: $day}}\n" + one_job());
  w.load(6);
  w.load(11);
  w.announce("landed", R"({"day": "latest"})");
  w.pass(1);
  w.done("a", 3);
  std::string days;
  for (const auto& row : list_partitions(w, {.signal = table_world::table}))
    days += string_at(row, "value") + " ";
  CHECK(days == "20230111 20230110 20230106 ");
}

TEST_CASE("a backfill warns that it loads a withdrawn day again") {
  table_world w;
  w.push("start_on: {landed: {day: $day, path: $file}}\n" + one_job("params: {input: $file}"));
  for (const auto day : {1, 2}) {
    w.announce("landed", fmt::format(R"({{"day": 2023010{0}, "path": "{0}.csv"}})", day));
    w.pass(1);
    w.done("a", day, table_world::report());
  }
  REQUIRE(w.withdraw(2));
  CHECK(w.plan(1, 2).warnings.empty());
  CHECK(w.plan(1, 2, "again")
          .warnings.at(0)
          .starts_with("the output of 2023-01-02 was withdrawn from [table:dwh/orders], and"));
  w.start_plan(w.plan(2, 2, "again"));
  w.done("a", 3, table_world::report());
  CHECK(w.plan(1, 2, "third").warnings.empty());
}

TEST_CASE("a write adds no event to a signal of that name from before the upgrade") {
  for (const auto is_old : {true, false}) {
    table_world w;
    w.send_day(table_world::table, 1);
    if (is_old)
      w.load_snapshot("protocol-5-table-signal");
    w.send_day(table_world::table, 2);
    w.load(3);
    CHECK(w.run() == "SUCCEEDED");
    CHECK(w.signal(table_world::table).at("seq_id") == (is_old ? 2 : 3));
  }
}

TEST_CASE("the offsets of wait_for count business days, also from a holiday") {
  for (const auto date : {9, 10}) {
    table_world w;
    w.push("calendar: {holidays: [2023-01-09]}\n"
           + one_noop("wait_for: {raw: {day: {from: $RUN_DATE-2, to: $RUN_DATE}}}"));
    w.start_day(date);
    for (const auto day : date == 9 ? std::vector{5, 6} : std::vector{5, 6, 10}) {
      CHECK(w.run() == "IN_PROGRESS");
      w.send_day("raw", day);
    }
    CHECK(w.run() == "SUCCEEDED");
  }
}

} // namespace tutti::scenario
