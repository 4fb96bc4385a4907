#include "runtime/dsl/json_forms/expansion.hpp"
#include "test/unit/dsl/reading.hpp"

#include <boost/json/value.hpp>
#include <doctest/doctest.h>

using namespace tutti;

namespace {

const std::string with_version = R"("tutti": 1, )";

/// The workflow of a request, or the error.
std::string expanded_workflow(const std::string& root, const std::string& workflow,
                              const std::string& step) {
  auto request = *model::parse_text("{" + root + R"("workflow": {"id": "w", )" + workflow
                                    + R"("steps": [{"step": {)" + step
                                    + R"("id": "a", "type": "NoOp", "params": {}}}]}})");
  if (const auto expanded = dsl::expand_short_forms(request); !expanded)
    return "! " + expanded.error().message;
  auto parsed = model::from_json<model::workflow_create_request>(request);
  REQUIRE_MESSAGE(parsed, model::to_text(request));
  CHECK(parsed->extras.empty());
  if (!parsed->workflow.params)
    parsed->workflow.params.emplace();
  return model::json_text(parsed->workflow);
}

} // namespace

TEST_CASE("short forms mean the same in JSON and in YAML") {
  const std::string workflow = R"("schedule": ["30 2 * * *", "0 18 L * *", {"every": 60}],
    "timezone": "Europe/Berlin", "catchup": "latest", "priority": -3, "timeout": "1.5h", )";
  const std::string step = R"("retry": {"errors": 2, "backoff": {"first": "PT30S"}},
    "timeout": "1h30", "priority": 7, )";
  const auto yaml = test::read_good("{tutti: 1, workflow: {id: w, " + workflow + "jobs: [job: {"
                                    + step + "id: a, type: NoOp}]}}");
  CHECK(expanded_workflow("", with_version + workflow, step) == model::json_text(yaml.workflow));
  CHECK(model::json_text(yaml.workflow).find(R"("timeout":"90min")") != std::string::npos);
}

TEST_CASE("durations in JSON keep Maestro's meaning without the member tutti") {
  CHECK(expanded_workflow("", R"("timeout": "1.5h", )", "").find("1.5h") != std::string::npos);
}

TEST_CASE("an invalid short form in JSON is reported with its path") {
  CHECK(expanded_workflow("", with_version + R"("timeout": "soon", )", "")
          .starts_with("! workflow.timeout: "));
  CHECK(expanded_workflow("", R"("schedule": "nightly", )", "").starts_with("! workflow.schedule"));
  CHECK(expanded_workflow("", R"("timezone": "UTC", )", "").starts_with("! workflow.timezone"));
  CHECK(expanded_workflow("", R"("priority": 500, )", "").starts_with("! workflow.priority"));
  CHECK(expanded_workflow("", "", R"("retry": {"erors": 1}, )")
          .starts_with("! workflow.steps[0].step.retry.erors: in step \"a\": unknown key"));
  CHECK(expanded_workflow("", R"("schedule": "@daily", "catchup": 3, )", "").find("count of runs")
        != std::string::npos);
  CHECK(expanded_workflow("", R"("tutti": 2, )", "").starts_with("! workflow.tutti"));
  CHECK(expanded_workflow("", "", R"("retry": {"errors": 1}, "retry_policy": {}, )")
          .ends_with("in its long and its short form"));
}

TEST_CASE("a retry delay is rounded up to whole seconds, with a warning") {
  auto request
    = *model::parse_text(R"({"workflow": {"steps": [{"step": {"retry": {"backoff": "1s1ms"}}}]}})");
  std::vector<dsl::mistake> hints;
  REQUIRE(dsl::expand_short_forms(request, &hints));
  CHECK(
    request.at_pointer("/workflow/steps/0/step/retry_policy/backoff/error_retry_backoff_in_secs")
    == 2);
  CHECK(hints.size() == 1);
}

TEST_CASE("an age in JSON requires a unit only with the member tutti") {
  const std::string properties = R"("properties": {"retention": {"max_age": 30}}, )";
  CHECK(expanded_workflow(properties, with_version, "").find("has no unit") != std::string::npos);
  CHECK_FALSE(expanded_workflow(properties, "", "").starts_with('!'));
}

TEST_CASE("the member tutti also applies to the durations of long forms") {
  const auto workflow = expanded_workflow(
    "", with_version + R"("time_triggers": [{"type": "INTERVAL", "interval": "1.5h"}], )",
    R"("retry_policy": {"backoff": {"type": "FIXED_BACKOFF", "error_retry_backoff_in_secs": "2.5min"}}, )");
  CHECK(workflow.find(R"("interval":"90min")") != std::string::npos);
  CHECK(workflow.find(R"("150s")") != std::string::npos);
  auto request = *model::parse_text(R"({"tutti": 1})");
  std::vector<dsl::mistake> hints;
  CHECK(dsl::expand_short_forms(request, &hints));
  CHECK(hints.size() == 1);
}

TEST_CASE("the time zone of an interval in time_triggers gets a warning") {
  auto request = *model::parse_text(R"({"workflow": {"time_triggers": [
    {"type": "CRON", "cron": "0 6 * * *", "timezone": "Asia/Tokyo"},
    {"type": "INTERVAL", "interval": "1d", "timezone": "UTC"},
    {"type": "INTERVAL", "interval": "1d", "timezone": "Asia/Tokyo"}]}})");
  std::vector<dsl::mistake> hints;
  REQUIRE(dsl::expand_short_forms(request, &hints));
  REQUIRE(hints.size() == 1);
  CHECK(hints.front().path == "workflow.time_triggers[2].timezone");
}
