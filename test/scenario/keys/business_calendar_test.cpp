#include "runtime/model/signals/signal_keys.hpp"
#include "runtime/views/survey/deadlines.hpp"
#include "test/scenario/keys/keyed_world.hpp"
#include "test/scenario/support/partition_world.hpp"

/// The clock starts on Tuesday, 2023-11-14, at 22:13 UTC.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

class holiday_world : public keyed_world {
public:
  void push_calendar(const std::string& holidays, const std::string& keys,
                     const std::string& jobs = one_noop()) {
    push(fmt::format("calendar: {{holidays: [2024-01-01, {}]}}\n{}\n{}", holidays, keys, jobs));
  }

  void pass_hours(std::int64_t hours) { pass(hours * 3600); }

  /// The day of the month of each scheduled run.
  std::string started_days() const {
    std::vector<std::string> days;
    for (std::int64_t i = 1; i <= instances(); ++i) {
      const auto fired = view(i).at("initiator").at("trigger_time").as_int64();
      days.push_back(model::iso_date_of(fired / 86'400'000).substr(8));
    }
    return fmt::format("{}", fmt::join(days, " "));
  }

  std::string partition_states() const {
    std::string out;
    for (const auto& row : list_partitions(*this, {.signal = "raw"}))
      out += string_at(row, "value").substr(6) + " " + string_at(row, "state") + ";";
    return out;
  }
};

constexpr auto every_morning = "schedule: 0 6 * * *";

} // namespace

TEST_CASE("a schedule skips holidays, and leaves no gap") {
  holiday_world w;
  w.push_calendar("2023-11-16", every_morning);
  w.pass_hours(144);
  CHECK(w.started_days() == "15 17 20");
  CHECK(w.attention().empty());
}

TEST_CASE("changed holidays apply from the push on") {
  holiday_world w;
  w.push_calendar("2023-11-15, 2023-11-16", every_morning);
  w.pass_hours(24);
  w.push_calendar("2023-11-17", every_morning);
  w.pass_hours(24);
  CHECK(w.started_days() == "16");
  w.push_calendar("2023-11-17, 2023-11-20", every_morning);
  w.pass_hours(120);
  CHECK(w.started_days() == "16 21");
}

TEST_CASE("a change of the holidays loses no overdue run") {
  holiday_world w;
  w.push_calendar("2023-12-25", every_morning);
  w.now += std::int64_t{3} * 86'400'000;
  w.push_calendar("2023-11-16", every_morning);
  w.pass(1);
  CHECK(w.started_days() == "15 17");
}

TEST_CASE("a holiday is not missing, with or without a schedule") {
  holiday_world w;
  w.push_calendar("2023-01-02", "run_strategy: parallel");
  CHECK(w.planned(1, 4) == "missing missing");
  w.push_calendar("2023-01-02", "schedule: {cron: 0 6 * * *, on_holiday: run}");
  CHECK(w.plan(1, 4).slots.size() == 4);
  w.push_calendar("2023-01-02", every_morning);
  w.backfill(1, 3);
  CHECK(w.calendar(1, 4) == "none none done missing");
}

TEST_CASE("depends_on_past continues after a holiday") {
  holiday_world w;
  w.push_calendar("2023-01-04", every_morning,
                  "jobs: [job: {id: a, type: noop, depends_on_past: true}]");
  w.backfill(3, 3);
  w.backfill(5, 5);
  CHECK(w.planned(3, 5) == "done done");
}

TEST_CASE("a deadline falls only on business days") {
  holiday_world w;
  w.push_calendar("2023-11-15", "due: '11:00'\nstart_on: {raw: {}}");
  const auto late_count = [&] {
    return views::survey::find_late_runs(w.reader(), "wf", w.now).value().late.size();
  };
  w.pass_hours(24);
  CHECK(w.attention().empty());
  CHECK(late_count() == 0);
  w.pass_hours(24);
  CHECK(w.attention() == "late");
  CHECK(late_count() == 1);
}

TEST_CASE("a run that starts before a holiday is due after it") {
  holiday_world w;
  w.push_calendar("2023-11-15", "due: '11:00'", one_job());
  w.start();
  w.pass_hours(24);
  CHECK(w.attention().empty());
  w.pass_hours(24);
  CHECK(w.attention() == "late");
}

TEST_CASE("a signal has no partition on a holiday, and does not age then") {
  holiday_world w;
  declare(
    w, "name: raw, freshness: 10h, partitions: {day: daily}, calendar: {holidays: [2023-11-15]}");
  send_event(w, "raw", R"({"day": 20231113})");
  w.pass_hours(35);
  CHECK(w.attention().empty());
  w.pass_hours(1);
  CHECK(w.attention() == "late_signal");
  send_event(w, "raw", R"({"day": 20231114})");
  w.pass_hours(24);
  CHECK(w.partition_states() == "16 missing;14 present;13 present;");
}

TEST_CASE("a week is complete without its holidays, also if one is added later") {
  holiday_world w;
  const std::string signal = "name: raw, partitions: {day: daily}, calendar: ";
  declare(w, signal + "{holidays: [2023-01-02]}");
  w.push("start_on: {raw: {day: {within: $week}}}\n" + one_noop());
  for (const auto day : {2, 3, 4, 5})
    w.send_day("raw", day);
  CHECK(w.instances() == 0);
  declare(w, signal + "{holidays: [2023-01-02, 2023-01-06]}");
  w.pass(60);
  CHECK(w.instances() == 1);
}

TEST_CASE("a calendar that runs out is reported before, and then fails runs") {
  holiday_world w;
  w.push("calendar: {until: 2023-11-15}\nschedule: 0 6 * * *\n" + one_noop());
  CHECK(w.attention() == "calendar");
  w.pass_hours(48);
  CHECK(w.runs(2) == "SUCCEEDED FAILED");
}
