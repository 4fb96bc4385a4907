#include "test/scenario/actions/binding_world.hpp"

/// Approvals in the iterations of a loop, and the steps outside it that rely on them.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

constexpr auto approving_foreach = "foreach: {loop_params: {n: [1, 2]}";
constexpr auto approving_while = "while: {loop_params: {n: 0}, condition: n < 2";

/// `close` waits for the loop `f`, and for `prep` and `tidy` in a side branch.
std::string loop_beside_prep(const std::string& loop, const std::string& tidy_keys = {}) {
  const auto* pay_keys = loop == approving_while ? R"(params: {"!n<long>": n + 1})" : "";
  return "params: {amount: 100}\njobs: [" + loop
         + ", id: f, transition: [close], dag: sequential, jobs: [" + bound_gate()
         + bound_plain("pay", pay_keys) + "]}, " + bound_shell("prep", "transition: [tidy]")
         + "job: {id: tidy, type: noop, transition: [close], " + tidy_keys + "}, "
         + bound_shell("close") + "]";
}

/// Approves both iterations, pays the first and fails the second.
void fail_second_payment(binding_world& w) {
  w.approve(w.item(1));
  if (w.has_job("pay", w.item(1)))
    w.done("pay", w.item(1));
  w.approve(w.item(2));
  w.kill_step("pay", w.item(2));
}

/// Restarts the instance, with an override for one step.
void retry_with_other_amount(binding_world& w, const std::string& step) {
  model::restart_config config;
  config.restart_path.push_back({"wf", 1, {}});
  config.restart_policy = as_retry;
  config.step_restart_params.emplace().set(
    step, model::parse_json<model::param_map>(other_amount).value());
  REQUIRE(w.restart_with(views::find_restart_point(w.reader(), config).value().order));
}

} // namespace

TEST_CASE("an approval in an iteration asks again, and other iterations keep theirs") {
  binding_world w;
  w.begin(bound_chain(bound_loop(bound_gate() + bound_shell("pay"))));
  const auto first = w.item(1);
  const auto second = w.item(2);
  w.approve(first);
  w.approve(second);
  w.done("pay", first);
  w.kill_step("pay", second);
  REQUIRE(w.restart() == "CREATED");
  w.kill_step("pay", second);
  REQUIRE(w.restart(as_retry, second, other_amount) == "CREATED");
  CHECK(w.asks(second) == "Pay 999");
  w.approve(second);
  w.kill_step("pay", second);
  REQUIRE(w.restart() == "CREATED");
  CHECK(w.asks(second) == "Pay 100");
  CHECK(w.asks(first).empty());
}

TEST_CASE("a step after a loop needs new answers in all iterations, which keep their work") {
  binding_world w;
  w.begin(bound_chain(bound_loop(bound_gate() + bound_plain("pay")) + bound_shell("close")));
  const std::vector items{w.item(1), w.item(2)};
  for (const auto& item : items) {
    w.approve(item);
    w.done("pay", item);
  }
  w.kill_step("close");
  CHECK(w.restart(as_retry, items[0], other_amount) == "400");
  REQUIRE(w.restart_keeping("pay", other_amount) == "CREATED");
  for (const auto& item : items) {
    CHECK_FALSE(w.has_job("close"));
    CHECK(w.asks(item) == "Pay 999");
    w.approve(item);
    CHECK(w.steps(item) == "ok#1 SUCCEEDED");
  }
  w.done("close");
  CHECK(w.leaf_count() == 5);
  w.add_breakpoint("f");
  REQUIRE(w.restart_step("close") == "CREATED");
  w.stop();
  w.remove_breakpoint("f");
  REQUIRE(w.restart() == "CREATED");
  CHECK(w.asks(items[0]) == "Pay 999");
  CHECK_FALSE(w.has_job("close"));
}

TEST_CASE("an incomplete loop asks again when a later step loses its approved override") {
  binding_world w;
  w.begin(bound_chain(bound_loop(bound_gate()) + bound_shell("close")));
  const std::vector items{w.item(1), w.item(2)};
  for (const auto& item : items)
    w.approve(item);
  w.kill_step("close");
  REQUIRE(w.restart_step("close", {}, as_retry, other_amount) == "CREATED");
  w.approve(items[0]);
  w.reject(items[1]);
  REQUIRE(w.restart() == "CREATED");
  w.approve(items[1]);
  CHECK(w.asks(items[0]) == "Pay 100");
  CHECK_FALSE(w.has_job("close"));
}

TEST_CASE("an incomplete loop asks again when a later step gets an override") {
  binding_world w;
  w.begin(bound_chain(bound_loop(bound_gate() + bound_plain("pay")) + bound_shell("close")));
  const std::vector items{w.item(1), w.item(2)};
  for (const auto& item : items)
    w.approve(item);
  w.done("pay", items[0]);
  w.kill_step("pay", items[1]);
  retry_with_other_amount(w, "close");
  for (const auto& item : items) {
    REQUIRE(w.asks(item) == "Pay 100");
    CHECK(w.shown("overrides", item) == R"({"close.amount":"999"})");
  }
}

TEST_CASE("an iteration that a retry has kept is counted once when it runs again") {
  binding_world w;
  w.begin(bound_chain(bound_loop(bound_plain("pay"))));
  const auto first = w.item(1);
  w.done("pay", first);
  w.done("pay", w.item(2));
  REQUIRE(w.retry_iterations(1, false) == "CREATED");
  CHECK_FALSE(w.has_job("pay", first));
  CHECK(w.leaf_count() == 2);
  REQUIRE(w.retry_iterations(1, true) == "CREATED");
  w.done("pay", first);
  CHECK(w.leaf_count() == 2);
}

