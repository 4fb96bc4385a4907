#include "runtime/engine/bookkeeping/keys/expected_times.hpp"
#include "runtime/engine/state/run_date.hpp"
#include "runtime/views/catalog/catalog.hpp"
#include "runtime/views/rows.hpp"
#include "test/scenario/keys/keyed_world.hpp"
#include "test/scenario/support/model_seeds.hpp"
#include "test/scenario/support/partition_world.hpp"

#include <random>
#include <set>

/// The calendar, backfill plans, partitions and the catalog agree with a model of the keys.
namespace tutti::scenario {

using namespace engine;

namespace {

constexpr time_ms one_hour_ms = 3'600'000;
constexpr time_ms one_day_ms = 24 * one_hour_ms;
constexpr std::int64_t model_day_count = 8;

model::param_map run_ts_param(time_ms run_ts) {
  return {{"RUN_TS", model::make_param(model::value{run_ts})}};
}

time_ms local_time(const std::string& zone, time_ms time) {
  return time + cron::find_zone(zone).value().span_at(time / 1000).offset_s * 1000;
}

/// Fires at these local hours, or else each 8 hours since 1970 in the zone of the first trigger.
struct model_trigger {
  std::string zone{};
  std::vector<int> hours{};

  bool fires_at(time_ms time) const {
    const auto clock = local_time(zone, time) % one_day_ms;
    return hours.empty()
             ? time % (8 * one_hour_ms) == 0
             : clock % one_hour_ms == 0 && std::ranges::count(hours, clock / one_hour_ms) > 0;
  }

  std::string json(std::size_t region) const {
    return fmt::format(
      R"({{{}, "timezone": "{}", "params": {{"region": {{"type": "STRING", "value": "r{}"}}}}}})",
      hours.empty() ? R"("type": "INTERVAL", "interval": "8 hours", "start": 0)"
                    : fmt::format(R"("type": "CRON", "cron": "0 {} * * *")", fmt::join(hours, ",")),
      zone, region);
  }
};

/// What the jobs of one time and trigger have done.
struct model_key {
  std::int64_t instance = 0; ///< of the latest job
  bool has_failed = false;
  bool has_announced = false;
  bool is_removed = false;
  std::int64_t backfill_instance = 0;
  bool backfill_has_failed = false;

  std::string state() const {
    if (instance != 0 && !(has_failed && is_removed))
      return has_failed ? "failed" : "done";
    if (backfill_instance != 0)
      return backfill_has_failed ? "failed" : "done";
    return "missing";
  }
};

class keys_model : public world {
public:
  explicit keys_model(std::uint64_t seed) : world(true), random_(seed) {
    // The clocks of Berlin or New York change in each of these weeks.
    first_day_ = parse_day(pick({"20240308", "20240327", "20241024", "20241031"})).value_or(0);
    now = (first_day_ + 2) * one_day_ms + 600'000;
    std::vector<std::string> written;
    for (auto count = 1 + random_() % 3; count > 0; --count) {
      triggers_.push_back(
        {.zone = pick({"UTC", "Europe/Berlin", "America/New_York", "Asia/Kolkata"}),
         .hours = pick<std::vector<int>>({{0}, {23}, {4, 22}, {0, 5, 12}, {}})});
      if (triggers_.back().hours.empty())
        triggers_.back().zone = written.empty() ? "UTC" : triggers_.front().zone;
      written.push_back(triggers_.back().json(written.size()));
    }
    for (auto time = (first_day_ - 1) * one_day_ms; day_of(time) <= last_day();
         time += one_hour_ms / 2)
      for (std::size_t region = 0; region < triggers_.size(); ++region)
        if (day_of(time) >= first_day_ && triggers_[region].fires_at(time))
          keys_[{time, region}] = {};
    lag_ = pick({0, 1});
    declare(*this, "name: out, partitions: {day: daily, region: [r0, r1, r2]}");
    push(one_job(fmt::format("retry: {{errors: 0}}, params: {{seen: '${{RUN_TS}} ${{region}}'}}, "
                             "announce: {{out: {{day: ${}, region: $region}}}}",
                             lag_ == 0 ? "TARGET_RUN_DATE" : "RUN_DATE_MINUS_1"))
           + "params: {region: r0}\nrun_strategy: parallel\n"
           + pick({"", "retention: {max_age: 30h, min_runs: 0}"}),
         {.time_triggers = fmt::format("[{}]", fmt::join(written, ","))});
    exit_code_of = [this, odds = pick({3U, 15U})](const entity_id& step) {
      return run_job(step, random_() % odds == 0);
    };
  }

