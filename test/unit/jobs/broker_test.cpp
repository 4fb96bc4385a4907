#include "runtime/jobs/broker/broker.hpp"

#include <doctest/doctest.h>

using namespace tutti;
using namespace tutti::jobs;
using engine::report_status;

namespace {

engine::worker_order offer_of(std::int64_t instance) {
  return {.type = "t",
          .job = {.step = engine::step_entity("w", instance, 1, "a"), .fence = 1},
          .since = instance};
}

worker_demand demand() {
  return {.type = "t", .worker = "x", .capacity = 9, .lease_ms = 8000, .take = 9};
}

} // namespace

TEST_CASE("a full broker reads params from rows, and defers further jobs") {
  const auto load = [](const job_ticket& x) {
    return engine::worker_job{.step = x.step, .params_json = "read"};
  };
  broker rules{{.load = load, .limits = {.queued_max = 2, .queued_max_bytes = 0}}};
  rules.carry_out({offer_of(2), offer_of(1), offer_of(3)});
  rules.advance(1, 1);
  rules.poll(1, demand());
  const auto out = rules.take_output();
  REQUIRE(out.answers.at(0).jobs.size() == 2);
  CHECK(out.answers[0].jobs[0].step.instance_id == 1);
  CHECK(out.answers[0].jobs[0].params_json == "read");
  CHECK((out.reports.at(0).what.status == report_status::deferred));
}

TEST_CASE("a hand-out is reported until its step answers, and then the broker falls idle") {
  broker rules{broker_setup{}};
  rules.carry_out({offer_of(1)});
  rules.poll(1, demand());
  const auto reports_at = [&](engine::time_ms now) {
    rules.advance(now, now);
    return rules.take_output().reports.size();
  };
  CHECK(reports_at(99) == 0);
  CHECK(reports_at(100) == 1);
  CHECK(reports_at(1100) == 1);
  rules.confirm({offer_of(1).job.step, 1}, report_status::taken);
  CHECK(reports_at(60'000) == 0);
  CHECK(!rules.next_due().has_value());
}

TEST_CASE("jobs that another node grants too late are released") {
  broker front{{.node = 1}};
  broker back{{.node = 2}};
  back.carry_out({offer_of(1)});
  front.on_frame(2, back.take_output().frames.at(0).second);
  front.poll(1, demand());
  back.on_frame(1, front.take_output().frames.at(0).second);
  front.advance(1000, 1000);
  CHECK(front.take_output().answers.at(0).jobs.empty());
  front.on_frame(2, back.take_output().frames.at(0).second);
  front.advance(1001, 1001);
  CHECK((front.take_output().reports.at(0).what.status == report_status::released));
}

TEST_CASE("the first verdict to stop ends a wait at once, and later ones do not") {
  broker rules{broker_setup{}};
  auto who = demand();
  who.wait_ms = 5000;
  step_report beat{offer_of(1).job.step, {.fence = 1}};
  const auto wait_after = [&](engine::report_verdict verdict) {
    rules.screen(who, beat);
    return rules.settle(who, {beat.step, 1}, report_status::running, verdict);
  };
  CHECK(wait_after(engine::report_verdict::accepted) == 5000);
  CHECK(!rules.screen(who, beat));
  CHECK(wait_after(engine::report_verdict::stop) == 0);
  CHECK(rules.screen(who, beat));
  CHECK(wait_after(engine::report_verdict::stop) == 5000);
}

TEST_CASE("the jobs of a shard go with its lead") {
  broker rules{broker_setup{}};
  rules.carry_out({offer_of(1)});
  rules.drop_shard(0);
  rules.poll(1, demand());
  CHECK(rules.take_output().answers.at(0).jobs.empty());
}
