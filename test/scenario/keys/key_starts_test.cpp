#include "runtime/engine/rows/stored_rows.hpp"
#include "test/scenario/keys/keyed_world.hpp"
#include "test/scenario/support/partition_world.hpp"

/// `start_on`: the runs of a key take turns, and wait for their producers.
namespace tutti::scenario {

using namespace engine;

namespace {

/// The numbers of the events that a run lists.
std::string listed_events(const world& w, std::int64_t instance, std::int64_t run_id = 1) {
  const auto id = instance_entity("wf", instance, run_id);
  const auto run = load_run(id, w.reader().of(id)).value();
  std::string out;
  for (const auto& event : run->spec.signals.value_or(run_signals{}).events)
    out += (out.empty() ? "" : " ") + std::to_string(event.seq_id);
  return out;
}

/// Of the signal `wf`, the oldest first.
std::string announced_states(const world& w) {
  std::string out;
  for (const auto& row : list_partitions(w, {.signal = "wf"}))
    out.insert(0, out.empty() ? "" : " ").insert(0, string_at(row, "state"));
  return out;
}

void miss_first_day(keyed_world& w) {
  w.activate("wf", "");
  w.pass(1);
  w.send_day("raw", 1);
  w.activate("wf", "latest");
}

void push_running_total(keyed_world& w, const std::string& more = {}) {
  w.push(
    "run_strategy: parallel\nstart_on: {raw: {day: $day}}\n"
    + one_job("retry: {errors: 0}, depends_on_past: true, announce: {wf: {day: $day}}" + more));
}

/// `j0` is a signal. It feeds `a1` and `b1`, which `j1` joins, and so on.
void push_diamonds(keyed_world& w, int count) {
  for (auto i = 1; i <= count; ++i) {
    const auto level = std::to_string(i);
    for (const auto* side : {"a", "b"})
      w.push_consumer(side + level, {"j" + std::to_string(i - 1)});
    w.push_consumer("j" + level, {"a" + level, "b" + level});
  }
}

message_ptr copy_of(const message& what) {
  model::byte_writer writer;
  what.store(writer);
  const auto bytes = std::move(writer).take();
  model::byte_reader reader{bytes};
  return message::load_shared(reader);
}

/// Keeps the messages to one entity until they are released, in their order.
class slow_route {
public:
  slow_route(world& w, entity_id to) : w_(w), to_(std::move(to)) {
    w.hold_back = [this](const entity_id& receiver, const message& what) {
      if (receiver == to_)
        held_.push_back(copy_of(what));
      return receiver == to_;
    };
  }

  void release() {
    w_.hold_back = nullptr;
    for (auto& what : held_)
      w_.post(to_, std::move(what));
    w_.settle();
  }

private:
  world& w_;
  entity_id to_;
  std::vector<message_ptr> held_;
};

/// Lets a trigger read the history only as far as the test says.
class slow_history {
public:
  explicit slow_history(world& w) : w_(w) {
    w.hold_back = [this](const entity_id&, const message& what) {
      const auto* event = what.get_if<signal_came>();
      if (!(event ? event->replayed_time != 0 : what.is<signal_replayed>()) || is_passing_)
        return false;
      held_.push_back(copy_of(what));
      return true;
    };
  }

  void read(std::size_t count = 100) {
    for (; count > 0 && next_ < held_.size(); --count) {
      is_passing_ = true;
      w_.post(triggers_entity("wf"), held_[next_++]);
      is_passing_ = false;
      w_.settle();
    }
  }

