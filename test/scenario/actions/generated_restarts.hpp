#pragma once

#include "runtime/dsl/dsl.hpp"
#include "runtime/engine/messages/interval_algebra.hpp"
#include "runtime/engine/state/approval.hpp"
#include "runtime/model/json.hpp"
#include "runtime/plans/prepare.hpp"
#include "runtime/views/rows.hpp"
#include "test/support/engine_world.hpp"

#include <doctest/doctest.h>

#include <fmt/format.h>

#include <random>
#include <string>
#include <vector>

namespace tutti::scenario {

/// A number below `count` that depends only on the seed and the name.
inline std::uint64_t named_choice(std::uint64_t seed, const std::string& name,
                                  std::uint64_t count) {
  const auto hash = engine::stable_hash(fmt::format("{} {} {}", seed, name, seed));
  return (((hash ^ (hash >> 31U)) * 0x9e3779b97f4a7c15ULL) >> 33U) % count;
}

/// A random workflow. Each version makes a few of the choices again.
struct generated_version {
  std::uint64_t seed = 0;
  int version = 1;

  std::string yaml(const std::string& id) const {
    return fmt::format("tutti: 2\nworkflow: {{id: {}, owner: ana, params: {{p: {}, q: 1}}, "
                       "jobs: [{}]}}",
                       id, choice("default", 2, 3), id == "wf" ? jobs("s", 6, 0) : jobs("c", 2, 2));
  }

private:
  bool uses(const std::string& feature) const { return named_choice(seed, feature, 2) == 0; }

  std::uint64_t choice(const std::string& name, std::uint64_t count, unsigned rarity = 14) const {
    auto edit = version;
    while (edit > 1 && named_choice(seed, fmt::format("edit {} {}", name, edit), rarity) != 0)
      --edit;
    return named_choice(seed, fmt::format("{} {}", name, edit), count);
  }

  bool has_edge(const std::string& from, const std::string& to) const {
    return from < to && choice(from + to, 8, 30) < (to.back() == from.back() + 1 ? 6U : 2U);
  }

  // NOLINTNEXTLINE(misc-no-recursion): the depth is limited
  std::string jobs(const std::string& prefix, int count, int depth) const {
    std::vector<std::string> ids;
    for (int at = 0; at < count; ++at)
      if (const auto id = prefix + std::to_string(at); at == 0 || choice(id + "exists", 5) != 0)
        ids.push_back(id);
    std::string out;
    for (const auto& id : ids)
      out += job(id, input(id, ids), depth) + flow(id, ids) + "}, ";
    return out;
  }

  /// The name of a workflow param, or of the output of a parent.
  std::string input(const std::string& id, const std::vector<std::string>& ids) const {
    for (const auto& parent : ids)
      if (has_edge(parent, id) && choice(fmt::format("{}reads{}", id, parent), 2) == 0)
        return parent + "__out";
    return choice(id + "param", 2) == 0 ? "p" : "q";
  }

  // NOLINTNEXTLINE(misc-no-recursion): the depth is limited
  std::string job(const std::string& id, const std::string& source, int depth) const {
    const auto fingerprint = uses("tracing")
                               ? fmt::format("tutti_fingerprint: 'f{}:{}'", choice(id + "call", 9),
                                             choice(id + "code", 9))
                               : fmt::format("code: {}", choice(id + "code", 9));
    const auto keys = fmt::format("id: {}, params: {{'!out<long>': '{} + 0', {}}}, ", id, source,
                                  fingerprint);
    const auto kind = choice(id + "kind", 13, 40);
    if (kind < 3 && uses("approvals"))
      return "job: {approval: {prompt: Continue}, " + keys;
    if (kind >= 2 && kind < 6 && uses("tracing"))
      return "job: {type: noop, generated: true, " + keys;
    if ((kind == 6 || kind == 7) && depth < 2 && uses("loops"))
      return fmt::format(
        "foreach: {{loop_params: {{'!i<array<long>>': 'return new long[]{{7, {}}};'"
        "}}, jobs: [{}], {}",
        source, jobs(id + "x", 3 - depth, depth + 1), keys);
    if (kind == 8 && depth == 0 && uses("loops"))
      return fmt::format("while: {{loop_params: {{n: 0}}, condition: n < 2, jobs: [{}job: {{id: "
                         "{}n, type: noop, params: {{'!n<long>': n + 1}}}}], {}",
                         jobs(id + "x", 2, 2), id, keys);
    if (kind == 9 && depth < 2 && uses("subworkflows"))
      return "subworkflow: {workflow_id: child, " + keys;
    return "job: {type: shell, command: work, retry: {errors: 0}, " + keys;
  }

