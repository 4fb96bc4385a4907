#include "test/scenario/keys/keyed_world.hpp"

/// Backfills of workflows whose `start_on` has another key besides the date.
namespace tutti::scenario {

namespace {

class loader_world : public keyed_world {
public:
  explicit loader_world(const std::string& settings,
                        const std::string& job = "params: {input: $file}") {
    push(settings + "\nstart_on: {landed: {day: $day, path: $file}}\n" + one_noop(job));
  }

  void land(int day, const std::string& path) {
    REQUIRE(
      announce("landed", fmt::format(R"({{"day": {}, "path": "{}"}})", 20'230'100 + day, path))
      > 0);
    pass(1);
  }

  std::string files_of_backfill(int from, int to, const std::string& name = "again") {
    const auto before = instances();
    const auto next = plan(from, to, name);
    REQUIRE(!next.refusal);
    start_plan(next);
    std::string files;
    for (auto instance = before + 1; instance <= instances(); ++instance)
      files.append(files.empty() ? "" : " ")
        .append(view(instance).at("params").at("file").at("evaluated_result").as_string());
    return files;
  }

  bool rejects(int day, std::string_view cause = {}, const std::string& name = {}) const {
    const auto refusal = plan(day, day, name).refusal;
    return refusal && refusal->message.find(cause) != std::string::npos;
  }
};

} // namespace

TEST_CASE("a backfill runs each date with the file of its event, whatever the default") {
  for (const auto* settings :
       {"", "params: {file: a.csv}", "params: {day: '20230101', file: /in/$day.csv}",
        "params: {file: a.csv}\nschedule: '0 2 * * *'"}) {
    CAPTURE(settings);
    loader_world w{settings};
    w.land(1, "a.csv");
    w.land(2, "dump2.out");
    CHECK(w.planned(1, 2) == "done done");
    CHECK(w.files_of_backfill(1, 2) == "a.csv dump2.out");
  }
}

TEST_CASE("a backfill loads the files that arrived while the trigger was off") {
  loader_world w{""};
  w.activate("wf", "");
  w.land(1, "a.csv");
  w.activate("wf", "latest");
  w.pass(1);
  CHECK(w.files_of_backfill(1, 1, "") == "a.csv");
}

TEST_CASE("a date without an event is not filled from a fixed file") {
  for (const auto* settings :
       {"", "params: {file: /in/sample.csv}", "params: {root: /in, file: $root/20230101.csv}"}) {
    loader_world w{settings};
    CHECK_MESSAGE(w.rejects(2) == (*settings != '\0'), settings);
    w.land(1, "a.csv");
    CHECK_MESSAGE(w.rejects(2, "no date of the range has one"), settings);
    w.land(3, "c.csv");
    CHECK(w.plan(1, 3, "again").warnings
          == std::vector<std::string>{
            "2023-01-02 is skipped, because it has no event that sets [file]"});
    CHECK(w.files_of_backfill(1, 3) == "a.csv c.csv");
  }
}

TEST_CASE("a date with two files is rejected until one of them is withdrawn") {
  loader_world w{""};
  w.land(1, "a.csv");
  w.land(1, "a_v2.csv");
  CHECK(w.planned(1, 1) == "done");
  CHECK(w.rejects(1, "has several", "again"));
  REQUIRE(w.ask(engine::signal_entity("landed"),
                engine::withdraw_partition{.params = {{"path", {"a.csv"}}}, .request_id = "r"}));
  CHECK(w.files_of_backfill(1, 1) == "a_v2.csv");
}

TEST_CASE("a default that follows the date serves a date without an event, or as a pattern") {
  loader_world w{"params: {day: '20230101', file: /in/$day/*.csv}"};
  w.land(1, "/in/20230101/orders.csv");
  w.land(1, "/in/20230101/users.csv");
  CHECK(w.files_of_backfill(1, 2) == "/in/20230101/*.csv /in/20230102/*.csv");
}

TEST_CASE(
  "a default that is no path selects a part of each date, unless it may be a batch number") {
  loader_world regions{"params: {file: eu}"};
  regions.land(1, "us");
  CHECK(regions.files_of_backfill(1, 2) == "eu eu");
  loader_world batches{"params: {file: '17'}"};
  batches.land(1, "17");
  batches.land(2, "18");
  CHECK(!batches.rejects(1, "", "again"));
  CHECK(batches.rejects(2, "has [18], but the default is [17]"));
  batches.land(3, "17");
  CHECK(batches.files_of_backfill(2, 2) == "17");
}

TEST_CASE("a backfill does not replace the ID of a delivery with the default") {
  loader_world w{"params: {file: batch-17}"};
  w.land(1, "batch-17");
  w.land(2, "batch-18");
  CHECK(w.rejects(2, "has [batch-18]", "again"));
  w.land(4, "x");
  CHECK(w.files_of_backfill(1, 4) == "batch-17 batch-18 x");
}

TEST_CASE("a default file that several dates have had does not replace the file of another") {
  loader_world w{"params: {file: a.csv}"};
  for (const auto day : {1, 2, 3})
    w.land(day, day == 3 ? "b.csv" : "a.csv");
  CHECK(w.files_of_backfill(1, 3) == "a.csv a.csv b.csv");
}

TEST_CASE("a default selects one of the parts that most dates have") {
  for (const std::string part : {"store-1", "orders.csv"}) {
    loader_world w{"params: {file: " + part + "}"};
    for (const auto day : {1, 2, 3})
      w.land(day, "other-" + part);
    w.land(1, part);
    w.land(2, part);
    CHECK(w.plan(2, 3, "again").warnings.at(0).starts_with("2023-01-03 runs with the default"));
    CHECK(w.files_of_backfill(2, 3) == fmt::format("{0} {0}", part));
  }
}

TEST_CASE("a backfill runs a window of weeks once for each week") {
  keyed_world w;
  w.push("start_on: {raw: {day: {within: $week, so_far: true}}}\n" + one_noop());
  w.backfill(4, 16);
  CHECK(w.instances() == 3);
  CHECK(w.planned(2, 23) == "done done done missing");
}

TEST_CASE("a key that no step reads neither skips nor rejects a date") {
  loader_world w{"", "params: {profile: $day}"};
  w.land(1, "a.csv");
  w.land(1, "b.csv");
  const auto plan = w.plan(1, 2, "again");
  REQUIRE(!plan.refusal);
  CHECK(plan.warnings.empty());
  w.start_plan(plan);
  CHECK(w.run(4) == "SUCCEEDED");
}

} // namespace tutti::scenario
