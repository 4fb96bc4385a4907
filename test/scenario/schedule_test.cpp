#include "runtime/engine/entities/schedule/catch_up.hpp"
#include "runtime/engine/state/pause.hpp"
#include "runtime/views/survey/survey.hpp"
#include "test/scenario/support/world.hpp"
#include "tools/codec/instants.hpp"

#include <set>

/// Time triggers (spec 07). T1 to T5 are the entries of its checklist.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

time_ms at(const std::string& text) {
  auto out = codec::parse_instant(text);
  REQUIRE_MESSAGE(out, text);
  return *out;
}

const std::string hourly = R"([{"type":"CRON","cron":"0 * * * *"}])";
const std::string daily_in_tokyo
  = R"([{"type":"PREDEFINED","expression":"@daily","timezone":"Asia/Tokyo"}])";

beyond_yaml timed(std::string triggers) {
  beyond_yaml out;
  out.time_triggers = std::move(triggers);
  return out;
}

/// Time goes on while nobody looks: timers fire late.
void sleep_until(world& w, const std::string& time) {
  w.now = at(time);
  w.pass(0);
}

/// Time goes on, and timers fire when they are due.
void go_on_until(world& w, const std::string& time) {
  w.engine_world::pass(at(time) - w.now);
}

/// When the triggers of instances 1, 2, … say that they fired: `01-01T11:00 01-01T12:00`.
std::string fired(const world& w, const std::string& workflow = "wf") {
  std::string out;
  for (std::int64_t i = 1; w.run({i, 0, workflow}) != "NC"; ++i) {
    auto by = w.view({i, 0, workflow}).at("initiator").as_object();
    out += (out.empty() ? "" : " ")
           + (by.contains("trigger_time")
                ? codec::instant_text(by.at("trigger_time").as_int64()).substr(5, 11)
                : std::string{"by hand"});
  }
  return out;
}

std::string act(world& w, change_activation what) {
  auto got = w.ask(workflow_entity("wf"), std::move(what));
  return got ? "done" : code(got.error());
}

void disable(world& w, bool disabled) {
  change_properties change;
  change.author = {"tester", {}, false};
  change.request.properties.emplace();
  change.request.properties->time_trigger_disabled = disabled;
  REQUIRE(w.ask(workflow_entity("wf"), std::move(change)));
}

std::string param(const world& w, const std::string& name, const run_at& of = {}) {
  return model::to_text(w.view(of).at("params").at(name).at("evaluated_result"));
}

/// A start in the name of a time trigger.
start_run by_trigger(world& w, const std::string& uuid, const std::string& version = "active") {
  auto order = w.start_order();
  order.version = version;
  order.request.initiator = {};
  order.request.initiator.type = model::initiator_type::time;
  order.request.initiator.trigger_uuid = uuid;
  order.request.initiator.trigger_time = w.now;
  return order;
}

std::string uuid_of(const world& w) {
  auto read = load_schedule(schedule_entity("wf"), w.reader().of(workflow_entity("wf")));
  REQUIRE(read);
  return read->state ? read->state->trigger_uuid : std::string{};
}

/// Three runs were missed under a strategy that favours the latest.
void check_missed(const std::string& strategy) {
  world w;
  w.now = at("2026-01-01T10:05Z");
  w.push(one_sleep(5) + "run_strategy: " + strategy, timed(hourly));
  sleep_until(w, "2026-01-01T13:30Z");
  CHECK(w.runs(3) == "STOPPED STOPPED IN_PROGRESS");
  w.pass(5);
  CHECK(w.runs(3) == "STOPPED STOPPED SUCCEEDED");
}

} // namespace

// -- starts in the name of triggers ---------------------------------------------------------------

TEST_CASE("A8: a start by a time trigger needs its uuid, an active version and permission") {
  world w;
  w.push(one_noop(), timed(hourly));
  w.push(one_noop(), timed(hourly));
  auto uuid = uuid_of(w);
  CHECK(said(w.start_with(by_trigger(w, "00000000-0000-4000-8000-000000000000"))) == "409");
  CHECK(said(w.start_with(by_trigger(w, uuid, "1"))) == "400");
  CHECK(said(w.start_with(by_trigger(w, uuid))) == "CREATED");
  disable(w, true);
  CHECK(said(w.start_with(by_trigger(w, uuid))) == "422");
  CHECK(act(w, {"", "tester"}) == "done");
  CHECK(said(w.start_with(by_trigger(w, uuid))) == "404");
}

