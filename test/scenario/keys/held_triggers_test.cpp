#include "runtime/engine/bookkeeping/keys/merged_events.hpp"
#include "runtime/engine/rules/protocol/message_protocol.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/views/partitions/partitions.hpp"
#include "runtime/views/partitions/stale_runs.hpp"
#include "test/scenario/keys/keyed_world.hpp"

/// `hold_triggers`. Unless a test lets jobs finish, each run lasts until `finish`.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

class holding_world : public keyed_world {
public:
  static constexpr time_ms day_ms = 86'400'000;
  static constexpr time_ms day_zero = (first_day - 1) * day_ms;

  explicit holding_world(const std::string& keys) {
    now = day_zero + day_ms / 2;
    change(keys);
  }

  void change(const std::string& keys) {
    push("hold_triggers: true\n" + keys + "\n" + one_job());
    pass(2);
  }

  void days(std::int64_t count) { pass(count * 86'400); }

  void pause(bool is_paused, bool discards = false) {
    REQUIRE(ask(workflow_entity("wf"), pause_workflow{is_paused, "ana", discards}));
    pass(2);
  }

  void finish() {
    done("a", instances());
    pass(2);
  }

  /// One event for each letter.
  void send(std::string_view signals) {
    for (const auto name : signals) {
      send_day({name}, 1);
      pass(1);
    }
  }

  /// The day or the events of each run: `1 4 a1a2b1`.
  std::string history() const {
    std::vector<std::string> all;
    for (std::int64_t instance = 1; instance <= instances(); ++instance) {
      const auto id = instance_entity("wf", instance, 1);
      const auto spec = load_run_spec(id, reader().of(id)).value().value();
      const auto time = spec.initiator.trigger_time;
      all.emplace_back(time ? std::to_string((*time - day_zero) / day_ms) : "");
      for (const auto& event : spec.signals.value_or(run_signals{}).events)
        all.back() += event.name + std::to_string(event.seq_id);
      if (all.back().empty())
        all.back() = "manual";
    }
    return fmt::to_string(fmt::join(all, " "));
  }
};

} // namespace

TEST_CASE("catchup decides which times remain after a slow run, a pause or a disabled schedule") {
  const std::pair<std::string, std::string> cases[]
    = {{"all", "1 2 3 4 5"}, {"latest", "1 4 5"}, {"2d", "1 3 4 5"}, {"none", "1 5"}};
  for (const auto& one : cases)
    for (const std::string cause : {"a run finishes", "is resumed", "time_trigger_disabled"}) {
      INFO(one.first << ", " << cause);
      const auto keys = "schedule: 0 0 * * *\ncatchup: " + one.first;
      holding_world w{keys};
      w.days(1);
      w.pause(cause == "is resumed");
      w.change(keys + (cause == "time_trigger_disabled" ? "\ntime_trigger_disabled: true" : ""));
      if (cause != "a run finishes")
        w.finish();
      w.days(3);
      CHECK(w.history() == "1");
      CHECK(w.explains("wf", cause));
      w.finish_jobs();
      if (cause == "a run finishes")
        w.finish();
      else if (cause == "is resumed")
        w.pause(false);
      else
        w.change(keys + "\ntime_trigger_disabled: false");
      w.days(1);
      CHECK(w.history() == one.second);
    }
}

TEST_CASE("held times take the free slots one by one") {
  holding_world w{"schedule: 0 0 * * *\nrun_strategy: parallel\nworkflow_concurrency: 2"};
  w.pause(true);
  w.days(5);
  w.pause(false);
  CHECK(w.history() == "1 2");
  w.finish();
  CHECK(w.history() == "1 2 3");
}

TEST_CASE("what happens during a pause decides about the held times") {
  holding_world w{"schedule: 0 0 * * *\nstart_on: {a: {}}"};
  w.finish_jobs();
  w.pause(true);
  w.days(3);
  std::string expected = "1 2 3 4";
  SUBCASE("a new schedule continues from them, and does not end the pause") {
    w.change("schedule: 0 6 * * *");
    CHECK(w.history() == "");
  }
  SUBCASE("a time that has a run starts no other") {
    auto request = w.start_order();
    request.request.run_params.emplace().set(
      "RUN_TS", model::make_param(model::value{keyed_world::first_day * holding_world::day_ms}));
    REQUIRE(w.start_with(request));
    expected = "manual 2 3 4";
  }
  SUBCASE("a resume can discard them, and the events") {
    w.send("a");
    w.pause(false, true);
    expected = "4";
  }
  SUBCASE("a deactivation forgets them, and reports the events") {
    w.send("aa");
    w.activate("wf", "");
    w.activate("wf", "latest");
    CHECK(w.state().drops.value().count == 2);
    expected = "4";
  }
  SUBCASE("schedule_after reaches before the first push") {
    pause_workflow request{.paused = true, .caller = "ana", .schedule_after = w.now + 1000};
    CHECK_FALSE(w.ask(workflow_entity("wf"), request));
    request.schedule_after = holding_world::day_zero - 2 * holding_world::day_ms;
    REQUIRE(w.ask(workflow_entity("wf"), request));
    expected = "-1 0 1 2 3 4";
  }
  w.pause(false);
  w.days(1);
  CHECK(w.history() == expected);
}

TEST_CASE("a backfill does not hold the schedule") {
  holding_world w{"schedule: 0 0 * * *\ncatchup: none"};
  w.pause(true);
  w.days(3);
  w.pause(false);
  w.backfill(1, 3);
  w.days(2);
  CHECK(w.history().ends_with(" 4"));
}

TEST_CASE("one run takes all events since the previous run, once they complete a trigger") {
  holding_world w{"start_on: [{a: {}, b: {}}, {c: {}, b: {}}]"};
  w.send("aac");
  CHECK(w.explains("wf", "holding 3 events for one run until there is a new event of signal [b]"));
  w.send("bbabc");
  CHECK(w.explains("wf", "holding 4 events for one run until a run finishes"));
  w.finish();
  w.finish();
  w.send("b");
  CHECK(w.history() == "a1a2b1c1 a3b2b3c2");
  CHECK(w.view(2).at("initiator").at("first_signal_id_map").at("b") == 2);
  CHECK(w.view(2).at("initiator").at("signal_id_map").at("b") == 3);
}

TEST_CASE("neither times nor events keep the other from running") {
  holding_world w{"schedule: 0 0 * * *\nstart_on: {a: {}}"};
  w.days(4);
  for (auto round = 0; round < 4; ++round) {
    w.send("a");
    w.finish();
  }
  CHECK(w.history() == "1 2 a1a2 3 a3a4");
}

TEST_CASE("held events wait for a quiet period") {
  holding_world w{"start_on: {a: {}}\nrun_strategy: parallel\n"
                  "quiet_period: {duration: 2s, max_wait: 4s}"};
  w.send("aaaaaa");
  CHECK(w.explains("wf", "until the quiet_period ends"));
  w.pass(2);
  CHECK(w.history() == "a1a2a3a4 a5a6");
}

TEST_CASE("at the limit of held events, a run is queued, so that each event is listed") {
  holding_world w{"start_on: {a: {}}"};
  w.pause(true);
  for (std::size_t count = 0; count <= merged_events_max; ++count)
    w.send_day("a", 1);
  w.pass(2);
  CHECK(w.state().queued_count == 1);
  w.pause(false);
  w.finish();
  CHECK(std::ranges::count(w.history(), 'a') == merged_events_max + 1);
  CHECK(w.history().ends_with(fmt::format("a{} a{}", merged_events_max, merged_events_max + 1)));
}

TEST_CASE("a correction that a later run has taken with other events leaves no run stale") {
  holding_world w{"start_on: {a: {}}"};
  w.send("a");
  w.send_day("a", 1);
  w.send_day("a", 2);
  w.finish();
  w.finish();
  CHECK(w.history() == "a1 a2a3");
  const auto stale = views::survey::stale_runs(w.reader(), {.focus = "workflow:wf", .now = w.now});
  CHECK(stale.value().runs.empty());
}

TEST_CASE("held events pass to a new version") {
  holding_world w{"start_on: {a: {}, b: {}}"};
  w.pause(true);
  w.send("aab");
  std::string expected = "a1a2b1";
  SUBCASE("that reads fewer signals") {
    w.change("start_on: {a: {}}");
    CHECK(w.state().drops.value().count == 1);
    expected = "a1a2";
  }
  SUBCASE("that holds nothing") {
    w.push("start_on: {a: {}, b: {}}\n" + one_job());
  }
  w.pause(false);
  CHECK(w.history() == expected);
}

TEST_CASE("without start_on_resume, the events of a pause wait for the next one") {
  holding_world w{"start_on: {a: {}}"};
  auto request = definition("start_on: {a: {}}\n" + one_job());
  request.workflow.hold_triggers = true;
  request.workflow.start_on_resume = false;
  REQUIRE(w.ask(workflow_entity("wf"), push_definition{request, {"ana", {}, false}}));
  w.pause(true);
  w.send("aa");
  w.pause(false);
  w.send("a");
  CHECK(w.history() == "a1a2a3");
}

TEST_CASE("drop_events_while_paused starts no run for the events of a pause") {
  holding_world w{"start_on: {a: {}}"};
  auto request = definition("start_on: [{a: {}}, {b: {}}]\n" + one_job());
  request.workflow.drop_events_while_paused = true;
  const push_definition push{request, {"ana", {}, false}};
  CHECK(protocol_of(*make_message(push)) == 7);
  REQUIRE(w.ask(workflow_entity("wf"), push));
  w.send("aa");
  w.pause(true);
  w.send("ab");
  w.pause(false);
  CHECK(w.instances() == 2);
  CHECK(w.state().drops.value().count == 2);
  CHECK(w.state().drops.value().latest.message.ends_with("drop_events_while_paused"));
  w.send("b");
  CHECK(w.instances() == 3);
}

TEST_CASE("drop_events_while_paused keeps the events of a pause out of a batch") {
  holding_world w{"start_on: {a: {}}"};
  auto request = definition("start_on: {a: {}, b: {}}\n" + one_job());
  request.workflow.hold_triggers = true;
  request.workflow.drop_events_while_paused = true;
  REQUIRE(w.ask(workflow_entity("wf"), push_definition{request, {"ana", {}, false}}));
  w.send("a");
  w.pause(true);
  w.send("bb");
  w.pause(false);
  CHECK(w.instances() == 0);
  CHECK(w.state().drops.value().count == 2);
  CHECK(w.state().drops.value().latest.message.ends_with("drop_events_while_paused"));
  w.send("b");
  CHECK(w.history() == "a1b3");
}

TEST_CASE("without batch_events, times are held, and each event queues a run") {
  const std::string keys = "schedule: 0 0 * * *\ncatchup: latest\nstart_on: {a: {}}\n";
  holding_world w{keys};
  auto request = definition(keys + one_job());
  request.workflow.hold_triggers = true;
  request.workflow.batch_events = false;
  const push_definition push{request, {"ana", {}, false}};
  CHECK(protocol_of(*make_message(push)) == 7);
  REQUIRE(w.ask(workflow_entity("wf"), push));
  w.send("aaa");
  w.days(3);
  CHECK(w.history() == "a1 a2 a3");
  for (std::int64_t instance = 1; instance <= 3; ++instance) {
    w.done("a", instance);
    w.pass(2);
  }
  CHECK(w.history() == "a1 a2 a3 3");
}

TEST_CASE("the settings for events are rejected where they would have no effect") {
  for (const std::string keys :
       {"", "start_on: {a: {day: $day}}\n", "start_on: {a: {}, b: {}}\n"}) {
    auto workflow = definition(keys + one_noop()).workflow;
    workflow.drop_events_while_paused = true;
    CHECK(model::drop_events_violation(workflow).has_value());
  }
  auto workflow = definition("start_on: {a: {}}\n" + one_noop()).workflow;
  workflow.batch_events = false;
  CHECK(model::hold_triggers_violation(workflow).value_or("").starts_with("must be true"));
  workflow.hold_triggers = true;
  CHECK(model::hold_triggers_violation(workflow).value_or("").starts_with("holds only times"));
}

TEST_CASE("hold_triggers is rejected where it would have no effect") {
  for (const std::string keys : {"", "start_on: {a: {day: $day}}\n"}) {
    auto workflow = definition(keys + one_noop()).workflow;
    workflow.hold_triggers = true;
    CHECK(model::hold_triggers_violation(workflow).value_or("").starts_with("needs a schedule"));
  }
}
