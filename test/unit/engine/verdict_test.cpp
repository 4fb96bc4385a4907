#include "runtime/engine/rules/job/verdict.hpp"

#include <doctest/doctest.h>

namespace tutti::engine {

namespace {

using ending_kind = attempt_verdict::kind_type;

void check_in_all_places(const job_update& report, ending_kind expected,
                         const std::string& excerpt) {
  using enum job_ending::place_type;
  for (const auto place : {node, executor_pod, plain_pod}) {
    const auto verdict = judge_attempt({.report = report, .place = place});
    CHECK_MESSAGE((verdict.kind == expected), verdict.message);
    CHECK(verdict.failure.excerpt == excerpt);
  }
}

} // namespace

TEST_CASE("the verdict on a job does not depend on where it ran") {
  job_update report;
  report.phase = job_update::phase_type::ended;
  report.excerpt = "no such table";
  SUBCASE("an error") {
    report.exit_code = 3;
    check_in_all_places(report, ending_kind::user_failure, "no such table");
  }
  SUBCASE("a memory kill, whatever the job reports") {
    report.out_of_memory = true;
    report.outputs_json = R"({"failure": {"platform": true}})";
    check_in_all_places(report, ending_kind::user_failure, "");
  }
  SUBCASE("an interruption with the exit code 0") {
    report.phase = job_update::phase_type::lost;
    check_in_all_places(report, ending_kind::platform_failure, "");
  }
  SUBCASE("a lost output") {
    report.files.lost_output = "too large";
    check_in_all_places(report, ending_kind::non_retryable, "");
  }
  SUBCASE("a loss that an executor of the previous release has tolerated") {
    report.files.tolerated_loss = "too large";
    check_in_all_places(report, ending_kind::non_retryable, "");
  }
}

} // namespace tutti::engine
