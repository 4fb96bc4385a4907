#include "runtime/plans/bulk/driver.hpp"
#include "runtime/plans/bulk/json.hpp"
#include "runtime/views/rows.hpp"
#include "test/scenario/support/world.hpp"

#include <random>
#include <set>

/// Bulk actions: their plans, their turns, and what a lost driver leaves behind.
namespace tutti::scenario {

using namespace engine;

namespace {

constexpr time_ms bulk_day_ms = 86'400'000;
constexpr time_ms first_of_march = 1'677'628'800'000;
constexpr time_ms hour_ms = 3'600'000;

std::string failing_bulk_job(const std::string& keys = {}) {
  return keys + "\n" + one_job("retry: {errors: 0, platform: 0}");
}

bulk_request request_for(world& w, bulk_kind kind, const std::vector<std::int64_t>& instances,
                         const std::string& version = {}) {
  bulk_request request{
    .spec = {.kind = kind, .version = version, .author = "ana", .request_id = w.make_uuid()}};
  for (const auto instance : instances)
    request.targets.push_back({"wf", instance, instance == 0 ? 0 : 1});
  normalize(request);
  return request;
}

result<bulk_plan> plan(world& w, const bulk_request& request, const bulk_permissions& may = {}) {
  const auto rows = w.reader();
  return plan_bulk_action({.rows = &rows,
                           .around = {.now = w.now,
                                      .make_uuid = [&w] { return w.make_uuid(); },
                                      .options = &w.options(),
                                      .language = w.language().get()}},
                          request, may);
}

result<answer> store(world& w, const bulk_request& request) {
  return w.ask(bulk_entity(), creation_of(plan(w, request).value()));
}

std::int64_t create(world& w, bulk_kind kind, const std::vector<std::int64_t>& instances,
                    const std::string& version = {}) {
  return std::get<bulk_action_changed>(store(w, request_for(w, kind, instances, version)).value())
    .id;
}

bulk_driver::ports ports_of(world& w) {
  return {.rows = w.reader(),
          .ask = [&w](const entity_id& to, message_ptr what,
                      const bulk_driver::response_handler& done) {
            done(w.ask(to, std::move(what)));
          }};
}

/// A new driver works until it has to wait, or is lost after so many rounds.
void drive(world& w, int rounds = 10'000) {
  bulk_driver driver{ports_of(w)};
  while (rounds-- > 0 && driver.poll(w.now)) {
  }
}

const row_reader& bulk_rows(const world& w) {
  return w.reader().of(bulk_entity());
}

std::string describe(const bulk_item& item) {
  return std::to_string(item.instance_id) + " " + std::string{to_string(item.status.state)}
         + (item.status.reason.empty() ? "" : " " + item.status.reason);
}

/// `1 done, 2 skipped date_completed`
std::string items(const world& w, std::int64_t id = 1) {
  const auto stored = read_bulk_items(bulk_rows(w), id);
  std::string out;
  for (const auto& item : stored.value())
    out += (out.empty() ? "" : ", ") + describe(item);
  return out;
}

std::string items(const result<bulk_plan>& planned) {
  std::string out;
  for (const auto& one : planned.value().items)
    out += (out.empty() ? "" : ", ") + describe(one.item);
  return out;
}

std::int64_t start_at(world& w, time_ms time, const std::string& region = {}) {
  auto order = w.start_order();
  order.request.run_params
    = model::parse_json<model::param_map>(
        R"({"RUN_TS":{"type":"LONG","value":)" + std::to_string(time) + "}"
        + (region.empty() ? "" : R"(,"region":{"type":"STRING","value":")" + region + "\"}") + "}")
        .value();
  w.pass(1);
  return w.start_with(std::move(order)).value().instance_id;
}

void fail_runs(world& w, int count) {
  for (auto i = 0; i < count; ++i)
    w.user_error("a", w.start());
}

std::int64_t latest_run(const world& w, std::int64_t instance) {
  return views::latest_run(w.reader(), "wf", instance).value();
}

void check_turns(world& w, const std::string& strategy) {
  w.push(failing_bulk_job("run_strategy: " + strategy));
  fail_runs(w, 3);
  const auto healthy = w.start();
  const auto planned = plan(w, request_for(w, bulk_kind::restart, {3, 1, 2}));
  CHECK(items(planned)
        == "1 waiting workflow_busy, 2 waiting workflow_busy, 3 waiting workflow_busy");
  CHECK(planned->items.front().all_steps.first_to_run == std::vector<std::string>{"a"});
  CHECK(planned->items.front().warnings.empty());
  create(w, bulk_kind::restart, {1, 2, 3});
  for (const std::int64_t instance : {healthy, std::int64_t{1}, std::int64_t{2}, std::int64_t{3}}) {
    drive(w);
    CHECK(w.run(instance) == "IN_PROGRESS");
    w.done("a", instance);
    CHECK(w.run(instance) == "SUCCEEDED");
  }
  CHECK(items(w) == "1 done, 2 done, 3 done");
}

} // namespace