  void run(std::set<std::string>& seen_states) {
    for (auto round = 0; round < 6; ++round) {
      pass(20 * 3600LL);
      act();
      for (auto& [name, key] : keys_)
        key.is_removed = key.instance != 0 && world::run(key.instance) == "NC";
      check_plan(seen_states);
      check_days();
      check_cells();
    }
  }

private:
  using key_name = std::pair<time_ms, std::size_t>;

  template <class T>
  T pick(std::initializer_list<T> all) {
    return *(all.begin() + random_() % all.size());
  }

  std::int64_t last_day() const { return first_day_ + model_day_count - 1; }

  std::int64_t day_of(time_ms time) const {
    return local_time(triggers_[0].zone, time) / one_day_ms;
  }

  std::string state_of(const key_name& name) const {
    return name.first > now ? "future" : keys_.at(name).state();
  }

  int run_job(const entity_id& step, bool fails) {
    const auto seen = step_param("a", "seen", step.instance_id);
    auto& key = keys_.at({std::stoll(seen.substr(1)), std::stoul(seen.substr(seen.find('r') + 1))});
    if (is_backfilling_)
      key.backfill_instance = step.instance_id;
    if (key.backfill_instance == step.instance_id)
      key.backfill_has_failed = fails;
    key.instance = step.instance_id;
    key.has_failed = fails;
    key.has_announced = key.has_announced || !fails;
    return fails ? 1 : 0;
  }

  void act() {
    for (const auto& [name, key] : keys_) {
      if (name.first > now || random_() % 12 != 0)
        continue;
      if (key.has_failed && world::run(key.instance) == "FAILED") {
        restart(run_policy::restart_from_incomplete, key.instance);
      } else if (!key.has_announced) {
        auto request = start_order();
        auto& params = request.request.run_params.emplace(run_ts_param(name.first));
        params.set("region", model::make_param(model::value{fmt::format("r{}", name.second)}));
        params.set("WORKFLOW_CRON_TIMEZONE",
                   model::make_param(model::value{triggers_[name.second].zone}));
        REQUIRE(start_with(std::move(request)));
      }
    }
    const auto day = day_text(first_day_ + pick({0, 1, 2, 3, 4, 5, 6, 7}));
    const auto plan = views::plan_backfill(reader(), {.workflow_id = "wf", .from = day, .to = day},
                                           now);
    is_backfilling_ = true;
    REQUIRE(ask(workflow_entity("wf"), views::backfill_start(plan.value(), "ana", make_uuid())));
    pass(1);
    is_backfilling_ = false;
    if (random_() % 4 == 0)
      REQUIRE(ask(workflow_entity("wf"),
                  change_activation{.version = pick({"", "latest"}), .caller = "ana"}));
  }

  void check_plan(std::set<std::string>& seen_states) {
    constexpr std::array names{"future", "missing", "queued", "running", "done", "failed"};
    views::backfill_request request{.workflow_id = "wf",
                                    .from = day_text(first_day_),
                                    .to = day_text(last_day()),
                                    .page_size = pick({3U, 100U})};
    std::string planned;
    for (auto has_more = true; has_more;) {
      const auto page = views::plan_backfill(reader(), request, now).value();
      for (const auto& slot : page.slots)
        planned += fmt::format("{} r{} {}\n", utc_minute_text(slot.time.run_ts),
                               slot.time.time_trigger - 1,
                               names.at(static_cast<std::size_t>(slot.status)));
      request.after = page.slots.back().cursor.run_ts;
      has_more = page.has_more;
    }
    std::string expected;
    for (const auto& [name, key] : keys_) {
      expected += fmt::format("{} r{} {}\n", utc_minute_text(name.first), name.second,
                              state_of(name));
      seen_states.insert(state_of(name) + (key.is_removed ? " removed" : ""));
    }
    REQUIRE(planned == expected);
  }

