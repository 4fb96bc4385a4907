#include "test/unit/dsl/reading.hpp"

#include <doctest/doctest.h>

using namespace tutti;

namespace {

/// The errors and hints of a workflow with these keys, one after the other.
std::string scalar_messages(const std::string& keys, const std::string& format = "tutti: 2\n") {
  const auto jobs = keys.find("jobs") == std::string::npos ? ", jobs: [job: {id: a, type: noop}]"
                                                           : "";
  std::vector<dsl::mistake> hints;
  const auto read = dsl::read_workflow(format + "workflow: {id: w, " + keys + jobs + "}", {},
                                       &hints);
  std::string out;
  for (const auto& hint : hints)
    out += "hint: " + hint.message;
  if (!read)
    for (const auto& detail : read.error().details)
      out += "error: " + detail;
  return out;
}

bool fails_with(const std::string& messages, std::string_view part) {
  return messages.starts_with("error") && messages.find(part) != std::string::npos;
}

std::string python_job_with(const std::string& args) {
  return "jobs: [job: {id: a, python: {function: 'm:f', args: {" + args + "}}}]";
}

} // namespace

TEST_CASE("ordinary unquoted values need no quotes, and get no hint") {
  CHECK(scalar_messages("params: {a: NO, b: 1.50, c: 0123, d: [1, 0.5], e: [DE, NO], f: 1e-3, "
                        "g: 1_000, h<boolean>: yes, i<string>: 3.10}")
        == "");
  CHECK(scalar_messages(python_job_with("rate: 1e-3, country: NO, zip: 01234, n: 10.00")) == "");
  CHECK(scalar_messages("jobs: [job: {id: a, sql: {connection: db, query: 'select :p', "
                        "params: {p: 1.50}}}]")
        == "");
}

TEST_CASE("a value with two meanings for typed code is rejected with both ways to write it") {
  CHECK(fails_with(scalar_messages(python_job_with("version: 3.10")), "write 3.1 for a number"));
  CHECK(fails_with(scalar_messages(python_job_with("dry_run: no")), "write false or \"no\""));
  CHECK(
    fails_with(scalar_messages("params: {dry_run: no}, " + python_job_with("dry_run: $dry_run")),
               "write false or \"no\""));
  CHECK(fails_with(scalar_messages("jobs: [foreach: {id: each, loop_params: {v: [3.9, 3.10]}, "
                                   + python_job_with("v: $v") + "}]"),
                   "\"3.10\" for a string"));
}

TEST_CASE("a param with the value no is rejected if a condition reads it") {
  const std::string jobs = "jobs: [job: {id: a, type: shell, script: work, if: $dry_run}]";
  CHECK(fails_with(scalar_messages("params: {dry_run: no}, " + jobs), "write false or \"no\""));
  CHECK_FALSE(scalar_messages("params: {dry_run: false}, " + jobs).starts_with("error"));
}

TEST_CASE("a count or a duration cannot be an octal number") {
  for (const auto* keys : {"timeout: 010", "step_concurrency: 010", "params: {n<long>: 010}"})
    CHECK(fails_with(scalar_messages(keys), "without a leading zero"));
}

TEST_CASE("an interval in months and an age without a unit are rejected in both formats") {
  for (const auto* format : {"tutti: 2\n", ""}) {
    CHECK(fails_with(scalar_messages("schedule: {every: 1M}", format), "months or minutes"));
    CHECK(fails_with(scalar_messages("schedule: {every: 1month}", format), "duration"));
    CHECK(fails_with(scalar_messages("retention: {max_age: 7}", format), "7d"));
  }
}
