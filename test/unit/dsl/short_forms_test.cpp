#include "runtime/dsl/shaped_keys.hpp"
#include "runtime/model/durations.hpp"
#include "test/unit/dsl/reading.hpp"

#include <algorithm>

namespace tutti::test {

namespace {

std::string request_json(std::string_view keys) {
  return model::json_text(read_good(workflow_with(keys)));
}

std::string one_job(const std::string& keys) {
  return "- job: {id: a, type: noop, " + keys + "}";
}

} // namespace

TEST_CASE("a schedule stands for time triggers in the zone of the workflow") {
  CHECK(request_json("timezone: Asia/Tokyo\nschedule: [30 6 * * *, '@daily', {every: 1.5h}, "
                     "{cron: 30 2 * * *, timezone: Europe/Berlin}]")
        == request_json(R"(time_triggers:
- {type: CRON, cron: 30 6 * * *, timezone: Asia/Tokyo}
- {type: PREDEFINED, expression: "@daily", timezone: Asia/Tokyo}
- {type: INTERVAL, interval: 90min, timezone: Asia/Tokyo, local_dates: true}
- {type: CRON, cron: 30 2 * * *, timezone: Europe/Berlin, run_in_gap: true})"));
}

TEST_CASE("an interval starts at a date in the zone of the workflow, unless that names its own") {
  for (const std::string start :
       {"1970-01-02 21:00", "1970-01-02T12:00:00Z", "1970-01-02T13:00+01:00"}) {
    const auto x
      = read_good(workflow_with("timezone: Asia/Tokyo\nschedule:\n- every: 1d\n  start: " + start));
    CHECK(x.workflow.time_triggers->front().start == 129'600'000);
  }
}

TEST_CASE("retry stands for a retry policy") {
  CHECK(
    steps_json(one_job("retry: {errors: 1, platform: 2, timeouts: 3, backoff: 1m}"))
    == steps_json(one_job("retry_policy: {error_retry_limit: 1, platform_retry_limit: 2, "
                          "timeout_retry_limit: 3, backoff: {type: FIXED_BACKOFF, "
                          "error_retry_backoff_in_secs: 60, platform_retry_backoff_in_secs: 60, "
                          "timeout_retry_backoff_in_secs: 60}}")));
  CHECK(steps_json(one_job("retry: {backoff: {first: 5s, factor: 3, most: 1h}}"))
          .find(R"(_in_secs":5,"error_retry_exponent":3,"error_retry_limit_in_secs":3600)")
        != std::string::npos);
}

TEST_CASE("values of signals keep their spelling and the type of what they refer to") {
  CHECK(steps_json(one_job("n: 5, announce: {s: {a: $n, b: 010, c: 7}}"))
        == steps_json(
          one_job("n: 5, signal_outputs: [{name: s, params: {a: {type: LONG, expression: n}, "
                  "b: {type: STRING, value: 010}, c: {type: LONG, value: 7}}}]")));
  CHECK(steps_json(one_job("wait_for: {s: {a: {'>=': 3}}, t: {}}"))
        == steps_json(one_job("signal_dependencies: [{name: s, match_params: {a: {operator: '>=', "
                              "param: {type: LONG, value: 3}}}, any_date_format: true}, "
                              "{name: t}]")));
}

TEST_CASE("a name of a key with another shape, or with a type, stays a param") {
  for (const auto* keys : {"schedule: nightly", "schedule: [1, 2]", "schedule: {cron: x, team: y}",
                           "schedule<string>: 0 6 * * *", "timezone: UTC", "on_failure: page",
                           "on_failure: {mail: true}", "retention: 30d", "due: 20260101",
                           "is_active: false", "params: {a: 1}", "alerting: {level: 1}"})
    CHECK_MESSAGE(read_good(workflow_with(keys)).workflow.params->size() == 1, keys);
  for (const auto* keys : {"retry: 3", "retry: {count: 3, backoff: 1}", "retry<pmap>: {errors: 1}",
                           "wait_for: {table: x}", "announce: true", "runs_on: linux"})
    CHECK_MESSAGE(read_good(jobs_with(one_job(keys))).workflow.steps[0].params->size() == 1, keys);
}

TEST_CASE("a key that the document reads as a param is both") {
  const auto x
    = read_good(workflow_with("schedule: 0 6 * * *\ntimezone: UTC\nx: $timezone")).workflow;
  CHECK(x.time_triggers->front().timezone == "UTC");
  CHECK(x.params->contains("timezone"));
  CHECK(!x.params->contains("schedule"));
}

TEST_CASE("a mistake within a shape is told once, with its line") {
  for (const auto* keys :
       {"schedule:\n  61 6 * * *", "schedule:\n  30 6 * *", "schedule: 0 6 * * *\ntimezone: Berlin",
        "schedule:\n- {evrey: 1h, cron: 0 6 * * *}", "time_triggers:\n- {type: CRON, crn: x}",
        "on_failure:\n  webhook: ops", "timeout:\n  -5s", "timeout:\n  1,5h"}) {
    const auto found = mistakes_of(workflow_with(keys));
    CHECK_MESSAGE(found.size() == 1, keys);
    CHECK_MESSAGE(found.front().starts_with("line 5, "), found.front());
  }
}

TEST_CASE("times are read whole") {
  for (const std::string text :
       {"1.5h", "1h30m", "1h30", "90m", "1 hour and 30 minutes", "PT1H30M"})
    CHECK(*model::duration_ms(*read_good(workflow_with("timeout: " + text)).workflow.timeout)
          == 5'400'000);
}

TEST_CASE("the example of each key is read as that key, unless only the strict format has it") {
  for (const auto& x : dsl::shaped_keys()) {
    if (x.example.empty() || x.name == "timezone")
      continue;
    auto line = std::string{x.name}.append(": ").append(x.example);
    // These only modify another key.
    line += x.name == "catchup" ? "\nschedule: '@daily'" : "";
    line += x.name == "wait_timeout" ? ", depends_on_past: true" : "";
    const auto job = x.scope.kinds == model::step_kind_set{model::step_kind::foreach}
                       ? "- foreach: {id: a, jobs: [], " + line + "}"
                       : one_job(line);
    const auto read = read_good(x.belongs_to({}) ? workflow_with(line) : jobs_with(job)).workflow;
    const auto& params = x.belongs_to({}) ? read.params : read.steps[0].params;
    CHECK_MESSAGE(params->contains(x.name) == x.is_strict_only, line);
  }
}

TEST_CASE("lines may end with a carriage return alone") {
  auto text = workflow_with("s: |\n  a\n  b");
  const auto clean = model::json_text(read_good(text));
  std::replace(text.begin(), text.end(), '\n', '\r');
  CHECK(model::json_text(read_good(text)) == clean);
}

} // namespace tutti::test
