/// Writes that state the partitions that they have changed.

#include "runtime/views/partitions/declared_signals.hpp"
#include "runtime/views/partitions/stale_runs.hpp"
#include "test/scenario/keys/keyed_world.hpp"
#include "test/scenario/support/partition_world.hpp"

namespace tutti::scenario {

namespace {

/// `wf` loads the table whenever `landed` has an event, and `mart` reads each day of it.
class stating_world : public keyed_world {
public:
  static constexpr auto table = "table:dwh/orders";

  stating_world() {
    push("start_on: {landed: all}\n" + one_job());
    push(fmt::format("start_on: {{'{}': {{day: $day}}}}\n", table)
           + one_noop("announce: {mart: {day: $day}}"),
         {.workflow = "mart"});
  }

  /// Each digit is a day of January.
  static std::string report(std::string_view changed, std::string_view unchanged = {},
                            std::string_view checks = {}) {
    return fmt::format(R"({{"artifacts": {{"tutti_data": {{"checks": [{}], "writes": [
                         {{"namespace": "db", "name": "orders", "table": "dwh/orders",
                           "partitions": [{}], "unchanged_partitions": [{}]}}]}}}}}})",
                       checks, days(changed), days(unchanged));
  }

  void load(const std::string& outputs) {
    send_day("landed", 1);
    pass(1);
    done("a", instances(), outputs);
    pass(60);
  }

  /// Of the first three days.
  std::string states(const std::string& signal) const {
    std::string out;
    for (const auto& row :
         list_partitions(*this, {.signal = signal, .range = {"20230101", "20230103"}}))
      out.insert(0, string_at(row, "state") + (row.as_object().contains("checks") ? "! " : " "));
    return out;
  }

  std::size_t stale_count() const {
    return engine::views::survey::stale_runs(reader(), {.focus = "workflow:wf"})
      .value()
      .runs.size();
  }

  std::string warnings() const {
    const auto progress = engine::views::progress(reader(), {"wf", instances(), 0}, now).value();
    const auto* found = progress.as_object().if_contains("warnings");
    return found ? boost::json::serialize(*found) : "";
  }

private:
  static std::string days(std::string_view digits) {
    std::string out;
    for (const auto digit : digits)
      out += fmt::format(R"({}{{"day": "2023-01-0{}"}})", out.empty() ? "" : ",", digit);
    return out;
  }
};

} // namespace

TEST_CASE("a write starts the readers of its partitions, and the others stay present") {
  stating_world w;
  w.load(stating_world::report("123"));
  CHECK(w.instances("mart") == 3);
  for (const auto* changed : {"2", ""}) {
    w.load(stating_world::report(changed));
    CHECK(w.instances("mart") == 4);
    CHECK(w.states(stating_world::table) == "present present present ");
    CHECK(w.states("mart") == "present present present ");
    CHECK(w.stale_count() == 0);
  }
  // A run that states nothing may have left old rows.
  w.load("{}");
  CHECK(w.states("mart") == "stale stale stale ");
}

TEST_CASE("an unchanged partition starts its readers only if they have never got it") {
  stating_world w;
  w.load(stating_world::report("12"));
  w.load(stating_world::report("", "12"));
  CHECK(w.instances("mart") == 2);
  w.load(stating_world::report("", "123"));
  CHECK(w.instances("mart") == 3);
  withdraw_events(w, stating_world::table, {{"day", {std::string{"2023-01-01"}}}});
  w.load(stating_world::report("", "123"));
  CHECK(w.instances("mart") == 4);
  CHECK(w.states("mart") == "present present present ");
}

TEST_CASE("a restart announces unchanged partitions, which its first run may have committed") {
  stating_world w;
  w.load(stating_world::report("1"));
  w.restart(run_policy::restart_from_beginning);
  w.done("a", 1, stating_world::report("", "1"));
  w.pass(60);
  CHECK(w.instances("mart") == 2);
}

TEST_CASE("an unchanged write keeps its table fresh") {
  stating_world w;
  declare(w, "name: 'table:dwh/orders', freshness: 1h");
  const auto is_late_after = [&](std::int64_t seconds) {
    w.pass(seconds);
    const auto rows = w.reader();
    engine::views::survey::reader read{rows};
    return engine::views::survey::signal_declaration_json(read, stating_world::table, w.now)
      .value()
      .contains("late");
  };
  w.load(stating_world::report("1"));
  CHECK(!is_late_after(3000));
  w.load(stating_world::report("", "1"));
  CHECK(!is_late_after(3000));
  CHECK(is_late_after(1000));
}

TEST_CASE("a check belongs to the partitions that its step states") {
  stating_world w;
  w.load(stating_world::report("123"));
  w.load(stating_world::report("1", "3", R"({"status": "warned"})"));
  CHECK(w.states(stating_world::table) == "present! present present! ");
}

TEST_CASE("a table with an invalid partition is not announced, and the run has a warning") {
  for (const auto* partition : {R"({"day": 1.5})", R"({"day": ""})", "7"}) {
    stating_world w;
    w.load(fmt::format(R"({{"artifacts": {{"tutti_data": {{"writes": [{{"namespace": "db",
      "name": "orders", "table": "dwh/orders", "partitions": [{{"day": 20230101}}, {}]}}]}}}}}})",
                       partition));
    CHECK(w.instances("mart") == 0);
    CHECK(w.warnings().find("is not announced") != std::string::npos);
  }
}

TEST_CASE("an announce that replaces stated partitions gets a warning") {
  stating_world w;
  w.push("start_on: {landed: all}\n" + one_job("announce: {'table:dwh/orders': {day: 20230103}}"));
  w.load(stating_world::report("12"));
  CHECK(w.instances("mart") == 1);
  CHECK(w.warnings().find("replaces them") != std::string::npos);
}

TEST_CASE("rows outside the guessed period get a warning, which does not fail the run") {
  for (const auto& [param, last, has_warning] : {std::tuple{"day: '2023-01-02'", 20'230'102, false},
                                                 {"day: '2023-01-02'", 20'230'103, true},
                                                 {"day: '2023-01-03'", 20'230'102, true},
                                                 {"month: '2023-01'", 20'230'131, false},
                                                 {"month: '2023-01'", 20'230'201, true},
                                                 {"region: eu", 20'230'201, false}}) {
    stating_world w;
    w.push(fmt::format("fail_on_warning: true\nparams: {{{}}}\n", param) + one_job());
    w.done("a", w.start(),
           fmt::format(R"({{"artifacts": {{"tutti_data": {{"first_row_date": 20230102,
             "last_row_date": {}, "writes": [{{"namespace": "db", "name": "orders",
             "table": "dwh/orders"}}]}}}}}})",
                       last));
    w.pass(1);
    CHECK(w.run() == "SUCCEEDED");
    CHECK_MESSAGE((w.warnings().find("copy.partitions") != std::string::npos) == has_warning,
                  param);
  }
}

} // namespace tutti::scenario
