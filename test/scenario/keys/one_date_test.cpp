// Compares the dates of runs with a model: a daily schedule has each date of its range once,
// whatever its zone, time, jitter and clock changes, and each follower has the same dates.

#include "runtime/model/signals/signal_keys.hpp"
#include "test/scenario/keys/keyed_world.hpp"

#include <doctest/doctest.h>

#include <array>
#include <map>
#include <random>

namespace tutti::scenario {

namespace {

constexpr std::int64_t dated_day_s = 86'400;

/// Records the dates that the jobs of each workflow get.
class dated_world : public keyed_world {
public:
  dated_world() { finish_jobs(); }

  void push_dated(const std::string& id, const std::string& keys, const std::string& job = {}) {
    push(fmt::format("{}\njobs: [job: {{id: a, type: shell, script: work, {}}}]", keys, job),
         {.workflow = id});
  }

  /// The dates since the last call, each followed by a space.
  std::string take_dates(const std::string& id) { return std::exchange(dates_[id], {}); }

  engine::views::backfill_plan plan_days(std::int64_t from, std::int64_t to) const {
    const engine::views::backfill_request request{.workflow_id = "wf",
                                                  .from = model::compact_date_of(from),
                                                  .to = model::compact_date_of(to)};
    return engine::views::plan_backfill(reader(), request, now).value();
  }

