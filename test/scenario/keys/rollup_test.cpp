#include "runtime/model/signals/signal_keys.hpp"
#include "runtime/views/partitions/declared_signals.hpp"
#include "test/scenario/support/partition_world.hpp"

#include <fmt/format.h>

#include <random>

/// Declared partitions, rollups, freshness, and the list of a signal's partitions.
namespace tutti::scenario {

using namespace engine;

namespace {

/// `20260102 missing, 20260101 stale failed`
std::string states_of(const world& w, views::survey::partition_query query) {
  std::vector<std::string> all;
  for (const auto& one : list_partitions(w, std::move(query)))
    all.push_back(string_at(one, "value") + " " + string_at(one, "state")
                  + (one.as_object().contains("failed_run") ? " failed" : ""));
  return fmt::format("{}", fmt::join(all, ", "));
}

std::string states(const world& w, const std::string& signal) {
  return states_of(w, {.signal = signal});
}

void send_hour(world& w, const std::string& hour) {
  send_event(w, "raw", R"({"hour": ")" + hour + "\"}");
}

void send_hours(world& w, const std::string& date, int first, int last) {
  for (auto hour = first; hour <= last; ++hour)
    send_hour(w, fmt::format("{}T{:02}", date, hour));
}

void push_daily(world& w) {
  w.push(R"(
    start_on: {raw: {hour: {within: $day}}}
    jobs: [{job: {id: a, type: noop, announce: {daily: {day: $day}}}}])");
}

std::int64_t rollup_run_count(const world& w, const std::string& id = "wf") {
  return views::read_workflow(w.reader(), id).value()->latest_instance_id;
}

std::string why(const world& w) {
  return boost::json::serialize(views::why_workflow(w.reader(), "wf").value());
}

std::string lateness(const world& w) {
  const auto rows = w.reader();
  views::survey::reader read{rows};
  const auto found = views::survey::signal_declaration_json(read, "raw", w.now).value();
  return found.contains("late") ? string_at(found.at("late"), "message") : "on time";
}

} // namespace

TEST_CASE("a day starts with its last hour, and again when an hour is corrected") {
  world w;
  declare(w, "name: raw, partitions: {hour: hourly}");
  push_daily(w);
  send_hours(w, "2026-01-05", 0, 6);
  send_hours(w, "2026-01-05", 8, 23);
  CHECK(rollup_run_count(w) == 0);
  CHECK(why(w).find("23 of 24, lacks 07") != std::string::npos);
  send_hour(w, "2026-01-05-07");
  CHECK(rollup_run_count(w) == 1);
  send_hour(w, "2026-01-05T05");
  CHECK(rollup_run_count(w) == 2);
  CHECK(states(w, "daily") == "20260105 present");
}

TEST_CASE("a day has 23 or 25 hours when the clocks change") {
  world w;
  declare(w, "name: raw, timezone: Europe/Berlin, partitions: {hour: hourly}");
  push_daily(w);
  send_hours(w, "2026-03-29", 0, 1);
  send_hours(w, "2026-03-29", 3, 23);
  CHECK(rollup_run_count(w) == 1);
  send_hours(w, "2026-10-25", 0, 23);
  CHECK(why(w).find("23 of 25, lacks 02+02:00, 02+01:00") != std::string::npos);
  CHECK(why(w).find("is an hour that repeats") != std::string::npos);
  send_hour(w, "2026-10-25T02+02:00");
  CHECK(states_of(w, {.signal = "raw", .range = {.from = "2026-10-25T01", .to = "2026-10-25T03"}})
        == "2026-10-25T03 present, 2026-10-25T02+01:00 missing, 2026-10-25T02+02:00 present, "
           "2026-10-25T01 present");
  send_hour(w, "2026-10-25T02:00:00+01:00");
  CHECK(rollup_run_count(w) == 2);
}

TEST_CASE("hours in UTC roll up to the local day") {
  world w;
  declare(w, "name: raw, timezone: Europe/Berlin, partitions: {hour: hourly}");
  push_daily(w);
  for (auto hour = 22; hour < 22 + 25; ++hour) {
    CHECK(rollup_run_count(w) == 0);
    send_hour(w, fmt::format("2026-10-{}T{:02}:00:00.000Z", 24 + hour / 24, hour % 24));
  }
  REQUIRE(states(w, "daily") == "20261025 present");
  CHECK(states(w, "raw").ends_with("2026-10-25T01 present, 2026-10-25T00 present"));
  send_hour(w, "2026-10-25T07:00+05:30");
  CHECK(why(w).find("is not the start of an hour") != std::string::npos);
  REQUIRE(w.ask(workflow_entity("wf"), change_activation{"", "ana"}));
  send_hour(w, "2026-10-25T23Z");
  CHECK(states(w, "daily") == "20261025 present");
  send_hour(w, "2026-10-24T22Z");
  CHECK(states(w, "daily") == "20261025 stale");
}

