#pragma once

#include "runtime/engine/messages/interval_algebra.hpp"
#include "runtime/model/json.hpp"
#include "runtime/views/approvals/request.hpp"
#include "test/scenario/support/world.hpp"

/// Workflows whose approval `ok` guards a payment, and the actions of their users.
namespace tutti::scenario {

inline constexpr auto other_amount = R"({"amount": {"value": 999, "type": "LONG"}})";
inline constexpr auto as_retry = run_policy::restart_from_incomplete;

inline std::string bound_gate(const std::string& keys = {}, const std::string& settings = {}) {
  return "job: {id: ok, approval: {prompt: Pay $amount, " + settings + "}, " + keys + "}, ";
}

/// It reads the amount. `params` are more of its parameters.
inline std::string bound_shell(const std::string& id, const std::string& keys = {},
                               const std::string& params = {}) {
  return "job: {id: " + id + ", type: shell, command: work, params: {seen: $amount, " + params
         + "}, " + keys + "}, ";
}

/// It names no param, so a user may keep its result for another amount.
inline std::string bound_plain(const std::string& id, const std::string& keys = {}) {
  return "job: {id: " + id + ", type: shell, command: work, " + keys + "}, ";
}

inline std::string bound_loop(const std::string& jobs) {
  return "foreach: {id: f, dag: sequential, loop_params: {n: [1, 2]}, jobs: [" + jobs + "]}, ";
}

inline std::string bound_chain(const std::string& jobs, const std::string& params = {}) {
  return "params: {amount: 100, " + params + "}\ndag: sequential\njobs: [" + jobs + "]";
}

/// `risk` chooses between the approval before `big`, and `small`.
inline std::string bound_fork() {
  return "params: {amount: 100}\njobs: ["
         + bound_plain("risk", R"(params: {score: 0}, transition: ["IF risk__score > 50 THEN ok", )"
                               R"("OTHERWISE small"])")
         + bound_gate("transition: [big]") + bound_shell("big") + bound_shell("small") + "]";
}

class binding_world : public world {
public:
  void begin(const std::string& keys) {
    push(keys);
    start();
  }

  /// Approves `ok`, and fails `pay` after it.
  void fail_approved_payment(const std::string& gate = bound_gate()) {
    begin(bound_chain(gate + bound_shell("pay")));
    approve();
    kill_step("pay");
    REQUIRE(run() == "FAILED");
  }

  std::optional<engine::open_approval> request(const run_at& of = {}) const {
    const auto number = view({of.instance, 0, of.workflow}).at("workflow_run_id").as_int64();
    const auto step = engine::step_entity(of.workflow, of.instance, number, "ok");
    return engine::read_open_approval(reader().of(step), step).value();
  }

  /// The prompt; empty if nobody is asked.
  std::string asks(const run_at& of = {}) const {
    const auto open = request(of);
    return open ? open->request.prompt : "";
  }

  void approve(const run_at& of = {}, bool approved = true) {
    const auto open = request(of);
    REQUIRE(open.has_value());
    REQUIRE(ask(open->step, engine::answer_approval{
                              .attempt = open->attempt, .approved = approved, .caller = "fin"}));
  }

  void reject(const run_at& of = {}) { approve(of, false); }

  std::string shown(const char* field, const run_at& of = {}) const {
    const auto values = engine::views::approved_values(reader(), request(of).value(),
                                                       engine::views::approval_detail::full);
    return model::to_text(values.value().at(field));
  }

  /// The latest run of an iteration of `f`, whose step must be in the run `of`.
  run_at item(std::int64_t number, const run_at& of = {}) const {
    const auto artifacts = step_view("f", 0, of).at("artifacts").as_object();
    if (const auto* loop = artifacts.if_contains("maestro_while"))
      return {number, 0, std::string{loop->at("loop_workflow_id").as_string()}};
    return {number, 0, iteration("f", number, of).workflow};
  }

  run_at child() const { return {1, 0, "child"}; }

  std::string restart_in(const std::string& version) {
    engine::restart_instance order;
    order.version = engine::restart_version{.name = version};
    return said(restart_with(order));
  }

  std::string restart_keeping(const std::string& step, const std::string& run_params) {
    engine::restart_instance order;
    order.run_params = model::parse_json<model::param_map>(run_params).value();
    order.review.kept_steps = {step};
    return said(restart_with(order));
  }

  void restart_as(const std::string& user, const std::string& run_params = "{}") {
    engine::restart_instance order;
    order.caller = user;
    order.uuid = make_uuid();
    order.run_params = model::parse_json<model::param_map>(run_params).value();
    REQUIRE(ask(engine::instance_entity("wf", 1, view().at("workflow_run_id").as_int64()), order));
  }

  std::string retry_iterations(std::int64_t number, bool from_beginning) {
    model::restart_config config;
    config.restart_path.push_back({"wf", 1, "f"});
    config.restart_policy = run_policy::restart_from_specific;
    config.iterations = engine::set_bytes(engine::set_between(number, number));
    config.iterations_from_beginning = from_beginning;
    const auto point = engine::views::find_restart_point(reader(), config);
    return point ? said(restart_with(point->order)) : code(point.error());
  }
};

} // namespace tutti::scenario