TEST_CASE("A7: persist_failed_run keeps a run whose parameters throw as failed") {
  world w;
  w.push(one_noop() + R"(params: {"!p<long>": Integer.parseInt("x")})");
  auto order = w.start_order();
  order.request.persist_failed_run = true;
  REQUIRE(said(w.start_with(order)) == "CREATED");
  CHECK(w.run() == "FAILED");
  CHECK(w.tells("Failed to start the workflow instance"));
  CHECK(w.time("end_time") == w.now);
  CHECK(w.time("start_time") == 0);
  CHECK(w.steps() == "a NC");
  CHECK(said(w.start_with(order)) == "DUPLICATED");
  // What it was made of is still there.
  CHECK(w.restart(run_policy::restart_from_incomplete, {}, R"({"p":{"value":3,"type":"LONG"}})")
        == "CREATED");
  CHECK(w.run() == "SUCCEEDED");
  CHECK(param(w, "p") == "3");
}

TEST_CASE("A7: a run that is kept as failed blocks STRICT_SEQUENTIAL") {
  world w;
  w.push(one_noop() + "run_strategy: strict_sequential\n" + R"(params: {"!p<long>": Integer.parseInt("x")})");
  auto order = w.start_order();
  order.request.persist_failed_run = true;
  REQUIRE(said(w.start_with(order)) == "CREATED");
  auto good = w.start_order();
  good.request.run_params
    = model::parse_json<model::param_map>(R"({"p":{"value":3,"type":"LONG"}})").value();
  REQUIRE(said(w.start_with(good)) == "CREATED");
  CHECK(w.runs(2) == "FAILED CREATED");
}

// -- the checklist --------------------------------------------------------------------------------

TEST_CASE("T1: runs that were missed while the node was down are started, in order") {
  world w;
  w.now = at("2026-01-01T10:05Z");
  w.push(one_noop(), timed(hourly));
  sleep_until(w, "2026-01-01T14:30Z");
  CHECK(fired(w) == "01-01T11:00 01-01T12:00 01-01T13:00 01-01T14:00");
  CHECK(w.time("create_time", 4) == w.now);
  go_on_until(w, "2026-01-01T15:00Z");
  CHECK(w.time("create_time", 5) == at("2026-01-01T15:00Z"));
  CHECK(w.run(6) == "NC");
}

TEST_CASE("T1: a long silence is made up for in several looks, triggers side by side") {
  world w;
  w.now = at("2026-01-01T00:30Z");
  w.push(one_noop(), timed(R"([{"type":"CRON","cron":"0 * * * *"},
                               {"type":"CRON","cron":"0 0 * * *"}])"));
  sleep_until(w, "2026-01-03T00:30Z");
  CHECK(w.view(50).at("initiator").at("trigger_time") == at("2026-01-03T00:00Z"));
  CHECK(w.run(51) == "NC");
  for (std::int64_t i = 2; i <= 50; ++i)
    CHECK(w.view(i).at("initiator").at("trigger_time").as_int64()
          >= w.view(i - 1).at("initiator").at("trigger_time").as_int64());
}

TEST_CASE("T2: whoever asks for a run that the trigger has started finds it") {
  world w;
  w.now = at("2025-12-31T12:00Z");
  w.push(one_noop(),
         {.workflow = "wf1", .time_triggers = R"([{"type":"PREDEFINED","expression":"@daily"}])"});
  go_on_until(w, "2026-01-01T00:00Z");
  auto order = w.start_order();
  // As in the vectors that were made with the original.
  order.uuid = "fcbf8680-c810-3230-85d4-9a0db0351e19";
  CHECK(said(w.start_with(order, "wf1")) == "DUPLICATED");
}