TEST_CASE("a bulk restart takes turns under LAST_ONLY") {
  world w;
  check_turns(w, "last_only");
}

TEST_CASE("a bulk restart takes turns under FIRST_ONLY") {
  world w;
  check_turns(w, "first_only");
}

TEST_CASE("a bulk restart takes turns under SERIAL_LATEST_ONLY") {
  world w;
  check_turns(w, "serial_latest_only");
}

TEST_CASE("a run that starts after an item is claimed is not stopped") {
  world w;
  w.push(failing_bulk_job("run_strategy: last_only"));
  fail_runs(w, 1);
  create(w, bulk_kind::restart, {1});
  drive(w, 1);
  REQUIRE(items(w) == "1 in_progress");
  w.start();
  drive(w);
  CHECK(items(w) == "1 waiting workflow_busy");
  CHECK(w.runs(2) == "FAILED IN_PROGRESS");
}

TEST_CASE("a driver that is lost at any point applies each item once") {
  world w;
  w.push(failing_bulk_job("run_strategy: parallel"));
  for (auto rounds = 0; rounds <= 7; ++rounds) {
    fail_runs(w, 2);
    const std::int64_t first = 2 * rounds + 1;
    const auto id = create(w, bulk_kind::restart, {first, first + 1});
    drive(w, rounds);
    // A repetition would find a failed run again.
    if (latest_run(w, first) == 2)
      w.user_error("a", first);
    drive(w);
    CHECK(read_bulk_action(bulk_rows(w), id)->count(bulk_item_state::done) == 2);
    CHECK(latest_run(w, first) == 2);
    CHECK(latest_run(w, first + 1) == 2);
    w.stop_all();
  }
}

TEST_CASE("a pause is not repeated after a user has resumed the workflow") {
  world w;
  w.push(one_noop());
  create(w, bulk_kind::pause, {0});
  drive(w, 1);
  const auto command = decode_envelope(read_bulk_item(bulk_rows(w), 1, 0)->command).value();
  REQUIRE(w.ask(command.to, command.what));
  REQUIRE(w.ask(workflow_entity("wf"), pause_workflow{false, "bob"}));
  CHECK_FALSE(w.ask(command.to, command.what));
  drive(w);
  CHECK(items(w) == "0 done");
  CHECK_FALSE(views::read_workflow(w.reader(), "wf").value()->paused);
  CHECK(items(plan(w, request_for(w, bulk_kind::resume, {0}))) == "0 skipped already_applied");
}

TEST_CASE("an item applies only to the run that was shown") {
  world w;
  w.push(failing_bulk_job("run_strategy: parallel"));
  fail_runs(w, 2);
  w.done("a", w.start());
  const auto request = request_for(w, bulk_kind::restart, {1, 2, 3, 9});
  const auto before = plan(w, request)->id;
  REQUIRE(store(w, request));
  REQUIRE(w.restart(run_policy::restart_from_incomplete, 1) == "CREATED");
  CHECK(plan(w, request)->id != before);
  create(w, bulk_kind::stop, {1});
  drive(w);
  CHECK(items(w)
        == "1 skipped already_restarted, 2 done, 3 skipped not_applicable, 9 failed run_not_found");
  CHECK(items(w, 2) == "1 skipped not_applicable");
  CHECK(w.run({1, 2}) == "IN_PROGRESS");
}

