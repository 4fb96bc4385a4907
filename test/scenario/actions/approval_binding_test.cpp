#include "test/scenario/actions/binding_world.hpp"

#include <algorithm>

/// An approval is bound to what was approved: when it asks again, and which actions it rules out.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

// -- what keeps an answer, and what asks again ----------------------------------------------------

TEST_CASE("retrying a failed step with the approved values needs no new approval") {
  binding_world w;
  w.fail_approved_payment();
  REQUIRE(w.restart() == "CREATED");
  w.kill_step("pay");
  REQUIRE(w.restart_step("pay") == "CREATED");
  w.kill_step("pay");
  REQUIRE(w.restart(as_retry, {}, R"({"amount": {"value": 100, "type": "LONG"}})") == "CREATED");
  w.kill_step("pay");
  REQUIRE(w.restart_in("latest") == "CREATED");
  w.done("pay");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("a restart with other params asks again, and says why") {
  binding_world w;
  w.fail_approved_payment();
  REQUIRE(w.restart(as_retry, {}, other_amount) == "CREATED");
  CHECK(w.asks() == "Pay 999");
  CHECK(w.tells("The approval [ok] asks again, because the params [amount] have changed."));
  CHECK(w.shown("params") == R"({"amount":999})");
  CHECK_FALSE(w.has_job("pay"));
  w.approve();
  CHECK(w.step_param("pay", "seen") == "999");
}

TEST_CASE("a restart cannot give an approved run another date") {
  binding_world w;
  w.fail_approved_payment();
  CHECK(w.restart(as_retry, {}, R"({"RUN_DATE": {"value": "20200101", "type": "STRING"}})")
        == "400");
  CHECK_FALSE(w.has_job("pay"));
}

TEST_CASE("a restart in another version asks again") {
  binding_world w;
  w.fail_approved_payment();
  w.push(bound_chain(bound_gate() + bound_shell("pay", {}, "fixed: true")));
  REQUIRE(w.restart_in("latest") == "CREATED");
  CHECK(w.tells("because the version has changed from 1 to 2"));
  CHECK(w.shown("workflow_version_id") == "2");
}

TEST_CASE("a step that has succeeded runs again only after a new approval") {
  binding_world w;
  w.begin(bound_chain(bound_gate("failure_mode: IGNORE_FAILURE") + bound_shell("pay")));
  w.approve();
  w.done("pay");
  REQUIRE(w.restart_step("pay") == "CREATED");
  CHECK(w.tells("because step [pay] was complete and runs again"));
  w.reject();
  CHECK(w.steps() == "pay NC, ok#1 FATALLY_FAILED");
}

TEST_CASE("asking again repeats no complete step, even after a rejection in between") {
  binding_world w;
  w.begin(bound_chain(bound_gate("failure_mode: IGNORE_FAILURE") + bound_plain("pay")
                      + bound_shell("mail")));
  w.approve();
  w.done("pay");
  w.kill_step("mail");
  REQUIRE(w.restart_keeping("pay", other_amount) == "CREATED");
  for (auto rejections = 0; rejections < 2; ++rejections) {
    w.reject();
    CHECK(w.steps() == "mail NC, ok#1 FATALLY_FAILED");
    REQUIRE(w.restart() == "CREATED");
  }
  w.approve();
  w.done("mail");
  CHECK(w.steps() == "mail#1 SUCCEEDED, ok#1 SUCCEEDED");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("a new answer selects the steps that the earlier one had passed by") {
  binding_world w;
  w.begin(bound_chain(bound_gate("failure_mode: IGNORE_FAILURE")
                      + bound_shell("pay", "if: ok__approved")));
  w.reject();
  REQUIRE(w.run() == "SUCCEEDED");
  REQUIRE(w.restart(as_retry, {}, other_amount) == "CREATED");
  w.approve();
  CHECK(w.has_job("pay"));
}

TEST_CASE("an override is shown to the approver, and dropping it asks again") {
  binding_world w;
  w.fail_approved_payment();
  REQUIRE(w.restart_step("pay", {}, as_retry, other_amount) == "CREATED");
  CHECK(w.shown("overrides") == R"({"pay.amount":"999"})");
  w.approve();
  w.kill_step("pay");
  REQUIRE(w.restart_step("pay", {}, as_retry, other_amount) == "CREATED");
  w.kill_step("pay");
  REQUIRE(w.restart() == "CREATED");
  CHECK(w.tells("because step [pay] gets other params"));
  CHECK(w.shown("overrides") == "{}");
}

TEST_CASE("a side branch that runs again makes the approval ask, and its outputs are shown") {
  binding_world w;
  w.begin("params: {amount: 100}\njobs: [" + bound_gate("transition: [pay]")
          + bound_shell("rate", "transition: [pay]", "fx: 1") + bound_shell("pay") + "]");
  w.done("rate", {}, R"({"fx": 2})");
  CHECK(w.shown("upstream").find(R"("outputs":{"fx":2})") != std::string::npos);
  w.approve();
  w.kill_step("pay");
  REQUIRE(w.restart_step("rate") == "CREATED");
  w.done("rate");
  CHECK(w.asks() == "Pay 100");
  CHECK_FALSE(w.has_job("pay"));
}

TEST_CASE("the restart of an unrelated step keeps the answer, and wakes no approved step") {
  binding_world w;
  const auto jobs = "params: {amount: 100}\njobs: [" + bound_gate("transition: [pay]")
                    + bound_shell("pay") + bound_shell("other") + "]";
  w.begin(jobs);
  w.approve();
  w.kill_step("pay");
  w.kill_step("other");
  REQUIRE(w.restart_step("other", {}, as_retry, other_amount) == "CREATED");
  CHECK(w.asks().empty());
  w.kill_step("other");
  w.push(jobs);
  restart_instance order;
  order.policy = run_policy::restart_from_specific;
  order.restart.emplace().restart_path.push_back({"wf", 1, "other"});
  order.restart->restart_policy = order.policy;
  order.version = restart_version{.name = "latest"};
  REQUIRE(w.restart_with(order));
  CHECK(w.restart_step("pay") == "400");
  w.approve();
  CHECK_FALSE(w.has_job("pay"));
  CHECK(w.restart_step("pay") == "CREATED");
  CHECK(w.has_job("pay"));
}

TEST_CASE("a skip asks again only if it replaces a value that another step reads") {
  binding_world w;
  w.begin(bound_chain(bound_gate() + bound_shell("note") + bound_shell("rate", {}, "fx: 1")
                      + bound_shell("pay", {}, "at: '${fx@rate}'")));
  w.approve();
  CHECK(w.skip("note") == "#1 SKIPPED");
  CHECK(w.skip("rate") == "400");
  w.kill_step("rate");
  CHECK(w.skip("rate") == "restarted in run 2");
  CHECK(w.tells("because skipping step [rate] replaces its outputs"));
  CHECK_FALSE(w.has_job("pay"));
}

TEST_CASE("a run in progress retries an approved step, but takes no override for it") {
  binding_world w;
  w.begin("params: {amount: 100}\njobs: [" + bound_gate("transition: [pay]") + bound_shell("pay")
          + bound_shell("other") + "]");
  w.approve();
  w.kill_step("pay");
  CHECK(w.restart_step("pay", {}, as_retry, other_amount) == "400");
  CHECK(w.restart_step("pay") == "CREATED");
}

// -- kept results ---------------------------------------------------------------------------------

TEST_CASE("no kept output of other params reaches a step after the approval") {
  const auto calc = bound_shell("calc", {}, "total: 0");
  const auto pay = bound_shell("pay", {}, "sum: '${total@calc}'");
  const auto before = bound_chain(calc + bound_gate() + pay);
  const auto after = bound_chain(bound_gate() + calc + pay);
  for (const auto is_upstream : {false, true}) {
    const auto& definition = is_upstream ? before : after;
    binding_world w;
    w.begin(definition);
    if (!is_upstream)
      w.approve();
    w.done("calc", {}, R"({"total": 100})");
    if (is_upstream)
      w.approve();
    w.kill_step("pay");
    CHECK(w.restart_keeping("calc", other_amount) == "400");
    w.push(definition + "\ndescription: fixed");
    REQUIRE(w.restart_in("latest") == "CREATED");
    CHECK(w.shown("upstream").find(R"("outputs":{"total":100})") != std::string::npos);
    w.reject();
    CHECK(w.restart(run_policy::restart_from_beginning, {}, other_amount) == "CREATED");
  }
}

TEST_CASE("no approved step follows a step that has used other params, whatever it reads") {
  const auto prepare = bound_shell("prepare");
  const auto pay = bound_plain("pay");
  const auto flat = prepare + bound_gate() + pay;
  const auto in_loop = prepare + bound_loop(bound_gate() + pay);
  for (const auto& jobs : {flat, in_loop}) {
    binding_world w;
    w.begin(bound_chain(jobs));
    w.done("prepare");
    w.stop();
    CHECK(w.restart_keeping("prepare", other_amount) == "400");
    CHECK(w.restart_keeping("prepare", R"({"note": {"value": "x", "type": "STRING"}})")
          == "CREATED");
  }
  binding_world w;
  w.begin(bound_chain(bound_loop(bound_gate() + prepare) + pay));
  w.approve(w.item(1));
  w.done("prepare", w.item(1));
  w.stop();
  CHECK(w.restart(as_retry, {}, other_amount) == "400");
}

TEST_CASE("a branch that other params or conditions chose does not continue") {
  const auto with_limit = [](const std::string& limit) {
    return "params: {amount: 100}\njobs: ["
           + bound_gate("transition: ['IF amount > " + limit + " THEN big', 'OTHERWISE prepare']")
           + bound_plain("prepare", "transition: [pay]") + bound_shell("pay") + bound_shell("big")
           + "]";
  };
  binding_world w;
  w.begin(with_limit("500"));
  w.approve();
  w.done("prepare");
  w.kill_step("pay");
  CHECK(w.restart_keeping("prepare", other_amount) == "400");
  w.push(with_limit("50"));
  CHECK(w.restart_in("latest") == "400");
  w.push(with_limit("500") + "\ndescription: fixed");
  CHECK(w.restart_in("latest") == "CREATED");
}

TEST_CASE("the description of a deciding step does not keep a run from restarting") {
  const auto with_keys = [](const std::string& keys) {
    return bound_chain(bound_shell("risk", keys, "score: 99") + bound_gate("if: risk__score > 50")
                       + bound_shell("pay"));
  };
  binding_world w;
  w.begin(with_keys(""));
  w.done("risk");
  w.approve();
  w.kill_step("pay");
  w.push(with_keys("description: Scores it"));
  REQUIRE(w.restart() == "CREATED");
  w.kill_step("pay");
  CHECK(w.restart_in("latest") == "CREATED");
}

TEST_CASE("an iteration passes on no kept output of other params") {
  binding_world w;
  w.begin(bound_chain(bound_gate()
                      + bound_loop(bound_shell("calc", {}, "total: 0")
                                   + bound_shell("pay", {}, "sum: '${total@calc}'"))));
  w.approve();
  w.done("calc", w.item(1));
  w.stop();
  CHECK(w.restart(as_retry, {}, other_amount) == "400");
  CHECK(w.restart() == "CREATED");
}

TEST_CASE("no kept output of the earlier answer reaches a step after the approval") {
  binding_world w;
  w.begin(bound_chain(bound_gate({}, "inputs: {sum: {type: integer, default: 5}}")
                      + bound_shell("calc", {}, "total: '${sum@ok}'")
                      + bound_shell("pay", {}, "sum: '${total@calc}'")));
  w.approve();
  w.done("calc");
  w.done("pay");
  CHECK(w.restart_step("pay") == "400");
  REQUIRE(w.restart_step("calc") == "CREATED");
  CHECK(w.asks() == "Pay 100");
}

TEST_CASE("a branch that the earlier answer chose does not continue under a new one") {
  binding_world w;
  w.begin("params: {amount: 100}\njobs: ["
          + bound_gate(R"(transition: ["IF ok__send THEN prepare", "OTHERWISE cancel"])",
                       "inputs: {send: {type: boolean, default: true}}")
          + bound_plain("prepare", "transition: [pay]") + bound_shell("pay") + bound_shell("cancel")
          + "]");
  w.approve();
  w.kill_step("prepare");
  REQUIRE(w.restart(as_retry, {}, other_amount) == "CREATED");
  w.approve();
  w.done("prepare");
  w.kill_step("pay");
  CHECK(w.restart_keeping("prepare", R"({"amount": {"value": 5, "type": "LONG"}})") == "400");
  CHECK(w.restart_step("prepare") == "400");
  CHECK(w.restart() == "CREATED");
}

// -- conditions and versions ----------------------------------------------------------------------

TEST_CASE("no action on the step that chose an approval leads around a rejection") {
  binding_world w;
  w.begin(bound_fork());
  CHECK(w.skip("risk") == "400");
  w.done("risk", {}, R"({"score": 99})");
  w.reject();
  CHECK(w.skip("risk") == "400");
  CHECK(w.restart_step("risk", {}, as_retry, other_amount) == "400");
  CHECK(w.restart_step("small") == "400");
  CHECK(w.restart_step("ok", {}, as_retry, other_amount) == "400");
  REQUIRE(w.restart(as_retry, {}, other_amount) == "CREATED");
  w.done("risk", {}, R"({"score": 99})");
  CHECK(w.asks() == "Pay 999");
}

TEST_CASE("the decision that no approval is needed is not kept for other values") {
  binding_world w;
  w.begin(bound_fork());
  w.done("risk", {}, R"({"score": 1})");
  w.kill_step("small");
  CHECK(w.restart_keeping("risk", other_amount) == "400");
  CHECK(w.restart_step("small", {}, as_retry, other_amount) == "400");
  CHECK(w.restart_step("big") == "400");
  REQUIRE(w.restart() == "CREATED");
  w.kill_step("small");
  CHECK(w.restart(run_policy::restart_from_beginning, {}, other_amount) == "CREATED");
}

TEST_CASE("the condition of an approval is evaluated again for other params") {
  binding_world w;
  w.begin(bound_chain(bound_gate("if: amount > 500") + bound_shell("pay")));
  w.kill_step("pay");
  REQUIRE(w.restart(as_retry, {}, other_amount) == "CREATED");
  CHECK(w.asks() == "Pay 999");
  CHECK_FALSE(w.has_job("pay"));
}

TEST_CASE("a step before an unconditional approval can be skipped, which the approver sees") {
  binding_world w;
  w.begin(bound_chain(bound_shell("lint") + bound_gate() + bound_shell("pay")));
  CHECK(w.skip("lint") == "#1 SKIPPED");
  CHECK(w.shown("upstream").find("SKIPPED") != std::string::npos);
}

TEST_CASE("an older version does not lead around a new approval or other approvers") {
  binding_world w;
  w.begin(bound_chain(bound_shell("pay")));
  w.kill_step("pay");
  w.push(bound_chain(bound_gate({}, "approvers: [ana]") + bound_shell("pay")));
  CHECK(w.restart() == "400");
  CHECK(w.restart(run_policy::restart_from_beginning, {}, other_amount) == "400");
  REQUIRE(w.restart_in("active") == "CREATED");
  w.reject();
  CHECK(w.restart_in("1") == "400");
  w.push(bound_chain(bound_gate({}, "approvers: [ana]") + bound_shell("pay", {}, "fixed: true")));
  REQUIRE(w.restart() == "CREATED");
  w.reject();
  w.push(bound_chain(bound_gate({}, "approvers: [bo]") + bound_shell("pay")));
  CHECK(w.restart() == "400");
}

TEST_CASE("an older version does not lead around a changed threshold, timeout or deciding step") {
  const auto pay = bound_shell("pay");
  const auto with_limit = [&](const std::string& limit) {
    return bound_chain(bound_gate("if: amount > limit") + pay, "limit: " + limit);
  };
  const auto with_approver = [&](const std::string& user) {
    return bound_chain(bound_gate({}, "approvers: [$who]") + pay, "who: " + user);
  };
  const auto with_timeout = [&](const std::string& timeout) {
    return bound_chain(bound_gate({}, "on_timeout: approve, timeout: " + timeout) + pay);
  };
  const auto with_score = [&](const std::string& score) {
    return bound_chain(bound_shell("risk", {}, "score: " + score)
                       + bound_gate("if: risk__score > 50") + pay);
  };
  for (const auto& [older, current] : {std::pair{with_limit("1000"), with_limit("10")},
                                       {with_approver("bo"), with_approver("fin")},
                                       {with_timeout("1h"), with_timeout("3d")},
                                       {with_score("0"), with_score("99")}}) {
    binding_world w;
    w.begin(older);
    w.stop();
    w.push(std::string{older}.insert(older.find("amount: 100"), "unrelated: 1, "));
    REQUIRE(w.restart(run_policy::restart_from_beginning) == "CREATED");
    w.stop();
    w.push(current);
    CHECK(w.restart(run_policy::restart_from_beginning) == "400");
  }
}

// -- loops and subworkflows -----------------------------------------------------------------------

TEST_CASE("an approved loop retries failed iterations, and repeats none without a new answer") {
  binding_world w;
  w.begin(bound_chain(bound_gate() + bound_loop(bound_shell("pay"))));
  w.approve();
  const auto first = w.item(1);
  const auto second = w.item(2);
  w.done("pay", first);
  CHECK(w.restart_step("pay", first) == "400");
  CHECK(w.retry_iterations(1, true) == "400");
  w.kill_step("pay", second);
  REQUIRE(w.restart_step("pay", second) == "CREATED");
  w.kill_step("pay", second);
  REQUIRE(w.retry_iterations(2, false) == "CREATED");
  w.kill_step("pay", second);
  REQUIRE(w.restart_step("pay", first) == "CREATED");
  CHECK(w.asks() == "Pay 100");
  CHECK_FALSE(w.has_job("pay", first));
}

TEST_CASE("params for an iteration of an approved loop are shown to the approver") {
  binding_world w;
  w.begin(bound_chain(bound_gate() + bound_loop(bound_shell("pay"))));
  w.approve();
  const auto second = w.item(2);
  w.done("pay", w.item(1));
  w.kill_step("pay", second);
  REQUIRE(w.restart(as_retry, second, other_amount) == "CREATED");
  CHECK(w.shown("overrides") == R"({"f[2].amount":"999"})");
}

TEST_CASE("a subworkflow in progress takes no override under its parent's approval") {
  binding_world w;
  w.push("params: {amount: 0}\njobs: [" + bound_shell("pay") + bound_shell("other") + "]",
         {.workflow = "child"});
  w.begin(bound_chain(bound_gate() + "subworkflow: {id: c, workflow_id: child}"));
  w.approve();
  w.kill_step("pay", w.child());
  CHECK(w.restart_step("pay", w.child(), as_retry, other_amount) == "400");
  REQUIRE(w.restart_step("pay", w.child()) == "CREATED");
  w.done("pay", w.child());
  w.kill_step("other", w.child());
  REQUIRE(w.restart_step("other", w.child()) == "CREATED");
  w.done("other", w.child());
  REQUIRE(w.restart_step("pay", w.child()) == "CREATED");
  CHECK(w.asks() == "Pay 100");
}

TEST_CASE("an approval in a subworkflow asks again for other params or upstream results") {
  binding_world w;
  w.push(bound_chain(bound_gate() + bound_shell("pay")), {.workflow = "child"});
  w.begin(bound_chain(bound_shell("build") + "subworkflow: {id: c, workflow_id: child}"));
  w.done("build");
  w.approve(w.child());
  w.kill_step("pay", w.child());
  REQUIRE(w.restart() == "CREATED");
  w.kill_step("pay", w.child());
  REQUIRE(w.restart_step("build") == "CREATED");
  w.done("build");
  CHECK(w.asks(w.child()) == "Pay 100");
  w.approve(w.child());
  w.kill_step("pay", w.child());
  REQUIRE(w.restart(as_retry, {}, other_amount) == "CREATED");
  w.done("build");
  CHECK(w.asks(w.child()) == "Pay 999");
}

// -- who answers, and to which request ------------------------------------------------------------

TEST_CASE("the starter and whoever changes the values are excluded, but not who retries") {
  binding_world w;
  w.push(bound_chain(bound_loop(bound_gate({}, "exclude_starter: true"))));
  auto order = w.start_order();
  order.request.initiator.user = model::user{"ana", {}, false};
  REQUIRE(w.start_with(order));
  for (const auto& [user, given] : {std::pair{"bo", "{}"}, {"cy", other_amount}, {"di", "{}"}}) {
    w.stop();
    w.restart_as(user, given);
  }
  CHECK(views::excluded_users(w.reader(), w.request(w.item(1)).value()).value()
        == std::set<std::string>{"ana", "cy"});
}

TEST_CASE("a request replaces the unanswered ones for other values") {
  binding_world w;
  const auto replaced = [&] {
    return views::replaced_request(w.reader(), w.request().value()).value();
  };
  w.begin(bound_chain(bound_gate()));
  w.stop();
  w.restart();
  CHECK(replaced() == 0);
  w.stop();
  w.restart(as_retry, {}, other_amount);
  CHECK(replaced() == 2);
  w.stop();
  w.restart();
  CHECK(replaced() == 2);
  w.reject();
  w.restart();
  CHECK(replaced() == 0);
}

TEST_CASE("a loop asks again before a success hook gets another amount") {
  binding_world w;
  w.begin("params: {amount: 100}\non_success: {job: {type: shell, command: work, params: {seen: "
          "$amount}}}\njobs: ["
          + bound_loop(bound_gate()) + bound_plain("side") + "]");
  w.approve(w.item(1));
  w.approve(w.item(2));
  w.kill_step("side");
  w.restart_as("ana", other_amount);
  CHECK(w.asks(w.item(1)) == "Pay 999");
}

TEST_CASE("a side branch that a success hook reads runs again only with a new answer") {
  binding_world w;
  w.begin("params: {amount: 100}\non_success: {job: {type: shell, command: work, params: {seen: "
          "$rate__fx}}}\njobs: ["
          + bound_gate() + bound_plain("rate", "params: {fx: 1}") + bound_plain("side") + "]");
  w.done("rate");
  w.approve();
  w.kill_step("side");
  REQUIRE(w.restart_step("rate") == "CREATED");
  CHECK(w.asks() == "Pay 100");
}
