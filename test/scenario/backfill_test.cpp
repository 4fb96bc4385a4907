#include "runtime/views/backfills/backfill.hpp"
#include "test/scenario/support/world.hpp"

/// Stored backfills: their runs, their place in the queue, and their results.
namespace tutti::scenario {

using namespace engine;

namespace {

views::backfill_plan plan(world& w, const std::string& from, const std::string& to,
                          const std::string& name = {}) {
  return views::plan_backfill(w.reader(),
                              {.workflow_id = "wf", .from = from, .to = to, .name = name}, w.now)
    .value();
}

/// The request for the first `days` days of 2023.
start_backfill january(world& w, int days, std::int64_t concurrency = 0) {
  auto request = views::backfill_start(plan(w, "20230101", std::to_string(20'230'100 + days)),
                                       "ana", w.make_uuid());
  request.spec.concurrency = concurrency;
  return request;
}

/// The number of times that get a run.
template <class Request>
std::int64_t apply(world& w, Request request) {
  const auto response = w.ask(workflow_entity("wf"), std::move(request));
  REQUIRE_MESSAGE(response, (response ? "" : response.error().message));
  w.pass(1);
  return std::get<backfill_changed>(*response).started;
}

std::int64_t backfill(world& w, const std::string& from, const std::string& to,
                      const std::string& name = {}) {
  return apply(w, views::backfill_start(plan(w, from, to, name), "ana", w.make_uuid()));
}

boost::json::value stored(const world& w, std::int64_t id = 1) {
  return views::backfill_json(w.reader(), views::read_backfill(w.reader(), "wf", id).value())
    .value();
}

/// `IN_PROGRESS: done running queued`.
std::string progress(const world& w, std::int64_t id = 1) {
  const auto json = stored(w, id);
  auto out = std::string{json.at("status").as_string()} + ":";
  for (const auto& time : json.at("runs").as_array())
    out.append(" ").append(time.at("state").as_string());
  return out;
}

void set_properties(world& w, const std::string& json) {
  change_properties change;
  change.author.name = "tester";
  change.request.properties = model::parse_json<model::properties>(json).value();
  REQUIRE(w.ask(workflow_entity("wf"), std::move(change)));
}

void delete_everything(world& w) {
  REQUIRE(w.ask(workflow_entity("wf"), delete_workflow{"ana"}));
  w.pass(60);
}

/// The region and the start of the interval of each run, after a resume with another schedule.
std::string resume_with_schedule(const std::string& schedule) {
  const auto job = one_job("params: {seen: '${region} ${DATA_INTERVAL_START}'}")
                   + "params: {region: none}\n";
  world w{false};
  w.push(job
         + "schedule: [{cron: 0 6 * * *, params: {region: north}},"
           " {cron: 0 8 * * *, params: {region: south}}]");
  REQUIRE(w.ask(workflow_entity("wf"), january(w, 1)));
  w.stop_all();
  const change_backfill resume{.id = 1, .action = backfill_action::resume};
  // The second resume must not take the version of the first one for the planned one.
  w.push(job + "schedule: 0 12 * * *");
  REQUIRE(w.ask(workflow_entity("wf"), resume));
  w.stop_all();
  w.push(job + schedule);
  CHECK(apply(w, resume) == 2);
  CHECK(w.view({1}).at("workflow_version_id") == 3);
  w.done("a", {1});
  return w.step_param("a", "seen", {1}) + w.step_param("a", "seen", {2});
}

const std::string failing_job = one_job("retry: {errors: 0}");

} // namespace

TEST_CASE("a backfill runs its times in order and marks their runs") {
  world w;
  w.push(one_job());
  CHECK(apply(w, january(w, 3)) == 3);
  CHECK(progress(w) == "IN_PROGRESS: running queued queued");
  CHECK(w.view({3}).at("backfill_id") == 1);
  for (const auto instance : {1, 2, 3})
    w.done("a", {instance});
  CHECK(progress(w) == "SUCCEEDED: done done done");
  CHECK(!w.view({w.start()}).contains("backfill_id"));
}

TEST_CASE("repeated and overlapping backfill requests start each time once") {
  world w;
  w.push(one_noop());
  const auto first = january(w, 3);
  const auto overlapping = january(w, 5);
  const auto late = january(w, 4);
  CHECK(apply(w, first) == 3);
  CHECK(apply(w, first) == 3);
  CHECK(apply(w, overlapping) == 2);
  CHECK(apply(w, late) == 0);
  CHECK(w.run({5}) == "SUCCEEDED");
  CHECK(w.run({6}) == "NC");
}

TEST_CASE("regular runs overtake the queued runs of backfills") {
  world w;
  w.push(one_job());
  w.starts(2);
  CHECK(backfill(w, "2021-01-01", "2022-05-15") == 500);
  CHECK(w.start() == 503);
  for (const auto instance : {1, 2, 503, 3}) {
    CHECK(w.run({instance}) == "IN_PROGRESS");
    w.done("a", {instance});
  }
  CHECK(w.run({4}) == "IN_PROGRESS");
}

TEST_CASE("the concurrency of a backfill leaves slots to other runs and applies to restarts") {
  world w;
  w.push(failing_job + "run_strategy: parallel");
  apply(w, january(w, 4, 2));
  CHECK(progress(w) == "IN_PROGRESS: running running queued queued");
  CHECK(w.run({w.start()}) == "IN_PROGRESS");
  w.user_error("a", {1});
  CHECK(w.restart(run_policy::restart_from_incomplete, {1}) == "CREATED");
  CHECK(progress(w) == "IN_PROGRESS: queued running running queued");
  apply(w, change_backfill{.id = 1, .concurrency = 3});
  CHECK(progress(w) == "IN_PROGRESS: running running running queued");
  CHECK(w.view({1}).at("backfill_id") == 1);
}

TEST_CASE("a stopped backfill spares other runs and resumes where it was") {
  world w;
  w.push(one_job());
  apply(w, january(w, 3));
  w.done("a", {1});
  const auto regular = w.start();
  apply(w, change_backfill{.id = 1, .action = backfill_action::stop, .caller = "ana"});
  CHECK(progress(w) == "STOPPED: done stopped stopped");
  CHECK(w.run({regular}) == "IN_PROGRESS");
  // The interrupted run continues by a restart, so only the last time needs a new one.
  CHECK(apply(w, change_backfill{.id = 1, .action = backfill_action::resume}) == 1);
  CHECK(w.restart(run_policy::restart_from_incomplete, {2}) == "CREATED");
  for (const auto instance : {regular, std::int64_t{2}, regular + 1})
    w.done("a", {instance});
  CHECK(progress(w) == "SUCCEEDED: done done done");
}

TEST_CASE("a resumed backfill keeps the triggers that its times belong to") {
  for (const auto* schedule : {"", "schedule: {cron: 0 * * * *, timezone: Asia/Tokyo}",
                               "schedule: [{cron: 0 8 * * *, params: {region: south}},"
                               " {cron: 0 9 * * *, params: {region: west}}]"})
    CHECK(resume_with_schedule(schedule)
          == R"("north 2022-12-31T06:00:00+00:00""south 2022-12-31T08:00:00+00:00")");
}

TEST_CASE("a resumed backfill gets the corrected params of a trigger") {
  CHECK(resume_with_schedule("schedule: [{cron: 0 7 * * *, params: {region: North}},"
                             " {cron: 0 8 * * *, params: {region: south}}]")
        == R"("North 2022-12-31T06:00:00+00:00""south 2022-12-31T08:00:00+00:00")");
}

TEST_CASE("after triggers are reordered, a resume drops only the time that another run served") {
  const auto with_regions = [](const std::string& first, const std::string& second) {
    return one_job("params: {seen: $region}")
           + "params: {region: none}\nschedule: [{cron: 0 8 * * *, params: {region: " + first
           + "}}, {cron: 0 8 * * *, params: {region: " + second + "}}]";
  };
  world w{false};
  w.push(with_regions("north", "south"));
  REQUIRE(w.ask(workflow_entity("wf"), january(w, 1)));
  w.stop_all();
  w.push(with_regions("south", "west"));
  start_run manual;
  manual.version = "latest";
  manual.uuid = w.make_uuid();
  manual.request.initiator.user = model::user{"ana", {}, false};
  auto& params = manual.request.run_params.emplace();
  params.set("region", model::make_param({std::string{"south"}}));
  params.set("RUN_TS", model::make_param({std::int64_t{1'672'560'000'000}}));
  REQUIRE(w.ask(workflow_entity("wf"), std::move(manual)));
  w.pass(1);
  w.done("a", {1});
  apply(w, change_backfill{.id = 1, .action = backfill_action::resume});
  CHECK(w.step_param("a", "seen", {2}) == R"("north")");
  w.done("a", {2});
  w.pass(1);
  CHECK(progress(w) == "SUCCEEDED: done");
}

TEST_CASE("a schedule that selects by interval start has no backfill by days") {
  world w;
  w.push(one_job() + "schedule: {cron: 0 6 * * *, backfill_by_interval_start: true}");
  views::backfill_request days{
    .workflow_id = "wf", .from = "20230101", .to = "20230102", .daily = true};
  CHECK(!views::plan_backfill(w.reader(), days, w.now));
  days.by_run_time = true;
  CHECK(views::plan_backfill(w.reader(), days, w.now));
}

TEST_CASE("stopping all runs also stops a backfill that has yet to create its runs") {
  world w;
  w.push(one_job());
  REQUIRE(w.ask(workflow_entity("wf"), january(w, 2)));
  w.stop_all();
  w.pass(1);
  CHECK(progress(w) == "STOPPED: stopped stopped");
  CHECK(w.run({1}) == "NC");
}

TEST_CASE("a backfill keeps its results after retention has removed the runs") {
  world w;
  w.push(failing_job + "retention: {max_age: 1h}");
  apply(w, january(w, 2));
  w.user_error("a", {1});
  w.done("a", {2});
  w.pass(std::int64_t{400} * 86'400);
  REQUIRE(stored(w).at("runs").at(0).as_object().contains("removed"));
  CHECK(progress(w) == "FAILED: failed done");
  CHECK(apply(w, january(w, 2)) == 0);
  CHECK(apply(w, change_backfill{.id = 1, .action = backfill_action::retry}) == 1);
  w.done("a", {3});
  CHECK(progress(w) == "SUCCEEDED: done done");
}

TEST_CASE("in strict order a time whose params fail blocks the later times only") {
  world w;
  w.push(one_job()
         + "run_strategy: strict_sequential\nparams: {'!x<long>': 1 / (RUN_TS - 1672704000000)}");
  apply(w, january(w, 4));
  w.done("a", {1});
  w.done("a", {2});
  w.pass(1);
  CHECK(progress(w) == "IN_PROGRESS: done done failed queued");
  CHECK(stored(w).at("blocked") == true);
}

TEST_CASE("a backfill never displaces a run, also if the strategy changes under it") {
  world w;
  w.push(one_job());
  w.start();
  const auto request = january(w, 1);
  REQUIRE(w.ask(workflow_entity("wf"), request));
  set_properties(w, R"({"run_strategy":"last_only"})");
  w.pass(1);
  CHECK(progress(w) == "STOPPED: stopped");
  CHECK(!w.ask(workflow_entity("wf"), change_backfill{.id = 1, .action = backfill_action::resume}));
  CHECK(!w.ask(workflow_entity("wf"), january(w, 2)));
  CHECK(w.runs(2) == "IN_PROGRESS NC");
}

TEST_CASE("the days that an interval has run stay done when its phase changes") {
  world w;
  const beyond_yaml daily{.time_triggers = R"([{"type":"INTERVAL","interval":"1d"}])"};
  w.push(one_noop(), daily);
  w.pass(86'400 + 60);
  REQUIRE(w.run({1}) == "SUCCEEDED"); // for 2023-11-15
  CHECK(backfill(w, "2023-11-01", "2023-11-03") == 3);
  set_properties(w, R"({"time_trigger_disabled":true})");
  CHECK(backfill(w, "2023-11-01", "2023-11-03") == 0);
  w.pass(7200);
  set_properties(w, R"({"time_trigger_disabled":false})");
  CHECK(backfill(w, "2023-11-01", "2023-11-04") == 1);
  CHECK(backfill(w, "2023-11-15", "2023-11-15") == 0);
}

TEST_CASE("a workflow forgets its oldest finished backfill beyond the limit") {
  world w;
  w.push(one_noop());
  auto request = january(w, 1);
  for (std::int64_t i = 0; i <= backfills_kept; ++i) {
    request.spec.variant = request.start.uuid = request.times.front().request_id = w.make_uuid();
    REQUIRE(w.ask(workflow_entity("wf"), request));
    // Stopped before it has a run, which keeps the case quick.
    w.stop_all();
  }
  w.pass(1);
  CHECK(!views::read_backfill(w.reader(), "wf", 1));
  CHECK(views::read_backfill(w.reader(), "wf", 2));
  CHECK(w.rows_of('q') == 3 * backfills_kept);
}

TEST_CASE("backfills are deleted with their workflow") {
  world w;
  w.push(one_noop());
  apply(w, january(w, 2));
  delete_everything(w);
  CHECK(w.rows_of('q') == 0);
  w.push(one_noop());
  CHECK(apply(w, january(w, 2)) == 2);
}

} // namespace tutti::scenario