TEST_CASE("a restart uses the version of its plan, whatever is pushed while it waits") {
  world w;
  w.push(failing_bulk_job("run_strategy: last_only"));
  fail_runs(w, 1);
  w.push(failing_bulk_job("run_strategy: last_only\nparams: {fix: 1}"));
  const auto old = bulk_plan_json(plan(w, request_for(w, bulk_kind::restart, {1})).value());
  CHECK(old.at("warnings").as_array().size() >= 1);
  CHECK(items(plan(w, request_for(w, bulk_kind::restart, {1}, "7")))
        == "1 failed version_not_found");
  create(w, bulk_kind::restart, {1}, "active");
  w.push(failing_bulk_job("run_strategy: last_only\nparams: {fix: 2}"));
  drive(w);
  CHECK(w.view({1, 2}).at("workflow_version_id") == 2);
}

TEST_CASE("a bulk stop ends queued runs first, so that none of them starts") {
  world w;
  w.push(one_job());
  w.starts(4);
  create(w, bulk_kind::stop, {1, 2, 3});
  drive(w);
  CHECK(items(w) == "2 done, 3 done, 1 done");
  CHECK(w.runs(4) == "STOPPED STOPPED STOPPED IN_PROGRESS");
  for (const auto instance : {1, 2, 3, 4})
    CHECK(w.view({instance, 1}).contains("start_time") == (instance == 1 || instance == 4));
}

TEST_CASE("a subworkflow is left to its parent, and an acknowledgement needs a failure") {
  world w;
  w.push(failing_bulk_job());
  w.push("jobs: [subworkflow: {id: s, workflow_id: wf, version: latest}]\n", {.workflow = "top"});
  w.start("top");
  w.user_error("a", 1);
  w.done("a", w.start());
  CHECK(items(plan(w, request_for(w, bulk_kind::restart, {1})))
        == "1 skipped restarts_with_parent");
  create(w, bulk_kind::acknowledge, {1, 2});
  drive(w);
  CHECK(items(w) == "1 done, 2 skipped not_applicable");
  CHECK(views::read_summary(w.reader(), {"wf", 1, 1}).value()->acknowledgement->author == "ana");
}

TEST_CASE("restarts take turns in a subworkflow whose runs stop one another") {
  for (const std::string strategy : {"first_only", "last_only", "serial_latest_only"}) {
    CAPTURE(strategy);
    world w;
    w.push(failing_bulk_job("run_strategy: " + strategy));
    w.push("run_strategy: parallel\njobs: [subworkflow: {id: s, workflow_id: wf, "
           "version: latest}]\n",
           {.workflow = "top"});
    for (const auto instance : {1, 2, 3}) {
      w.start("top");
      w.user_error("a", instance);
    }
    w.start();
    // Two actions find the subworkflow free in the same poll.
    for (auto request :
         {request_for(w, bulk_kind::restart, {1, 2}), request_for(w, bulk_kind::restart, {3})}) {
      for (auto& target : request.targets)
        target.workflow_id = "top";
      REQUIRE(store(w, request));
    }
    for (const auto instance : {4, 1, 2, 3}) {
      drive(w);
      REQUIRE(w.run(instance) == "IN_PROGRESS");
      w.done("a", instance);
    }
    CHECK(items(w) == "1 done, 2 done");
  }
}

TEST_CASE("the restarts of a sequential parent take their turns in its queue") {
  world w;
  w.push(failing_bulk_job("run_strategy: first_only"));
  w.push("jobs: [subworkflow: {id: s, workflow_id: wf, version: latest}]\n", {.workflow = "top"});
  auto request = request_for(w, bulk_kind::restart, {1, 2});
  for (auto& target : request.targets) {
    target.workflow_id = "top";
    w.user_error("a", w.start("top"));
  }
  REQUIRE(store(w, request));
  drive(w);
  CHECK(items(w) == "1 done, 2 done");
  w.done("a", 1);
  CHECK(w.run(2) == "IN_PROGRESS");
}

