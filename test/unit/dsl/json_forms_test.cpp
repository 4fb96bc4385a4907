#include "runtime/dsl/json_forms/expansion.hpp"
#include "runtime/dsl/shaped_keys.hpp"
#include "runtime/dsl/yaml_json.hpp"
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
  CHECK(expanded_workflow("", R"("tutti": 3, )", "").starts_with("! workflow.tutti"));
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

namespace {

/// The request with these keys, whose steps are `a` and `b`.
boost::json::value request_with_keys(bool is_yaml, const std::string& workflow,
                                     const std::string& kind, const std::string& step) {
  const std::string list = is_yaml ? R"("jobs")" : R"("steps")";
  const std::string plain = is_yaml ? "job" : "step";
  const auto noop = [&](const char* id) {
    return "{\"" + plain + R"(": {"type": "NoOp", "params": {}, "id": ")" + id + "\"}}";
  };
  const auto body = kind == "foreach" || kind == "while" ? list + ": [" + noop("c") + "], " : "";
  const auto keys = R"("id": "w", "params": {"day": {"type": "LONG", "value": 1}}, )" + workflow
                    + list + ": [" + noop("a") + ", {\"" + (kind.empty() ? plain : kind) + "\": {"
                    + body + step + R"(, "params": {}, "id": "b"}}]}})";
  CAPTURE(keys);
  if (is_yaml)
    return model::to_json(
      test::read_good(R"({"tutti": 1, "workflow": {"dag": "parallel", )" + keys));
  const auto read
    = dsl::read_json_workflow(*model::parse_text(R"({"workflow": {"tutti": 1, )" + keys));
  REQUIRE_MESSAGE(read, (read ? "" : read.error().message));
  return model::to_json(*read);
}

void check_same_in_both_formats(std::string workflow, const std::string& kind,
                                const std::string& step) {
  workflow += R"("run_strategy": "PARALLEL", "workflow_concurrency": 3, "step_concurrency": 4, )";
  const auto json = request_with_keys(false, workflow, kind, step);
  const auto yaml = request_with_keys(true, workflow, kind, step);
  CHECK_MESSAGE((json == yaml), (model::to_text(json) + "\n" + model::to_text(yaml)));
}

} // namespace

TEST_CASE("the example of each key of strict YAML means the same in JSON") {
  for (const auto& key : dsl::shaped_keys()) {
    if (key.example.empty())
      continue;
    const auto field = "\"" + std::string{key.name}
                       + "\": " + model::to_text(*dsl::yaml_to_json(key.example)) + ", ";
    const std::string schedule = key.home == dsl::member_home::none ? R"("schedule": "@daily", )"
                                                                    : "";
    const auto* due = key.name == "on_late" ? R"("due": "11:00", )" : "";
    const std::string wait = key.name == "wait_timeout" ? R"("depends_on_past": true, )" : "";
    const std::string shell = R"("type": "shell", "script": "true")";
    if (key.belongs_to(std::nullopt))
      check_same_in_both_formats((schedule + field).append(due), "", shell);
    if (key.belongs_to(model::step_kind::step))
      check_same_in_both_formats("", "", (wait + field).append(shell));
    if (key.belongs_to(model::step_kind::foreach))
      check_same_in_both_formats("", "foreach", wait + field + R"("ranges": {"i": {"to": 3}})");
  }
}

TEST_CASE("the settings of jobs mean the same in JSON") {
  const std::string workflow = R"("owner": "ana", "run_as": "etl", "defaults": {"env": {"A": 1}},
    "on_exit": {"job": {"type": "shell", "script": "echo $$ $day $a__rows"}}, )";
  for (
    const auto* step :
    {R"("type": "shell", "script": "echo $HOME $a__rows", "env": {"T": {"secret": "t"}})",
     R"("sql": {"connection": "db", "query": "select '$a'"}, "if": "${day} > 0")",
     R"("http": {"url": "http://localhost/$day"}, "wait_for": {"x": null, "y": {"d": "$day"}})",
     R"("approval": {"prompt": "Pay?", "notify": {"mail": "a@example.com"}})",
     R"("type": "enrich", "worker_labels": ["gpu"], "limits": [{"name": "n", "key": ["$day"], "concurrency": 1}])"})
    check_same_in_both_formats(workflow, "", step);
  check_same_in_both_formats("", "subworkflow", R"("workflow_id": "other", "version": 3)");
  check_same_in_both_formats("", "while", R"("loop_params": {"i": 0}, "condition": "i < 3")");
}

TEST_CASE("a key of YAML that has no effect in JSON, or is set twice, is an error") {
  CHECK(expanded_workflow("", "", R"("script": "true", )").ends_with(R"(belong under "params")"));
  CHECK(expanded_workflow("", "", R"("on_failure": {"male": "a"}, )")
          .starts_with("! workflow.steps[0].step.on_failure.male: in step \"a\": unknown key"));
  CHECK(expanded_workflow(R"("properties": {"owner": "a"}, )", R"("owner": "b", )", "")
          .ends_with("here and in properties"));
  CHECK(expanded_workflow("", R"("workflow_concurrency": 2, )", "").starts_with('!'));
}

TEST_CASE("a literal is stored as the value that gives it") {
  const auto stored = [](const std::string& type, const std::string& param) {
    const auto step = model::parse_json<model::step>(R"({"step": {"params": {"sql": )" + param
                                                     + R"(}, "type": ")" + type + "\"}}");
    return step ? model::json_text(*step->params->find("sql")) : "! " + step.error().message;
  };
  const std::string query = R"({"literal": {"query": "$a"}})";
  CHECK(stored("NoOp", query) == R"({"value":{"query":"$$a"},"type":"STRING_MAP"})");
  CHECK(stored("Sql", query).find(R"("$a")") != std::string::npos);
  CHECK(stored("Sql", R"({"literal": {"query": "$a", "references": true}})").find("$$a")
        != std::string::npos);
  const std::string released = R"({"value":"$a","type":"STRING","literal":true})";
  CHECK(stored("NoOp", released) == released);
  for (const auto* wrong :
       {R"("$a")", R"({"literal": null})", R"({"literal": [1, "a"]})",
        R"({"literal": 9223372036854775808})", R"({"type": "LONG", "literal": 5.7})"})
    CHECK(stored("NoOp", wrong).starts_with("! step.params.sql"));
}