  /// The dates that a backfill would start.
  std::string missing_dates(std::int64_t from, std::int64_t to) const {
    std::string out;
    for (const auto& slot : plan_days(from, to).slots)
      out += slot.missing() ? model::compact_date_of(slot.day) + " " : "";
    return out;
  }

protected:
  void on_effect(const engine::entity_id& by, const engine::effect& what) override {
    const auto* job = std::get_if<engine::launch_job>(&what);
    if (job && launched_.insert(job->step_uuid).second) {
      const auto* date = job->env.find("TARGET_RUN_DATE");
      REQUIRE(date != nullptr);
      dates_[by.workflow_id] += *date + " ";
      if (const auto* key = job->env.find("day"))
        CHECK(model::day_of_key(*key) == model::day_of_key(*date));
    }
    world::on_effect(by, what);
  }

private:
  std::set<std::string> launched_;
  std::map<std::string, std::string> dates_;
};

std::string dates_between(std::int64_t first, std::int64_t last) {
  std::string out;
  for (auto day = first; day <= last; ++day)
    out += model::compact_date_of(day) + " ";
  return out;
}

/// A zone, and a day on which its clocks change if they ever do.
constexpr std::array<std::pair<const char*, const char*>, 10> changing_zones{{
  {"Europe/Berlin", "2024-03-31"},
  {"Europe/Berlin", "2024-10-27"},
  {"America/Los_Angeles", "2024-03-10"},
  {"America/Los_Angeles", "2024-11-03"},
  {"America/Santiago", "2024-04-07"},
  {"America/Santiago", "2024-09-08"},
  {"Australia/Lord_Howe", "2024-04-07"},
  {"Asia/Tokyo", "2024-02-29"},
  {"Pacific/Kiritimati", "2024-12-31"},
  {"Pacific/Pago_Pago", "2024-12-31"},
}};

constexpr std::array<std::pair<int, int>, 5> times_of_day{
  {{0, 0}, {0, 20}, {6, 0}, {18, 0}, {23, 55}}};

} // namespace

TEST_CASE("a daily schedule and its followers have each date once, in the schedule's zone") {
  for (std::size_t seed = 0; seed < 40; ++seed) {
    std::mt19937 random{static_cast<std::uint32_t>(seed)};
    const auto& [zone, change] = changing_zones.at(seed % changing_zones.size());
    const auto [hour, minute] = times_of_day.at(random() % times_of_day.size());
    const auto first = model::day_of_key(change).value() - 2;
    const auto last = first + 4;
    const auto start = model::iso_date_of(first);
    const auto times = seed / 10 % 2 == 0
                         ? fmt::format("cron: '{} {} * * *', start: {}", minute, hour, start)
                         : fmt::format("every: 1d, start: '{} {:02}:{:02}'", start, hour, minute);
    auto keys = fmt::format("timezone: {}\nschedule: {{{}, end: {}{}}}", zone, times,
                            model::iso_date_of(last),
                            random() % 2 == 0 ? ", fuzzy_max_delay: 8h" : "");
    keys += random() % 2 == 0 ? "\nstart_on: {correction: {day: $day}}" : "";
    const auto is_backfilled = seed / 20 == 1;
    INFO("seed ", seed, "\n", keys);

    dated_world w;
    w.now = (is_backfilled ? last + 3 : first - 2) * dated_day_s * 1000;
    w.push_dated("after_run", "start_on: {'workflow:wf': {}}", "announce: {copied: {state: ok}}");
    w.push_dated("after_signal", "start_on: {copied: {}}");
    w.push_dated("after_both", "start_on: {loaded: {}, 'workflow:after_signal': {}}");
    w.push_dated("in_other_zone", "start_on: {loaded: {}}\n"
                                  "schedule: {cron: 0 0 1 7 *, timezone: America/New_York}");
    w.push_dated("wf", keys, "announce: {loaded: {}}");
    if (is_backfilled)
      w.start_plan(w.plan_days(first, last));
    w.pass(9 * dated_day_s);

    for (const std::string id : {"wf", "after_run", "after_signal", "after_both", "in_other_zone"})
      CHECK_MESSAGE(w.take_dates(id) == dates_between(first, last), id);
    CHECK(w.missing_dates(first, last) == "");
    CHECK(w.attention() == "");
  }
}

TEST_CASE("an interval without a start keeps its dates when the clocks go back") {
  dated_world w;
  const auto first = model::day_of_key("2024-10-25").value();
  // 00:30 in Berlin, on the day before the first run.
  w.now = ((first - 1) * dated_day_s - 5400) * 1000;
  w.push_dated("wf", "timezone: Europe/Berlin\nschedule: {every: 1d}");
  w.pass(5 * dated_day_s + 7200);
  CHECK(w.take_dates("wf") == dates_between(first, first + 4));
  CHECK(w.missing_dates(first, first + 4) == "");
  CHECK(w.attention() == "");
}

TEST_CASE("a manual start and an outside event have today's date in the workflow's zone") {
  dated_world w; // It is already 15 November in Tokyo.
  const std::string tokyo = "schedule: {cron: 0 6 1 7 *, timezone: Asia/Tokyo}\n";
  w.push_dated("wf", tokyo + "start_on: {correction: {day: $day}}");
  w.push_dated("listener", tokyo + "start_on: {ping: {}}");
  w.start();
  w.announce("ping");
  CHECK(w.take_dates("wf") == "20231115 ");
  CHECK(w.take_dates("listener") == "20231115 ");
}

TEST_CASE("a join has the latest date of its runs, and a restart keeps it") {
  dated_world w;
  w.push_dated("wf", "", "announce: {facts: {}}");
  w.push_dated("report", "start_on: {facts: {}, approval: {}}");
  w.start_day(5);
  w.announce("approval");
  w.pass(dated_day_s);
  CHECK(w.restart(run_policy::restart_from_beginning, {1, 0, "report"}) == "CREATED");
  CHECK(w.take_dates("report") == "20230105 20230105 ");
}

TEST_CASE("a follower runs if a param that is no key evaluates to the value of its event") {
  dated_world w;
  const std::string follower = "start_on: {'workflow:wf': {}}\n";
  w.push_dated("compact", follower + "params: {day: $TARGET_RUN_DATE}");
  w.push_dated("iso", follower + "params: {day: $TARGET_RUN_DATE_ISO}");
  w.push_dated("fixed", follower + "params: {day: '2022-12-31'}");
  w.push_dated("wf", "");
  w.start_day(5);
  CHECK(w.take_dates("compact") == "20230105 ");
  CHECK(w.take_dates("iso") == "20230105 ");
  CHECK(w.take_dates("fixed") == "");
}

TEST_CASE("Maestro's signal triggers and Airflow's assets start runs for today") {
  dated_world w;
  w.push_dated("wf", "", "announce: {facts: {}}");
  w.push_dated("maestro", "signal_triggers: [{definitions: {facts: {}}}]");
  w.push_dated("dag", "start_on: {facts: {}}\nparams: {airflow_dag: spec}");
  w.start_day(5);
  CHECK(w.take_dates("maestro") == "20231114 ");
  CHECK(w.take_dates("dag") == "20231114 ");
}

TEST_CASE(
  "when dates move from UTC to the zone, the skipped one is reported, and no other is due") {
  dated_world w;
  const auto first = model::day_of_key("2023-11-16").value();
  const std::string retention = "retention: {max_age: 1h}\n";
  w.push_dated("wf", retention + "schedule: {every: 1d, start: '2023-11-15 21:00'}");
  w.pass(3 * dated_day_s);
  CHECK(w.take_dates("wf") == dates_between(first - 1, first + 1));
  w.push_dated("wf", retention
                       + "schedule: {every: 1d, start: '2023-11-16 06:00', timezone: Asia/Tokyo}");
  CHECK(w.missing_dates(first, first + 2) == "");
  w.pass(dated_day_s);
  CHECK(w.take_dates("wf") == "20231119 ");
  CHECK(w.attention() != "");
  CHECK(w.missing_dates(first, first + 3) == "20231118 ");
  w.start_plan(w.plan_days(first, first + 3));
  CHECK(w.take_dates("wf") == "20231118 ");
  CHECK(w.attention() == "");
}

TEST_CASE("without a retention, a run and its record stay, and need no timer") {
  dated_world w;
  w.push_dated("wf", "", "announce: {facts: {}}");
  w.start_day(5);
  const auto rows = w.key_rows();
  REQUIRE(rows > 0);
  w.pass(3000 * dated_day_s);
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.key_rows() == rows);
  CHECK(w.state().retention.due == 0);
  CHECK(w.state().keys.due == 0);
}

} // namespace tutti::scenario