TEST_CASE("another time of the day is the same date only under a daily schedule") {
  world w;
  std::int64_t failed = 0;
  for (const std::string cron : {"0 5 * * *", "0 * * * *"}) {
    w.push(failing_bulk_job(),
           {.time_triggers = R"([{"type":"CRON","cron":")" + cron + R"("}])", .is_active = false});
    failed = start_at(w, first_of_march + 5 * hour_ms);
    w.user_error("a", failed);
    w.done("a", start_at(w, first_of_march + 6 * hour_ms));
    CHECK(items(plan(w, request_for(w, bulk_kind::restart, {failed})))
          == (failed == 1 ? "1 skipped date_completed" : "3 pending"));
  }
}

TEST_CASE("a later run completes a date only with the same defaults, and if the step has run") {
  world w;
  w.push(failing_bulk_job("params: {region: eu}"));
  w.user_error("a", start_at(w, first_of_march));
  w.skip("a", start_at(w, first_of_march));
  w.push(failing_bulk_job("params: {region: us}"));
  w.done("a", start_at(w, first_of_march));
  REQUIRE(w.runs(3) == "FAILED SUCCEEDED SUCCEEDED");
  CHECK(items(plan(w, request_for(w, bulk_kind::restart, {1}))) == "1 pending");
}

TEST_CASE("a child that its parent does not wait for is reported as not restarted") {
  world w;
  w.push(failing_bulk_job());
  w.push("jobs: [subworkflow: {id: s, workflow_id: wf, version: latest, "
         "sync: false}]\n",
         {.workflow = "top"});
  w.start("top");
  w.user_error("a", 1);
  create(w, bulk_kind::restart, {1});
  drive(w);
  CHECK(items(w) == "1 failed restarts_with_parent");
}

TEST_CASE("the ID of a plan changes if the action would do more than the plan shows") {
  world w;
  w.push(failing_bulk_job());
  w.start();
  const auto id_of = [&](bulk_kind kind, std::int64_t instance) {
    return plan(w, request_for(w, kind, {instance})).value().id;
  };
  const auto acknowledge = id_of(bulk_kind::acknowledge, 1);
  const auto stop = id_of(bulk_kind::stop, 1);
  const auto kill_absent = id_of(bulk_kind::kill, 2);
  w.user_error("a", 1);
  w.start();
  CHECK(id_of(bulk_kind::acknowledge, 1) != acknowledge);
  CHECK(id_of(bulk_kind::stop, 1) == stop);
  CHECK(id_of(bulk_kind::kill, 2) != kill_absent);
}

TEST_CASE("manual runs without a date never stand for each other") {
  world w;
  w.push(failing_bulk_job());
  fail_runs(w, 2);
  w.done("a", w.start());
  CHECK(items(plan(w, request_for(w, bulk_kind::restart, {1, 2}))) == "1 pending, 2 pending");
}

TEST_CASE("a restart waits for a run of the same date, and follows only if that fails") {
  world w;
  w.push(failing_bulk_job("run_strategy: parallel"));
  for (const auto time : {first_of_march, first_of_march + bulk_day_ms})
    w.user_error("a", start_at(w, time));
  start_at(w, first_of_march);
  start_at(w, first_of_march + bulk_day_ms);
  create(w, bulk_kind::restart, {1, 2});
  drive(w);
  CHECK(items(w) == "1 waiting date_in_progress, 2 waiting date_in_progress");
  w.done("a", 3);
  w.user_error("a", 4);
  drive(w);
  CHECK(items(w) == "1 skipped date_completed, 2 done");
}