TEST_CASE("a run is stale when its hour is corrected in another spelling") {
  world w;
  declare(w, "name: raw, partitions: {hour: hourly}");
  w.push(one_noop("wait_for: {raw: {hour: 2026-01-05-07}}, announce: {out: {n: 1}}"));
  send_hour(w, "2026-01-05-07");
  w.start();
  CHECK(states(w, "out") == "1 present");
  send_event(w, "raw", R"({"hour": 2026010507})");
  CHECK(states(w, "out") == "1 stale");
}

TEST_CASE("a day that starts on hour 23 is stale after an earlier hour, but not another region") {
  world w;
  w.push("start_on: {raw: {day: $day, hour: 23, region: eu}}\n"
         + one_noop("announce: {last: {day: $day}}"));
  send_event(w, "raw", R"({"day": 20260105, "hour": 23, "region": "eu"})");
  send_event(w, "raw", R"({"day": 20260105, "hour": 7, "region": "us"})");
  CHECK(states(w, "last") == "20260105 present");
  send_event(w, "raw", R"({"day": 20260105, "hour": 7, "region": "eu"})");
  CHECK(states(w, "last") == "20260105 stale");
}

TEST_CASE("a changed declaration offers a complete key once, and not for each of its events") {
  world w;
  declare(w, "name: raw, partitions: {hour: hourly}");
  push_daily(w);
  send_hours(w, "2026-01-05", 0, 23);
  auto offers = 0;
  w.hold_back = [&](const entity_id&, const message& what) {
    offers += what.is<offer_key>() ? 1 : 0;
    return false;
  };
  declare(w, "name: raw, timezone: Europe/Berlin, partitions: {hour: hourly}");
  w.hold_back = nullptr;
  CHECK(offers == 1);
  CHECK(rollup_run_count(w) == 1);
}