TEST_CASE("an incomplete loop asks once for an override of a side branch") {
  for (const auto* loop : {approving_foreach, approving_while}) {
    binding_world w;
    w.begin(loop_beside_prep(loop));
    fail_second_payment(w);
    w.kill_step("prep");
    REQUIRE(w.restart_step("prep", {}, as_retry, other_amount) == "CREATED");
    CHECK(w.shown("overrides", w.item(1)) == R"({"prep.amount":"999"})");
    w.done("prep");
    fail_second_payment(w);
    REQUIRE(w.restart() == "CREATED");
    CHECK(w.asks(w.item(1)).empty());
    CHECK(w.has_job("pay", w.item(2)));
  }
}

TEST_CASE("an incomplete loop asks again when a side branch is repeated, but not retried") {
  binding_world w;
  w.begin(loop_beside_prep(approving_foreach));
  const std::vector items{w.item(1), w.item(2)};
  fail_second_payment(w);
  w.kill_step("prep");
  REQUIRE(w.restart_step("prep") == "CREATED");
  CHECK(w.asks(items[0]).empty());
  w.done("prep");
  REQUIRE(w.restart_step("prep") == "CREATED");
  for (const auto& item : items)
    CHECK(w.asks(item) == "Pay 100");
}

TEST_CASE("an iteration that starts only in a later run does not keep a replaced answer") {
  binding_world w;
  w.begin(loop_beside_prep(std::string{approving_foreach} + ", concurrency: 1"));
  w.done("prep");
  fail_second_payment(w);
  REQUIRE(w.restart_step("prep") == "CREATED");
  w.done("prep");
  w.stop();
  REQUIRE(w.restart() == "CREATED");
  w.approve(w.item(1));
  CHECK(w.asks(w.item(2)) == "Pay 100");
}

TEST_CASE("a while that must start over takes no override for one iteration") {
  binding_world w;
  w.begin(loop_beside_prep(approving_while));
  fail_second_payment(w);
  w.kill_step("prep");
  REQUIRE(w.restart_step("prep", {}, as_retry, other_amount) == "CREATED");
  fail_second_payment(w);
  w.kill_step("prep");
  CHECK(w.restart_step("pay", w.item(2), as_retry, other_amount) == "400");
  CHECK(w.restart_step("pay", w.item(2)) == "CREATED");
  CHECK(w.asks(w.item(1)) == "Pay 100");
}

TEST_CASE("a while continues when a retry repeats the cleanup of a side branch") {
  binding_world w;
  w.begin(loop_beside_prep(approving_while, "trigger_rule: all_done"));
  fail_second_payment(w);
  w.kill_step("prep");
  REQUIRE(w.restart() == "CREATED");
  CHECK(w.has_job("pay", w.item(2)));
}

TEST_CASE("a loop asks again when a side branch outside the run loses its approved override") {
  binding_world w;
  w.begin(loop_beside_prep(approving_foreach, "trigger_rule: none_failed"));
  fail_second_payment(w);
  w.kill_step("prep");
  REQUIRE(w.restart_step("prep", {}, as_retry, other_amount) == "CREATED");
  fail_second_payment(w);
  w.kill_step("prep");
  REQUIRE(w.restart_step("f") == "CREATED");
  CHECK(w.asks(w.item(1)) == "Pay 100");
}

TEST_CASE("a run that was stopped in the queue does not hide the answers in a loop") {
  binding_world w;
  w.begin("run_strategy: sequential\n" + loop_beside_prep(approving_foreach));
  w.done("prep");
  fail_second_payment(w);
  REQUIRE(w.restart_step("prep") == "CREATED");
  w.done("prep");
  fail_second_payment(w);
  const run_at blocker{w.start()};
  REQUIRE(w.restart() == "CREATED");
  w.stop();
  w.stop(blocker);
  REQUIRE(w.restart_step("prep", {}, as_retry, other_amount) == "CREATED");
  CHECK(w.asks(w.item(1)) == "Pay 100");
}

TEST_CASE("an override outside a loop replaces the unanswered requests in it") {
  for (const auto* loop : {approving_foreach, approving_while}) {
    binding_world w;
    w.begin(loop_beside_prep(loop));
    w.stop();
    REQUIRE(w.restart_step("prep", {}, as_retry, other_amount) == "CREATED");
    CHECK(views::replaced_request(w.reader(), w.request(w.item(1)).value()).value() == 1);
  }
}

TEST_CASE("an override that no step uses yet does not pass for approved later") {
  binding_world w;
  w.begin(loop_beside_prep(approving_foreach));
  w.done("prep");
  fail_second_payment(w);
  retry_with_other_amount(w, "prep");
  CHECK(w.asks(w.item(1)) == "Pay 100");
}

TEST_CASE("steps after a nested loop that asks again are counted once") {
  binding_world w;
  w.begin(bound_chain("foreach: {id: outer, dag: sequential, loop_params: {m: [1]}, jobs: ["
                      + bound_loop(bound_gate() + "job: {id: pay, type: noop}")
                      + "job: {id: close, type: noop}]}"));
  const run_at outer{1, 0, w.iteration("outer", 1).workflow};
  const auto approve_all = [&] {
    for (const auto number : {1, 2})
      w.approve(w.item(number, outer));
    REQUIRE(w.run() == "SUCCEEDED");
  };
  approve_all();
  REQUIRE(w.restart_step("pay", w.item(1, outer)) == "CREATED");
  approve_all();
  CHECK(w.leaf_count() == 5);
}