TEST_CASE("after a bulk restart of all failures, each date and region is loaded as a model says") {
  world w;
  w.push(failing_bulk_job("run_strategy: parallel\nparams: {region: eu}"));
  std::mt19937 random{57};
  using work = std::pair<time_ms, std::string>;
  std::map<std::int64_t, work> failures;
  std::set<work> open; // whose last run has failed
  for (auto i = 0; i < 60; ++i) {
    const std::string given = std::array{"", "eu", "us"}.at(random() % 3);
    const work one{first_of_march + bulk_day_ms * static_cast<time_ms>(random() % 12),
                   given.empty() ? "eu" : given};
    const auto instance = start_at(w, one.first, given);
    if (random() % 3 == 0) {
      w.done("a", instance);
      open.erase(one);
      continue;
    }
    w.user_error("a", instance);
    failures[instance] = one;
    open.insert(one);
    // The date and the params of an instance survive its restarts.
    if (random() % 4 == 0) {
      REQUIRE(w.restart(run_policy::restart_from_incomplete, instance) == "CREATED");
      w.user_error("a", instance);
    }
  }
  auto request = request_for(w, bulk_kind::restart, {});
  for (const auto& failure : failures)
    request.targets.push_back({"wf", failure.first, latest_run(w, failure.first)});
  normalize(request);
  const auto planned = plan(w, request).value();
  REQUIRE(store(w, request));
  drive(w);
  std::multiset<work> restarted;
  for (const auto& one : planned.items) {
    const auto has_run = latest_run(w, one.item.instance_id) > one.item.run_id;
    CHECK(has_run == (one.item.status.state == bulk_item_state::pending));
    if (has_run)
      restarted.insert(failures.at(one.item.instance_id));
  }
  CHECK(restarted == std::multiset<work>{open.begin(), open.end()});
  CHECK(restarted.size() > 5);
}

TEST_CASE("a cancellation spares only the item whose command may have been sent") {
  world w;
  w.push(failing_bulk_job("run_strategy: parallel"));
  fail_runs(w, 3);
  create(w, bulk_kind::restart, {1, 2, 3});
  drive(w, 4);
  REQUIRE(w.ask(bulk_entity(), cancel_bulk_action{.id = 1, .caller = "bob"}));
  CHECK(items(w) == "1 done, 2 in_progress, 3 cancelled");
  drive(w);
  CHECK(items(w) == "1 done, 2 done, 3 cancelled");
  CHECK(latest_run(w, 3) == 1);
  CHECK(read_bulk_action_json(bulk_rows(w), 1)->at("status") == "CANCELLED");
}

TEST_CASE("permissions are checked for each workflow, and again when its turn comes") {
  world w;
  w.push(failing_bulk_job());
  fail_runs(w, 1);
  const auto only_wf = [](const std::string& id) {
    return id == "wf" ? status{unit{}} : error{ec::forbidden, "no"};
  };
  auto request = request_for(w, bulk_kind::restart, {1});
  request.targets.push_back({"zone", 5, 1});
  CHECK(items(plan(w, request, {.on_workflow = only_wf}))
        == "1 pending, 5 failed permission_denied");
  request.targets.erase(request.targets.begin());
  CHECK(plan(w, request, {.on_workflow = only_wf}).error().code == ec::forbidden);
  create(w, bulk_kind::restart, {1});
  auto ports = ports_of(w);
  ports.authorize = [](const bulk_spec&, const std::string&) {
    return status{error{ec::forbidden, "revoked"}};
  };
  bulk_driver{ports}.poll(w.now);
  CHECK(items(w) == "1 failed permission_denied");
  CHECK(latest_run(w, 1) == 1);
}

TEST_CASE("a request ID creates one action, and names one request") {
  world w;
  w.push(failing_bulk_job());
  fail_runs(w, 2);
  const auto request = request_for(w, bulk_kind::restart, {1});
  for (auto i = 0; i < 2; ++i)
    CHECK(std::get<bulk_action_changed>(store(w, request).value()).id == 1);
  auto other = request_for(w, bulk_kind::restart, {2});
  other.spec.request_id = request.spec.request_id;
  CHECK(store(w, other).error().code == ec::conflict);
  other.spec.author = "bob";
  CHECK(store(w, other));
}

