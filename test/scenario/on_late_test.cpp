#include "runtime/views/survey/deadlines.hpp"
#include "test/scenario/support/world.hpp"

/// When `on_late` starts. The clock starts at 22:13:20, so the deadline is 100 seconds away.
namespace tutti::scenario {

using namespace engine;

namespace {

/// Also does the node's part: it answers `check_deadlines` with a forecast.
class deadline_world : public world {
public:
  /// False: the forecasts wait in `reports`.
  bool delivers = true;
  std::vector<deadlines_checked> reports;

  void deliver(const deadlines_checked& report) {
    post_news(workflow_entity("wf"), make_message(report));
    settle();
  }

  bool has_alert(const run_at& of = {}) const { return has_job("on_late", of); }

protected:
  void on_effect(const entity_id& by, const effect& what) override {
    world::on_effect(by, what);
    if (!std::holds_alternative<check_deadlines>(what))
      return;
    reports.push_back(views::survey::find_late_runs(reader(), by.workflow_id, now).value());
    if (delivers)
      post_news(by, make_message(reports.back()));
  }
};

std::string due_soon(const std::string& keys = "schedule: '0 0 1 1 *'") {
  return "\n    due: '22:15'\n    on_late: {job: {type: shell, command: page, params: {said: "
         "$run_message}}}"
         "\n    "
         + keys + "\n    " + one_job();
}

} // namespace

TEST_CASE("on_late starts once for a run that passes its deadline, and leaves its result") {
  deadline_world w;
  w.push(due_soon());
  w.start();
  w.pass(99);
  CHECK_FALSE(w.has_alert());
  w.pass(2);
  CHECK(w.step_param("on_late", "said").starts_with("\"wf/1 is late (due at 22:15)"));
  w.user_error("on_late");
  w.deliver(w.reports.back());
  w.pass(600);
  w.done("a");
  CHECK(w.attempts("on_late") == "#1 FATALLY_FAILED");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("on_late starts early for a run that usually takes longer than the time left") {
  deadline_world w;
  w.push(due_soon());
  w.start();
  w.begins("a");
  w.pass(60);
  w.done("a");
  w.start();
  w.pass(1);
  CHECK(w.run(1) == "SUCCEEDED");
  CHECK(w.step_param("on_late", "said", 2).starts_with("\"wf/2 will be at least 2"));
}

TEST_CASE("a queued run that was reported as late is not reported again when it starts") {
  deadline_world w;
  w.push(due_soon());
  w.starts(2);
  w.pass(101);
  CHECK(w.has_alert({0, 1}));
  w.done("on_late");
  w.done("a");
  w.pass(120);
  CHECK(w.has_job("a", 2));
  CHECK_FALSE(w.has_alert(2));
  CHECK_FALSE(w.has_alert({0, 2}));
}

TEST_CASE("a workflow without a schedule is reported once if no run has started by its deadline") {
  deadline_world w;
  w.push(due_soon(""));
  w.pass(99);
  CHECK_FALSE(w.has_alert({0, 1}));
  w.pass(600);
  CHECK(w.has_alert({0, 1}));
  CHECK_FALSE(w.has_alert({0, 2}));
}

TEST_CASE("a run that has failed is reported once, at its deadline") {
  deadline_world w;
  w.push(due_soon());
  w.start();
  w.kill();
  w.pass(99);
  CHECK_FALSE(w.has_alert({0, 1}));
  w.pass(2);
  CHECK(w.step_param("on_late", "said", {0, 1})
        == "\"wf/1 is late (due at 22:15): it is FAILED and has not been restarted\"");
  w.restart();
  w.pass(120);
  CHECK_FALSE(w.has_alert({1, 2}));
  CHECK_FALSE(w.has_alert({0, 2}));
}

TEST_CASE("a failed run is not reported if a restart or a newer run has succeeded in time") {
  deadline_world w;
  w.push(due_soon());
  w.starts(2);
  w.kill(1);
  w.kill(2);
  w.restart(run_policy::restart_from_incomplete, 2);
  w.done("a", 2);
  w.start();
  w.stop(3);
  w.pass(600);
  CHECK_FALSE(w.has_alert({0, 1}));
}

TEST_CASE("a late run is not reported again when it fails") {
  deadline_world w;
  w.push(due_soon());
  w.start();
  w.pass(101);
  w.done("on_late");
  w.kill();
  w.pass(600);
  CHECK(w.run() == "FAILED");
  CHECK_FALSE(w.has_alert({0, 1}));
}

TEST_CASE("a disabled schedule is reported on the days on which it would have started a run") {
  deadline_world w;
  // The clock starts on a Tuesday.
  w.push(due_soon("schedule: '14 22 * * WED'\n    time_trigger_disabled: true"));
  w.pass(86'400);
  CHECK_FALSE(w.has_alert({0, 1}));
  w.pass(101);
  CHECK(w.step_param("on_late", "said", {0, 1}).ends_with("its schedule is disabled\""));
  w.pass(86'400);
  CHECK_FALSE(w.has_alert({0, 2}));
}

TEST_CASE("a held time is reported although it has no run") {
  deadline_world w;
  auto request = definition(due_soon("schedule: '14 22 * * *'"));
  request.workflow.hold_triggers = true;
  REQUIRE(w.ask(workflow_entity("wf"), push_definition{request, {"ana", {}, false}}));
  REQUIRE(w.ask(workflow_entity("wf"), pause_workflow{true, "ana"}));
  w.pass(101);
  CHECK(w.step_param("on_late", "said", {0, 1}).find("schedule is held") != std::string::npos);
}

TEST_CASE("an outdated report of a missing run takes no alert from a later run") {
  deadline_world w;
  w.push(due_soon("run_strategy: parallel"));
  const auto outdated = views::survey::find_late_runs(w.reader(), "wf", w.now + 101'000).value();
  REQUIRE(outdated.late.size() == 1);
  w.start();
  w.deliver(outdated);
  w.start();
  w.pass(101);
  CHECK_FALSE(w.has_alert({0, 1}));
  CHECK(w.has_alert(1));
  CHECK(w.has_alert(2));
}

TEST_CASE("a forecast that is lost is requested again") {
  deadline_world w;
  w.push(due_soon());
  w.start();
  w.delivers = false;
  w.pass(110);
  w.delivers = true;
  w.pass(15);
  CHECK(w.has_alert());
}

TEST_CASE("a slow forecast from before a run was created does not end the checks") {
  deadline_world w;
  w.delivers = false;
  w.push(due_soon());
  w.pass(1);
  w.start();
  w.pass(1);
  REQUIRE(w.reports.size() == 2);
  w.delivers = true;
  w.deliver(w.reports[0]);
  w.pass(99);
  CHECK(w.has_alert());
}

TEST_CASE("a forecast that arrives after an older one still brings the next check forward") {
  deadline_world w;
  w.delivers = false;
  w.push(due_soon());
  w.pass(90);
  w.start();
  w.pass(1);
  w.delivers = true;
  w.deliver(w.reports.front());
  w.deliver(w.reports.back());
  w.pass(10);
  CHECK(w.has_alert());
}

} // namespace tutti::scenario
