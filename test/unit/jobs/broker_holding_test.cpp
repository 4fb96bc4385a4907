#include "runtime/jobs/broker/broker.hpp"

#include <doctest/doctest.h>

using namespace tutti;
using namespace tutti::jobs;

namespace {

constexpr std::int64_t resumed_lease_ms = 11'000;

/// A new broker. Job 1 is held by a worker with one place, and job 2 waits.
struct restarted_broker {
  broker rules{broker_setup{}};
  worker_demand who{.type = "t", .worker = "x", .capacity = 1, .lease_ms = 8000, .take = 9};
  std::uint64_t polls = 0;

  restarted_broker() { rules.carry_out({{.type = "t", .job = job(2)}}); }

  static engine::worker_job job(std::int64_t instance) {
    return {.step = engine::step_entity("w", instance, 1, "a"), .fence = 1};
  }

  void resume() {
    rules.carry_out({{.kind = engine::worker_order::kind_type::hold,
                      .type = "t",
                      .job = job(1),
                      .holder = "x",
                      .lease_ms = resumed_lease_ms}});
  }

  std::size_t take() {
    rules.poll(++polls, who);
    return rules.take_output().answers.at(0).jobs.size();
  }
};

} // namespace

TEST_CASE_FIXTURE(restarted_broker, "a job whose step resumes takes a place at its worker") {
  SUBCASE("who comes later") {}
  SUBCASE("who is connected") {
    REQUIRE(rules.admit(who).has_value());
  }
  resume();
  rules.advance(resumed_lease_ms - 1, 0);
  CHECK(take() == 0);
  who.worker = "y";
  CHECK(take() == 1);
}

TEST_CASE_FIXTURE(restarted_broker, "the place of a resumed job is free again") {
  resume();
  SUBCASE("when the job ends before its worker comes") {
    rules.carry_out(
      {{.kind = engine::worker_order::kind_type::revoke, .type = "t", .job = job(1)}});
  }
  SUBCASE("when the lease ends before its worker comes") {
    rules.advance(resumed_lease_ms, 0);
  }
  SUBCASE("when its worker reports to another node for a whole lease") {
    CHECK(take() == 0);
    rules.advance(resumed_lease_ms, 0);
  }
  CHECK(take() == 1);
  CHECK(rules.counts().expired_total == 0);
}

TEST_CASE_FIXTURE(restarted_broker, "the holder of a resumed job does not count as connected") {
  resume();
  CHECK(find_served(rules.counts(), "t") == nullptr);
}

TEST_CASE_FIXTURE(restarted_broker, "a step that resumes during a heartbeat holds back no other") {
  step_report other{job(3).step, {.fence = 1}};
  step_report beat{job(1).step, {.fence = 1}};
  rules.screen(who, other);
  rules.screen(who, beat);
  resume();
  rules.settle(who, {beat.step, 1}, engine::report_status::running,
               engine::report_verdict::accepted);
  rules.advance(2000, 0);
  CHECK(rules.screen(who, beat));
}