TEST_CASE("items expire, and so does their action") {
  world w;
  w.push(failing_bulk_job("run_strategy: last_only"));
  fail_runs(w, 1);
  w.start();
  const auto rows = w.row_count();
  create(w, bulk_kind::restart, {1});
  REQUIRE(w.ask(bulk_entity(), expire_bulk_action{.id = 1}));
  CHECK(items(w) == "1 waiting workflow_busy");
  w.now += bulk_wait_max_ms;
  drive(w);
  CHECK(items(w) == "1 failed item_expired");
  w.now += bulk_retention_ms;
  drive(w);
  CHECK(read_bulk_action(bulk_rows(w), 1).error().code == ec::not_found);
  CHECK(w.row_count() == rows + 1); // the last number
}

TEST_CASE("unfinished actions are limited, and old finished ones make room") {
  world w;
  w.push(one_noop());
  for (auto i = 0; i < unfinished_bulk_actions_per_user_max; ++i)
    create(w, bulk_kind::pause, {0});
  auto request = request_for(w, bulk_kind::pause, {0});
  CHECK(store(w, request).error().code == ec::overloaded);
  request.spec.kind = bulk_kind::resume;
  request.spec.author = "bob";
  for (auto i = 0; i < stored_bulk_actions_max; ++i) {
    request.spec.request_id = w.make_uuid();
    REQUIRE(store(w, request));
  }
  CHECK(std::ssize(load_bulk(bulk_entity(), bulk_rows(w))->entries) == stored_bulk_actions_max);
  CHECK(items(w, 1) == "0 pending");
  CHECK_FALSE(read_bulk_items(bulk_rows(w), unfinished_bulk_actions_per_user_max + 1));
}

TEST_CASE("a bulk request with a flaw is rejected with its place") {
  const auto flaw = [](const std::string& body) {
    const auto read = read_bulk_request(boost::json::parse(body));
    return read ? "" : read.error().message;
  };
  const std::string run = R"({"workflow_id":"a","workflow_instance_id":1,"workflow_run_id":1})";
  CHECK(flaw(R"({"action":"Restart","version":"Latest","runs":[)" + run + "]}").empty());
  for (const auto& [body, place] : std::vector<std::pair<std::string, std::string>>{
         {R"({"action":"retry","runs":[)" + run + "]}", "[action]"},
         {R"({"action":"stop","filter":{}})", "[filter]"},
         {R"({"action":"stop","filter":{"tag":""}})", "filter.tag"},
         {R"({"action":"stop","filter":{"tag":[]}})", "filter.tag"},
         {R"({"action":"stop","filter":{"all":true},"runs":[]})", "only one"},
         {R"({"action":"stop","stale":{"focus":"signal:a"}})", "[stale]"},
         {R"({"action":"backfill","workflows":["a"]})", "[action]"},
         {R"({"action":"stop","runs":[]})", "[runs]"},
         {R"({"action":"stop","workflows":["a"]})", "[workflows]"},
         {R"({"action":"pause","workflows":["a",""]})", "workflows[1]"},
         {R"({"action":"stop","version":2,"runs":[)" + run + "]}", "[version]"},
         {R"({"action":"restart","version":"","runs":[)" + run + "]}", "[version]"},
         {R"({"action":"restart","dry_run":true,"runs":[)" + run + "]}", "[dry_run]"},
         {R"({"action":"kill","runs":[{"workflow_id":"a","workflow_instance_id":1}]})",
          "runs[0].workflow_run_id"}})
    CHECK_MESSAGE(flaw(body).find(place) != std::string::npos, body);
}

TEST_CASE("the accounts and environments of a project get half of the unfinished actions") {
  world w;
  w.push(one_noop());
  auto request = request_for(w, bulk_kind::pause, {0});
  const auto is_accepted = [&](std::string author) {
    request.spec.author = std::move(author);
    request.spec.request_id = w.make_uuid();
    return store(w, request).has_value();
  };
  for (auto i = 0; i < unfinished_bulk_actions_max / 2; ++i)
    REQUIRE(is_accepted((i % 2 == 0 ? "project:p/ci" : "project:p@pr-") + std::to_string(i)));
  CHECK_FALSE(is_accepted("project:p"));
  CHECK(is_accepted("project:q/ci"));
}

} // namespace tutti::scenario