TEST_CASE("a declaration does not repeat the runs from before the upgrade") {
  world w;
  w.options().retention = {.max_age_ms = 60'000};
  // `raw` (region eu) and `rates` have started day 20260105, and that run has expired.
  w.load_snapshot("protocol-4-expired-join");
  declare(w, "name: raw, partitions: {day: daily, region: [eu]}");
  CHECK(rollup_run_count(w) == 1);
  send_event(w, "rates", R"({"day": 20260105})");
  CHECK(rollup_run_count(w) == 2);
}

TEST_CASE("events from before the declaration count once it is pushed") {
  world w;
  push_daily(w);
  send_hours(w, "2026-01-05", 0, 23);
  CHECK(why(w).find("does not declare its param [hour] as a period") != std::string::npos);
  declare(w, "name: raw, partitions: {hour: hourly}");
  CHECK(rollup_run_count(w) == 1);
}

TEST_CASE("a month needs each of its days in each region") {
  world w;
  declare(w, "name: raw, partitions: {day: daily, region: [eu, us]}");
  w.push(R"(
    start_on: {raw: {day: {within: $month}}}
    jobs: [{job: {id: a, type: noop, announce: {monthly: {month: $month}}}}])");
  for (auto day = 1; day <= 29; ++day)
    for (const auto* region : {"eu", "us"}) {
      CHECK(rollup_run_count(w) == 0);
      send_event(w, "raw", fmt::format(R"({{"day": 202802{:02}, "region": "{}"}})", day, region));
    }
  CHECK(states(w, "monthly") == "2028-02 present");
  send_event(w, "raw", R"({"day": 20280203, "region": "mars"})");
  CHECK(states(w, "monthly") == "2028-02 present");
  CHECK(rollup_run_count(w) == 1);
}

TEST_CASE("a run that waits for its hours in a loop is stale after a correction") {
  world w;
  w.push(R"(
    params: {day: "20260105"}
    dag: sequential
    jobs:
      - foreach:
          id: hours
          loop_params: {hour: [0, 1, 2]}
          jobs: [{job: {id: wait, type: noop, wait_for: {raw: {day: $day, hour: $hour}}}}]
      - job: {id: sum, type: noop, announce: {sums: {day: $day}}})");
  for (auto hour = 0; hour < 3; ++hour)
    send_event(w, "raw", fmt::format(R"({{"day": "20260105", "hour": {}}})", hour));
  w.start();
  CHECK(states(w, "sums") == "20260105 present");
  send_event(w, "raw", R"({"day": "2026-01-05", "hour": 1})");
  CHECK(states(w, "sums") == "20260105 stale");
}

TEST_CASE("a day has the worst state of its regions, also without a declaration") {
  world w;
  w.push(R"(
    start_on: {orders: {day: $day, region: $region}}
    jobs:
      - job: {id: a, type: shell, script: work, retry: {errors: 0}, announce: {mart: {day: $day, region: $region}}})");
  const auto run = [&](const char* day, const char* region, int exit_code) {
    w.exit_code_of = [exit_code](const entity_id&) { return exit_code; };
    send_event(w, "orders", fmt::format(R"({{"day": "{}", "region": "{}"}})", day, region));
  };
  run("20260101", "eu", 0);
  run("20260101", "us", 0);
  run("20260101", "eu", 1);
  run("20260101", "us", 0);
  run("20260102", "eu", 1);
  run("20260102", "us", 0);
  CHECK(states(w, "mart") == "20260102 missing failed, 20260101 stale failed");
  CHECK(states_of(w, {.signal = "mart", .params = {{"region", "us"}}})
        == "20260102 present, 20260101 present");
  declare(w, "name: mart, partitions: {day: daily}");
  CHECK(states(w, "mart") == "20260102 missing failed, 20260101 stale failed");
  declare(w, "name: mart, partitions: {day: daily, region: [eu, us, asia]}");
  const auto parts = list_partitions(w, {.signal = "mart"}).at(1).at("parts");
  CHECK(parts.at("total") == 3);
  CHECK(parts.at("stale") == 1);
  CHECK(parts.at("items").at(1).at("params").at("region") == "asia");
}

TEST_CASE("the missing values of a signal without a declaration follow its rhythm") {
  world w;
  const auto send_all = [&](const std::string& signal, const std::vector<std::string>& values) {
    for (const auto& value : values)
      send_event(w, signal, R"({"at": ")" + value + "\"}");
  };
  send_all("hours", {"2026-01-05-00", "2026-01-05-02"});
  CHECK(states(w, "hours")
        == "2026-01-05-02 present, 2026-01-05-01 missing, 2026-01-05-00 present");
  send_all("weeks", {"2025-W52", "2026-W02"});
  CHECK(states(w, "weeks") == "2026-W02 present, 2026-W01 missing, 2025-W52 present");
  send_all("firsts", {"20260101", "20260201", "20260401"});
  CHECK(states(w, "firsts")
        == "20260401 present, 20260301 missing, 20260201 present, 20260101 present");
  w.push(R"(
    schedule: 0 6 * * SUN
    jobs: [{job: {id: a, type: noop, announce: {sundays: {at: $RUN_DATE}}}}])");
  send_all("sundays", {"20260104", "20260118"});
  CHECK(states(w, "sundays") == "20260118 present, 20260111 missing, 20260104 present");
}

TEST_CASE("a page has the newest days of its range, however they are spelled") {
  world w;
  std::mt19937_64 random{7};
  constexpr std::int64_t first_day = 20'420; // In November 2025.
  std::set<std::int64_t> days{first_day, first_day + 79};
  while (days.size() < 50)
    days.insert(first_day + static_cast<std::int64_t>(random() % 80));
  for (const auto day : days) {
    const auto compact = model::compact_date_of(day);
    const std::array spellings{compact, '"' + compact + '"', '"' + model::iso_date_of(day) + '"'};
    send_event(w, "raw", "{\"day\": " + spellings.at(random() % 3) + "}");
  }
  for (auto round = 0; round < 100; ++round) {
    const auto last = first_day + static_cast<std::int64_t>(random() % 80);
    const auto count = 1 + random() % 30;
    const auto is_bounded = round % 4 != 0;
    std::vector<std::string> expected;
    for (auto day = is_bounded ? last : first_day + 79; day >= first_day && expected.size() < count;
         --day)
      expected.push_back(model::compact_date_of(day)
                         + (days.contains(day) ? " present" : " missing"));
    CHECK(states_of(w, {.signal = "raw",
                        .range = {.to = is_bounded ? model::compact_date_of(last) : ""},
                        .first = count})
          == fmt::format("{}", fmt::join(expected, ", ")));
  }
}