TEST_CASE("T3: a new version with the same triggers goes on, with others it begins anew") {
  world w;
  w.now = at("2026-01-01T10:05Z");
  w.push(one_noop(), timed(hourly));
  auto uuid = uuid_of(w);
  // What is due is not forgotten by a push that comes first.
  w.now = at("2026-01-01T11:30Z");
  w.push(one_noop(), timed(hourly));
  CHECK(uuid_of(w) == uuid);
  w.pass(0);
  CHECK(fired(w) == "01-01T11:00");
  w.now = at("2026-01-01T13:30Z");
  w.push(one_noop(), timed(R"([{"type":"CRON","cron":"15 * * * *"}])"));
  CHECK(uuid_of(w) != uuid);
  go_on_until(w, "2026-01-01T15:00Z");
  CHECK(fired(w) == "01-01T11:00 01-01T14:15");
}

TEST_CASE("T4: runs of the time without an active version are not caught up") {
  world w;
  w.now = at("2026-01-01T10:05Z");
  w.push(one_noop(), timed(hourly));
  CHECK(act(w, {"", "tester"}) == "done");
  CHECK(w.rows_of('f') == 0);
  go_on_until(w, "2026-01-01T13:30Z");
  CHECK(act(w, {"1", "tester"}) == "done");
  go_on_until(w, "2026-01-01T14:30Z");
  CHECK(fired(w) == "01-01T14:00");
}

TEST_CASE("T5: wall times that do not exist are skipped, and an hour that comes twice counts") {
  world w;
  w.now = at("2026-03-08T08:30Z"); // 00:30 in Los Angeles
  w.push(one_noop(), timed(R"([{"type":"CRON","cron":"30 * * * *","timezone":"US/Pacific"}])"));
  go_on_until(w, "2026-03-08T11:00Z");
  CHECK(fired(w) == "03-08T09:30 03-08T10:30");
  CHECK(param(w, "TARGET_RUN_HOUR", 2) == "\"03\"");
}

// -- changes --------------------------------------------------------------------------------------

TEST_CASE("disabled triggers do not fire, and go on from when they are enabled") {
  world w;
  w.now = at("2026-01-01T10:05Z");
  w.push(one_noop(), timed(hourly));
  disable(w, true);
  go_on_until(w, "2026-01-01T12:30Z");
  disable(w, false);
  go_on_until(w, "2026-01-01T13:30Z");
  CHECK(fired(w) == "01-01T13:00");
}

TEST_CASE("another change of properties leaves the triggers alone") {
  world w;
  w.now = at("2026-01-01T10:05Z");
  w.push(one_noop(), timed(R"([{"type":"INTERVAL","interval":"1 hour"}])"));
  go_on_until(w, "2026-01-01T10:30Z");
  change_properties change;
  change.author = {"tester", {}, false};
  change.request.properties.emplace();
  change.request.properties->description = "new";
  REQUIRE(w.ask(workflow_entity("wf"), std::move(change)));
  go_on_until(w, "2026-01-01T12:10Z");
  CHECK(fired(w) == "01-01T11:05 01-01T12:05");
}

TEST_CASE("a version that is pushed without being activated changes no trigger") {
  world w;
  w.now = at("2026-01-01T10:05Z");
  w.push(one_noop(), timed(hourly));
  auto later = timed(daily_in_tokyo);
  later.is_active = false;
  w.push(one_noop(), later);
  go_on_until(w, "2026-01-01T11:30Z");
  CHECK(fired(w) == "01-01T11:00");
  CHECK(w.view().at("workflow_version_id") == 1);
}

TEST_CASE("a deleted workflow has no schedule") {
  world w;
  w.now = at("2026-01-01T10:05Z");
  w.push(one_noop(), timed(hourly));
  REQUIRE(w.ask(workflow_entity("wf"), delete_workflow{"tester"}));
  CHECK(w.rows_of('f') == 0);
  go_on_until(w, "2026-01-01T12:30Z");
  CHECK(w.run() == "NC");
}

// -- what begins ----------------------------------------------------------------------------------

