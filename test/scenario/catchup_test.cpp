#include "test/scenario/support/world.hpp"

/// `catchup` of a time trigger, after a downtime.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

constexpr time_ms catchup_hour_ms = 3'600'000;
constexpr time_ms catchup_midnight_ms = 1'767'225'600'000;

void push_hourly(world& w, const std::string& catchup) {
  beyond_yaml more;
  more.time_triggers = R"([{"type":"CRON","cron":"0 * * * *","catchup":")" + catchup + R"("}])";
  w.push(one_noop(), more);
}

/// The hours for which runs exist, after the timers have fired late at `now`.
std::string hours_started(world& w, time_ms now) {
  w.now = catchup_midnight_ms + now;
  w.pass(0);
  std::string out;
  for (std::int64_t i = 1; w.run({i, 0, "wf"}) != "NC"; ++i) {
    const auto time = w.view({i, 0, "wf"}).at("initiator").at("trigger_time").as_int64();
    out += (out.empty() ? "" : " ")
           + std::to_string((time - catchup_midnight_ms) / catchup_hour_ms);
  }
  return out;
}

} // namespace

TEST_CASE("catchup chooses which missed times start a run, and the schedule continues") {
  const std::pair<std::string, std::string> cases[]
    = {{"all", "1 2 3 4 5"}, {"latest", "4 5"}, {"2h", "3 4 5"}, {"none", "5"}};
  for (const auto& one : cases) {
    CAPTURE(one.first);
    world w;
    w.now = catchup_midnight_ms + 1;
    push_hourly(w, one.first);
    hours_started(w, 4 * catchup_hour_ms + catchup_hour_ms / 2);
    CHECK(hours_started(w, 5 * catchup_hour_ms + 30'000) == one.second);
  }
}

TEST_CASE("a push changes catchup without restarting the schedule") {
  world w;
  w.now = catchup_midnight_ms + 1;
  push_hourly(w, "all");
  push_hourly(w, "latest");
  CHECK(hours_started(w, 30 * catchup_hour_ms) == "30");
}