  void check_days() {
    std::map<std::int64_t, std::map<std::string, int>> counts;
    for (const auto& entry : keys_)
      ++counts[day_of(entry.first.first)][state_of(entry.first)];
    const auto days = views::survey::calendar(reader(), "wf", first_day_, last_day(), now).value();
    boost::json::array failed_dates;
    for (auto& [number, count] : counts) {
      const auto& day = days.at("days").at(static_cast<std::size_t>(number - first_day_));
      INFO(serialize(day));
      REQUIRE(day.at("counts").at("missing") == count["missing"]);
      for (const std::string state : {"failed", "missing", "done"})
        if (count[state] > 0) {
          REQUIRE(string_at(day, "state") == state);
          break;
        }
      if (count["failed"] > 0)
        failed_dates.push_back(day.at("date"));
    }
    const auto entry = views::survey::data_catalog_entry(reader(), "signal:out", now).value();
    const auto* listed = entry.at("producers").at(0).as_object().if_contains("failed_dates");
    REQUIRE(serialize(listed ? listed->as_array() : boost::json::array{})
            == serialize(failed_dates));
    CHECK((failed_dates.empty() || entry.at("status") == "producer_failed"));
  }

  void check_cells() {
    std::map<std::string, std::string> expected;
    for (const auto& [name, key] : keys_) {
      const auto day = local_time(lag_ == 0 ? triggers_[name.second].zone : "UTC", name.first)
                         / one_day_ms
                       - lag_;
      auto& cell = expected.try_emplace(day_text(day), "mmm").first->second.at(name.second);
      if (key.has_announced)
        cell = 'p';
      else if (cell != 'p' && key.state() == "failed")
        cell = 'f';
    }
    const auto grid = views::survey::partition_grid(reader(),
                                                    {.signal = "out",
                                                     .range = {.from = expected.begin()->first,
                                                               .to = expected.rbegin()->first},
                                                     .now = now})
                        .value();
    REQUIRE(grid.at("columns").as_array().size() >= expected.size());
    for (const auto& column : grid.at("columns").as_array()) {
      INFO(serialize(column));
      REQUIRE(string_at(column, "states")
              == expected.try_emplace(string_at(column, "date"), "mmm").first->second);
    }
  }

