#include "runtime/engine/bookkeeping/share/project_limits.hpp"
#include "runtime/engine/entities/blob/project_bytes.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/rules/job/identity_token.hpp"
#include "runtime/engine/state/blob.hpp"
#include "runtime/views/projects/usage.hpp"
#include "runtime/views/why.hpp"
#include "test/scenario/support/world.hpp"
#include "test/support/engine_world.hpp"

#include <boost/json.hpp>

using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

constexpr auto three_jobs = R"(
  jobs:
    - job: {id: a, type: shell, command: work}
    - job: {id: b, type: shell, command: work}
    - job: {id: c, type: shell, command: work})";

class project_world : public world {
public:
  explicit project_world(const model::project_limits& limits) {
    sales_->limits = limits;
    options().find_project = [sales = sales_](std::string_view name) {
      return std::shared_ptr<const model::project>{name == sales->name ? sales : nullptr};
    };
  }

  void push_as(const std::string& owner, std::string_view keys, const std::string& id = "wf") {
    push_definition request;
    request.request = definition(keys, {.workflow = id, .step_concurrency = 1000});
    request.request.properties->owner = model::user{owner, {}, false};
    REQUIRE(ask(workflow_entity(id), std::move(request)));
  }

  void start_as(const std::string& owner, std::string_view keys, const std::string& id = "wf") {
    push_as(owner, keys, id);
    start(id);
  }

  void set_slots(std::optional<std::int64_t> slots) {
    sales_->limits.max_slots = slots;
    ++sales_->modify_time;
    REQUIRE(ask(permits_entity(), slot_limit_change(*sales_)));
  }

  std::int64_t usage(const char* field) const {
    return views::project_usage(reader(), *sales_).value().at(field).as_int64();
  }

  const launch_job& job_of(const std::string& step, const std::string& id = "wf") const {
    return jobs.at(to_string(step_entity(id, 1, 1, step)));
  }

  std::vector<entity_id> dispatched() const {
    std::vector<entity_id> found;
    const auto from = reader();
    const auto range = engine::rows::table('X');
    const auto add = [&](std::string_view, entity_id step) {
      found.push_back(std::move(step));
      return true;
    };
    for (shard_no shard = 0; shard < from.shards; ++shard)
      REQUIRE(scan_rows<entity_id>(from.rows(shard), range.first, range.second, add));
    return found;
  }

  bool why_says(const std::string& step, std::string_view part) const {
    const auto why = views::why(reader(), {"wf", 1, 0}, step).value();
    return boost::json::serialize(to_json(why)).find(part) != std::string::npos;
  }

private:
  std::shared_ptr<model::project> sales_
    = std::make_shared<model::project>(model::project{.name = "sales", .modify_time = 1});
};

} // namespace

TEST_CASE("a project shares its slots with its environments, and with nobody else") {
  project_world w{{.max_slots = 2}};
  w.start_as("project:sales@dev", one_job(), "branch");
  w.start_as("project:sales", three_jobs);
  w.start_as("ana", one_job(), "sales.old");
  w.start_as("project:sales2", one_job(), "other");
  CHECK(w.steps() == "a#1 STARTING, b#1 WAITING_FOR_PERMITS, c#1 WAITING_FOR_PERMITS");
  CHECK(w.has_job("a", {1, 0, "sales.old"}));
  CHECK(w.has_job("a", {1, 0, "other"}));
  CHECK(w.why_says("b", "project [sales] may run at most 2 steps at a time (max_slots)"));
  CHECK(w.usage("workflows") == 2);
  CHECK(w.usage("active_runs") == 2);
  CHECK(w.usage("used_slots") == 2);
  CHECK(w.usage("waiting_steps") == 2);
  CHECK(views::unmoved_workflows(w.reader(), "sales").value()
        == std::vector<std::string>{"sales.old"});
  w.done("a", {1, 0, "branch"});
  CHECK(w.steps() == "a#1 STARTING, b#1 STARTING, c#1 WAITING_FOR_PERMITS");
  w.stop();
  CHECK(w.usage("used_slots") == 0);
}

TEST_CASE("the pages of a project's usage count each dispatched step once") {
  project_world w{{}};
  w.start_as("project:sales", three_jobs);
  test::map_rows all;
  const auto shards = w.reader();
  for (shard_no shard = 0; shard < shards.shards; ++shard)
    REQUIRE(shards.rows(shard).scan("!", "\xff", [&](std::string_view key, std::string_view value) {
      all.items[std::string{key}] = value;
      return true;
    }));
  // Copies of the run fill the first page.
  const auto spec = all.items.at(engine::rows::run_spec("wf", 1, 1));
  for (auto instance = 2; instance <= 2002; ++instance) {
    const auto step = step_entity("wf", instance, 1, "a");
    all.items[engine::rows::run_spec("wf", instance, 1)] = spec;
    all.items[engine::rows::external(step)] = model::encode(step);
  }
  const shard_reader from{[&](shard_no) -> const row_reader& { return all; }, 1};
  const auto first = views::project_usage(from, {.name = "sales"}, "").value();
  const std::string cursor{first.at("page_info").at("end_cursor").as_string()};
  const auto second = views::project_usage(from, {.name = "sales"}, cursor).value();
  CHECK(first.at("used_slots") == 2002);
  CHECK(first.at("workflows") == 1);
  CHECK(second.at("used_slots") == 2);
  CHECK(second.at("workflows") == 0);
  CHECK(second.at("page_info").at("has_next_page") == false);
}

