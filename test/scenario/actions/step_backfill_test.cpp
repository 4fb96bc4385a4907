#include "runtime/plans/bulk/selection.hpp"
#include "test/scenario/keys/keyed_world.hpp"
#include "test/scenario/support/partition_world.hpp"

#include <random>

/// A backfill of steps, which restarts the runs of a range of dates.
namespace tutti::scenario {

using namespace engine;

namespace {

class recomputed_world : public keyed_world {
public:
  recomputed_world() {
    exit_code_of = [this](const entity_id& step) {
      executed.insert(step.step_id);
      return step.step_id == failing_step ? 1 : 0;
    };
  }

  /// `dag` maps each job to its successors.
  void push_jobs(std::string_view ids, const std::string& dag, const std::string& more = {}) {
    std::string jobs;
    for (const auto id : ids)
      jobs += fmt::format("job: {{id: {}, type: shell, command: x, retry: {{errors: 0}}}}, ", id);
    push(fmt::format("jobs: [{}{}]\ndag: {}", jobs, more, dag));
  }

  result<bulk_plan> plan_steps(const std::string& fields) {
    auto request = TUTTI_TRY(read_bulk_request(boost::json::parse(
      R"({"action": "restart", "backfill": {"workflow_id": "wf", "from": "2023-01-01",)"
      R"( "to": "2023-01-03", )"
      + fields + "}}")));
    request.spec.author = "ana";
    request.spec.request_id = make_uuid();
    normalize(request);
    const auto rows = reader();
    return plan_bulk_action({.rows = &rows,
                             .around = {.now = now,
                                        .make_uuid = [this] { return make_uuid(); },
                                        .options = &options(),
                                        .language = language().get()}},
                            request);
  }

  /// Returns the jobs that the backfill executes, over all dates: `bbcc`.
  std::string recompute(const std::string& fields) {
    executed.clear();
    const auto id = store_rerun(*this, plan_steps(fields).value());
    drive(5);
    CHECK(is_action_finished(*this, id));
    return fmt::format("{}", fmt::join(executed, ""));
  }

  /// Each second has a new driver, as after a crash.
  void drive(int seconds) {
    for (; seconds > 0; --seconds) {
      bulk_driver driver{driver_ports(*this)};
      while (driver.poll(now)) {
      }
      pass(1);
    }
  }

  std::string rejection(const std::string& fields) { return plan_steps(fields).error().message; }

  std::multiset<std::string> executed;
  std::string failing_step;
};

} // namespace

TEST_CASE("a backfill of steps executes exactly the steps that are reachable from them") {
  constexpr std::string_view ids = "abcdef";
  for (unsigned seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    std::mt19937 random{seed};
    std::set<char> reached{ids[random() % ids.size()], ids[random() % ids.size()]};
    const auto steps = fmt::format(R"("steps": ["{}"])", fmt::join(reached, R"(", ")"));
    std::string dag;
    for (const auto from : ids) {
      std::vector<char> successors;
      for (auto to = static_cast<char>(from + 1); to <= ids.back(); ++to)
        if (random() % 3 == 0)
          successors.push_back(to);
      dag += fmt::format("{}: [{}], ", from, fmt::join(successors, ", "));
      if (reached.contains(from))
        reached.insert(successors.begin(), successors.end());
    }
    recomputed_world w;
    w.push_jobs(ids, "{" + dag + "}");
    w.start_day(2);
    w.start_day(4);
    if (seed % 2 == 0)
      w.push_jobs(ids, "{" + dag + "}");
    CHECK(w.recompute(steps) == std::string{reached.begin(), reached.end()});
    CHECK(w.run({1, 2}) == "SUCCEEDED");
  }
}

TEST_CASE("a repeated backfill of steps runs nothing, unless it has another name or version") {
  recomputed_world w;
  w.push_jobs("abc", "sequential");
  w.backfill(1, 2);
  CHECK(w.recompute(R"("steps": ["b"])") == "bbcc");
  CHECK(w.recompute(R"("steps": ["b"])").empty());
  CHECK(w.recompute(R"("steps": ["b"], "name": "again")") == "bbcc");
  w.push_jobs("abc", "sequential");
  CHECK(w.recompute(R"("steps": ["b"])") == "bbcc");
  CHECK(w.planned(1, 3) == "done done missing");
}

TEST_CASE("a backfill of a new step also recomputes the steps after it") {
  recomputed_world w;
  w.push_jobs("ac", "sequential");
  w.start_day(1);
  w.push_jobs("abc", "sequential");
  CHECK(w.recompute(R"("steps": ["b"])") == "bc");
}

TEST_CASE("a backfill of a step starts a downstream loop over") {
  recomputed_world w;
  w.push_jobs("a", "sequential",
              "foreach: {id: each, loop_params: {n: [1, 2]}, jobs: [job: {id: i, type: shell, "
              "command: x}]}");
  w.start_day(1);
  CHECK(w.recompute(R"("steps": ["a"])") == "aii");
  CHECK(w.recompute(R"("steps": ["each"])") == "ii");
  CHECK(w.rejection(R"("steps": ["i"])").find("Backfill the step [each]") != std::string::npos);
  CHECK(w.rejection(R"("steps": ["x"])").ends_with("has no step [x]. Its steps are: a, each"));
}

TEST_CASE("a backfill of a step leaves it out on the dates whose conditions exclude it") {
  recomputed_world w;
  w.push_jobs("abc", "{a: [IF RUN_DATE == '20230102' THEN b], b: [c]}");
  w.backfill(1, 3);
  CHECK(w.recompute(R"("steps": ["b"])") == "bc");
  CHECK(w.planned(1, 3) == "done done done");
}

TEST_CASE(
  "a backfill of steps names the dates that it leaves out, and takes failed ones on request") {
  recomputed_world w;
  w.push("schedule: '0 0 * * *'\ndag: sequential\njobs: [job: {id: a, type: shell, command: x, "
         "retry: {errors: 0}}, job: {id: b, type: shell, command: x}]");
  w.backfill(1, 1);
  w.failing_step = "a";
  w.backfill(2, 2);
  w.failing_step.clear();
  const auto warnings = w.plan_steps(R"("steps": ["b"])").value().warnings;
  REQUIRE(warnings.size() == 2);
  CHECK(warnings[0].starts_with("Leaves out [2023-01-03]: there is no run"));
  CHECK(warnings[1].starts_with("Leaves out [2023-01-02]: the run has failed"));
  CHECK(w.recompute(R"("steps": ["b"], "states": ["failed"])") == "ab");
}

TEST_CASE("a backfill of steps waits for a run that is in progress") {
  recomputed_world w;
  w.push_jobs("ab", "sequential");
  auto finish = std::exchange(w.exit_code_of, nullptr);
  w.start_day(1);
  const auto id = store_rerun(w, w.plan_steps(R"("steps": ["a"])").value());
  w.drive(3);
  CHECK_FALSE(is_action_finished(w, id));
  w.exit_code_of = std::move(finish);
  w.done("a");
  w.drive(3);
  CHECK(w.steps() == "a#1 SUCCEEDED, b#1 SUCCEEDED");
  CHECK(w.run({1, 2}) == "SUCCEEDED");
}

TEST_CASE("a backfill of steps does not bypass an approval") {
  recomputed_world w;
  w.push_jobs("b", "{ok: [b]}", "job: {id: ok, type: Approval}");
  w.start_day(1);
  w.stop();
  const auto plan = w.plan_steps(R"("steps": ["b"], "states": ["failed"])").value();
  CHECK(plan.items.at(0).item.status.message.find("has an approval") != std::string::npos);
}

} // namespace tutti::scenario