  std::mt19937_64 random_;
  std::int64_t first_day_ = 0;
  std::int64_t lag_ = 0;
  std::vector<model_trigger> triggers_;
  std::map<key_name, model_key> keys_;
  bool is_backfilling_ = false;
};

} // namespace

TEST_CASE("the calendar, the plan, the partitions and the catalog agree with a model") {
  std::set<std::string> states;
  if (run_model_seeds("1..8", [&](std::uint64_t seed) { keys_model{seed}.run(states); }))
    CHECK(fmt::format("{}", fmt::join(states, ", "))
          == "done, done removed, failed, failed removed, future, missing, missing removed");
}

TEST_CASE("the times of a schedule can be counted, and continued at any cursor") {
  const auto workflow = definition(one_job(), {.time_triggers = R"([
    {"type": "CRON", "cron": "*/20 * * * *", "timezone": "Europe/Berlin", "fuzzy_max_delay": 7000},
    {"type": "CRON", "cron": "30 2 * * *", "timezone": "Europe/Berlin", "run_in_gap": true},
    {"type": "CRON", "cron": "10 2 27 * *", "timezone": "Europe/Berlin"},
    {"type": "CRON", "cron": "0 * * * SUN,MON", "timezone": "Australia/Lord_Howe"},
    {"type": "CRON", "cron": "0 * * * *", "not_before": 1711800000000, "not_after": 1730000000000},
    {"type": "INTERVAL", "interval": "7 hours"}])"})
                          .workflow;
  const auto text_of = [](const expected_key& key) {
    return fmt::format("{} {}", utc_minute_text(key.time.run_ts), key.time.time_trigger);
  };
  for (const auto daily : {false, true})
    for (const auto* date : {"20240329", "20240405", "20241025"}) {
      const auto begin = parse_day(date).value_or(0) * one_day_ms + one_hour_ms;
      auto times = expected_times::make(workflow, {.timezone = "Asia/Tokyo", .daily = daily},
                                        12'345)
                     .value();
      auto resumed = times;
      times.seek(begin, begin + 4 * one_day_ms, {});
      key_cursor cursor;
      std::int64_t count = 0;
      for (; const auto key = times.next(); ++count) {
        resumed.seek(begin, begin + 4 * one_day_ms, cursor);
        INFO("after " << utc_minute_text(cursor.run_ts));
        REQUIRE(text_of(resumed.next().value_or(expected_key{})) == text_of(*key));
        if (key->time.run_ts != cursor.run_ts)
          REQUIRE(times.count(0, key->time.run_ts - 1) == count);
        cursor = key->cursor;
      }
      CHECK(count >= 5);
      CHECK(times.count(0, views::survey::far_future_ms) == count);
    }
}

TEST_CASE("a year of minutes has its missing times, and costs the reads of a few days") {
  keyed_world w;
  w.push(one_job() + "schedule: '* * * * *'", {.is_active = false});
  auto request = w.start_order();
  request.request.run_params = run_ts_param(keyed_world::first_day * one_day_ms);
  w.done("a", w.start_with(request).value().instance_id);
  test::map_rows rows;
  auto from = w.reader();
  REQUIRE(from.of(workflow_entity("wf")).scan("", "\xff", [&](auto key, auto value) {
    return rows.items.emplace(key, value).second;
  }));
  from.rows = [&](shard_no) -> const row_reader& { return rows; };
  auto reads = 0;
  rows.on_read = [&](std::string_view, std::string_view) { ++reads; };
  const auto year = views::survey::calendar(from, "wf", keyed_world::first_day - 364,
                                            keyed_world::first_day, w.now)
                      .value();
  CHECK(year.at("days").at(0).at("counts").at("missing") == 1440);
  CHECK(year.at("days").at(364).at("counts").at("missing") == 1439);
  CHECK(year.at("days").at(364).at("state") == "missing");
  CHECK(reads < 4 * 1440);
}

TEST_CASE("a date whose run a restart has moved is missing, and can be backfilled again") {
  keyed_world w;
  w.push_consumer("wf", {"raw"}, "params: {day: '20230109'}\nschedule: 0 6 * * *");
  w.backfill(1, 1);
  w.user_error("a", 1);
  w.finish_jobs();
  restart_instance restart;
  restart.run_params
    = model::param_map{{"day", model::make_param(model::value{std::string{"20230102"}})}};
  REQUIRE(w.restart_with(std::move(restart), 1));
  CHECK(w.planned(1, 2) == "missing done");
  CHECK(w.calendar(1, 2) == "missing done");
  w.backfill(1, 2);
  CHECK(w.instances() == 2);
  CHECK(w.calendar(1, 2) == "done done");
}

TEST_CASE("a failed run marks the partition that it computes, also weeks before its date") {
  keyed_world w;
  declare(w, "name: out, partitions: {day: daily}");
  w.push(one_job("retry: {errors: 0}, announce: {out: {day: $old}}")
         + "params: {'!old': 'return \"\" + (Long.parseLong(RUN_DATE) - 10);'}");
  w.backfill(21, 21);
  w.user_error("a", 1);
  const auto listed = list_partitions(w, {.signal = "out"});
  REQUIRE(listed.size() == 1);
  CHECK(listed.at(0).at("date") == "2023-01-11");
  CHECK(listed.at(0).at("failed_run").at("workflow_instance_id") == 1);
}

TEST_CASE("the list of starts continues with the remaining workflows") {
  world w{true};
  for (auto number = 0; number < 205; ++number)
    w.push(one_noop() + "schedule: 0 6 * * *", {.workflow = fmt::format("w{:03}", number)});
  views::survey::query request;
  request.now = w.now;
  request.until = w.now + one_day_ms;
  const auto first = views::survey::starts(w.reader(), request).value();
  request.cursor = string_at(first, "next_cursor");
  const auto rest = views::survey::starts(w.reader(), request).value();
  CHECK(rest.at("count") == 5);
  CHECK(rest.at("incomplete") == false);
  CHECK(rest.at("elements").at(0).at("workflow_id") == "w200");
  request.cursor = "w200";
  CHECK_FALSE(views::survey::starts(w.reader(), request));
  request.cursor.clear();
  request.filter.owner = string_at(first.at("elements").at(0), "owner");
  CHECK(views::survey::starts(w.reader(), request).value().at("incomplete") == false);
}

} // namespace tutti::scenario