TEST_CASE("environments share the slots of their class, and leave some to production") {
  project_world w{{.max_slots = 4}};
  w.options().find_project = [find = w.options().find_project](std::string_view name) {
    auto environment = std::make_shared<model::project>(model::project{.name = std::string{name}});
    environment->declared = {.classes = {{.pattern = "pr-*", .max_slots = 2}}, .modify_time = 1};
    return name == "sales" ? find(name).value() : environment;
  };
  for (const auto& [name, total] : {std::pair{"pr-1", 2}, {"pr-2", 2}, {"staging", 3}}) {
    w.start_as(std::string{"project:sales@"} + name, three_jobs,
               std::string{"env--sales--"} + name + ".wf");
    CHECK(std::ssize(w.jobs) == total);
  }
  // Overdue steps reserve permits in some periods.
  for (std::int64_t instance = 1; instance <= 8; ++instance) {
    w.start_as("project:sales", one_job());
    REQUIRE(w.has_job("a", {instance}));
    w.pass(280);
    w.done("a", {instance});
  }
}

TEST_CASE("a driver leaves the slots of its project to other steps") {
  project_world w{{.max_slots = 1}};
  w.start_as("project:sales", "jobs: [job: {id: a, python: {function: 'a:b', dynamic: true}}]");
  w.start_as("project:sales", one_job(), "other");
  CHECK(w.has_job("a"));
  CHECK(w.has_job("a", {1, 0, "other"}));
}

TEST_CASE("a changed slot limit applies to the steps that wait") {
  project_world w{{.max_slots = 1}};
  w.start_as("project:sales", three_jobs);
  w.set_slots(2);
  CHECK(w.has_job("b"));
  w.set_slots(1);
  w.done("a");
  CHECK_FALSE(w.has_job("c"));
  w.set_slots(std::nullopt);
  CHECK(w.has_job("c"));
  w.stop();
}

