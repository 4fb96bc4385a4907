#include "runtime/model/signals/signal_keys.hpp"
#include "runtime/model/signals/start_on.hpp"
#include "runtime/views/rows.hpp"
#include "test/scenario/support/model_seeds.hpp"
#include "test/scenario/support/partition_world.hpp"

#include <fmt/format.h>

#include <random>
#include <set>

/// Which keys the windows and whole inputs of `start_on` start, and with which bounds.
namespace tutti::scenario {

using namespace engine;

namespace {

class mapping_world : public world {
public:
  using world::rows_of_shard;
  using world::world;

  void push_window(const std::string& window, const std::string& more = {}) {
    push("start_on: {raw: {day: {" + window + ", bounds: [$first, $last]}}}\n" + more + "\n"
         + one_noop());
  }

  void send_dates(const std::vector<int>& dates, const std::string& signal = "raw") {
    for (const auto date : dates)
      send_event(*this, signal, fmt::format(R"({{"day": {}}})", date));
  }

  std::string param_of(const run_at& of, const char* name) const {
    return string_at(view(of).at("params").at(name), "evaluated_result");
  }

  /// For each instance since the last call, the values of these params.
  std::vector<std::string> new_runs(const std::vector<const char*>& names) {
    std::vector<std::string> all;
    while (seen_ < views::read_workflow(reader(), "wf").value()->latest_instance_id) {
      auto& text = all.emplace_back();
      ++seen_;
      for (const auto* name : names)
        text += (text.empty() ? "" : " ") + param_of(seen_, name);
    }
    return all;
  }

  std::string started(const std::vector<const char*>& names = {"day"}) {
    return fmt::format("{}", fmt::join(new_runs(names), ", "));
  }

  bool explains(std::string_view part) const {
    return boost::json::serialize(views::why_workflow(reader(), "wf").value()).find(part)
           != std::string::npos;
  }

  std::string newest_state() const {
    return string_at(list_partitions(*this, {.signal = "out"}).at(0), "state");
  }

private:
  std::int64_t seen_ = 0;
};

/// A range of offsets as the manual defines it, over positions in a list of business days.
struct offset_model {
  std::vector<std::int64_t> days{};
  int from = 0;
  int to = 0;
  bool has_gaps = false;
  std::map<int, bool> is_present{}; ///< false = withdrawn
  std::set<int> changed_keys{};

  bool is_ready(int key) const {
    const auto first = is_present.lower_bound(key + from);
    const auto end = is_present.upper_bound(key + to);
    const auto has_data = [](const auto& day) { return day.second; };
    if (has_gaps)
      return first != end
             && (is_present.contains(key + to) || std::any_of(end, is_present.end(), has_data));
    return std::count_if(first, end, has_data) == to - from + 1;
  }