TEST_CASE("a run knows which trigger began it, and lives in its time zone") {
  world w;
  w.now = at("2026-01-01T10:05Z");
  w.push(one_noop(), timed(daily_in_tokyo));
  go_on_until(w, "2026-01-01T15:00Z");
  auto run = w.view();
  CHECK(model::to_text(run.at("initiator"))
        == R"({"trigger_uuid":")" + uuid_of(w) + R"(","trigger_time":1767279600000,)"
             + R"("timezone":"Asia/Tokyo","depth":0,"type":"TIME"})");
  CHECK(model::to_text(run.at("run_params"))
        == R"({"RUN_TS":{"value":1767279600000,"type":"LONG"}})");
  CHECK(param(w, "RUN_TS") == "1767279600000");
  CHECK(param(w, "WORKFLOW_CRON_TIMEZONE") == R"("Asia/Tokyo")");
  CHECK(param(w, "TARGET_RUN_DATE") == R"("20260102")");
  CHECK(param(w, "RUN_DATE") == R"("20260101")");
}

TEST_CASE("a run by hand, its loops and its children live in the zone of the first trigger") {
  world w;
  w.push(one_noop(), {.workflow = "child"});
  w.push(R"(
    jobs:
      - foreach:
          id: loop
          loop_params: {i: [1]}
          jobs: [{job: {id: x, type: noop}}]
      - subworkflow: {id: child}
      - subworkflow: {id: alone, workflow_id: child, explicit_params: true})",
         timed(daily_in_tokyo));
  w.start();
  REQUIRE(w.run() == "SUCCEEDED");
  CHECK(param(w, "DSL_DEFAULT_TZ") == R"("Asia/Tokyo")");
  CHECK(param(w, "DSL_DEFAULT_TZ", w.iteration("loop", 1)) == R"("Asia/Tokyo")");
  CHECK(param(w, "DSL_DEFAULT_TZ", {1, 0, "child"}) == R"("Asia/Tokyo")");
  CHECK(param(w, "DSL_DEFAULT_TZ", {2, 0, "child"}) == R"("Asia/Tokyo")");
}

TEST_CASE("a restart of a timed run keeps its time and its zone") {
  world w;
  w.now = at("2026-01-01T10:05Z");
  w.push(one_job(), timed(daily_in_tokyo));
  go_on_until(w, "2026-01-01T15:00Z");
  w.kill();
  w.pass(3 * 3600);
  REQUIRE(w.restart() == "CREATED");
  CHECK(param(w, "RUN_TS") == "1767279600000");
  CHECK(param(w, "WORKFLOW_CRON_TIMEZONE") == R"("Asia/Tokyo")");
  w.done("a");
}

TEST_CASE(
  "a run whose parameters cannot be evaluated is kept as failed, and the next one follows") {
  world w;
  w.now = at("2026-01-01T10:05Z");
  w.push(one_noop() + R"(params: {"!p<long>": Integer.parseInt("x")})", timed(hourly));
  go_on_until(w, "2026-01-01T12:00Z");
  CHECK(w.runs(2) == "FAILED FAILED");
  CHECK(fired(w) == "01-01T11:00 01-01T12:00");
}

TEST_CASE("two equal triggers start one run") {
  world w;
  w.now = at("2026-01-01T10:05Z");
  w.push(one_noop() + "run_strategy: last_only",
         timed(R"([{"type":"CRON","cron":"0 * * * *"},{"type":"CRON","cron":"0 * * * *"}])"));
  go_on_until(w, "2026-01-01T11:30Z");
  CHECK(w.runs(1) == "SUCCEEDED");
  CHECK(w.run(2) == "NC");
}

TEST_CASE("A20: of starts that come together FIRST_ONLY begins the first") {
  world w;
  w.now = at("2026-01-01T10:05Z");
  w.push(one_sleep(5) + "run_strategy: first_only", timed(hourly));
  sleep_until(w, "2026-01-01T13:30Z");
  CHECK(w.runs(3) == "IN_PROGRESS STOPPED STOPPED");
}

TEST_CASE("A20: of starts that come together LAST_ONLY begins the latest") {
  check_missed("last_only");
}

TEST_CASE("A20: of starts that come together SERIAL_LATEST_ONLY begins the latest") {
  check_missed("serial_latest_only");
}