  std::string flow(const std::string& id, const std::vector<std::string>& ids) const {
    const auto has_parent = std::ranges::any_of(ids, [&](auto& x) { return has_edge(x, id); });
    std::string out = "transition: [";
    for (const auto& next : ids)
      if (has_edge(id, next))
        out += uses("conditions") && !has_rule(next)
                   && choice(fmt::format("{}if{}", id, next), 2) == 0
                 ? fmt::format("'IF {} > 0 THEN {}', ", choice(id + "on", 2) == 0 ? "p" : "out",
                               next)
                 : next + ", ";
    out += "], ";
    constexpr std::array rules{"trigger_rule: all_done", "trigger_rule: one_failed",
                               "trigger_rule: none_failed", "lifecycle: teardown",
                               "lifecycle: teardown"};
    if (has_parent && has_rule(id))
      return out + rules.at(choice(id + "rule", rules.size()));
    if (uses("rules") && id.back() < '2' && choice(id + "setup", 2) == 0)
      return out + "lifecycle: setup";
    constexpr std::array modes{"failure_mode: IGNORE_FAILURE", "failure_mode: FAIL_IMMEDIATELY",
                               "if: p > 0"};
    const auto mode = choice(id + "mode", 16);
    return out + (mode < modes.size() ? modes.at(mode) : "");
  }

  bool has_rule(const std::string& id) const {
    return uses("rules") && id.back() > '1' && choice(id + "ruled", 2) == 0;
  }
};

/// An instance of a generated workflow, whose jobs and approvals end at random.
class restart_world : public test::engine_world {
public:
  explicit restart_world(std::uint64_t seed) : engine_world(1), seed_(seed), random_(seed) {
    keep_memory = true;
    exit_code_of = [this](const engine::entity_id& step) { return fails(step) ? 1 : 0; };
  }

  /// Fails if the definition is invalid.
  status begin() {
    TUTTI_TRY(push_next_version());
    start("wf");
    answer_approvals();
    return unit{};
  }

  /// A restart or skip in the instance or in a run below it, with its plan.
  result<engine::prepared_action> plan_restart() {
    const auto run = one_in(3) ? runs_.at(random_() % runs_.size()) : runs_.front();
    const auto rows = reader();
    const auto config = random_request(*engine::views::read_run(rows, run).value().run);
    auto point = TUTTI_TRY(engine::views::find_restart_point(rows, config));
    if (one_in(3) && push_next_version())
      TUTTI_TRY(engine::views::choose_version(point, "latest"));
    point.order.caller = "ana";
    point.order.uuid = make_uuid();
    return engine::prepare_action(
      {.rows = &rows,
       .around = {.now = now,
                  .make_uuid = [this] { return make_uuid(); },
                  .options = &options(),
                  .language = language().get()}},
      engine::restart_command(run, config.restart_path.front().step_id.value_or(""), point),
      {.dry_run = true});
  }

  result<engine::answer> apply_restart(const engine::action_command& command) {
    auto response = ask(command.to, command.what);
    answer_approvals();
    return response;
  }

protected:
  void on_decision(const engine::envelope& cause, const engine::outcome& /*out*/) override {
    if (cause.what->is<engine::create_run>())
      runs_.push_back({cause.to.workflow_id, cause.to.instance_id, 0});
    if (cause.what->is<engine::start_step>())
      started_.push_back(cause.to);
  }

private:
  bool one_in(unsigned count) { return random_() % count == 0; }

  bool fails(const engine::entity_id& step) const {
    return named_choice(seed_, to_string(step), step.workflow_id == "wf" ? 4 : 7) == 0;
  }

  status push_next_version() {
    const generated_version next{seed_, ++version_};
    for (const auto* id : {"child", "wf"}) {
      auto request = TUTTI_TRY(dsl::read_workflow(next.yaml(id)));
      TUTTI_TRY(ask(engine::workflow_entity(id),
                    engine::push_definition{std::move(request), {"ana", {}, false}}));
    }
    return unit{};
  }

  void answer_approvals() {
    while (!started_.empty())
      for (const auto& step : std::exchange(started_, {}))
        if (const auto open = engine::read_open_approval(reader().of(step), step).value())
          CHECK(ask(step, engine::answer_approval{
                            .attempt = open->attempt, .approved = !fails(step), .caller = "bob"}));
  }

  model::restart_config random_request(const engine::run_context& run) {
    using enum model::run_policy;
    model::restart_config out;
    out.restart_path.push_back({run.spec.workflow_id, run.spec.instance_id, std::nullopt});
    out.restart_policy = out.downstream_policy = one_in(5) ? restart_from_beginning
                                                           : restart_from_incomplete;
    const auto values = *model::parse_json<model::param_map>(
      fmt::format(R"({{"p": {{"type": "LONG", "value": {}}}}})", random_() % 3));
    if (one_in(2)) {
      out.restart_params = one_in(2) ? values : model::param_map{};
      return out;
    }
    const auto& steps = run.workflow->workflow.steps;
    const auto& step = steps[random_() % steps.size()];
    out.restart_path.back().step_id = step.id;
    out.restart_policy = restart_from_specific;
    out.step_restart_params.emplace().set(step.id, one_in(5) ? values : model::param_map{});
    if (step.type == model::step_type::foreach && one_in(2)) {
      out.iterations = engine::set_bytes(engine::set_between(1, 2));
      out.iterations_from_beginning = one_in(3);
    } else if (step.type == model::step_type::shell && one_in(6)) {
      out.skip_steps.emplace().add(step.id);
    }
    return out;
  }

  std::uint64_t seed_;
  std::mt19937_64 random_;
  int version_ = 0;
  std::vector<engine::views::run_name> runs_;
  std::vector<engine::entity_id> started_;
};

} // namespace tutti::scenario
