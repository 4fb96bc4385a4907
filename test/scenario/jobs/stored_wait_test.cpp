#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/engine/state/old_step_wait.hpp"
#include "runtime/engine/state/timing.hpp"
#include "runtime/views/summary/timing.hpp"
#include "test/scenario/support/world.hpp"

/// What an attempt stores about its waits.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

class waiting_world : public world {
public:
  /// The step `a` meets a breakpoint, a signal, a permit and a slot.
  void start_gated_step() {
    push("jobs: [job: {id: a, type: shell, command: work, tags: [db], wait_for: {go: {}}, "
         "wait_timeout: 1h}]");
    limit_db(0);
    REQUIRE(add_breakpoint("a") == "added");
    start();
  }

  void limit_db(std::int32_t count) {
    change_tag_permit request;
    request.request.tag = "db";
    request.request.max_allowed = count;
    REQUIRE(ask(permits_entity(), std::move(request)));
  }

  void park() {
    job_update report;
    report.step_uuid = attempt().step_uuid;
    report.is_parked = true;
    post_news(step_entity("wf", 1, 1, "a"), make_message(std::move(report)));
    settle();
  }

  step_state attempt() const {
    const auto step = step_entity("wf", 1, 1, "a");
    return load_latest_attempt(step, reader().of(step)).value();
  }

  std::int64_t worked_ms() const {
    return views::summaries::timing_of_attempt(reader(), step_entity("wf", 1, 1, "a"), attempt(),
                                               now)
      .worked_ms;
  }

  step_wait wait() const { return wait_of(attempt(), model::step_type::shell); }
};

} // namespace

TEST_CASE("an attempt stores each wait, and keeps its time apart from the time of the work") {
  waiting_world w;
  w.start_gated_step();
  CHECK(w.attempt().wait == step_wait{.kind = wait_kind::breakpoint, .since = w.now});
  w.pass(10);
  w.resume("a");
  CHECK(w.attempt().wait
        == step_wait{.kind = wait_kind::signals, .since = w.now, .until = w.now + 3'600'000});
  w.pass(20);
  w.announce("go");
  CHECK(w.attempt().wait == step_wait{.kind = wait_kind::permits, .since = w.now});
  w.pass(30);
  CHECK(waited_ms(w.attempt(), wait_kind::permits, w.now) == 30'000);
  CHECK(w.worked_ms() == 0);
  w.limit_db(1);
  CHECK(w.attempt().wait == step_wait{.kind = wait_kind::slot, .since = w.now});
  w.pass(40);
  w.begins("a");
  CHECK(w.attempt().wait == step_wait{});
  w.pass(5);
  w.done("a");
  w.pass(100);

  const std::vector<waited_time> expected{{wait_kind::breakpoint, 10'000},
                                          {wait_kind::signals, 20'000},
                                          {wait_kind::permits, 30'000},
                                          {wait_kind::slot, 40'000}};
  CHECK(w.attempt().waited == expected);
  CHECK(w.worked_ms() == 5000);
  CHECK(!w.attempt().wait);
}

TEST_CASE("the pause of a parked process does not count as waiting for a process slot") {
  waiting_world w;
  w.push("jobs: [job: {id: a, type: shell, command: work}]");
  w.start();
  w.pass(3);
  w.begins("a");
  w.park();
  w.pass(20);
  wait_times expected;
  add_wait(expected, "rescheduled", 20'000);
  add_wait(expected, "process", 3000);
  CHECK(waits_of_attempt(w.attempt(), w.now) == expected);
}

TEST_CASE("a retry starts a new account, and its backoff belongs to no attempt") {
  waiting_world w;
  w.push("jobs: [job: {id: a, type: shell, command: work, retry: {errors: 1, backoff: 1m}}]");
  w.start();
  w.pass(7);
  w.user_error("a");
  CHECK(w.attempt().wait
        == step_wait{.kind = wait_kind::retry, .since = w.now, .until = w.now + 60'000});
  CHECK(waited_ms(w.attempt(), wait_kind::retry, w.now + 1000) == 0);
  w.pass(60);
  REQUIRE(w.attempt().attempt == 2);
  CHECK(w.attempt().waited.empty());
}

TEST_CASE("a wait from before protocol 7 is inferred, and counts from its start") {
  waiting_world w;
  // The step has waited for the signal `go` for 20 seconds.
  w.load_snapshot("protocol-6-signal-wait");
  const auto since = w.now - 20'000;
  CHECK(!w.attempt().wait);
  CHECK(w.wait().kind == wait_kind::signals);
  CHECK(w.wait().since == since);

  w.announce("go");
  CHECK(w.attempt().waits_for(wait_kind::permits));
  CHECK(waited_ms(w.attempt(), wait_kind::signals, w.now) == 20'000);
}