TEST_CASE("a sleep and a subworkflow step take no slot of their project") {
  project_world w{{.max_slots = 1}};
  w.push_as("project:sales", one_job(), "child");
  w.start_as("project:sales", one_sleep(60), "sleeper");
  w.start_as("project:sales", "jobs: [subworkflow: {id: sub, workflow_id: child}]");
  CHECK(w.usage("used_slots") == 1);
  w.done("a", {1, 0, "child"});
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("a project without a slot limit reports the slots that it uses") {
  project_world w{{}};
  constexpr auto loop = "jobs: [foreach: {id: l, concurrency: 3, loop_params: {i: [1, 2, 3]}, "
                        "jobs: [job: {id: a, type: shell, command: work}]}]";
  w.start_as("project:sales", three_jobs);
  w.start_as("project:sales@dev", loop, "branch");
  w.start_as("project:sales",
             "jobs: [job: {id: a, type: http, http: {url: 'https://example.com'}}]", "call");
  w.start_as("ana", loop, "sales.old");
  CHECK(w.usage("used_slots") == 6);
  w.done("a");
  CHECK(w.usage("used_slots") == 5);
}

TEST_CASE("one slot is enough for loops, subworkflows and rescheduled steps that share a tag") {
  project_world w{{.max_slots = 1}};
  change_tag_permit permit;
  permit.request.tag = "db";
  permit.request.max_allowed = 1;
  REQUIRE(w.ask(permits_entity(), permit));
  w.push_as("project:sales", one_job(), "child");
  w.start_as("project:sales", R"(
    jobs:
      - foreach:
          id: l
          tags: [db]
          loop_params: {i: [1, 2, 3]}
          jobs: [subworkflow: {id: sub, workflow_id: child}]
      - job: {id: tagged, type: shell, command: work, tags: [db]}
      - while:
          id: w
          tags: [db]
          loop_params: {i: 0}
          condition: i < 2
          jobs: [job: {id: a, type: shell, command: work, tags: [db], params: {"!i<long>": i + 1}}])");
  std::map<std::string, int> call_counts;
  for (auto round = 0; round < 30 && w.run() == "IN_PROGRESS"; ++round) {
    // Long enough for waiting steps to reserve the slot.
    w.pass(1800);
    const auto steps = w.dispatched();
    REQUIRE(steps.size() <= 1);
    for (const auto& step : steps)
      w.done(step.step_id, {step.instance_id, step.run_id, step.workflow_id},
             ++call_counts[to_string(step)] == 1
               ? R"({"tutti_outcome": {"status": "rescheduled", "after": 30}})"
               : "");
  }
  CHECK(w.run() == "SUCCEEDED");
  CHECK(call_counts.size() == 6);
  CHECK(w.usage("used_slots") == 0);
}

TEST_CASE("a rescheduled step leaves its project's slot to others") {
  project_world w{{.max_slots = 1}};
  w.start_as("project:sales", three_jobs);
  w.done("a", {}, R"({"tutti_outcome": {"status": "rescheduled", "after": 30}})");
  CHECK(w.has_job("b"));
  w.pass(30);
  CHECK(w.why_says("a", "(max_slots)"));
  w.stop();
}

TEST_CASE("no step can take the slots of a project by a tag") {
  project_world w{{.max_slots = 1}};
  w.start_as("hilda", "jobs: [job: {id: a, type: noop, tags: ['tutti:project:sales']}]");
  CHECK(w.run() == "FAILED");
  CHECK(w.step_tells("a", "reserved for the slots of a project"));
}

TEST_CASE("an environment has the share and the highest priority of its project") {
  project_world w{{.weight = 3, .max_priority = 10}};
  w.start_as("project:sales@dev", R"(
    jobs:
      - job: {id: a, type: shell, command: work, priority: 90}
      - job: {id: b, type: shell, command: work, priority: -5})");
  CHECK(w.job_of("a").share.owner == "project:sales");
  CHECK(w.job_of("a").share.weight == 3);
  CHECK(w.job_of("a").share.priority == 10);
  CHECK(w.job_of("b").share.priority == -5);
  CHECK(w.why_says("a", "limits the priority to 10 (max_priority)"));
  CHECK_FALSE(w.why_says("b", "max_priority"));
}

TEST_CASE("a trial counts against the project of the workflow that it tries") {
  CHECK(charged_project_name("sales.daily.trial-ana", "ana", true) == "sales");
  CHECK(charged_project_name("sales.trial-ana", "ana", true).empty());
  CHECK(charged_project_name("sales.daily", "ana", false).empty());
}

TEST_CASE("blobs count against a project until their instance is removed") {
  project_world w{{}};
  w.options().retention.max_age_ms = 60'000;
  std::int64_t instance = 0;
  for (const auto* owner : {"ana", "project:sales", "project:sales@dev"}) {
    w.start_as(owner, one_noop());
    const model::blob_scope scope{"wf", ++instance};
    const auto ledger = blob_owner(scope, w.options().shards);
    for (auto repetition = 0; repetition < 2; ++repetition) {
      REQUIRE(w.ask(ledger, record_blob_object{scope, std::string(64, 'a'), 100}));
      REQUIRE(w.ask(ledger, record_blob_object{.scope = scope,
                                               .sha256 = std::string(64, 'c'),
                                               .size = 1000,
                                               .is_member_log = true}));
      REQUIRE(w.ask(ledger, put_blob_rows{scope, std::string(64, 'b'), 4, 0, "data"}));
    }
  }
  CHECK(w.usage("stored_bytes") == 208);
  w.pass(172'800);
  CHECK(w.usage("stored_bytes") == 0);
}

TEST_CASE("an identity token lasts for the timeout of its step") {
  constexpr auto keys = "jobs: [job: {id: a, type: shell, command: work, timeout: 7200, secrets: "
                        "{T: {secret: 'oidc:vault'}}}]";
  project_world w{{}};
  w.start_as("project:sales", keys);
  const auto& order = w.job_of("a").credentials;
  CHECK(identity_token_lifetime_ms(order, 86'400'000) == 9'000'000);
  CHECK(identity_token_lifetime_ms(order, 60'000) == 60'000);
}

TEST_CASE("a step that fails after its identity token has expired says so") {
  project_world w{{}};
  w.options().identity_token_max_lifetime_ms = 60'000;
  w.start_as("project:sales", R"(
    jobs:
      - job: {id: early, type: shell, command: work, secrets: {T: {secret: 'oidc:vault'}}}
      - job: {id: late, type: shell, command: work, secrets: {T: {secret: 'oidc:vault'}}}
      - job: {id: plain, type: shell, command: work})");
  w.begins("late");
  w.begins("plain");
  w.pass(61);
  for (const std::string step : {"early", "late", "plain"}) {
    w.user_error(step);
    CHECK(w.step_tells(step, "identity-token-max-lifetime") == (step == "late"));
  }
}

TEST_CASE("no name of a user gives the subject of another") {
  const auto claims = identity_claims({.order = {.workflow_id = "x", .owner = "ana:workflow:%"}},
                                      "oidc:a");
  CHECK(claims.at("sub") == "user:ana%3Aworkflow%3A%25:workflow:x");
}