  /// Returns the runs that the change starts.
  std::vector<std::string> change(int position, bool arrives) {
    for (auto key = position - to; key <= position - from; ++key)
      changed_keys.insert(key);
    is_present[position] = arrives;
    std::vector<std::string> runs;
    for (auto key = 0; key < std::ssize(days); ++key)
      if (is_ready(key) && changed_keys.erase(key) > 0)
        runs.push_back(fmt::format("{} {} {}", model::compact_date_of(days.at(key)),
                                   model::iso_date_of(days.at(key + from)),
                                   model::iso_date_of(days.at(key + to))));
    return runs;
  }
};

std::size_t compare_offsets(std::uint64_t seed) {
  constexpr std::int64_t new_year = 20'454; // Thursday, 2026-01-01.
  std::mt19937_64 random{seed};
  const auto below = [&](unsigned count) { return static_cast<int>(random() % count); };
  const auto has_calendar = seed % 4 < 2;
  offset_model expected{.to = 1 - below(4), .has_gaps = seed % 2 == 0};
  expected.from = expected.to - below(4);
  for (auto day = new_year - 16; expected.days.size() < 30; ++day)
    if (!has_calendar || (day != new_year && (day + 3) % 7 < 5))
      expected.days.push_back(day);
  mapping_world w{seed % 3 != 0};
  w.push_window(fmt::format("from: $day{:+}, to: $day{:+}, gaps: {}", expected.from, expected.to,
                            expected.has_gaps),
                has_calendar ? "calendar: {holidays: [2025-07-04, 2026-01-01]}" : "");
  std::size_t run_count = 0;
  for (auto step = 0; step < 20; ++step) {
    const auto position = 8 + below(10);
    const auto date = model::compact_date_of(expected.days.at(position));
    const auto withdraws = expected.is_present.contains(position)
                           && expected.is_present.at(position) && below(3) == 0;
    if (withdraws)
      withdraw_events(w, "raw", {{"day", {date}}});
    else
      w.send_dates({std::stoi(date)});
    if (below(8) == 0)
      for (const auto* version : {"", "latest"})
        REQUIRE(w.ask(workflow_entity("wf"), change_activation{version, "ana"}));
    const auto runs = expected.change(position, !withdraws);
    CHECK(w.started({"day", "first", "last"}) == fmt::format("{}", fmt::join(runs, ", ")));
    run_count += runs.size();
  }
  return run_count;
}

} // namespace

TEST_CASE("each arrival, correction and withdrawal starts exactly the keys that it affects") {
  std::size_t run_count = 0;
  run_model_seeds("1..8", [&](std::uint64_t seed) { run_count += compare_offsets(seed); });
  CHECK(run_count > 0);
}

TEST_CASE("the seeks for the next day of a window do not grow with its length") {
  const auto seeks_for = [](int day_count) {
    constexpr std::int64_t new_year = 20'454;
    mapping_world w{true};
    w.push_window(fmt::format("from: $day-{}, to: $day", day_count - 1));
    for (auto day = new_year - day_count; day < new_year; ++day)
      w.send_dates({std::stoi(model::compact_date_of(day))});
    CHECK(w.started() == "20251231");
    auto seeks = 0;
    for (shard_no shard = 0; shard < w.options().shards; ++shard)
      w.rows_of_shard(shard).on_read = [&](auto kind, auto) { seeks += kind == "scan" ? 1 : 0; };
    w.send_dates({20260101});
    for (shard_no shard = 0; shard < w.options().shards; ++shard)
      w.rows_of_shard(shard).on_read = nullptr;
    CHECK(w.started() == "20260101");
    return seeks;
  };
  // Trying each key that reads the day would add 180.
  CHECK(seeks_for(120) <= seeks_for(30) + 10);
}

TEST_CASE("why names the absent day of a window, and the start of the series") {
  mapping_world w;
  w.push_window("from: $day-1, to: $day");
  w.send_dates({20260105, 20260107, 20260108});
  CHECK(w.started() == "20260108");
  CHECK(w.explains("day=20260107 is waiting for signal [raw] (1 of 2, lacks 20260106)"));
  CHECK(w.explains("add since: 2026-01-05"));
  w.push_window("from: $day-1, to: $day, since: 2026-01-05");
  w.send_dates({20260104, 20260105});
  CHECK(w.started({"first", "last"}) == "2026-01-05 2026-01-05");
}

TEST_CASE("a quarter with gaps starts when the series has passed its end") {
  mapping_world w;
  w.push_window("within: $quarter, gaps: true");
  w.send_dates({20260105, 20260330});
  CHECK(w.explains("2 of 90, needs 20260331 or a later partition"));
  w.send_dates({20261002});
  CHECK(w.started({"quarter", "first", "last"}) == "2026-Q1 2026-01-01 2026-03-31");
}

TEST_CASE("a withdrawn date in the future closes no window") {
  mapping_world w;
  w.push_window("from: $day-6, to: $day, gaps: true");
  w.send_dates({20620105});
  withdraw_events(w, "raw", {{"day", {std::int64_t{20620105}}}});
  w.send_dates({20260105});
  CHECK(w.started() == "20620105, 20620105, 20260105");
}

TEST_CASE("a month so far runs with each day, unless an earlier day is absent") {
  mapping_world w;
  w.push_window("within: $month, so_far: true");
  w.send_dates({20260101, 20260102, 20260104});
  CHECK(w.started({"month"}) == "2026-01, 2026-01");
  CHECK(w.explains("3 of 4, lacks 20260103"));
}

TEST_CASE("a correction runs the later days of a month to date, and not the next month") {
  mapping_world w;
  w.push_window("from: month, to: $day, since: 2026-01-29");
  w.send_dates({20260129, 20260130, 20260131, 20260201, 20260130});
  CHECK(w.started() == "20260129, 20260130, 20260131, 20260201, 20260130, 20260131");
}

TEST_CASE("the days of a month read its monthly partition, and are stale after its correction") {
  mapping_world w;
  w.push("start_on: {budget: {month: {from: $day, to: $day}}, raw: {day: $day}}\n"
         + one_noop("announce: {out: {day: $day}}"));
  w.send_dates({20260105, 20260205});
  send_event(w, "budget", R"({"month": "2026-02"})");
  CHECK(w.started() == "20260205");
  REQUIRE(w.ask(workflow_entity("wf"), change_activation{"", "ana"}));
  send_event(w, "budget", R"({"month": "2026-01"})");
  CHECK(w.newest_state() == "present");
  send_event(w, "budget", R"({"month": "2026-02"})");
  CHECK(w.newest_state() == "stale");
}

TEST_CASE("a week does not wait for the closed days of a signal, but reads their data") {
  mapping_world w;
  declare(w, "name: raw, partitions: {day: daily}, calendar: {holidays: [2026-01-05]}");
  w.push("start_on: {raw: {day: {within: $week}}}\n" + one_noop());
  w.send_dates({20260106, 20260107, 20260108, 20260110});
  CHECK(w.explains("3 of 4, lacks 20260109"));
  w.send_dates({20260109, 20260110});
  CHECK(w.started({"week"}) == "2026-W02, 2026-W02");
}

TEST_CASE("a whole input starts each key once, also beyond a page of keys") {
  mapping_world w{true};
  w.push("start_on: {raw: {day: {from: $day-59, to: $day, gaps: true}, shop: $shop}, dim: all}\n"
         + one_noop());
  for (const auto* shop : {"a", "b"})
    for (const auto date : {20260101, 20260601})
      send_event(w, "raw", fmt::format(R"({{"day": {}, "shop": "{}"}})", date, shop));
  CHECK(w.explains("is waiting for signal [dim]"));
  send_event(w, "dim", "{}");
  const auto runs = w.new_runs({"day", "shop"});
  CHECK(runs.size() == 122);
  CHECK(std::set(runs.begin(), runs.end()).size() == 122);
}

TEST_CASE("a consumer without a key merges the events that arrive during its run") {
  mapping_world w;
  w.push("start_on: {raw: all}\n" + one_job("announce: {out: {n: 1}}"));
  w.send_dates({20260101, 20260102, 20260103, 20260104});
  w.done("a", 1);
  CHECK(w.newest_state() == "running");
  w.done("a", 2);
  CHECK(w.new_runs({}).size() == 2);
  CHECK(w.newest_state() == "present");
}

TEST_CASE("a run that has waited for a whole signal is stale after its next event") {
  mapping_world w;
  w.push("start_on: {raw: {day: $day}}\n"
         + one_noop("wait_for: {dim: {}}, announce: {out: {day: $day}}"));
  w.send_dates({20260101});
  send_event(w, "dim", "{}");
  CHECK(w.newest_state() == "present");
  send_event(w, "dim", "{}");
  CHECK(w.newest_state() == "stale");
}

TEST_CASE("the bounds follow a default of the key, and a restart that changes the key") {
  mapping_world w;
  w.push_window("from: $day-6, to: $day", "params: {day: $RUN_DATE_MINUS_1, label: since $first}");
  w.start();
  CHECK(w.started({"label", "last"}) == "since 2023-11-07 2023-11-13");
  REQUIRE(w.restart(run_policy::restart_from_beginning, {},
                    R"({"day": {"type": "STRING", "value": "20260107"}})")
          == "CREATED");
  CHECK(w.param_of({1, 2}, "label") == "since 2026-01-01");
}

TEST_CASE("a window with a mistake is rejected with its cause") {
  const std::vector<std::pair<std::string, std::string>> cases{
    {R"({"from": "$day-6"})", "both from and to"},
    {R"({"from": "$week", "to": "$day"})", "the same key"},
    {R"({"from": "month", "to": "$week"})", "whole weeks"},
    {R"({"from": "$day-1", "to": "$day", "so_far": true})", "so_far needs within"},
    {R"({"within": "$month", "gap": true})", "no setting [gap]"},
    {R"({"within": "$month", "gaps": 2})", "true or false"},
    {R"({"within": "$month", "since": "2026-02-30"})", "first date"},
    {R"({"within": "$month", "bounds": ["a", "b"]})", "two params"},
    {R"({"within": "$month", "bounds": ["$a", "$month"]})", "cannot set $month"},
    {R"("$day-401")", "at most 400 days"},
    {R"("$hour-1")", "says its period"}};
  for (const auto& [window, message] : cases) {
    const auto read
      = model::parse_start_on(boost::json::parse(R"({"raw": {"day": )" + window + "}}"));
    REQUIRE_MESSAGE(!read, window);
    CHECK_MESSAGE(read.error().message.find(message) != std::string::npos, read.error().message);
  }
}

} // namespace tutti::scenario