TEST_CASE("while the queue is full, due runs wait and none is lost") {
  world w;
  w.options().queued_starts_max = 1;
  w.now = at("2026-01-01T10:05Z");
  w.push(one_job(), timed(hourly));
  sleep_until(w, "2026-01-01T13:30Z");
  CHECK(fired(w) == "01-01T11:00 01-01T12:00");
  auto why = views::why_workflow(w.reader(), "wf");
  REQUIRE(why);
  auto& reason = why->at("reasons").at(0).as_object();
  CHECK(reason.at("waits_for") == "room");
  CHECK(std::string{reason.at("message").as_string()}.find("queued runs") != std::string::npos);
  w.done("a", 1);
  w.done("a", 2);
  w.pass(120);
  CHECK(fired(w) == "01-01T11:00 01-01T12:00 01-01T13:00");
  w.done("a", 3);
}

TEST_CASE("a clock that is set back makes runs late, never double") {
  world w;
  w.now = at("2026-01-01T10:05Z");
  w.push(one_noop(), timed(hourly));
  sleep_until(w, "2026-01-01T12:30Z");
  w.now = at("2026-01-01T11:30Z");
  go_on_until(w, "2026-01-01T13:30Z");
  CHECK(fired(w) == "01-01T11:00 01-01T12:00 01-01T13:00");
}

TEST_CASE("a schedule that a wrong clock has moved ahead is listed, and its remedy works") {
  world w;
  const auto problems = [&] {
    views::survey::query query;
    query.now = w.now;
    return model::to_text(views::survey::attention(w.reader(), query).value().at("elements"));
  };
  const auto why = [&] {
    auto reader = w.reader();
    reader.now = [&] { return w.now; };
    return model::to_text(views::why_workflow(reader, "wf").value());
  };
  const std::string remedy = "tutti workflow disable wf && tutti workflow enable wf";
  std::string settings;
  SUBCASE("by default") {}
  SUBCASE("with held triggers") {
    settings = "hold_triggers: true\n";
  }
  w.now = at("2026-01-01T10:05Z");
  w.push(settings + "schedule: 0 * * * *\ncatchup: latest\n" + one_noop());
  sleep_until(w, "2026-01-01T13:30Z");
  REQUIRE(fired(w) == "01-01T13:00");
  w.now = at("2026-01-01T12:30Z");
  CHECK(problems() == "[]"); // Its only time before 14:00 has a run.
  w.now = at("2026-01-01T10:06Z");
  CHECK(problems().find(remedy) != std::string::npos);
  CHECK(why().find(remedy) != std::string::npos);
  REQUIRE(act(w, {"", "tester"}) == "done");
  REQUIRE(act(w, {"1", "tester"}) == "done");
  CHECK(problems() == "[]");
  CHECK(why().find(remedy) == std::string::npos);
  go_on_until(w, "2026-01-01T14:30Z");
  CHECK(fired(w) == "01-01T13:00 01-01T11:00 01-01T12:00 01-01T14:00");
}

// -- what people see ------------------------------------------------------------------------------

TEST_CASE("a definition tells its next runs as long as they come") {
  world w;
  w.now = at("2026-01-01T10:05Z");
  w.push(one_noop(),
         timed(R"([{"type":"CRON","cron":"0 5 * * *"},{"type":"CRON","cron":"0 * * * *"},
                               {"type":"CRON","cron":"0 0 30 2 *"}])"));
  auto extras = [&] {
    auto got = views::workflow_definition(w.reader(), "wf", "1", true, w.now);
    REQUIRE(got);
    return got->at("enriched_extras").as_object();
  };
  CHECK(extras().at("next_execution_time") == at("2026-01-01T11:00Z"));
  CHECK(extras().at("next_execution_times")
        == boost::json::array{at("2026-01-02T05:00Z"), at("2026-01-01T11:00Z")});
  disable(w, true);
  CHECK_FALSE(extras().contains("next_execution_time"));
  disable(w, false);
  act(w, {"", "tester"});
  CHECK_FALSE(extras().contains("next_execution_times"));
}

