#include "test/unit/dsl/reading.hpp"

namespace tutti::test {

namespace {

std::string all_hints(const std::string& yaml) {
  std::vector<dsl::mistake> hints;
  CHECK(dsl::read_workflow(yaml, {}, &hints));
  std::string out;
  for (const auto& x : hints)
    out += to_string(x) + "\n";
  return out;
}

bool hints_at(const std::string& yaml, std::string_view part) {
  return all_hints(yaml).find(part) != std::string::npos;
}

std::string max_age_of(const std::string& yaml) {
  const auto policy = read_good(yaml).properties->retention;
  return policy ? std::get<std::string>(policy->max_age->v) : "none";
}

} // namespace

TEST_CASE("a secret in the env of a job with a job template is a secret") {
  const auto request = dsl::read_workflow(
    "workflow: {id: w, jobs: [job: {id: a, type: report, env: {KEY: {secret: db/key}}}]}",
    [](auto, auto) { return std::optional{model::step_type::shell}; });
  REQUIRE(request);
  const auto& step = request->workflow.steps.at(0);
  REQUIRE(step.secrets);
  CHECK(step.secrets->find("KEY")->secret == "db/key");
  CHECK_FALSE(step.params.value_or(model::param_map{}).contains("env"));
}

TEST_CASE("an age in place of a retention map is its max_age") {
  CHECK(max_age_of(workflow_with("retention: forever")) == "forever");
  for (const auto* keys : {"retention: 400d", "retention: {age: 400d}", "retention: {days: 400}"}) {
    CHECK(max_age_of(workflow_with(keys)) == "400d");
    CHECK(read_good(workflow_with(keys)).workflow.params->contains("retention"));
  }
}

TEST_CASE("a retention that may be a param removes no runs") {
  CHECK(max_age_of(workflow_with("retention: 400d\nx: $retention")) == "none");
  for (const auto* keys : {"retention: 7d", "retention: {days: 7}"}) {
    CHECK(max_age_of(workflow_with(keys)) == "none");
    CHECK(hints_at(workflow_with(keys), "does NOT change how long"));
  }
  for (const auto* keys : {"retention: 30", "retention: 6m", "retention: 1y", "retention: [1d]"})
    CHECK_MESSAGE(hints_at(workflow_with(keys), "does NOT change how long"), keys);
}

TEST_CASE("tz and CRON_TZ set the time zone of a schedule") {
  for (const std::string value :
       {R"({cron: "0 9 * * *", tz: Asia/Tokyo})", R"("CRON_TZ=Asia/Tokyo 0 9 * * *")",
        R"([{cron: "TZ=Asia/Tokyo 0 9 * * *"}])"}) {
    const auto triggers = read_good(workflow_with("schedule: " + value)).workflow.time_triggers;
    REQUIRE_MESSAGE(triggers, value);
    CHECK(triggers->front().timezone == "Asia/Tokyo");
    CHECK(triggers->front().cron == "0 9 * * *");
  }
  CHECK(params_json("schedule: {tz: UTC}").find("tz") != std::string::npos);
}

TEST_CASE("a hint names the field that turns a setting into a param") {
  CHECK(hints_at(workflow_with(R"(schedule: {cron: "0 9 * * *", catchup: false})"),
                 "catchup must be all, latest, none"));
  CHECK(hints_at(workflow_with(R"(schedule: {cron: "0 9 * * *", jitter: 5})"),
                 R"(unknown field "jitter")"));
  CHECK(hints_at(workflow_with("retention: {max_age: 1d, logs: 2d}"), R"(unknown field "logs")"));
  CHECK(hints_at(jobs_with("- job: {id: a, type: noop, retry: {errors: 1, delay: 5}}"),
                 R"(unknown field "delay")"));
}

TEST_CASE("a hint names a setting that has no effect in its place") {
  for (const std::string keys : {"env: {STAGE: prod}", "working_dir: /usr", "node_labels: [gpu]",
                                 "secrets: {A: {secret: a}}"}) {
    CAPTURE(keys);
    CHECK(hints_at(workflow_with(keys), "no effect"));
    CHECK(hints_at(jobs_with("- foreach: {id: l, ranges: {i: {to: 2}}, " + keys
                             + ", jobs: [job: {id: a, type: noop}]}"),
                   "no effect"));
    CHECK(all_hints(jobs_with("- job: {id: a, type: shell, " + keys + "}")).empty());
  }
  CHECK(all_hints(workflow_with("env: prod")).empty());
  CHECK(hints_at(jobs_with("- job: {id: a, type: kubernetes, env: {A: b}}"),
                 "only to jobs that run a process"));
  CHECK(hints_at(workflow_with("workflow_concurrency: 5"), "no effect"));
}

TEST_CASE("an unreadable start date is told with the form of the manual") {
  const auto found = mistakes_of(workflow_with("schedule: {every: 2w, start: 04.01.2027 06:00}"));
  REQUIRE(found.size() == 1);
  CHECK(found[0].ends_with("expected a date such as 2027-01-04 or 2027-01-04 06:00"));
}

} // namespace tutti::test
