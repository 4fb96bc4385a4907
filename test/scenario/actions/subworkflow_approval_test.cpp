#include "runtime/engine/definition/trial.hpp"
#include "runtime/views/approvals/request.hpp"
#include "runtime/views/rows.hpp"
#include "runtime/views/trials.hpp"
#include "test/scenario/support/recording_world.hpp"

#include <fmt/format.h>

/// An approval in a subworkflow also covers the steps after that subworkflow.
namespace tutti::scenario {

using namespace engine;

namespace {

const std::string asking_job = "job: {id: ok, approval: {prompt: Pay $amount}}, ";
const std::string note_job = "job: {id: note, type: noop}, ";
const std::string quote_job = "job: {id: quote, type: noop, params: {price: 100}}, ";
const std::string paying_job
  = "job: {id: pay, type: shell, script: pay $amount, retry: {errors: 0}}, ";
const run_at first_review{1, 0, "review"};

std::string gate_calling(const std::string& id = "review", const std::string& keys = {}) {
  return "subworkflow: {id: gate, workflow_id: '" + id + "', " + keys + "}, ";
}

std::string loop_once(const std::string& id, const std::string& jobs,
                      const std::string& keys = {}) {
  return "foreach: {id: " + id + ", loop_params: {i: [1]}, dag: sequential, jobs: [" + jobs + "], "
         + keys + "}, ";
}

std::string amount_of(int amount) {
  return fmt::format(R"({{"amount": {{"type": "LONG", "value": {}}}}})", amount);
}

template <class T>
doctest::String error_of(const result<T>& response) {
  return response ? "accepted" : response.error().message.c_str();
}

/// The workflow `review` asks for an approval. Each job records its amount.
class payment_world : public recording_world {
public:
  payment_world() : recording_world("amount") {
    fails = [this](const std::string&) { return is_broken; };
    push_jobs(note_job + asking_job, "review");
  }

  bool is_broken = false; ///< jobs fail

  static std::string keys_of(const std::string& list, const std::string& params = "amount: 100") {
    return "params: {" + params + "}\ndag: sequential\njobs: [" + list + "]\n";
  }

  void push_jobs(const std::string& list, const std::string& id = "wf") {
    push(keys_of(list), {.workflow = id});
  }

  void begin(const std::string& list, const std::string& params = "amount: 100") {
    push(keys_of(list, params));
    start();
  }

  /// Answers the open approval of the newest instance of that workflow.
  void decide(int amount, bool approved, const std::string& id = "review") {
    const auto instance = views::read_workflow(reader(), id).value()->latest_instance_id;
    const auto step = step_entity(id, instance, time("workflow_run_id", {instance, 0, id}), "ok");
    const auto open = read_open_approval(reader().of(step), step).value();
    REQUIRE(open.has_value());
    CHECK(open->request.prompt == fmt::format("Pay {}", amount));
    REQUIRE(
      ask(step, answer_approval{.attempt = open->attempt, .approved = approved, .caller = "fin"}));
  }

  void approve(int amount) { decide(amount, true); }

  void reject(int amount) {
    decide(amount, false);
    REQUIRE(outcome() == "FAILED");
  }

  /// Approves 100, after which the payment fails.
  void fail_approved_payment() {
    is_broken = true;
    approve(100);
    REQUIRE(outcome() == "FAILED 100");
    is_broken = false;
  }

  /// The status, and the amounts of the jobs since the last call.
  std::string outcome() {
    const auto amounts = take_values();
    return run() + (amounts.empty() ? "" : " " + amounts);
  }

  doctest::String restart_error(const restart_arguments& args) {
    return error_of(restart_by(args));
  }

  void restarts(const restart_arguments& args = {}) { REQUIRE(restart_error(args) == "accepted"); }