TEST_CASE("a partition stays stale when retention removes its run") {
  world w;
  w.options().retention = {.max_age_ms = 60'000};
  w.push(R"(
    params: {day: "20260101"}
    jobs: [{job: {id: a, type: noop, wait_for: {raw: {day: $day}}, announce: {short: {day: $day}}}}])");
  send_event(w, "raw", R"({"day": "20260101"})");
  w.start();
  send_event(w, "raw", R"({"day": "20260101"})");
  w.pass(7200);
  CHECK(!views::read_summary(w.reader(), {"wf", 1, 1}).value());
  CHECK(states(w, "short") == "20260101 stale");
}

TEST_CASE("a signal is late until its newest due period is complete") {
  world w; // It is 2023-11-14T22:13Z.
  declare(w, "name: raw, freshness: 30m, partitions: {hour: hourly, region: [eu, us]}");
  CHECK(lateness(w) == "on time");
  w.pass(std::int64_t{20} * 60);
  CHECK(lateness(w)
        == "hour=2023-11-14T21 was due 30m after its end, and has 0 of 2, lacks eu, us");
  send_event(w, "raw", R"({"hour": "2023-11-14T21", "region": "eu"})");
  CHECK(lateness(w).ends_with("1 of 2, lacks us"));
  send_event(w, "raw", R"({"hour": 2023111421, "region": "us"})");
  CHECK(lateness(w) == "on time");
  w.pass(3600);
  CHECK(states(w, "raw") == "2023-11-14T22 missing, 2023-11-14T21 present");
  views::survey::query query;
  query.now = w.now;
  const auto attention = views::survey::attention(w.reader(), query).value();
  CHECK(attention.at("elements").at(0).at("kind") == "late_signal");
}

TEST_CASE("a missing hour stays late when later hours arrive") {
  world w;
  declare(w, "name: raw, freshness: 30m, partitions: {hour: hourly}");
  w.pass(std::int64_t{3} * 3600);
  send_hours(w, "2023-11-14", 22, 23);
  CHECK(lateness(w).starts_with("hour=2023-11-14T21 was due"));
  send_hour(w, "2023-11-14T21");
  CHECK(lateness(w) == "on time");
}

TEST_CASE("finding a corrected partition does not read the history since its first event") {
  world w{true};
  const auto send_day = [&](std::int64_t day) {
    for (const auto* region : {"eu", "us", "asia"})
      send_event(w, "raw",
                 fmt::format(R"({{"day": {}, "region": "{}"}})", model::compact_date_of(day),
                             region));
  };
  for (auto day = 20'000; day < 20'400; ++day)
    send_day(day);
  send_day(20'000);
  const auto rows = w.reader();
  views::survey::reader read{rows};
  views::survey::event_finder events{read};
  CHECK(
    events
      .find({.signal = "raw",
             .params = {{"day", {model::iso_date_of(20'000)}}, {"region", {std::string{"us"}}}}})
      .size()
    == 2);
  CHECK(events.reads() < 10);
  for (const auto* region : {"eu", "us", "asia", "eu"})
    CHECK(events.find("raw", {{"day", model::compact_date_of(20'000)}, {"region", region}}).size()
          == 2);
}

TEST_CASE("a signal without periods is late when its newest event is too old") {
  world w;
  declare(w, "name: raw, freshness: 1h");
  w.pass(3000);
  send_event(w, "raw", R"({"file": "a"})");
  w.pass(3000);
  CHECK(lateness(w) == "on time");
  w.pass(1000);
  CHECK(lateness(w) == "no event in the last 1h");
}

TEST_CASE("a declaration with a mistake is rejected with its place and cause") {
  const std::vector<std::pair<std::string, std::string>> cases{
    {"partitions: {day: daily}", "\"name\" is required"},
    {"name: a", "\"partitions\", \"freshness\" or both"},
    {"name: a, freshness: 1h, partition: {day: daily}", "did you mean \"partitions\""},
    {"name: a, partitions: {day: dayly}", "did you mean \"daily\""},
    {"name: a, partitions: {day: daily, hour: hourly}", "only one param can be a period"},
    {"name: a, partitions: [day]", "expected a map"},
    {"name: a, partitions: {r: []}", "at least one value"},
    {"name: a, partitions: {r: [[x]]}", "partitions.r[0]"},
    {"name: a, partitions: {r: [20260101, 2026-01-01]}", "repeats an earlier one"},
    {"name: a, partitions: {r: [x]}, timezone: UTC", "has no effect"},
    {"name: a, partitions: {d: daily}, timezone: Berlin", "unknown time zone"},
    {"name: a, freshness: 5", "expected a duration with a unit"}};
  for (const auto& [fields, message] : cases) {
    const auto read = dsl::read_signal_declaration("signal: {" + fields + "}");
    REQUIRE_MESSAGE(!read, fields);
    CHECK_MESSAGE(read.error().message.find(message) != std::string::npos, read.error().message);
  }
}

} // namespace tutti::scenario