  void discard() { next_ = held_.size(); }

private:
  world& w_;
  std::vector<message_ptr> held_;
  std::size_t next_ = 0;
  bool is_passing_ = false;
};

void move_first_instance(world& w, const std::string& name, const std::string& value,
                         run_policy policy = run_policy::restart_from_beginning) {
  restart_instance restart;
  restart.policy = policy;
  restart.run_params = model::param_map{{name, model::make_param(model::value{value})}};
  REQUIRE(w.restart_with(std::move(restart), 1));
}

} // namespace

TEST_CASE("events for a key with a run are merged into one more run, which follows it") {
  keyed_world w;
  w.push_consumer("wf", {"raw"});
  for (auto i = 0; i < 24; ++i)
    w.send_day("raw", 1);
  w.send_day("raw", 2);
  CHECK(w.runs(3) == "IN_PROGRESS IN_PROGRESS NC");
  CHECK(w.explains("wf", "2023-01-01 has new events, and runs again after run 1"));
  w.done("a", 1);
  CHECK(listed_events(w, 3).starts_with("2 3 4"));
  CHECK(listed_events(w, 3).ends_with("23 24"));
  w.done("a", 3);
  CHECK(w.instances() == 3);
}

TEST_CASE("a queued run takes the events that arrive before it starts") {
  keyed_world w;
  w.push_consumer("wf", {"raw"}, "run_strategy: sequential");
  for (const auto day : {1, 2, 2, 2})
    w.send_day("raw", day);
  w.done("a", 1);
  CHECK(listed_events(w, 2) == "2 3 4");
  w.done("a", 2);
  CHECK(w.instances() == 2);
}

TEST_CASE("the events of a failed run pass to the next run of its key") {
  keyed_world w;
  w.push_consumer("wf", {"raw"}, "run_strategy: sequential");
  for (const auto day : {1, 2, 2})
    w.send_day("raw", day);
  w.done("a", 1);
  w.user_error("a", 2);
  w.send_day("raw", 2);
  CHECK(listed_events(w, 3) == "2 3 4");
  w.done("a", 3);
  w.send_day("raw", 2);
  CHECK(listed_events(w, 4) == "5");
}

TEST_CASE(
  "a full restart gets the events that its key has missed, also after a wait in the queue") {
  for (const std::string strategy : {"parallel", "sequential"}) {
    keyed_world w;
    w.push_consumer("wf", {"raw"}, "run_strategy: " + strategy);
    w.send_day("raw", 1);
    w.done("a", 1);
    miss_first_day(w);
    w.send_day("raw", 2);
    w.restart(run_policy::restart_from_beginning, 1);
    w.done("a", 2);
    CHECK(listed_events(w, 1, 2) == "1 2");
    w.done("a", 1);
    CHECK(announced_states(w) == "present present");
  }
}

TEST_CASE("backfills and manual runs get the missed events until one of them succeeds") {
  keyed_world w;
  w.push_consumer("wf", {"raw"});
  miss_first_day(w);
  w.backfill(1, 1);
  CHECK(listed_events(w, 1) == "1");
  w.user_error("a", 1);
  w.finish_jobs();
  CHECK(listed_events(w, w.start_day(1)) == "1");
  CHECK(listed_events(w, w.start_day(1)).empty());
  CHECK(announced_states(w) == "present");
}

TEST_CASE("an older instance repeats its own events, and its next restart repairs the key") {
  keyed_world w;
  w.push_consumer("wf", {"raw"});
  w.finish_jobs();
  w.send_day("raw", 1);
  w.pass(1);
  w.send_day("raw", 1);
  w.restart(run_policy::restart_from_beginning, 1);
  CHECK(listed_events(w, 1, 2) == "1");
  CHECK(announced_states(w) == "stale");
  w.restart(run_policy::restart_from_beginning, 1);
  CHECK(listed_events(w, 1, 3) == "1 2");
  CHECK(announced_states(w) == "present");
}

TEST_CASE("the success of a run without the events of a failed run does not discard them") {
  keyed_world w;
  w.push_consumer("wf", {"raw"});
  w.send_day("raw", 1);
  CHECK(listed_events(w, w.start_day(1)).empty());
  w.user_error("a", 1);
  w.done("a", 2);
  CHECK(announced_states(w) == "stale");
  w.send_day("raw", 1);
  CHECK(listed_events(w, 3) == "1 2");
}

TEST_CASE("a run while the trigger is off does not cover the events that it could not get") {
  keyed_world w;
  w.push_consumer("wf", {"raw"});
  w.finish_jobs();
  w.send_day("raw", 1);
  w.activate("wf", "");
  w.send_day("raw", 1);
  w.send_day("raw", 1);
  w.start_day(1);
  CHECK(string_at(list_partitions(w, {.signal = "wf"}).at(0), "partial_input")
        == "the run lacks events of raw, because the trigger is off");
  w.activate("wf", "latest");
  CHECK(announced_states(w) == "stale");
  CHECK(listed_events(w, w.start_day(1)) == "2 3");
}

TEST_CASE("a run that starts while the trigger reads the history leaves the rest to the next run") {
  for (std::size_t variant = 0; variant < 16; ++variant) {
    CAPTURE(variant);
    const auto is_join = (variant & 1U) != 0;
    const auto is_manual = (variant & 2U) != 0;
    const auto is_interrupted = (variant & 4U) != 0;
    keyed_world w;
    w.push_consumer("wf", is_join ? std::vector<std::string>{"a", "raw"}
                                  : std::vector<std::string>{"raw"});
    w.finish_jobs();
    w.send_day("a", 1);
    w.send_day("raw", 1);
    w.activate("wf", "");
    w.pass(1);
    w.send_day("raw", 1);
    w.send_day("raw", 1);
    slow_history history{w};
    w.activate("wf", "latest");
    history.read((is_join ? 2 : 0) + variant / 8);
    w.pass(1);
    if (is_manual)
      w.start_day(1);
    else
      w.send_day("raw", 1);
    REQUIRE(w.run(2) == "SUCCEEDED");
    CHECK(announced_states(w) == "stale");
    if (is_interrupted) {
      w.activate("wf", "");
      history.discard();
      w.activate("wf", "latest");
    }
    history.read();
    CHECK(announced_states(w) == "stale");
    CHECK(listed_events(w, w.start_day(1))
          == fmt::format("{}2 3{}", is_join ? "1 " : "", is_manual ? "" : " 4"));
    w.activate("wf", "");
    w.activate("wf", "latest");
    history.read();
    CHECK(announced_states(w) == "present");
  }
}

TEST_CASE("an event from before the first start_on is not missed, although it is read late") {
  keyed_world w;
  w.send_day("raw", 1);
  w.pass(1);
  slow_history history{w};
  w.push_consumer("wf", {"raw"});
  w.finish_jobs();
  w.send_day("raw", 1);
  CHECK(announced_states(w) == "present");
  history.read();
  CHECK(announced_states(w) == "present");
}

TEST_CASE("a restart for another date leaves the events with their own date") {
  for (const auto policy :
       {run_policy::restart_from_beginning, run_policy::restart_from_incomplete}) {
    keyed_world w;
    w.push_consumer("wf", {"raw"}, "params: {day: '20230109'}");
    w.send_day("raw", 1);
    w.user_error("a", 1);
    w.finish_jobs();
    move_first_instance(w, "day", "20230102", policy);
    CHECK(listed_events(w, 1, 2).empty());
    w.send_day("raw", 1);
    CHECK(listed_events(w, 2) == "1 2");
  }
}

TEST_CASE("a restart for another region keeps the events that both keys share") {
  keyed_world w;
  w.push(
    "params: {region: none}\nstart_on: {orders: {day: $day, region: $region}, rates: {day: $day}}\n"
    + one_noop());
  w.send_day("rates", 2);
  w.send_day("rates", 1);
  send_event(w, "orders", R"({"day": 20230101, "region": "eu"})");
  CHECK(listed_events(w, 1) == "1 2");
  move_first_instance(w, "region", "us");
  CHECK(listed_events(w, 1, 2) == "2");
}

TEST_CASE("a partition becomes stale although its instance has moved to another date") {
  keyed_world w;
  w.push_consumer("wf", {"raw"}, "params: {day: '20230109'}");
  w.finish_jobs();
  w.send_day("raw", 1);
  move_first_instance(w, "day", "20230102");
  miss_first_day(w);
  CHECK(announced_states(w) == "stale present");
}

TEST_CASE("the restart of a run that was stopped in the queue gets its merged events") {
  keyed_world w;
  w.push_consumer("wf", {"raw"}, "run_strategy: sequential");
  for (const auto day : {1, 2, 2})
    w.send_day("raw", day);
  w.stop(2);
  w.done("a", 1);
  w.restart(run_policy::restart_from_incomplete, 2);
  CHECK(listed_events(w, 2, 2) == "2 3");
}

TEST_CASE("a late date makes the later dates that depend on their past stale") {
  keyed_world w;
  push_running_total(w, ", if: \"RUN_DATE != '20230105'\"");
  w.finish_jobs();
  for (const auto day : {1, 2, 4, 5, 6, 3})
    w.send_day("raw", day);
  CHECK(announced_states(w) == "present present present stale missing stale");
  w.start_day(6);
  CHECK(announced_states(w) == "present present present stale missing stale");
  w.start_day(4);
  CHECK(announced_states(w) == "present present present present missing stale");
  w.start_day(6);
  CHECK(announced_states(w) == "present present present present missing present");
}

TEST_CASE("a repair outdates a step that is running, but not one that waits for it") {
  keyed_world w;
  push_running_total(w);
  for (const auto day : {1, 2, 3})
    w.send_day("raw", day);
  w.done("a", 1);
  w.done("a", 2);
  w.done("a", w.start_day(2));
  w.done("a", 3);
  CHECK(announced_states(w) == "present present stale");
  w.start_plan(w.plan(1, 3, "repair"));
  for (const auto instance : {5, 6, 7})
    w.done("a", instance);
  CHECK(announced_states(w) == "present present present");
}

TEST_CASE("a join lists the events that have arrived before its other signal") {
  keyed_world w;
  w.push_consumer("wf", {"files", "users"});
  w.finish_jobs();
  for (const auto* signal : {"files", "files", "files", "users", "users"})
    w.send_day(signal, 1);
  CHECK(listed_events(w, 1) == "1 2 3 1");
  CHECK(listed_events(w, 2) == "3 2");
}

TEST_CASE("the next run of a key lists all events that its trigger has missed") {
  keyed_world w;
  w.finish_jobs();
  std::int64_t instance = 0;
  for (const auto& inputs :
       std::vector<std::vector<std::string>>{{"alone"}, {"another", "joined"}}) {
    w.push_consumer("wf", inputs);
    for (const auto& signal : inputs)
      w.send_day(signal, 1);
    w.activate("wf", "");
    w.pass(1);
    for (auto i = 0; i < 3; ++i)
      w.send_day(inputs.back(), 1);
    w.activate("wf", "latest");
    w.send_day(inputs.back(), 1);
    REQUIRE(w.instances() == (instance += 2));
    CHECK(listed_events(w, instance) == std::string{inputs.size() == 1 ? "" : "1 "} + "2 3 4 5");
  }
}

TEST_CASE("a missed event is kept although the clock was set back to before the first start_on") {
  keyed_world w;
  w.finish_jobs();
  w.push_consumer("wf", {"raw"});
  w.send_day("raw", 1);
  w.now -= 600'000;
  miss_first_day(w);
  w.now += 1'200'000;
  w.send_day("raw", 1);
  REQUIRE(w.instances() == 2);
  CHECK(listed_events(w, 2) == "2 3");
}

TEST_CASE("missed events make a key stale although its run also seems to precede the start_on") {
  for (const auto is_restarted : {false, true}) {
    CAPTURE(is_restarted);
    keyed_world w;
    w.finish_jobs();
    w.push_consumer("wf", {"raw"});
    w.now -= 300'000;
    w.send_day("raw", 1);
    if (is_restarted)
      w.restart(run_policy::restart_from_beginning, 1);
    w.now -= 300'000;
    w.activate("wf", "");
    w.send_day("raw", 1);
    w.send_day("raw", 1);
    w.activate("wf", "latest");
    CHECK(w.instances() == 1);
    CHECK(announced_states(w) == "stale");
    w.now += 1'200'000;
    CHECK(listed_events(w, w.start_day(1)) == "2 3");
    CHECK(announced_states(w) == "present");
  }
}

TEST_CASE("a missed event that is read late is kept although the clock was set back") {
  keyed_world w;
  w.finish_jobs();
  w.push_consumer("wf", {"raw"});
  w.now -= 600'000;
  w.send_day("raw", 1);
  slow_history history{w};
  miss_first_day(w);
  w.send_day("raw", 1);
  history.read();
  CHECK(announced_states(w) == "stale");
  CHECK(listed_events(w, w.start_day(1)) == "2 3");
}

TEST_CASE("a rollup that was started manually shows that it lacks partitions") {
  keyed_world w;
  declare(w, "name: raw, partitions: {hour: hourly}");
  w.push("start_on: {raw: {hour: {within: $day}}}\n" + one_noop("announce: {daily: {day: $day}}"));
  w.start_day(1);
  send_event(w, "raw", R"({"hour": "2023-01-01T07"})");
  const auto row = list_partitions(w, {.signal = "daily"}).at(0);
  CHECK(string_at(row, "value") == "20230101");
  CHECK(string_at(row, "state") == "stale");
  CHECK(string_at(row, "partial_input") == "raw has 1 of 24");
}

TEST_CASE("a manual run of a key delays the run for its next event, but is not delayed itself") {
  keyed_world w;
  w.push_consumer("wf", {"raw"});
  w.start_day(1, R"(, "day": {"type": "STRING", "value": "20230101"})");
  w.send_day("raw", 1);
  w.start_day(1, R"(, "day": {"type": "STRING", "value": "2023-01-01"})");
  CHECK(w.runs(3) == "IN_PROGRESS IN_PROGRESS NC");
  w.done("a", 1);
  w.done("a", 2);
  CHECK(w.run(3) == "IN_PROGRESS");
}

TEST_CASE("stopping all runs also discards the events that wait for them") {
  keyed_world w;
  w.push_consumer("wf", {"raw"});
  w.send_day("raw", 1);
  w.send_day("raw", 1);
  w.stop_all();
  CHECK(w.runs(2) == "STOPPED NC");
  w.send_day("raw", 1);
  CHECK(w.run(2) == "IN_PROGRESS");
}

TEST_CASE("one repair above five diamonds runs each join once") {
  keyed_world w;
  push_diamonds(w, 5);
  w.finish_jobs();
  for (const auto round : {1, 2, 3}) {
    w.send_day("j0", 1);
    w.pass(1);
    for (const auto* id : {"a1", "j1", "j2", "j3", "b4", "j4", "j5"})
      CHECK_MESSAGE(w.instances(id) == round, id);
  }
}

TEST_CASE("a join waits for a producer that has not heard of the repair yet") {
  keyed_world w;
  push_diamonds(w, 2);
  w.finish_jobs();
  w.send_day("j0", 1);
  std::int64_t round = 1;
  for (const auto& slow : {triggers_entity("b1"), workflow_entity("b1"), signal_entity("b1")}) {
    slow_route route{w, slow};
    w.send_day("j0", 1);
    w.pass(300);
    CHECK(w.instances("a1") == round + 1);
    CHECK(w.instances("j1") == round);
    route.release();
    CHECK(w.instances("j1") == ++round);
    CHECK(w.instances("j2") == round);
  }
}

TEST_CASE("a join runs when the producer that it has waited for fails") {
  keyed_world w;
  push_diamonds(w, 1);
  w.finish_jobs();
  w.send_day("j0", 1);
  w.exit_code_of = nullptr;
  w.send_day("j0", 1);
  w.done("a", {2, 0, "a1"});
  w.pass(3600);
  CHECK(w.explains("j1", "2023-01-01 is waiting for workflow [b1]"));
  w.user_error("a", {2, 0, "b1"});
  CHECK(w.run({2, 0, "j1"}) == "IN_PROGRESS");
}

TEST_CASE("a producer that waits for its consumer delays it only for a time") {
  keyed_world w;
  w.push(R"(
    start_on: {raw: {day: $day}}
    dag: sequential
    jobs:
      - job: {id: load, type: noop, announce: {loaded: {day: $day}}}
      - job: {id: publish, type: noop, wait_for: {checked: {day: $day}}})");
  w.push_consumer("checked", {"loaded", "rules"});
  w.send_day("rules", 1);
  w.send_day("raw", 1);
  w.user_error("a", {1, 0, "checked"});
  w.finish_jobs();
  w.send_day("rules", 1);
  CHECK(w.instances("checked") == 1);
  w.pass(61);
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("a join waits for the second output of a slow producer, but not for its last step") {
  keyed_world w;
  w.push(R"(
    start_on: {raw: {day: $day}}
    dag: sequential
    jobs:
      - job: {id: first, type: noop, announce: {x: {day: $day}}}
      - job: {id: second, type: sleep, sleep_seconds: 1800, announce: {y: {day: $day}}}
      - job: {id: last, type: sleep, sleep_seconds: 1800})");
  w.push_consumer("join", {"x", "y"});
  w.finish_jobs();
  for (const auto round : {1, 2}) {
    w.send_day("raw", 1);
    w.pass(1700);
    CHECK(w.instances("join") == round - 1);
    w.pass(200);
    CHECK(w.instances("join") == round);
    w.pass(1800);
  }
}

TEST_CASE("a repair of a producer is reported as missed by a trigger that was off") {
  keyed_world w;
  w.push(one_noop("announce: {raw: {day: $RUN_DATE}}"));
  w.push_consumer("mart", {"raw"});
  w.finish_jobs();
  w.start_day(1);
  w.activate("mart", "");
  w.start_day(1);
  w.activate("mart", "latest");
  CHECK(w.attention() == "missed_key");
}

TEST_CASE("a named backfill announces its days again without a report of duplicates") {
  keyed_world w;
  w.push(one_noop("announce: {raw: {day: $RUN_DATE}}"));
  w.backfill(1, 1);
  w.start_plan(w.plan(1, 1, "repair"));
  CHECK(w.runs(2) == "SUCCEEDED SUCCEEDED");
  CHECK(w.attention().empty());
}

TEST_CASE("merged events still start their run after a push has changed the trigger") {
  keyed_world w;
  w.push_consumer("wf", {"raw"});
  w.send_day("raw", 1);
  w.send_day("raw", 1);
  w.push("start_on: {raw: {day: $day, n: {'>': 0}}}\n" + one_job());
  w.done("a", 1);
  REQUIRE(w.run(2) == "IN_PROGRESS");
  CHECK(listed_events(w, 2) == "2");
}

TEST_CASE("a backfill of a weekly rollup has the week of its date, and the key of that week") {
  keyed_world w;
  w.push("start_on: {raw: {day: {within: $week}}}\n" + one_noop("params: {seen: $week}"));
  w.backfill(2, 2);
  REQUIRE(w.run() == "SUCCEEDED");
  CHECK(w.step_param("a", "seen") == R"("2023-W01")");
  CHECK(w.planned(7, 9) == "done done missing");
}

TEST_CASE("a start without a value for a key that no step reads has no warning") {
  keyed_world w;
  w.push("start_on: {raw: {day: $day, region: $region}}\n" + one_noop());
  CHECK(w.plan(1, 1).warnings.empty());
  CHECK(!w.tells("no value for", w.start_day(1)));
}

TEST_CASE("wait_for and start_on order dates in any format") {
  const auto spell = [](int day, int format) {
    return format == 0 ? fmt::format("2023010{}", day)
                       : fmt::format("\"2023{0}01{0}0{1}\"", format == 1 ? "" : "-", day);
  };
  for (const std::string op : {">", "<="})
    for (auto formats = 0; formats < 9; ++formats) {
      world w{true};
      const auto condition = fmt::format("{{raw: {{day: {{'{}': {}}}}}}}", op,
                                         spell(5, formats / 3));
      INFO(condition << " " << spell(5, formats % 3));
      w.push("run_strategy: parallel\n" + one_noop("wait_for: " + condition));
      w.push("start_on: " + condition + "\n" + one_noop(), {.workflow = "started"});
      w.start();
      w.announce("raw", "{\"day\": " + spell(op == ">" ? 5 : 6, formats % 3) + "}");
      w.start();
      CHECK(w.runs(2) == "IN_PROGRESS IN_PROGRESS");
      CHECK(w.run({1, 0, "started"}) == "NC");
      w.announce("raw", "{\"day\": " + spell(op == ">" ? 6 : 5, formats % 3) + "}");
      w.start();
      CHECK(w.runs(3) == "SUCCEEDED SUCCEEDED SUCCEEDED");
      CHECK(w.run({1, 0, "started"}) == "SUCCEEDED");
    }
}

TEST_CASE("workflows that read each other's signals do not wait for each other") {
  keyed_world w;
  w.push_consumer("left", {"raw", "right"});
  w.push_consumer("right", {"left"});
  w.finish_jobs();
  // The first event that `right` sends itself is no repeat, and adds one turn.
  w.send_day("right", 1);
  for (const auto round : {1, 2, 3}) {
    w.send_day("raw", 1);
    w.pass(1);
    CHECK(w.instances("left") == round + 1);
    CHECK(w.instances("right") == round + 1);
  }
}

TEST_CASE("an event that arrives while the trigger is off is shown until its key has run") {
  keyed_world w;
  w.send_day("raw", 5);
  w.pass(1);
  w.push_consumer("wf", {"raw"});
  w.finish_jobs();
  w.pass(1);
  w.send_day("raw", 1);
  w.activate("wf", "");
  w.pass(1);
  w.send_day("raw", 2);
  w.activate("wf", "latest");
  w.send_day("raw", 3);
  CHECK(w.instances() == 2);
  CHECK(w.explains("wf", "2023-01-02 has events that started no run"));
  CHECK(w.attention() == "missed_key");
  CHECK(w.planned(1, 3) == "done missing done");
  w.backfill(1, 3);
  CHECK(w.instances() == 3);
  CHECK(w.attention().empty());
}

TEST_CASE("a condition whose type differs from that of the events is explained") {
  keyed_world w;
  w.push(R"(start_on: {sales: {amount: {">": 0}, shop: "7", day: {">=": "2023-01-01"}}})"
         "\n"
         + one_job());
  CHECK_FALSE(w.explains("wf", "never matches"));

  w.announce("sales", R"({"amount": "12.50", "shop": 7, "day": 20230105})");
  CHECK(w.instances() == 0);
  CHECK(w.explains("wf", R"(amount > 0 never matches a string, and event #1 of signal [sales] )"
                         R"(has amount="12.50")"));
  CHECK(w.explains("wf", R"(shop = "7" never matches an integer)"));
  CHECK_FALSE(w.explains("wf", "day"));

  // A condition that is merely false needs no explanation.
  w.announce("sales", R"({"amount": 0, "shop": "7", "day": 20230105})");
  CHECK(w.instances() == 0);
  CHECK_FALSE(w.explains("wf", "never matches"));
}

TEST_CASE("a changed join keeps the events of its other input") {
  keyed_world w;
  w.push_consumer("wf", {"x", "y"});
  w.finish_jobs();
  w.send_day("x", 1);
  w.send_day("y", 1);
  w.push("start_on: {x: {day: $day, n: {'>': 0}}, y: {day: $day}}\n" + one_job());
  CHECK(w.instances() == 1);
  w.send_day("x", 1);
  CHECK(w.instances() == 2);
}

TEST_CASE("wait_for takes any format of a date, and Maestro's dependencies only their own") {
  keyed_world w;
  w.push("run_strategy: parallel\n" + one_noop("wait_for: {raw: {day: '2023-01-01'}}"));
  w.push(one_noop(), {.workflow = "exact", .dependencies = {{"a", R"([{"name": "raw",
    "match_params": {"day": {"operator": "=",
                             "param": {"type": "STRING", "value": "2023-01-01"}}}}])"}}});
  w.start();
  w.start("exact");
  w.send_day("raw", 1);
  w.start();
  w.start("exact");
  CHECK(w.runs(2) == "SUCCEEDED SUCCEEDED");
  CHECK(w.run({1, 0, "exact"}) == "IN_PROGRESS");
  w.stop({1, 0, "exact"});
  CHECK(w.run({2, 0, "exact"}) == "IN_PROGRESS");
}

} // namespace tutti::scenario