TEST_CASE("whoever asks why a trigger does not fire is told") {
  struct : world {
    using world::rows_of_shard;
  } w;
  w.now = at("2026-01-01T10:05Z");
  w.push(one_noop(), timed(R"([{"type":"CRON","cron":"0 5 * * *","timezone":"US/Pacific"},
                               {"type":"CRON","cron":"0 0 30 2 *"}])"));
  auto reason = [&](std::size_t i) {
    auto got = views::why_workflow(w.reader(), "wf");
    REQUIRE(got);
    return got->at("reasons").at(i).as_object();
  };
  CHECK(reason(0).at("waits_for") == "time");
  CHECK(reason(0).at("until") == at("2026-01-01T13:00Z"));
  CHECK(reason(0).at("message")
        == "cron 0 5 * * * in US/Pacific: the next run starts automatically");
  CHECK(reason(1).at("waits_for") == "nothing");
  auto& stored = w.rows_of_shard(shard_of(workflow_entity("wf"), w.options().shards)).items;
  stored[std::string{pause_key}] = "";
  CHECK(reason(0).at("waits_for") == "resume");
  CHECK_FALSE(reason(0).contains("until"));
  stored.erase(std::string{pause_key});
  disable(w, true);
  CHECK(reason(0).at("waits_for") == "properties");
  act(w, {"", "tester"});
  CHECK(reason(0).at("waits_for") == "activation");
  CHECK_FALSE(views::why_workflow(w.reader(), "no"));
}

TEST_CASE("of more missed runs than one look takes, LAST_ONLY begins only the latest") {
  world w;
  w.now = at("2026-01-01T10:05Z");
  w.push(one_job() + "run_strategy: last_only", timed(hourly));
  sleep_until(w, "2026-01-02T16:30Z");
  CHECK(w.run(30) == "IN_PROGRESS");
  CHECK(w.rows_of('s') == 1);
}

TEST_CASE("large runs that were missed begin a few at a time, and none is lost") {
  world w;
  w.now = at("2026-01-01T10:05Z");
  w.push(one_job() + "run_strategy: last_only\nparams: {no-variable: " + std::string(200'000, 'x') + "}", timed(hourly));
  std::vector<std::size_t> slices;
  w.hold_back = [&](const entity_id&, const message& what) {
    if (const auto* response = what.get_if<scheduled_started>())
      slices.push_back(response->runs.size());
    return false;
  };
  sleep_until(w, "2026-01-01T22:30Z");
  CHECK(slices.at(0) <= 3);
  CHECK(w.view(12).at("initiator").at("trigger_time") == at("2026-01-01T22:00Z"));
  CHECK(w.run(12) == "IN_PROGRESS");
  CHECK(w.rows_of('s') == 1);
}

TEST_CASE("equal triggers that need two looks have two timers, and their run begins") {
  world w;
  w.now = at("2026-01-01T10:05Z");
  std::string list;
  for (std::size_t i = 0; i <= runs_per_look; ++i)
    list += R"(,{"type":"CRON","cron":"0 * * * *"})";
  w.push(one_noop() + "run_strategy: last_only", timed("[" + list.substr(1) + "]"));
  // The row of a timer that fires is erased, and with it a new timer of the same time.
  std::set<time_ms> times;
  w.hold_back = [&](const entity_id&, const message& what) {
    if (auto* timer = what.get_if<timer_fired>())
      times.insert(timer->due);
    return false;
  };
  go_on_until(w, "2026-01-01T11:30Z");
  CHECK(times.size() == 2);
  CHECK(w.runs(2) == "SUCCEEDED NC");
}

TEST_CASE("a schedule of the earlier protocol is taken over without losing or repeating a run") {
  world w;
  // `wf` and `unvisited` run hourly. They were pushed at 10:05, and it is 11:30.
  w.load_snapshot("protocol-2-hourly-schedules");
  CHECK(uuid_of(w).empty());
  w.now = at("2026-01-01T13:30Z");
  w.post(workflow_entity("wf"), make_message(resume_entity{}));
  w.settle();
  CHECK_FALSE(uuid_of(w).empty());
  go_on_until(w, "2026-01-01T14:30Z");
  CHECK(fired(w) == "01-01T11:00 01-01T12:00 01-01T13:00 01-01T14:00");
  CHECK(fired(w, "unvisited") == fired(w));
}
