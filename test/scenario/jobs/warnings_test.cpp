#include "runtime/plans/deployment_drift.hpp"
#include "test/scenario/support/world.hpp"

#include <fmt/format.h>

using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

std::string shell_job(const std::string& id, const std::string& keys = {}) {
  return "job: {id: " + id + ", type: shell, script: work, " + keys
         + " retry_policy: {total_retry_limit: 0}}";
}

std::string loop_of(const std::string& jobs, int count) {
  std::string values = "1";
  for (auto value = 2; value <= count; ++value)
    values += ", " + std::to_string(value);
  return "foreach: {id: each, concurrency: 100, loop_params: {n: [" + values + "]}, jobs: [" + jobs
         + "]}";
}

class warning_world : public world {
public:
  void start_jobs(const std::string& jobs, const std::string& keys = {}) {
    push(keys + "jobs: [" + jobs + "]");
    start();
  }

  void warn(const std::string& step, const std::string& message, const run_at& of = {}) {
    done(step, of, R"({"tutti_warnings": ")" + message + "\"}");
  }

  /// Starts a loop of two subworkflows with the job `a`.
  void start_nested(const std::string& keys = {}) {
    push("run_strategy: parallel\njobs: [" + shell_job("a") + "]", {.workflow = "child"});
    start_jobs(loop_of("subworkflow: {id: below, workflow_id: child}", 2), keys);
  }

  /// `wf/a step_warning: late x2; +3`.
  std::string warnings(std::int64_t instance = 1, std::int64_t run_id = 0) const {
    const auto progress = views::progress(reader(), {"wf", instance, run_id}, now).value();
    const auto* found = progress.as_object().if_contains("warnings");
    if (found == nullptr)
      return {};
    std::string out;
    for (const auto& warning : found->at("elements").as_array()) {
      const auto field = [&](const char* name) {
        const auto* value = warning.as_object().if_contains(name);
        return value != nullptr ? std::string{value->as_string()} : "";
      };
      out += fmt::format("{}/{} {}: {} x{}; ", field("workflow_id"), field("step_id"),
                         field("reason"), field("message"), warning.at("count").as_int64());
    }
    return out + "+" + model::to_text(found->at("omitted"));
  }

  bool shows(std::string_view part) const { return warnings().find(part) != std::string::npos; }
};

} // namespace

TEST_CASE("a job reports warnings beside its outputs, and each counts once") {
  warning_world w;
  w.start_jobs(shell_job("a"));
  w.done("a", {},
         R"({"rows": 3, "tutti_warnings": ["[late_rows] x", "[1] y\nz", "[late_rows] x"]})");
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.warnings() == "wf/a late_rows: x x1; wf/a step_warning: [1] y z x1; +0");
  CHECK(w.step_param("a", "rows") == "3");
  CHECK(w.step_tells("a", "[1] y z"));
}

TEST_CASE("without reason codes, tutti_warnings stays an output") {
  for (const std::string value : {"3", "[3]", R"("x")", R"(["x"])", R"(["[late] x"])"}) {
    CAPTURE(value);
    warning_world w;
    w.start_jobs(shell_job("a"));
    w.done("a", {}, R"({"tutti_warnings": )" + value + "}");
    CHECK(w.run() == "SUCCEEDED");
    CHECK(w.step_view("a").at("params").as_object().contains("tutti_warnings")
          == (value.find("[late]") == std::string::npos));
  }
}

TEST_CASE("a warning outlasts a reschedule") {
  warning_world w;
  w.start_jobs(shell_job("a"));
  w.done("a", {},
         R"({"tutti_warnings": "[step_warning] x",
             "tutti_outcome": {"status": "rescheduled", "after": 1}})");
  w.pass(2);
  w.done("a");
  CHECK(w.warnings() == "wf/a step_warning: x x1; +0");
}

TEST_CASE("a cache hit repeats the warnings of its result") {
  warning_world w;
  w.start_jobs(shell_job("a", "cache: 1h,"));
  w.warn("a", "x");
  w.start();
  CHECK(w.run(2) == "SUCCEEDED");
  CHECK(w.warnings(2) == "wf/a step_warning: x x1; +0");
}

TEST_CASE("warnings reach the top run through subworkflows and loops") {
  warning_world w;
  w.start_nested();
  w.warn("a", "x", {1, 0, "child"});
  w.warn("a", "x", {2, 0, "child"});
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.warnings() == "child/a step_warning: x x2; +0");
}

TEST_CASE("a restart keeps the warnings of the work that it keeps, and only those") {
  warning_world w;
  w.start_jobs(shell_job("a") + ", " + loop_of(shell_job("b") + ", " + shell_job("c"), 1));
  w.warn("a", "x");
  w.warn("b", "y", w.iteration("each", 1));
  w.user_error("c", w.iteration("each", 1));
  REQUIRE(w.restart() == "CREATED");
  w.done("c", w.iteration("each", 1));
  CHECK(w.warnings() == "wf/a step_warning: x x1; wf/b step_warning: y x1; +0");
  REQUIRE(w.restart_step("b", w.iteration("each", 1, {1, 1})) == "CREATED");
  w.done("b", w.iteration("each", 1));
  CHECK(w.warnings() == "wf/a step_warning: x x1; +0");
  CHECK(w.warnings(1, 1) == "wf/a step_warning: x x1; wf/b step_warning: y x1; +0");
}

TEST_CASE("a step with many messages does not hide the warning of another") {
  warning_world w;
  w.start_jobs(loop_of(shell_job("a"), 30) + ", " + shell_job("z"));
  for (auto number = 1; number <= 30; ++number)
    w.warn("a", std::to_string(number) + std::string(2000, '.'), w.iteration("each", number));
  w.warn("z", "last");
  CHECK(w.warnings().ends_with("wf/z step_warning: last x1; +11"));
  CHECK(w.warnings().size() < 11'000);
}

TEST_CASE("fail_on_warning fails the step that warns, also below the run") {
  warning_world w;
  w.start_nested("fail_on_warning: true\n");
  w.warn("a", "x", {1, 0, "child"});
  w.done("a", {2, 0, "child"});
  CHECK(w.attempts("a", {1, 0, "child"}) == "#1 FATALLY_FAILED");
  CHECK(w.run({2, 0, "child"}) == "SUCCEEDED");
  CHECK(w.run() == "FAILED");
  REQUIRE(w.restart() == "CREATED");
  w.done("a", {1, 0, "child"});
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.warnings().empty());
}

TEST_CASE("fail_on_warning exempts no reason") {
  warning_world w;
  w.start_jobs(shell_job("a"), "fail_on_warning: true\n");
  w.warn("a", "[rows_kept] the table has 3 rows, but its source has 2");
  CHECK(w.attempts("a") == "#1 FATALLY_FAILED");
}

TEST_CASE("a deployment warns if it has not checked all workflows") {
  world w;
  for (const auto* id : {"sales.a", "sales.b", "sales.c"}) {
    auto request = definition(one_noop(), {.workflow = id});
    request.properties->owner->name = "project:sales";
    REQUIRE(w.ask(workflow_entity(id), push_definition{request, {"ci", {}, false}}));
  }
  const auto first_warning = [&](std::size_t checked_max) {
    std::vector<std::string> found;
    REQUIRE(add_drift_warnings(w.reader(), {.project = "sales"}, {}, found, checked_max));
    return found.at(0);
  };
  CHECK(first_warning(2).starts_with("only the first 2 workflows of [sales], up to [sales.b]"));
  CHECK(first_warning(3).starts_with("active in [sales], but in no file"));
}