  doctest::String skip_error(const std::string& step, const run_at& of = {}) {
    model::restart_config config;
    config.restart_path.push_back({of.workflow, of.instance, step});
    config.restart_policy = run_policy::restart_from_specific;
    auto point = views::find_skip_point(reader(), std::move(config));
    if (!point)
      return error_of(point);
    if (point->order)
      point->order->uuid = make_uuid();
    act_on_step action{model::step_instance_action::skip, step, "tester", true, 0};
    const auto& at = point->run;
    return error_of(apply({.kind = action_kind::skip,
                           .target = {of.workflow, of.instance, 0},
                           .step_id = step,
                           .to = instance_entity(at.workflow_id, at.instance_id, at.run_id),
                           .what = point->order ? make_message(std::move(*point->order))
                                                : make_message(std::move(action))}));
  }
};

const doctest::Contains names_approval{"approv"};

} // namespace

TEST_CASE("each payment after a subworkflow has its own answer, however that is called") {
  for (const auto& gate :
       {gate_calling(), gate_calling("middle"), gate_calling("${child}"),
        loop_once("gate", "subworkflow: {id: inner, workflow_id: review}"),
        loop_once("gate", "subworkflow: {id: inner, workflow_id: '${child}'}")}) {
    CAPTURE(gate);
    payment_world w;
    w.push_jobs(gate_calling(), "middle");
    w.begin(fmt::format("{}{}{}", quote_job, gate, paying_job), "amount: 100, child: review");
    CHECK(w.skip_error("gate") == names_approval);
    w.reject(100);
    CHECK(w.skip_error("gate") == names_approval);
    w.restarts();
    w.fail_approved_payment();
    CHECK(w.restart_error({.params = amount_of(999)}) == names_approval);
    CHECK(w.restart_error({.step = "pay", .params = amount_of(999)}) == names_approval);
    w.restarts({.step = "pay"});
    CHECK(w.outcome() == "SUCCEEDED 100");
    CHECK(w.restart_error({.step = "pay"}) == names_approval);
    CHECK(w.restart_error({.step = "note", .of = first_review}) == names_approval);
    CHECK(w.restart_error({.step = "quote"}) == names_approval);
    for (const auto& [args, amount] : {std::pair{restart_arguments{.step = "gate"}, 100},
                                       {{.step = "quote", .from_beginning = true}, 100},
                                       {{.params = amount_of(7), .from_beginning = true}, 7}}) {
      w.restarts(args);
      CHECK(w.outcome() == "IN_PROGRESS");
      w.approve(amount);
      CHECK(w.outcome() == fmt::format("SUCCEEDED {}", amount));
    }
  }
}

TEST_CASE("another version needs another answer of the subworkflow") {
  payment_world w;
  w.is_broken = true;
  w.begin(paying_job);
  REQUIRE(w.outcome() == "FAILED 100");
  w.push_jobs(gate_calling() + paying_job);
  CHECK(w.restart_error({}) == names_approval);
  CHECK(w.restart_error({.from_beginning = true}) == names_approval);
  CHECK(w.restart_error({.step = "pay", .version = "latest"}) == names_approval);
  w.restarts({.version = "latest"});
  w.fail_approved_payment();
  w.push(payment_world::keys_of(gate_calling() + paying_job, "amount: 999"));
  CHECK(w.restart_error({.version = "latest"}) == names_approval);
  w.restarts();
  CHECK(w.outcome() == "SUCCEEDED 100");
}

TEST_CASE("a subworkflow does not continue on its answer under other values of its parent") {
  payment_world w;
  w.push_jobs(asking_job + "job: {id: book, type: shell, script: book, retry: {errors: 0}}",
              "review");
  const auto jobs = gate_calling("review", "explicit_params: true") + paying_job;
  w.begin(jobs);
  w.fail_approved_payment();
  CHECK(w.restart_error({.params = amount_of(999)}) == names_approval);
  w.push(payment_world::keys_of(jobs, "amount: 999"));
  CHECK(w.restart_error({.version = "latest"}) == names_approval);
  w.restarts();
  CHECK(w.outcome() == "SUCCEEDED 100 100");
}

TEST_CASE("a payment after a subworkflow in a loop keeps its amount") {
  payment_world w;
  w.begin(loop_once("each", gate_calling() + paying_job));
  w.fail_approved_payment();
  CHECK(w.restart_error({.params = amount_of(999)}) == names_approval);
  CHECK(w.restart_error({.step = "each", .params = amount_of(999)}) == names_approval);
  w.restarts();
  CHECK(w.outcome() == "SUCCEEDED 100");
  CHECK(w.restart_error({.step = "pay", .of = w.iteration("each", 1)}) == names_approval);
}

TEST_CASE("an amount that a subworkflow has rejected is lowered only from the beginning") {
  for (const auto child_pays : {false, true}) {
    CAPTURE(child_pays);
    payment_world w;
    if (child_pays)
      w.push_jobs(asking_job + paying_job, "review");
    w.begin(quote_job + gate_calling() + (child_pays ? "" : paying_job));
    w.reject(100);
    CHECK(w.restart_error({.params = amount_of(50)}) == names_approval);
    if (!child_pays)
      CHECK(w.restart_error({.step = "quote"}) == names_approval);
    w.restarts({.params = amount_of(50), .from_beginning = true});
    w.approve(50);
    CHECK(w.outcome() == "SUCCEEDED 50");
  }
}

TEST_CASE("the step that has chosen a subworkflow with an approval is not skipped") {
  payment_world w;
  w.exit_code_of = {};
  w.begin("job: {id: risk, type: shell, command: work, params: {score: 0}}, "
          + gate_calling("review", "if: risk__score > 50") + paying_job);
  w.done("risk", {}, R"({"score": 99})");
  w.take_values();
  w.reject(100);
  CHECK(w.skip_error("risk") == names_approval);
}

TEST_CASE("a step after an approval has no trial of its own") {
  for (const auto is_called : {false, true}) {
    CAPTURE(is_called);
    payment_world w;
    const auto jobs = fmt::format("{}{}{}", quote_job, is_called ? gate_calling() : asking_job,
                                  paying_job);
    w.begin(jobs);
    w.decide(100, true, is_called ? "review" : "wf");
    REQUIRE(w.outcome() == "SUCCEEDED 100");
    const auto trial = as_trial(definition(payment_world::keys_of(jobs)), "ana").workflow;
    CHECK(error_of(views::single_step_trial(w.reader(), trial, "pay", {"wf", 1, 0}))
          == doctest::Contains("needs the approval"));
    CHECK(error_of(views::single_step_trial(w.reader(), trial, "quote", {"wf", 1, 0}))
          == "accepted");
  }
}

TEST_CASE("a success hook with a process gets the amount that the subworkflow has approved") {
  payment_world w;
  w.push(payment_world::keys_of(gate_calling()) + "on_success: {job: {type: shell, script: pay}}");
  w.start();
  w.reject(100);
  CHECK(w.restart_error({.params = amount_of(5), .of = first_review})
        == doctest::Contains("other values"));
  CHECK(w.skip_error("gate") == names_approval);
  w.restarts({.params = amount_of(5), .from_beginning = true});
  w.approve(5);
  CHECK(w.outcome() == "SUCCEEDED 5");
}

TEST_CASE("a success hook that reads no param lets a subworkflow ask for another amount") {
  payment_world w;
  w.push(payment_world::keys_of(gate_calling()) + "on_success: {chat: 'http://chat.example/1'}");
  w.start();
  w.reject(100);
  w.restarts({.params = amount_of(5), .of = first_review});
  w.approve(5);
  w.answer("on_success", 200);
  CHECK(w.outcome() == "SUCCEEDED");
}

TEST_CASE("a subworkflow that a param names is not skipped before it starts") {
  for (const std::string reference : {"${child}", "$child"}) {
    CAPTURE(reference);
    payment_world w;
    w.push(
      payment_world::keys_of(gate_calling(reference) + paying_job, "amount: 1, child: review"));
    REQUIRE(w.add_breakpoint("gate") == "added");
    w.start();
    REQUIRE(w.held("gate") == "1 gate#1");
    CHECK(w.skip_error("gate") == names_approval);
  }
}

TEST_CASE("an approver deep in a child sees the amount that the parent pays") {
  const std::string own_amount = "params: {amount: '${price@quote}'}";
  for (const auto& gate :
       {gate_calling("review", own_amount), loop_once("gate", asking_job, own_amount)}) {
    CAPTURE(gate);
    payment_world w;
    w.push_jobs(quote_job + gate, "middle");
    w.begin(gate_calling("middle") + paying_job);
    w.stop();
    REQUIRE(w.outcome() == "STOPPED");
    const run_at middle{1, 0, "middle"};
    CHECK(w.restart_error({.step = "gate", .params = amount_of(5), .of = middle})
          == names_approval);
    CHECK(w.restart_error(
            {.step = "quote", .params = R"({"price": {"type": "LONG", "value": 5}})", .of = middle})
          == names_approval);
    CHECK(w.skip_error("quote", middle) == names_approval);
  }
}

TEST_CASE("the hook of a new version gets no other amount than a subworkflow has approved") {
  payment_world w;
  w.begin(gate_calling());
  w.approve(100);
  REQUIRE(w.outcome() == "SUCCEEDED");
  w.push(payment_world::keys_of(gate_calling() + note_job, "amount: 999")
         + "on_success: {job: {type: shell, script: pay $amount}}");
  CHECK(w.restart_error({.version = "latest"}) == names_approval);
}

TEST_CASE("a rejection in a computed version of a subworkflow is not skipped") {
  payment_world w;
  w.push_jobs(note_job, "review");
  w.begin(gate_calling("review", "version: $pin") + paying_job, "amount: 100, pin: 1");
  w.reject(100);
  CHECK(w.skip_error("gate") == names_approval);
}

TEST_CASE("a computed subworkflow that could not start is not skipped") {
  payment_world w;
  REQUIRE(w.ask(workflow_entity("review"), change_activation{.version = {}, .caller = "ana"}));
  w.begin(gate_calling("${own}", "params: {own: review}") + paying_job);
  w.pass(86'400);
  REQUIRE(w.outcome() == "FAILED");
  CHECK(w.skip_error("gate") == names_approval);
}

} // namespace tutti::scenario
